%% RabbitMQ Hot Backup, as the rest of the node sees it: the management pages, commands, a schedule.
%%
%% A backup is made by a program outside the VM (see docs/internals/architecture.md). The functions here ask
%% for one and tell how it is getting on; none of them waits for a backup to finish.
%%
%% Every function that can fail returns `{error, Error}` with a map that names a code, a message
%% (the cause, for people) and a hint (what to do about it).
-module(rabbit_hot_backup).

%% Doing. rabbit_hot_backup_audit notes the user who asked for it.
-export([start_backup/1, start_cluster_backup/1, start_verification/2, start_drill/2, start_restore/3]).
-export([start_cluster_verification/2, delete_on_all_nodes/2, start_undo/2]).
-export([cancel/0, cancel/1, cancel/2]).
-export([protect/3, unprotect/2, delete/2, prune/3, download/2, messages/3, search/2]).

-export([change_settings/2]).

%% Looking.
-export([status/0, history/0, job/1, plan_restore/2, plan_undo/1]).

-export_type([options/0, selection/0, job_id/0, job/0, port_status/0, status/0, error/0]).

-type options() :: #{repository => file:filename_all(),
                     actor => rabbit_hot_backup_jobs:actor(),
                     lock_patience => non_neg_integer(),
                     new_repository => boolean(),
                     full => boolean(),
                     tags => [binary()],
                     this_node => boolean(),
                     allow_missing => rabbit_hot_backup_members:allowed(),
                     max_pause => pos_integer(),
                     rate_limit => non_neg_integer(),
                     compression => zstd | none,
                     secrets => true,
                     manual => true,
                     transient => boolean()}.
%% `repository`: the directory that the backup goes to, on each node. The default is the setting
%% `repository` of the application. `lock_patience`: how long another writer of it is waited for, in
%% milliseconds. `new_repository`: also where the one that the node had there is gone. `full`: all is
%% read and stored again, whatever earlier backups have. `this_node`: not the whole cluster.
%% `allow_missing`: nodes that it may lack; by default any. `manual`: a person asked for it, so
%% retention keeps it for a week. The others replace settings of the nodes.

-type selection() :: rabbit_hot_backup_restore_options:selection().
%% The options of `restore --into`, by the keys of that module's table; and `repository`, which
%% defaults to the node's own.

-type job_id() :: rabbit_hot_backup_jobs:id().
%% A number that rises with every job since the plugin was started.

-type job() :: rabbit_hot_backup_jobs:job().
%% Its `kind` is `backup`, `verify`, `drill`, `restore` or `copy`, its `state` `requested`, `running`,
%% `done`, `failed` or `cancelled`. A running one has a `phase` and its `progress` in bytes (the
%% total is 0 while it is unknown), and a part of a cluster's backup how far all `nodes` are; a
%% finished one the ID of its `backup` or its `error`. All times are Unix times in milliseconds.

-type port_status() :: rabbit_hot_backup_port:status().
%% How the program is that the broker starts. When its `state` is `waiting`, `error` says what is
%% wrong.

-type status() :: #{job := job() | none,
                    jobs := [job()],
                    port := port_status(),
                    repository := binary(),
                    checkpoints := [term()]}.
%% `job` is the backup that is being made, `jobs` are all that run. `checkpoints` names the Mnesia
%% checkpoints that are active for backups of this node right now.

-type error() :: rabbit_hot_backup_protocol:error().
%% Codes: `busy` (something else is being done), `locked` (so is something in the repository), `stalled` (the program did not get on), `mismatch`
%% (versions that do not fit), `cancelled`, `unsupported`, `not_found` (no such backup), `damaged`,
%% `usage` (an argument that makes no sense), and `failed` for everything else.

%% Who acts when nobody is named: RabbitMQ's own name for itself.
-define(NODE_ITSELF, #{user => <<"rmq-internal">>}).
%% How long it may take to compare a backup's definitions with the node's.
-define(PLAN, 60000).
-define(MOST_TAGS, 32).

-spec start_backup(options()) -> {ok, job_id()} | {error, error()}.
%% Asks the program for a backup and returns as soon as it has accepted. Of a member of a cluster all
%% nodes are backed up, unless told otherwise.
start_backup(Options) ->
    Tags = lists:usort(maps:get(tags, Options, [])),
    case lists:dropwhile(fun is_tag/1, Tags) of
        [] when length(Tags) =< ?MOST_TAGS ->
            start_checked_backup(Options);
        [] ->
            {error, rabbit_hot_backup_protocol:error(
                      usage, "too many tags: a backup can have at most ~b", [?MOST_TAGS])};
        [Invalid | _] ->
            {error, rabbit_hot_backup_protocol:error(
                      usage, "invalid tag \"~ts\": expected 1 to 64 characters, without spaces or "
                      "commas", [Invalid])}
    end.

-spec is_tag(binary()) -> boolean().
%% The rule of sidecar/repository/tags.cpp, checked here so that the request fails, not the job.
is_tag(Tag) ->
    unicode:characters_to_binary(Tag) =:= Tag
        andalso re:run(Tag, "^[^\\x00-\\x20\\x7f-\\xa0,]{1,64}\\z", [unicode, {capture, none}]) =:= match.

-spec start_checked_backup(options()) -> {ok, job_id()} | {error, error()}.
start_checked_backup(Options) ->
    IsClustered = length(rabbit_hot_backup_compat:members()) > 1,
    case {IsClustered andalso not maps:get(this_node, Options, false), Options} of
        {true, _} ->
            start_cluster_backup(maps:remove(this_node, Options));
        {false, #{allow_missing := [_ | _]}} ->
            {error, rabbit_hot_backup_protocol:error(
                      usage, "allow_missing does not apply to a backup of the single node ~ts", [node()],
                      "Omit allow_missing.")};
        {false, _} ->
            start_own_backup(Options)
    end.

-spec start_own_backup(options()) -> {ok, job_id()} | {error, error()}.
start_own_backup(Options) ->
    Repository = repository(Options),
    Actor = maps:get(actor, Options, ?NODE_ITSELF),
    Start = fun() -> request_backup(Repository, Actor, Options) end,
    rabbit_hot_backup_audit:record(back_up, Actor, #{repository => Repository},
                                   rabbit_hot_backup_contention:start(backup, Actor, Start)).

-spec request_backup(binary(), rabbit_hot_backup_jobs:actor(), options()) ->
          {ok, job_id()} | {error, error()}.
request_backup(Repository, Actor, Options) ->
    case rabbit_hot_backup_order:request(
           #{kind => backup, repository => Repository, actor => Actor,
             wishes => rabbit_hot_backup_jobs:wishes(Options)},
           (maps:with([tags], Options))#{
             repository => Repository, lock_patience => maps:get(lock_patience, Options, 0),
             new_repository => maps:get(new_repository, Options, false),
             full => maps:get(full, Options, false)}) of
        {ok, _, Id} -> {ok, Id};
        {error, Error} -> {error, Error}
    end.

-spec start_cluster_backup(rabbit_hot_backup_cluster:options()) ->
          {ok, job_id()} | {error, error()}.
%% Has all nodes of the cluster backed up, at one instant. The job is that of this node's part;
%% rabbit_hot_backup_cluster:status/1 tells of all of them.
start_cluster_backup(Given) ->
    Options = case Given of
                  #{repository := _} -> Given#{repository := repository(Given)};
                  #{} -> Given
              end,
    Actor = maps:get(actor, Options, ?NODE_ITSELF),
    Complete = maps:merge(#{allow_missing => any}, Options#{actor => Actor}),
    Start = fun() -> rabbit_hot_backup_cluster:start(Complete) end,
    rabbit_hot_backup_audit:record(back_up, Actor, maps:with([repository], Options),
                                   rabbit_hot_backup_contention:start(backup, Actor, Start)).

-spec start_verification(Backup :: binary(), rabbit_hot_backup_jobs:actor()) ->
          {ok, job_id()} | {error, error()}.
%% Compares every byte of a backup with its checksum. The schedule, which may ask each minute, has what
%% backups share read only once in a period.
start_verification(Backup, Actor) ->
    New = rabbit_hot_backup_settings:verify_new_options(rabbit_hot_backup_settings:repository()),
    start_task(verify, #{}, Backup, Actor,
               ["verify", Backup | [Option || Actor =:= rabbit_hot_backup_jobs:scheduler(), Option <- New]]).

-spec start_cluster_verification(Backup :: binary(), rabbit_hot_backup_jobs:actor()) ->
          {ok, job_id()} | {error, error()}.
%% The other nodes verify their parts as well. The job fails if one of them cannot.
start_cluster_verification(Backup, Actor) ->
    start_task(verify, #{}, Backup, Actor, ["verify", Backup, "--all-nodes", "--node", atom_to_binary(node())]).

-spec start_drill(Backup :: binary(), rabbit_hot_backup_jobs:actor()) ->
          {ok, job_id()} | {error, error()}.
%% Boots a backup beside this node and compares what it serves. It gets the room that a look into
%% messages has taken.
start_drill(Backup, Actor) ->
    ok = rabbit_hot_backup_message_browser:close(),
    start_task(drill, #{}, Backup, Actor, ["verify", Backup, "--boot"]).

-spec start_restore(Backup :: binary(), selection(), rabbit_hot_backup_jobs:actor()) ->
          {ok, job_id()} | {error, error()}.
%% Brings queues of a backup into this node. Its sandbox gets that room, too.
start_restore(Backup, Selection, Actor) ->
    ok = rabbit_hot_backup_message_browser:close(),
    start_task(restore, Selection, Backup, Actor, restore_arguments(Backup, Selection)).

-spec plan_restore(Backup :: binary(), selection()) ->
          {ok, [rabbit_hot_backup_program:object()]} | {error, error()}.
%% What start_restore/3 would do: the objects that a dry run prints. A period with gaps still has a
%% plan, which lists them.
plan_restore(Backup, Selection) ->
    Arguments = restore_arguments(Backup, Selection) ++ ["--repository", repository(Selection), "--dry-run"],
    Run = case rabbit_hot_backup_restore_options:has_period(Selection) of
              true -> fun rabbit_hot_backup_program:run_to_summary/2;
              false -> fun rabbit_hot_backup_program:run/2
          end,
    case check_request(Backup, Selection) of
        ok -> rabbit_hot_backup_read_limiter:pass_plan(fun() -> Run(Arguments, ?PLAN) end);
        {error, Error} -> {error, Error}
    end.

-spec start_undo(selection(), rabbit_hot_backup_jobs:actor()) -> {ok, job_id()} | {error, error()}.
%% Undoes the selected events, as a job of the kind `restore`. If none is selected, the job only
%% lists them.
start_undo(Selection, Actor) ->
    Order = #{kind => restore, backup => <<"latest">>, actor => Actor,
              repository => repository(#{})},
    Words = ["undo" | rabbit_hot_backup_restore_options:undo_arguments(Selection)],
    Subject = #{options => iolist_to_binary(lists:join(" ", Words))},
    Started = case rabbit_hot_backup_restore_options:check_undo(Selection) of
                  ok -> rabbit_hot_backup_task:start(Order, undo_arguments(Selection));
                  {error, Error} -> {error, Error}
              end,
    rabbit_hot_backup_audit:record(restore, Actor, Subject, Started).

-spec plan_undo(selection()) -> {ok, [rabbit_hot_backup_program:object()]} | {error, error()}.
%% What start_undo/2 would do. It includes a backup, so it may take longer than other plans.
plan_undo(Selection) ->
    Arguments = undo_arguments(Selection) ++ ["--dry-run"],
    Plan = fun() -> rabbit_hot_backup_program:run_to_summary(Arguments, 10 * ?PLAN) end,
    case rabbit_hot_backup_restore_options:check_undo(Selection) of
        ok -> rabbit_hot_backup_read_limiter:pass_plan(Plan);
        {error, Error} -> {error, Error}
    end.

-spec undo_arguments(selection()) -> [iodata()].
undo_arguments(Selection) ->
    ["undo", "--repository", repository(#{})]
        ++ this_node()
        ++ rabbit_hot_backup_restore_options:undo_arguments(Selection).

-spec this_node() -> [iodata()].
this_node() ->
    Into = ["--into", atom_to_binary(node())],
    case net_kernel:longnames() of
        true -> Into ++ ["--longnames"];
        _ -> Into
    end.

-spec start_task(verify | drill | restore, selection(), Backup :: binary(),
                 rabbit_hot_backup_jobs:actor(), [iodata()]) -> {ok, job_id()} | {error, error()}.
start_task(Kind, Selection, Backup, Actor, Arguments) ->
    Repository = repository(Selection),
    Order = #{kind => Kind, backup => Backup, actor => Actor, repository => Repository},
    Words = Arguments ++ ["--repository", Repository],
    Command = case Kind =:= verify andalso Actor =:= rabbit_hot_backup_jobs:scheduler() of
                  true -> {{verify, Repository}, Words};
                  false -> Words
              end,
    Start = fun() -> rabbit_hot_backup_task:start(Order, Command) end,
    Started = case check_request(Backup, Selection) of
                  ok when Kind =:= restore -> Start();
                  ok -> rabbit_hot_backup_contention:start(check, Actor, Start);
                  {error, Error} -> {error, Error}
              end,
    Details = [{backup, Backup} | [{repository, Repository} || Repository =/= repository(#{})]]
        ++ [{options, rabbit_hot_backup_restore_options:describe(Selection)} || Kind =:= restore],
    rabbit_hot_backup_audit:record(Kind, Actor, maps:from_list(Details), Started).

-spec check_request(Backup :: binary(), selection()) -> ok | {error, error()}.
check_request(Backup, Selection) ->
    case rabbit_hot_backup_program:check_id(Backup) of
        ok -> rabbit_hot_backup_restore_options:check_filter(Selection);
        {error, Error} -> {error, Error}
    end.

-spec restore_arguments(binary(), selection()) -> [iodata()].
restore_arguments(Backup, Selection) ->
    ["restore", Backup] ++ this_node() ++ rabbit_hot_backup_restore_options:arguments(Selection).

-spec cancel() -> ok | {error, error()}.
%% Asks for the end of the backup that is being made.
cancel() ->
    case rabbit_hot_backup_jobs:current() of
        #{id := Id} -> cancel(Id);
        none -> {error, rabbit_hot_backup_protocol:error(failed, "no backup is running")}
    end.

-spec cancel(job_id()) -> ok | {error, error()}.
%% As cancel/2, when the node itself wants it.
cancel(Id) ->
    cancel(Id, ?NODE_ITSELF).

-spec cancel(job_id(), rabbit_hot_backup_jobs:actor()) -> ok | {error, error()}.
%% Asks for the end of one job. It is over when its state says so: the program cleans up first.
cancel(Id, Actor) ->
    rabbit_hot_backup_audit:record(cancel, Actor, #{job => Id}, ask_for_end(Id)).

-spec ask_for_end(job_id()) -> ok | {error, error()}.
ask_for_end(Id) ->
    case [Job || #{id := Running} = Job <- rabbit_hot_backup_jobs:running(), Running =:= Id] of
        [#{kind := backup, part := _}] ->
            rabbit_hot_backup_part:cancel(Id);
        [#{kind := backup, session := Session}] ->
            rabbit_hot_backup_session:cancel(Session, Id);
        [#{session := Task}] ->
            rabbit_hot_backup_task:cancel(Task);
        [] ->
            {error, rabbit_hot_backup_protocol:error(failed, "job ~b is not running", [Id])}
    end.

-spec protect(Backup :: binary(), Reason :: binary(), rabbit_hot_backup_jobs:actor()) ->
          ok | {error, error()}.
%% Keeps a backup from being deleted, on all nodes that have a part of it. The reason may be empty.
protect(Backup, Reason, Actor) ->
    rabbit_hot_backup_audit:record(protect, Actor, #{backup => Backup, reason => Reason},
                                   rabbit_hot_backup_commands:protect(Backup, Reason)).

-spec unprotect(Backup :: binary(), rabbit_hot_backup_jobs:actor()) -> ok | {error, error()}.
unprotect(Backup, Actor) ->
    rabbit_hot_backup_audit:record(unprotect, Actor, #{backup => Backup},
                                   rabbit_hot_backup_commands:unprotect(Backup)).

-spec delete(Backup :: binary(), rabbit_hot_backup_jobs:actor()) -> ok | {error, error()}.
delete(Backup, Actor) ->
    rabbit_hot_backup_audit:record(delete, Actor, #{backup => Backup},
                                   delete_unless_drilled(Backup, this_node)).

-spec delete_on_all_nodes(Backup :: binary(), rabbit_hot_backup_jobs:actor()) -> ok | {error, error()}.
delete_on_all_nodes(Backup, Actor) ->
    rabbit_hot_backup_audit:record(delete, Actor, #{backup => Backup, scope => <<"all nodes">>},
                                   delete_unless_drilled(Backup, all_nodes)).

-spec delete_unless_drilled(Backup :: binary(), this_node | all_nodes) -> ok | {error, error()}.
delete_unless_drilled(Backup, Scope) ->
    case rabbit_hot_backup_jobs:running_in(check) of
        {ok, #{kind := drill, backup := Backup}} ->
            {error, rabbit_hot_backup_protocol:error(
                      busy, "a restore drill is reading backup ~ts", [Backup],
                      "Wait until it has finished, or cancel it.")};
        _ ->
            rabbit_hot_backup_commands:delete(Backup, Scope)
    end.

-spec prune(Rules :: [iodata()], rabbit_hot_backup_commands:pruning(),
            rabbit_hot_backup_jobs:actor()) ->
          {ok, [rabbit_hot_backup_program:object()]} | {error, error()}.
%% See rabbit_hot_backup_commands:prune/2. One that only looks is nobody's action.
prune(Rules, dry_run, _) ->
    rabbit_hot_backup_commands:prune(Rules, dry_run);
prune(Rules, Pruning, Actor) ->
    rabbit_hot_backup_audit:record(prune, Actor,
                                   #{repository => rabbit_hot_backup_settings:repository()},
                                   rabbit_hot_backup_commands:prune(Rules, Pruning)).

-spec download(Backup :: binary(), rabbit_hot_backup_jobs:actor()) ->
          {ok, rabbit_hot_backup_archive:description(), rabbit_hot_backup_archive:archive()}
        | {error, error()}.
%% Opens the archive of a backup, for the process that calls.
download(Backup, Actor) ->
    Opened = rabbit_hot_backup_archive:open(Backup),
    Result = case Opened of
                 {ok, _, _} -> ok;
                 {error, Error} -> {error, Error}
             end,
    _ = rabbit_hot_backup_audit:record(download, Actor, #{backup => Backup}, Result),
    Opened.

-spec messages(Backup :: binary(), rabbit_hot_backup_message_browser:question(),
               rabbit_hot_backup_jobs:actor()) -> rabbit_hot_backup_message_browser:answer().
%% A page of the messages that a queue has in a backup.
messages(Backup, #{queue := Queue} = Question, Actor) ->
    Answer = case check_request(Backup, Question) of
                 ok -> rabbit_hot_backup_message_browser:look(Backup, Question);
                 {error, Error} -> {error, Error}
             end,
    case Answer of
        later -> later;
        _ -> rabbit_hot_backup_audit:record(read, Actor, #{backup => Backup, queue => Queue}, Answer)
    end.

-spec search(rabbit_hot_backup_search:question(), rabbit_hot_backup_jobs:actor()) ->
          {ok, rabbit_hot_backup_program:object()} | {error, error()}.
%% The audit log names the queues whose messages the user gets to see.
search(Question, Actor) ->
    Answer = case rabbit_hot_backup_restore_options:check_filter(Question) of
                 ok -> rabbit_hot_backup_search:run(Question);
                 {error, Error} -> {error, Error}
             end,
    Queues = lists:usort([[VHost, "/", Name] || {ok, #{<<"hits">> := Hits}} <- [Answer],
                                                #{<<"vhost">> := VHost, <<"queue">> := Name} <- Hits]),
    Subject = [{options, rabbit_hot_backup_restore_options:describe(Question)}
               | [{queue, iolist_to_binary(lists:join(" ", Queues))} || Queues =/= []]],
    rabbit_hot_backup_audit:record(search, Actor, maps:from_list(Subject), Answer).

-spec change_settings(rabbit_hot_backup_parameter:changes(), rabbit_hot_backup_jobs:actor()) ->
          {ok, Settings :: #{atom() => term()}} | {error, error()}.
%% On all nodes of the cluster, at once. Names and values are those of rabbitmq.conf without
%% `hot_backup.`; `null` is as configured. All of them are changed, or none. Returns what
%% rabbit_hot_backup_configuration:look/0 has then.
change_settings(Changes, Actor) ->
    rabbit_hot_backup_audit:record(configure, Actor,
                                   #{settings => rabbit_hot_backup_parameter:describe(Changes)},
                                   rabbit_hot_backup_configuration:change(Changes)).

-spec status() -> status().
status() ->
    #{job => rabbit_hot_backup_jobs:current(),
      jobs => [rabbit_hot_backup_cluster:progress(Job) || Job <- rabbit_hot_backup_jobs:running()],
      port => rabbit_hot_backup_port:status(),
      repository => repository(#{}),
      checkpoints => rabbit_hot_backup_checkpoints:active()}.

-spec history() -> [job()].
%% The last hundred jobs that have finished, the newest first.
history() ->
    rabbit_hot_backup_jobs:history().

-spec job(job_id()) -> {ok, job()} | error.
%% One that runs, or of the history.
job(Id) ->
    case rabbit_hot_backup_jobs:find(Id) of
        {ok, Job} -> {ok, rabbit_hot_backup_cluster:progress(Job)};
        error -> error
    end.

-spec repository(options() | selection()) -> binary().
repository(#{repository := Repository}) ->
    rabbit_hot_backup_compat:path(Repository);
repository(#{}) ->
    rabbit_hot_backup_settings:repository().
