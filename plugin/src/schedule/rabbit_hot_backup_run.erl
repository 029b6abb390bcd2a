%% Executes a scheduled round, whose steps rabbit_hot_backup_round decides. A run is a process that
%% traps exits, performs one step at a time, and ends when the plugin does.
-module(rabbit_hot_backup_run).

-export([start_link/2]).

%% Called by the coordinator of a cluster backup.
-export([make_room/0]).
-import(rabbit_hot_backup_time, [now_ms/0]).

-type failure() :: rabbit_hot_backup_round:failure().
-type ended() :: {rabbit_hot_backup_round:summary(), Backup :: binary() | none}.
-type is_missed() :: fun((Newest :: rabbit_hot_backup_cron:seconds()) -> boolean()).

%% In milliseconds: the wait for another writer of a shared repository, for another node's
%% make_room/0, and of a missed backup for the other nodes to boot.
-define(LOCK_TIMEOUT, 3600000).
-define(MAKE_ROOM_TIMEOUT, 600000).
-define(BOOT_TIMEOUT, 600000).
-define(LONG_RETRY, 30000).
-define(SHORT_RETRY, 1000).
-define(LIST_ATTEMPTS, 10).

-spec start_link(rabbit_hot_backup_round:order(), rabbit_hot_backup_round:memory()) -> pid().
%% The exit reason is `{shutdown, nothing}`, or `{shutdown, Result}` with the result of the steps.
%% The caller receives the other participants of a cluster backup as `{members, Nodes}`, deferred
%% verifications as `{unverified, Backup}` or `{backlog, Backups}`, and for later rounds
%% `{sharing, Node, IsShared}` and the duration `{upkeep, Milliseconds}`. It must answer
%% `{offer_round, Milliseconds}` within that time, with `{is_requested, Boolean}`.
start_link(Order, Memory) ->
    Schedule = self(),
    proc_lib:spawn_link(fun() ->
                                process_flag(trap_exit, true),
                                ok = rabbit_hot_backup_jobs:subscribe(),
                                Round = rabbit_hot_backup_round:new(Order, Memory),
                                exit({shutdown, report(run(ok, Round, Schedule))})
                        end).

-spec make_room() -> HasRemoved :: boolean().
%% Applies the configured retention, which always keeps the newest intact backup.
make_room() ->
    {{_, Removed}, _} = Ended = run(ok, rabbit_hot_backup_round:new(make_room, #{}), none),
    _ = report(Ended),
    %% The cached free space is out of date.
    ok = rabbit_hot_backup_catalogue:view(fun(_) -> ok end),
    _ = [rabbit_hot_backup_compat:log(
           warning, "too little space for a backup, so retention was applied first and deleted "
                    "~b backups", [Removed]) || Removed > 0],
    Removed > 0.

-spec run(Result :: term(), rabbit_hot_backup_round:round(), Schedule :: pid() | none) ->
          ended().
run(Result, Round, Schedule) ->
    Retention = rabbit_hot_backup_settings:retention(),
    Context = #{now => now_ms(),
                frequent => rabbit_hot_backup_settings:is_frequent(),
                verify => rabbit_hot_backup_settings:verify_after_backup(),
                drilling => is_drilling(),
                retention => rabbit_hot_backup_settings:retention_options(Retention)},
    case rabbit_hot_backup_round:next(Result, Context, Round) of
        {stop, Summary} -> {Summary, rabbit_hot_backup_round:backup(Round)};
        {Step, Next} -> run(perform(Step, Schedule), Next, Schedule)
    end.

-spec is_drilling() -> boolean().
is_drilling() ->
    case rabbit_hot_backup_jobs:running_in(check) of
        {ok, #{kind := drill}} -> true;
        _ -> false
    end.

-spec report(ended()) -> rabbit_hot_backup_rounds:result() | nothing.
report({nothing, _}) ->
    nothing;
report({{Failures, _}, Backup}) ->
    #{backup => Backup, failures => lists:map(fun report_failure/1, Failures)}.

-spec report_failure(failure()) -> rabbit_hot_backup_rounds:failure().
report_failure({failed, Step, Error, Job}) ->
    ok = rabbit_hot_backup_monitor:failed(Step, Error, Job),
    #{node => node(), step => Step, error => Error}.

-spec perform(rabbit_hot_backup_round:step(), Schedule :: pid() | none) -> Result :: term().
perform({elect, backup}, _) ->
    Elected = rabbit_hot_backup_election:look(),
    _ = [rabbit_hot_backup_jobs:repeated(Elected, "a scheduled cluster backup is due: ~ts runs it", [Node])
         || {left_to, Node} <- [Elected]],
    Elected =:= ours;
perform({elect, drill}, _) ->
    Elected = rabbit_hot_backup_election:drill(),
    _ = [rabbit_hot_backup_compat:log(info, "a restore drill of the cluster is due: ~ts runs it", [Node])
         || {left_to, Node} <- [Elected]],
    Elected =:= ours;
perform({await_missed, IsMissed}, Schedule) ->
    await_missed(IsMissed, now_ms() + ?BOOT_TIMEOUT, Schedule);
perform({check_sharing, Backup, Coordinator}, Schedule) ->
    IsShared = is_shared_with(Coordinator, Backup),
    Schedule ! {sharing, Coordinator, IsShared},
    IsShared;
perform(before_hook, _) ->
    case hook(before, []) of
        {ok, Note} -> {ok, Note};
        {Failure, _} -> Failure
    end;
perform({back_up, Note}, Schedule) ->
    case rabbit_hot_backup_space:check() of
        ok -> back_up(Note, Schedule);
        {error, Error} -> {failed, space, Error, none}
    end;
perform(make_room_on_all, _) ->
    %% Any node may be the one that lacks space. One at a time, because they may share a repository.
    Others = [Node || rabbit_hot_backup_settings:schedule_scope() =:= cluster,
                      Node <- rabbit_hot_backup_compat:running(), Node =/= node()],
    MakeRoom = fun(Node) ->
                       rabbit_hot_backup_release:call(Node, ?MODULE, make_room, [],
                                                      ?MAKE_ROOM_TIMEOUT)
               end,
    lists:member(true, [make_room() | lists:map(MakeRoom, Others)]);
perform(find_verified, _) ->
    rabbit_hot_backup_catalogue:last_verified();
perform({verify, Backup, Timeout}, _) ->
    check(verify, fun rabbit_hot_backup:start_verification/2, Backup, now_ms() + Timeout);
perform({defer, next_round, Backups}, Schedule) ->
    Schedule ! {backlog, Backups},
    ok;
perform({defer, background, Backups}, Schedule) ->
    lists:foreach(fun(Backup) -> Schedule ! {unverified, Backup} end, Backups);
perform({Copy, Backup}, _) when Copy =:= copy; Copy =:= copy_ahead ->
    rabbit_hot_backup_copies:copy(Backup);
perform({copy_shared, Backup, Coordinator}, _) ->
    %% The coordinator copies a backup in a shared repository, unless it has no destination.
    case rabbit_hot_backup_settings:copy_to() =/= none
        andalso rabbit_hot_backup_part:about([Coordinator]) of
        [#{makes_copies := false}] -> rabbit_hot_backup_copies:copy(Backup);
        _ -> rabbit_hot_backup_copies:leave_to(Coordinator)
    end;
perform({await_parts, Backup, Timeout}, _) ->
    ok = rabbit_hot_backup_catalogue:changed(),
    await_parts(Backup, now_ms() + Timeout);
perform({postpone, #{message := Message}}, _) ->
    rabbit_hot_backup_jobs:repeated(postponed, "retention is postponed: ~ts", [Message]);
perform({prune, Options}, _) ->
    case rabbit_hot_backup:prune(Options, {remove, ?LOCK_TIMEOUT}, rabbit_hot_backup_jobs:scheduler()) of
        {ok, Objects} ->
            ok = rabbit_hot_backup_monitor:done(prune),
            _ = [rabbit_hot_backup_jobs:repeated(cleanup, "~ts", [Warning])
                 || #{<<"cleanup_warning">> := Warning} <- Objects],
            {ok, length([Id || #{<<"removed">> := Ids} <- Objects, Id <- Ids])};
        {error, Error} ->
            {failed, prune, Error, none}
    end;
perform(invalidate_list, _) ->
    rabbit_hot_backup_catalogue:changed();
perform({end_upkeep, Began}, Schedule) ->
    %% The monitor is about to ask for the list, and reading it counts as upkeep.
    _ = [rabbit_hot_backup_catalogue:view(fun(_) -> ok end) || rabbit_hot_backup_settings:is_frequent()],
    Schedule ! {upkeep, now_ms() - Began},
    rabbit_hot_backup_monitor:round_ended();
perform({after_hook, Backup, Manifest, done}, _) ->
    after_hook(Backup, Manifest, "done", "");
perform({after_hook, Backup, Manifest, Error}, _) ->
    after_hook(Backup, Manifest, "failed", rabbit_hot_backup_protocol:format_error(Error));
perform(drill, _) ->
    case backups() of
        {ok, Backups} -> drill(id_of(rabbit_hot_backup_listing:to_drill(Backups)));
        {error, Error} -> {failed, drill, Error, none}
    end.

%% ------------------------------------------------------------------
%% The repository

-spec fresh_list() -> rabbit_hot_backup_catalogue:listing().
fresh_list() ->
    ok = rabbit_hot_backup_catalogue:changed(),
    rabbit_hot_backup_catalogue:list().

-spec backups() -> {ok, [rabbit_hot_backup_program:object()]}
                 | {error, rabbit_hot_backup_protocol:error()}.
%% A repository that is not there yet has none.
backups() ->
    case fresh_list() of
        {[], #{code := Code} = Error} when Code =/= not_found -> {error, Error};
        {Backups, _} -> {ok, Backups}
    end.

-spec id_of({ok, rabbit_hot_backup_program:object()} | none) -> binary() | none.
id_of({ok, #{<<"backup">> := Backup}}) -> Backup;
id_of(none) -> none.

-spec is_shared_with(node(), Backup :: binary()) -> boolean().
%% Whether that node's part is in this node's repository.
is_shared_with(Node, Backup) ->
    Name = atom_to_binary(Node),
    {Backups, _} = fresh_list(),
    lists:any(fun(#{<<"node">> := Of, <<"state">> := State}) ->
                      Of =:= Name andalso State =:= <<"here">>
              end, [Part || #{<<"backup">> := Id, <<"parts">> := Parts} <- Backups,
                            Id =:= Backup, Part <- Parts]).

-spec await_missed(is_missed(), Deadline :: integer(), Schedule :: pid()) -> boolean().
%% Whether this node has to make up for a missed backup. Blocks until that is known.
await_missed(IsMissed, Deadline, Schedule) ->
    case backups() of
        {ok, Backups} ->
            case rabbit_hot_backup_listing:newest(rabbit_hot_backup_listing:of_node(Backups)) of
                {ok, Newest} ->
                    IsMissed(floor(rabbit_hot_backup_listing:time(<<"started">>, Newest)))
                        andalso await_election(IsMissed, Deadline, Schedule);
                none ->
                    false
            end;
        {error, Error} ->
            %% The disk may be mounted after the node has started.
            rabbit_hot_backup_compat:log(
              warning, "cannot determine yet whether a backup was missed: ~ts",
              [rabbit_hot_backup_protocol:format_error(Error)]),
            await_request(Schedule) orelse await_missed(IsMissed, Deadline, Schedule)
    end.

-spec await_election(is_missed(), Deadline :: integer(), Schedule :: pid()) -> boolean().
%% After a cluster restart, the elected node makes the backup once all nodes are up. If only this
%% node was down, the elected one has missed nothing, so this node takes over at the deadline.
await_election(IsMissed, Deadline, Schedule) ->
    case now_ms() >= Deadline
        orelse (rabbit_hot_backup_election:is_whole() andalso rabbit_hot_backup_election:look() =:= ours) of
        true ->
            rabbit_hot_backup_compat:log(info, "a scheduled backup was missed: running it now", []),
            true;
        false ->
            await_request(Schedule) orelse await_missed(IsMissed, Deadline, Schedule)
    end.

-spec await_request(Schedule :: pid()) -> IsRequested :: boolean().
%% Pauses. If a user asks for a round meanwhile, this is that round, and it begins at once.
await_request(Schedule) ->
    Schedule ! {offer_round, ?LONG_RETRY},
    receive
        {is_requested, IsRequested} -> IsRequested;
        {'EXIT', Pid, Reason} when is_pid(Pid) -> exit(Reason)
    end.

-spec await_parts(Backup :: binary(), Deadline :: integer()) ->
          ok | {Node :: binary(), later | damaged | stopped}.
%% Each node verifies the parts in its own repository.
await_parts(Backup, Deadline) ->
    case rabbit_hot_backup_settings:verify_after_backup()
        andalso rabbit_hot_backup_contents:unverified(Backup) of
        {Node, later} ->
            case {has_stopped(binary_to_atom(Node)), now_ms() < Deadline} of
                {true, _} -> {Node, stopped};
                {false, true} -> pause(?SHORT_RETRY), await_parts(Backup, Deadline);
                {false, false} -> {Node, later}
            end;
        {Node, damaged} ->
            {Node, damaged};
        _ ->
            ok
    end.

-spec has_stopped(node()) -> boolean().
%% Of the node or its plugin, neither of which resumes a round when it starts again.
has_stopped(Node) ->
    not lists:member(Node, [node() | nodes()])
        orelse rpc:call(Node, erlang, whereis, [rabbit_hot_backup_jobs], ?SHORT_RETRY)
                   =:= undefined.

%% ------------------------------------------------------------------
%% Hooks

-spec after_hook(binary() | none, Manifest :: binary(), Outcome :: string(), Error :: iodata()) ->
          ok | failure().
after_hook(Backup, Manifest, Outcome, Error) ->
    {Result, Note} = hook('after', [{"HOT_BACKUP_ID", [Backup || Backup =/= none]},
                                    {"HOT_BACKUP_MANIFEST", Manifest},
                                    {"HOT_BACKUP_OUTCOME", Outcome},
                                    {"HOT_BACKUP_ERROR", Error}]),
    ok = note(Backup, Note),
    Result.

-spec hook(before | 'after', rabbit_hot_backup_hook:environment()) ->
          {ok | failure(), rabbit_hot_backup_round:note()}.
hook(When, Variables) ->
    Environment = [{"HOT_BACKUP_HOOK", atom_to_list(When)},
                   {"HOT_BACKUP_NODE", atom_to_list(node())},
                   {"HOT_BACKUP_REPOSITORY", rabbit_hot_backup_settings:repository()} | Variables],
    case rabbit_hot_backup_settings:hook(When) of
        none ->
            {ok, none};
        Path ->
            Began = os:system_time(millisecond),
            {Result, Outcome} =
                case rabbit_hot_backup_hook:run(Path, Environment, rabbit_hot_backup_settings:hook_timeout()) of
                    ok -> {ok, "done"};
                    {error, #{message := Cause} = Error} -> {{failed, hook, Error, none}, ["failed: ", Cause]}
                end,
            Text = io_lib:format("hook ~ts the backup, ~ts: ~ts, in ~.1f s",
                                 [When, Path, Outcome, (os:system_time(millisecond) - Began) / 1000]),
            {Result, {Text, Began}}
    end.

-spec note(Backup :: binary() | none, rabbit_hot_backup_round:note()) -> ok.
note(Backup, Note) when Backup =:= none; Note =:= none ->
    ok;
note(Backup, {Text, When}) ->
    case rabbit_hot_backup_catalogue:note(Backup, Text, When) of
        ok ->
            ok;
        {error, Error} ->
            rabbit_hot_backup_compat:log(warning, "cannot append to the log of backup ~ts: ~ts",
                                         [Backup, rabbit_hot_backup_protocol:format_error(Error)])
    end.

-spec manifest(Backup :: binary()) -> Path :: binary().
%% Only the hook after the backup needs it.
manifest(Backup) ->
    case rabbit_hot_backup_settings:hook('after') of
        none -> <<>>;
        _ -> manifest(Backup, ?LIST_ATTEMPTS)
    end.

-spec manifest(Backup :: binary(), Attempts :: non_neg_integer()) -> Path :: binary().
%% The disk may be slow to answer just after a backup.
manifest(Backup, Attempts) ->
    {Backups, _} = fresh_list(),
    case [Path || #{<<"backup">> := Id, <<"manifest">> := Path} <- Backups, Id =:= Backup] of
        [Path | _] ->
            Path;
        [] when Attempts > 1 ->
            pause(?SHORT_RETRY),
            manifest(Backup, Attempts - 1);
        [] ->
            rabbit_hot_backup_compat:log(
              warning, "cannot pass the manifest path of backup ~ts to the hook: the repository "
                       "cannot be listed", [Backup]),
            <<>>
    end.

%% ------------------------------------------------------------------
%% Jobs

-spec back_up(rabbit_hot_backup_round:note(), Schedule :: pid()) ->
          {node | cluster, Backup :: binary(), Manifest :: binary()} | failure().
%% The program itself waits for another writer of the repository, so that the wait is part of one job.
back_up(Note, Schedule) ->
    Deadline = now_ms() + ?LOCK_TIMEOUT,
    case do_job(backup, fun() -> order_backup(Deadline) end, infinity) of
        {ok, #{backup := Backup} = Job} ->
            Schedule ! {members, other_members(Job)},
            Manifest = manifest(Backup),
            ok = note(Backup, Note),
            {case Job of #{part := _} -> cluster; #{} -> node end, Backup, Manifest};
        {error, Error, Id} ->
            {failed, backup, Error, Id}
    end.

-spec other_members(rabbit_hot_backup_jobs:job()) -> [node()].
other_members(#{part := #{cluster_backup := Backup}}) ->
    Parts = rabbit_hot_backup_cluster:nodes_of(Backup),
    lists:delete(node(), [binary_to_atom(Name) || #{node := Name} <- Parts]);
other_members(#{}) ->
    [].

-spec order_backup(Deadline :: integer()) ->
          {ok, rabbit_hot_backup_jobs:id()} | {error, rabbit_hot_backup_protocol:error()}.
%% Another node of the cluster may make one of its own.
order_backup(Deadline) ->
    Options = (rabbit_hot_backup_election:options())#{actor => rabbit_hot_backup_jobs:scheduler(),
                                                      lock_patience => ?LOCK_TIMEOUT},
    case {rabbit_hot_backup:start_backup(Options), now_ms() >= Deadline} of
        {{error, #{code := busy} = Error}, true} -> {error, Error#{code := failed}};
        {{error, #{code := busy}} = Busy, false} -> pause(?LONG_RETRY), Busy;
        {Ordered, _} -> Ordered
    end.

-spec drill(Backup :: binary() | none) -> ok | failure().
drill(none) ->
    {failed, drill, rabbit_hot_backup_protocol:error(
                      not_found, "there is no verified backup of this node to boot", [],
                      "Create a backup, or run `rabbitmq-hot-backup verify latest`."), none};
drill(Backup) ->
    check(drill, fun rabbit_hot_backup:start_drill/2, Backup, infinity).

-spec check(verify | drill, Start :: fun(), Backup :: binary(), Deadline :: integer() | infinity) ->
          ok | later | failure().
check(Kind, Start, Backup, Deadline) ->
    case do_job(check, fun() -> Start(Backup, rabbit_hot_backup_jobs:scheduler()) end, Deadline) of
        {ok, _} -> ok;
        {error, Error, Id} -> {failed, Kind, Error, Id};
        later -> later
    end.

-spec do_job(backup | check, fun(() -> {ok, rabbit_hot_backup_jobs:id()}
                                     | {error, rabbit_hot_backup_protocol:error()}),
             Deadline :: integer() | infinity) ->
          {ok, rabbit_hot_backup_jobs:job()}
        | {error, rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none}
        | later.
%% Waits until nothing else is being done that would be in its way, and for its end. `later`: it was
%% not begun before the deadline, in milliseconds of the monotonic clock. An error without a job: it
%% was refused.
do_job(Slot, Start, Deadline) ->
    case rabbit_hot_backup_jobs:running_in(Slot) of
        {ok, #{id := Id}} ->
            case wait(Id, Deadline) of
                later -> later;
                _ -> do_job(Slot, Start, Deadline)
            end;
        none ->
            case Start() of
                {ok, Id} ->
                    ended(wait(Id, infinity));
                {error, #{code := busy}} ->
                    %% Another job began just now.
                    pause(?SHORT_RETRY),
                    do_job(Slot, Start, Deadline);
                {error, Error} ->
                    {error, Error, none}
            end
    end.

-spec ended(rabbit_hot_backup_jobs:job()) ->
          {ok, rabbit_hot_backup_jobs:job()}
        | {error, rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id()}.
ended(#{state := done} = Job) -> {ok, Job};
ended(#{id := Id, error := Error}) -> {error, Error, Id};
ended(#{id := Id, state := State}) ->
    {error, rabbit_hot_backup_protocol:error(cancelled, "job ~b was ~ts", [Id, State]), Id}.

-spec wait(rabbit_hot_backup_jobs:id(), Deadline :: integer() | infinity) ->
          rabbit_hot_backup_jobs:job() | later.
%% Every job ends: rabbit_hot_backup_jobs watches its session.
wait(Id, Deadline) ->
    Time = case Deadline of
               infinity -> infinity;
               _ -> max(0, Deadline - now_ms())
           end,
    receive
        {job_ended, #{id := Id} = Job} -> Job;
        {'EXIT', Pid, Reason} when is_pid(Pid) -> exit(Reason)
    after Time -> later
    end.

-spec pause(Milliseconds :: pos_integer()) -> ok.
pause(Milliseconds) ->
    receive
        {'EXIT', Pid, Reason} when is_pid(Pid) -> exit(Reason)
    after Milliseconds -> ok
    end.
