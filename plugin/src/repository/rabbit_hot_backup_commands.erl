%% The program's commands on the node's backups that take too little time to be a job.
-module(rabbit_hot_backup_commands).

-export([show/1, show/2, part/3, part/4, definitions/1]).
-export([protect/2, unprotect/1, delete/2, prune/2, own_backups/0]).
-export([plan_prune/3, plan_prune/4, initialize_destination/0]).

-export_type([pruning/0]).

-type place() :: rabbit_hot_backup_catalogue:place().
%% Functions without this argument use the repository.

-type pruning() :: dry_run | remove | {remove, OnlyThese :: [binary(), ...]}.

%% How long the program may take to read manifests, and to remove packs, in milliseconds.
-define(LOOK, 60000).
-define(REMOVE, 600000).
%% How long a deletion waits for the lock, which a backup holds until just after its job ends.
-define(BRIEF_WAIT, 5000).
%% A change of protection may wait for several nodes that do not respond.
-define(CHANGE, 300000).

-spec show(Backup :: binary()) ->
          {ok, rabbit_hot_backup_program:object()} | {error, rabbit_hot_backup_protocol:error()}.
show(Backup) ->
    show(repository, Backup).

-spec show(place(), Backup :: binary()) ->
          {ok, rabbit_hot_backup_program:object()} | {error, rabbit_hot_backup_protocol:error()}.
%% What `show` prints of it, without what may be long.
show(Place, Backup) ->
    case look_into(Place, Backup, ["--without=queues,files"]) of
        {ok, Objects} -> {ok, summary(Objects)};
        {error, Error} -> {error, Error}
    end.

-spec part(Backup :: binary(), List :: string(), Options :: [iodata()]) ->
          {ok, [rabbit_hot_backup_program:object()], Counts :: rabbit_hot_backup_program:object()}
        | {error, rabbit_hot_backup_protocol:error()}.
part(Backup, List, Options) ->
    part(repository, Backup, List, Options).

-spec part(place(), Backup :: binary(), List :: string(), Options :: [iodata()]) ->
          {ok, [rabbit_hot_backup_program:object()], Counts :: rabbit_hot_backup_program:object()}
        | {error, rabbit_hot_backup_protocol:error()}.
%% A part of one of its lists, as `show --list` prints it. The caller limits it by options: there
%% may be a hundred thousand queues.
part(Place, Backup, List, Options) ->
    case look_into(Place, Backup, ["--list", List | Options]) of
        {ok, Objects} ->
            Items = [Object || #{<<"message_type">> := Type} = Object <- Objects,
                               Type =/= <<"summary">>, Type =/= <<"skipped">>],
            {ok, Items, summary(Objects)};
        {error, Error} ->
            {error, Error}
    end.

-spec look_into(place(), Backup :: binary(), [iodata()]) ->
          {ok, [rabbit_hot_backup_program:object()]}
        | {error, rabbit_hot_backup_protocol:error()}.
look_into(Place, Backup, Options) ->
    case rabbit_hot_backup_program:check_id(Backup) of
        ok ->
            Location = rabbit_hot_backup_catalogue:location(Place),
            Arguments = ["show", "--repository", Location, Backup | Options],
            rabbit_hot_backup_read_limiter:pass(
              fun() -> rabbit_hot_backup_program:run(Arguments, ?LOOK) end);
        {error, Error} ->
            {error, Error}
    end.

-spec summary([rabbit_hot_backup_program:object()]) -> rabbit_hot_backup_program:object().
summary(Objects) ->
    [Summary] = [Object || #{<<"message_type">> := <<"summary">>} = Object <- Objects],
    Summary.

-spec definitions(Backup :: binary()) ->
          {ok, Json :: binary()} | {error, rabbit_hot_backup_protocol:error()}.
%% What `definitions` prints of it.
definitions(Backup) ->
    case rabbit_hot_backup_program:check_id(Backup) of
        ok ->
            Arguments = in_repository("definitions") ++ [Backup],
            rabbit_hot_backup_read_limiter:pass(
              fun() -> rabbit_hot_backup_program:print(Arguments, ?LOOK) end);
        {error, Error} ->
            {error, Error}
    end.

-spec protect(Backup :: binary(), Reason :: binary()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
%% The reason may be empty.
protect(Backup, Reason) ->
    change(run("protect", Backup, [["--reason=", Reason] || Reason =/= <<>>], ?CHANGE)).

-spec unprotect(Backup :: binary()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
unprotect(Backup) ->
    change(run("unprotect", Backup, [], ?CHANGE)).

-spec delete(Backup :: binary(), this_node | all_nodes) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
delete(Backup, Scope) ->
    Options = [retry_lock(?BRIEF_WAIT) | ["--all-nodes" || Scope =:= all_nodes]],
    change(run("delete", Backup, Options, ?REMOVE)).

-spec prune([iodata()], pruning()) ->
          {ok, [rabbit_hot_backup_program:object()]}
        | {error, rabbit_hot_backup_protocol:error()}.
%% Removes what the rules, as the program's options, do not keep; or only says what it would remove.
%% It concerns this node's own backups only.
prune(Rules, dry_run) ->
    plan_prune(rabbit_hot_backup_settings:repository(), Rules,
               rabbit_hot_backup_identity:current());
prune(Rules, {remove, Ids}) ->
    %% Thousands would be too many for a command line.
    prune(Rules ++ rabbit_hot_backup_program:private([["--confirmed=", Id] || Id <- Ids]), remove);
prune(Rules, remove) ->
    Arguments = in_repository("prune") ++ own_backups() ++ [retry_lock(?BRIEF_WAIT) | Rules],
    Result = rabbit_hot_backup_program:run(Arguments, ?BRIEF_WAIT + ?REMOVE),
    ok = rabbit_hot_backup_catalogue:changed(),
    Result.

-spec retry_lock(Milliseconds :: non_neg_integer()) -> iodata().
retry_lock(Milliseconds) ->
    ["--retry-lock=", integer_to_list(Milliseconds div 1000)].

-spec plan_prune(Location :: binary(), Rules :: [iodata()],
                 rabbit_hot_backup_identity:identity() | none) ->
          {ok, [rabbit_hot_backup_program:object()]} | {error, rabbit_hot_backup_protocol:error()}.
%% What the retention of a node with this identity and timeline would delete.
plan_prune(Location, Rules, Identity) ->
    plan_prune(Location, Rules, Identity, rabbit_hot_backup_store:all_variables()).

-spec plan_prune(Location :: binary(), Rules :: [iodata()],
                 rabbit_hot_backup_identity:identity() | none,
                 [rabbit_hot_backup_store:variable()]) ->
          {ok, [rabbit_hot_backup_program:object()]} | {error, rabbit_hot_backup_protocol:error()}.
plan_prune(Location, Rules, Identity, Variables) ->
    rabbit_hot_backup_program:run(["prune", "--repository", Location, "--dry-run",
                                   rabbit_hot_backup_assessment:option(Identity) | Rules],
                                  Variables, ?LOOK).

-spec initialize_destination() ->
          {ok, rabbit_hot_backup_program:object()} | {error, rabbit_hot_backup_protocol:error()}.
%% If it has no repository. A copy would take that for a disk that is not mounted.
initialize_destination() ->
    case rabbit_hot_backup_settings:copy_to() of
        none ->
            {error, rabbit_hot_backup_protocol:error(usage, "~ts has no destination", [node()])};
        Destination ->
            Options = #{variables => rabbit_hot_backup_store:all_variables(), timeout => ?LOOK},
            rabbit_hot_backup_worker:in_time(
              rabbit_hot_backup_worker:request(initialize, #{location => Destination}, Options))
    end.

-spec own_backups() -> [iodata()].
%% The options that restrict a command to the backups of this node's present data.
own_backups() ->
    [rabbit_hot_backup_assessment:option(rabbit_hot_backup_identity:current())].

-spec run(Command :: string(), Backup :: binary(), [iodata()], pos_integer()) ->
          {ok, [rabbit_hot_backup_program:object()]}
        | {error, rabbit_hot_backup_protocol:error()}.
run(Command, Backup, Options, Milliseconds) ->
    case rabbit_hot_backup_program:check_id(Backup) of
        ok ->
            Arguments = in_repository(Command) ++ [Backup | Options] ++ own_backups(),
            rabbit_hot_backup_program:run(Arguments, Milliseconds);
        {error, Error} ->
            {error, Error}
    end.

-spec in_repository(Command :: string()) -> [iodata()].
in_repository(Command) ->
    [Command, "--repository", rabbit_hot_backup_settings:repository()].

-spec change({ok, term()} | {error, rabbit_hot_backup_protocol:error()}) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
change(Result) ->
    ok = rabbit_hot_backup_catalogue:changed_on_all(),
    case Result of
        {ok, _} -> ok;
        {error, Error} -> {error, Error}
    end.
