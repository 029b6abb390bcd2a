%% Resources of the API: the off-site copies in `copy_to`, and restores from them. They never modify
%% the destination.
-module(rabbit_hot_backup_mgmt_copies).

-export([methods/1, answer/3]).
-import(rabbit_hot_backup_mgmt_reply, [must/1]).

-type name() :: copies | copy | queues | restore | plan.

-type place() :: {copies, Destination :: binary()}.

-type reply() :: rabbit_hot_backup_mgmt_reply:answer().

-spec methods(name()) -> [binary()].
methods(Name) when Name =:= restore; Name =:= plan -> [<<"POST">>];
methods(_) -> [<<"HEAD">>, <<"GET">>].

-spec answer(get | post, name(), rabbit_hot_backup_mgmt_resource:request()) -> reply().
answer(_, Name, Request) ->
    case rabbit_hot_backup_settings:copy_to() of
        none ->
            {error, rabbit_hot_backup_protocol:error(
                      not_found, "off-site copies are not configured on ~ts", [node()],
                      "Set hot_backup.copy_to.")};
        Destination ->
            of_place(Name, {copies, Destination}, Request)
    end.

-spec of_place(name(), place(), rabbit_hot_backup_mgmt_resource:request()) -> reply().
of_place(copies, Place, #{query := Query}) ->
    rabbit_hot_backup_mgmt_list:backups(Place, Query);
of_place(Name, Place, #{bindings := #{id := Id}, query := Query} = Request) ->
    of_copy(Name, Place, must(rabbit_hot_backup_mgmt_backups:find(Place, Id, Query)), Request).

-spec of_copy(copy | queues | restore | plan, place(), Backup :: binary(),
              rabbit_hot_backup_mgmt_resource:request()) -> reply().
of_copy(copy, Place, Backup, _) ->
    {ok, rabbit_hot_backup_json:backup(must(rabbit_hot_backup_commands:show(Place, Backup)))};
of_copy(queues, Place, Backup, #{query := Query}) ->
    rabbit_hot_backup_mgmt_backups:page(
      fun(Options) -> rabbit_hot_backup_commands:part(Place, Backup, "queues", Options) end,
      Query);
of_copy(Name, {copies, Destination}, Backup, Request) ->
    rabbit_hot_backup_mgmt_jobs:restore(Name, Destination, Backup, Request).
