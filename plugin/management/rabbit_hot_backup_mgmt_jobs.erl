%% Resources of the API: the jobs, and what starts those that are about a backup.
-module(rabbit_hot_backup_mgmt_jobs).

-export([methods/1, answer/3]).
-export([restore/4]).
-import(rabbit_hot_backup_mgmt_reply, [must/1]).

-type name() :: jobs | job | verification | drill | restore | plan | undo | undo_plan.

-type reply() :: rabbit_hot_backup_mgmt_reply:answer().

-spec methods(name()) -> [binary()].
methods(jobs) -> [<<"HEAD">>, <<"GET">>];
methods(job) -> [<<"HEAD">>, <<"GET">>, <<"DELETE">>];
methods(_) -> [<<"POST">>].

-spec answer(get | post | delete, name(), rabbit_hot_backup_mgmt_resource:request()) -> reply().
answer(get, jobs, _) ->
    #{jobs := Running} = rabbit_hot_backup:status(),
    {ok, [rabbit_hot_backup_json:job_in_list(Job)
          || Job <- Running ++ rabbit_hot_backup:history()]};
answer(Method, job, #{bindings := #{job := Text}} = Request) ->
    of_job(Method, must(find(Text)), Request);
answer(post, undo, #{body := Body, actor := Actor}) ->
    rabbit_hot_backup_mgmt_reply:started(rabbit_hot_backup:start_undo(undo_selection(Body), Actor));
answer(post, undo_plan, #{body := Body}) ->
    Objects = must(rabbit_hot_backup:plan_undo(undo_selection(Body))),
    {ok, rabbit_hot_backup_json:report(Objects)};
answer(post, Name, #{bindings := #{id := Id}, query := Query} = Request) ->
    Found = case Name of
                verification -> rabbit_hot_backup_mgmt_backups:find(repository, Id, Query);
                plan -> rabbit_hot_backup_mgmt_backups:find_to_read(Id, Query);
                _ -> rabbit_hot_backup_mgmt_backups:find_in_cluster(Id, Query)
            end,
    of_backup(Name, must(Found), Request).

-spec of_job(get | delete, rabbit_hot_backup:job(), rabbit_hot_backup_mgmt_resource:request()) ->
          reply().
of_job(get, Job, _) ->
    {ok, rabbit_hot_backup_json:job(Job)};
of_job(delete, #{id := Id}, #{actor := Actor}) ->
    case rabbit_hot_backup:cancel(Id, Actor) of
        ok -> accepted;
        %% It has ended.
        {error, Error} -> {conflict, Error}
    end.

-spec of_backup(name(), Backup :: binary(), rabbit_hot_backup_mgmt_resource:request()) -> reply().
of_backup(verification, Backup, #{actor := Actor, query := Query}) ->
    Started = case rabbit_hot_backup_mgmt_page:flag(<<"all_nodes">>, Query) of
                  true -> rabbit_hot_backup:start_cluster_verification(Backup, Actor);
                  false -> rabbit_hot_backup:start_verification(Backup, Actor)
              end,
    rabbit_hot_backup_mgmt_reply:started(Started);
of_backup(drill, Backup, #{actor := Actor}) ->
    rabbit_hot_backup_mgmt_reply:started(rabbit_hot_backup:start_drill(Backup, Actor));
of_backup(Name, Backup, Request) ->
    restore(Name, rabbit_hot_backup_settings:repository(), Backup, Request).

-spec restore(plan | restore, Repository :: binary(), Backup :: binary(),
              rabbit_hot_backup_mgmt_resource:request()) -> reply().
restore(Name, Repository, Backup, #{body := Body, actor := Actor, bindings := #{id := Id}, query := Query}) ->
    At = rabbit_hot_backup_mgmt_page:text(<<"at">>, Query, <<>>),
    WasLatest = {Id, At} =:= {<<"latest">>, <<>>},
    Fields = must(selection(Body)),
    Selection = Fields#{repository => Repository},
    case rabbit_hot_backup_restore_options:has_period(Selection) of
        false -> run_restore(Name, Backup, Selection#{was_latest => WasLatest}, Actor);
        true when WasLatest -> run_restore(Name, Id, Selection, Actor);
        true -> {error, rabbit_hot_backup_protocol:error(
                          usage,
                          "\"since\" and \"as_of\" cannot be combined with a backup ID or \"at\"",
                          [], "Use the ID latest: the times select the backups.")}
    end.

-spec run_restore(plan | restore, Backup :: binary(), rabbit_hot_backup:selection(),
                  rabbit_hot_backup_jobs:actor()) -> reply().
run_restore(plan, Backup, Selection, _) ->
    {ok, rabbit_hot_backup_json:report(must(rabbit_hot_backup:plan_restore(Backup, Selection)))};
run_restore(restore, Backup, Selection, Actor) ->
    rabbit_hot_backup_mgmt_reply:started(rabbit_hot_backup:start_restore(Backup, Selection, Actor)).

-spec undo_selection(Body :: map()) -> rabbit_hot_backup:selection().
undo_selection(Body) ->
    rabbit_hot_backup_mgmt_body:fields(Body, rabbit_hot_backup_restore_options:undo_types()).

-spec selection(map()) ->
          {ok, rabbit_hot_backup:selection()} | {error, rabbit_hot_backup_protocol:error()}.
selection(Body) ->
    %% `at` is a parameter of the query.
    Types = maps:remove(at, rabbit_hot_backup_restore_options:types()),
    Selection = rabbit_hot_backup_mgmt_body:fields(Body, Types),
    case is_something(Selection) of
        true -> with_rate_limit(Selection);
        false -> {error, rabbit_hot_backup_protocol:error(
                           usage, "no queues selected: set queues, vhosts, all or everything")}
    end.

-spec with_rate_limit(#{atom() => term()}) ->
          {ok, rabbit_hot_backup:selection()} | {error, rabbit_hot_backup_protocol:error()}.
%% A size is parsed like the setting of the same name: 0 is unlimited.
with_rate_limit(#{rate_limit := Text} = Selection) when is_binary(Text) ->
    {ok, Setting} = rabbit_hot_backup_setting:find(rate_limit),
    case rabbit_hot_backup_setting:read(Setting, Text) of
        {ok, 0} -> {ok, maps:remove(rate_limit, Selection)};
        {ok, Bytes} -> {ok, Selection#{rate_limit := Bytes}};
        {error, Reason} -> {error, rabbit_hot_backup_protocol:error(usage, "~ts", [Reason])}
    end;
with_rate_limit(Selection) ->
    {ok, Selection}.

-spec is_something(#{atom() => term()}) -> boolean().
is_something(Selection) ->
    maps:get(queues, Selection, []) =/= [] orelse maps:get(vhosts, Selection, []) =/= []
        orelse maps:get(all, Selection, false) orelse maps:get(everything, Selection, false).

-spec find(binary()) ->
          {ok, rabbit_hot_backup:job()} | {error, rabbit_hot_backup_protocol:error()}.
find(Text) ->
    Known = try rabbit_hot_backup:job(binary_to_integer(Text))
            catch error:badarg -> error
            end,
    case Known of
        {ok, Job} -> {ok, Job};
        error -> {error, rabbit_hot_backup_protocol:error(
                           not_found, "there is no job ~ts", [Text])}
    end.
