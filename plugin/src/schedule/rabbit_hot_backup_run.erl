%% What happens when a backup, or a restore drill, is due by schedule.
%%
%% A backup is a story of steps, and ends with the first that fails: the hook before it, a look at
%% the free space, the backup itself, its verification, and the retention. A copy elsewhere is begun
%% meanwhile, and nothing waits for it. The hook after it runs in any case and is told how it went. A run is a process that traps exits and does one thing after the
%% other; it ends when the plugin does.
%%
%% In a cluster one node does all of this for the backup of all (rabbit_hot_backup_election). The
%% others verify the parts in their repositories and apply their retention.
%%
%% With a frequent schedule a run does not wait for other checks, and leaves out the retention and
%% the listing while these rest (rabbit_hot_backup_upkeep).
-module(rabbit_hot_backup_run).

-export([start_link/2]).

%% For the node that makes the backup of a cluster.
-export([make_room/0]).

-export_type([order/0, outcome/0]).

-type order() :: backup
               | due
               | {part, Backup :: binary(), Coordinator :: node()}
               | drill
               | {missed, fun((Newest :: rabbit_hot_backup_cron:seconds()) -> boolean())}.
%% `due`: a backup, unless another node makes it. `part`: another node made the backup, and this one
%% verifies and prunes its part. `missed`: as `due`, if a backup was missed since the newest one.

-type outcome() :: done | failed | nothing.
%% The exit reason is `{shutdown, Outcome}`.

-type run() :: #{schedule => pid(), backup => binary(), manifest => binary(), verified_later => true,
                 of_node => true, failed_job => rabbit_hot_backup_jobs:id(), removed => non_neg_integer(),
                 noted => {Text :: iodata(), UnixMilliseconds :: integer()},
                 backlog => [binary()], sharing => {node(), boolean()} | unknown, upkeep => boolean(),
                 awaited => later | damaged}.
%% `of_node`: the backup has no parts. `noted`: what is to be said in the backup's log when there is one.
%% `backlog`: earlier backups that are verified first. `sharing`: what is_shared_with/2 said last.
%% `upkeep`: whether it is the turn of the retention and the listing. `awaited`: what another node said of
%% its part, if that stopped the retention.

-type result() :: {ok, run()} | {failed, rabbit_hot_backup_monitor:step(), rabbit_hot_backup_protocol:error(), run()}.

%% A repository that several nodes share has one writer at a time: how long to wait for it, in
%% milliseconds.
-define(PATIENCE, 3600000).
%% Before it is looked again for a repository that is not there yet.
-define(PAUSE, 30000).
%% How long a missed backup waits for other nodes of the cluster that start as well.
-define(COMPANY, 600000).
%% Before a check is tried again that lost its place to another one.
-define(AGAIN, 1000).
%% How often a new backup is looked for in the repository.
-define(LOOKS, 10).
%% How long a backup waits for its verification while something else is checked.
-define(CHECK_PATIENCE, 600000).
%% How long the retention of a frequent schedule waits for the verifications of other nodes.
-define(BRIEF_PATIENCE, 10000).

-spec start_link(order(), run()) -> pid().
%% The caller hears `{unverified, Backup}` when the run could not wait for the verification, or with
%% a frequent schedule `{backlog, Backups}`. For later runs it hears `{sharing, Node, IsShared}`, and
%% how long the upkeep took: `{upkeep, Milliseconds}`.
start_link(Order, Run) ->
    Schedule = self(),
    proc_lib:spawn_link(fun() ->
                                process_flag(trap_exit, true),
                                ok = rabbit_hot_backup_jobs:subscribe(),
                                exit({shutdown, run(Order, Run#{schedule => Schedule})})
                        end).

-spec run(order(), run()) -> outcome().
run(backup, Run) ->
    Result = upkeep(steps([fun before_hook/1, fun back_up_making_room/1, fun verify/1, fun copy/1], Run),
                    Run),
    After = after_hook(Result),
    outcome([report(Result), report(After)]);
run(due, Run) ->
    case rabbit_hot_backup_election:look() of
        ours ->
            run(backup, Run);
        {left_to, Node} ->
            ok = rabbit_hot_backup_jobs:repeated(
                   {left_to, Node}, "a scheduled cluster backup is due: ~ts runs it", [Node]),
            nothing
    end;
run({part, Backup, Coordinator}, #{upkeep := false, sharing := {Coordinator, true}}) ->
    ok = copy_shared(Backup, Coordinator),
    ok = rabbit_hot_backup_catalogue:changed(),
    nothing;
run({part, Backup, Coordinator}, #{upkeep := false, sharing := {Coordinator, false}} = Run) ->
    follow(Run#{backup => Backup});
run({part, Backup, Coordinator}, #{schedule := Schedule} = Run) ->
    Began = erlang:monotonic_time(millisecond),
    IsShared = is_shared_with(Coordinator, Backup),
    Schedule ! {sharing, Coordinator, IsShared},
    case IsShared of
        true ->
            ok = copy_shared(Backup, Coordinator),
            ok = end_upkeep(Began, Run),
            nothing;
        false ->
            follow(Run#{backup => Backup})
    end;
run(drill, _) ->
    case rabbit_hot_backup_election:drill() of
        ours ->
            outcome([report(drill())]);
        {left_to, Node} ->
            rabbit_hot_backup_compat:log(
              info, "a restore drill of the cluster is due: ~ts runs it", [Node]),
            nothing
    end;
run({missed, IsMissed}, Run) ->
    case is_to_make_up(IsMissed, erlang:monotonic_time(millisecond) + ?COMPANY) of
        true ->
            rabbit_hot_backup_compat:log(info, "a scheduled backup was missed: running it now", []),
            run(backup, Run);
        false ->
            nothing
    end.

-spec follow(run()) -> done | failed.
follow(Run) ->
    report(upkeep(steps([fun verify/1, fun copy/1], Run), Run)).

-spec upkeep(SoFar :: result(), run()) -> result().
%% Object storage is listed once for the whole round.
upkeep(Result, #{upkeep := false}) ->
    ok = rabbit_hot_backup_catalogue:changed(),
    Result;
upkeep(SoFar, Run) ->
    Began = erlang:monotonic_time(millisecond),
    Result = case SoFar of
                 {ok, Verified} -> prune(Verified);
                 Failed -> Failed
             end,
    case Result of
        %% The retention has told the catalogue.
        {ok, #{removed := _}} -> ok;
        _ -> ok = rabbit_hot_backup_catalogue:changed()
    end,
    ok = end_upkeep(Began, Run),
    Result.

-spec end_upkeep(Began :: integer(), run()) -> ok.
end_upkeep(Began, #{schedule := Schedule}) ->
    %% The monitor is about to ask for the list, and reading it counts as upkeep.
    _ = [rabbit_hot_backup_catalogue:view(fun(_) -> ok end) || rabbit_hot_backup_settings:is_frequent()],
    Schedule ! {upkeep, erlang:monotonic_time(millisecond) - Began},
    rabbit_hot_backup_monitor:round_ended().

-spec fresh_list() -> rabbit_hot_backup_catalogue:listing().
fresh_list() ->
    ok = rabbit_hot_backup_catalogue:changed(),
    rabbit_hot_backup_catalogue:list().

-spec is_to_make_up(fun((rabbit_hot_backup_cron:seconds()) -> boolean()), Deadline :: integer()) ->
          boolean().
%% Whether a backup was missed that this node is to make. Returns when that is known.
is_to_make_up(IsMissed, Deadline) ->
    case backups() of
        {ok, Backups} ->
            case is_missed(IsMissed, Backups) of
                true -> is_ours(IsMissed, Deadline);
                false -> false
            end;
        {error, Error} ->
            %% A disk may come later than the node.
            rabbit_hot_backup_compat:log(
              warning, "cannot determine yet whether a backup was missed: ~ts",
              [rabbit_hot_backup_protocol:format_error(Error)]),
            pause(?PAUSE),
            is_to_make_up(IsMissed, Deadline)
    end.

-spec is_missed(fun((rabbit_hot_backup_cron:seconds()) -> boolean()),
                [rabbit_hot_backup_program:object()]) -> boolean().
is_missed(IsMissed, Backups) ->
    case rabbit_hot_backup_listing:newest(rabbit_hot_backup_listing:of_node(Backups)) of
        {ok, Newest} ->
            IsMissed(floor(rabbit_hot_backup_listing:time(<<"started">>, Newest)));
        none ->
            %% There is nothing that it could be known from.
            false
    end.

-spec is_ours(fun((rabbit_hot_backup_cron:seconds()) -> boolean()), Deadline :: integer()) ->
          boolean().
%% A cluster that was started takes some time to be whole, and then the first of its nodes should
%% have noticed, too. It has not if it ran while the backup was missed for this one's absence.
is_ours(IsMissed, Deadline) ->
    case erlang:monotonic_time(millisecond) >= Deadline
        orelse (rabbit_hot_backup_election:is_whole() andalso rabbit_hot_backup_election:look()) of
        Ready when Ready =:= true; Ready =:= ours ->
            true;
        _ ->
            pause(?PAUSE),
            is_to_make_up(IsMissed, Deadline)
    end.

-spec is_shared_with(node(), Backup :: binary()) -> boolean().
%% Whether that node's part is in this node's repository: then it does what is to be done there.
is_shared_with(Node, Backup) ->
    Name = atom_to_binary(Node),
    {Backups, _} = fresh_list(),
    lists:any(fun(#{<<"node">> := Of, <<"state">> := State}) ->
                      Of =:= Name andalso State =:= <<"here">>
              end, [Part || #{<<"backup">> := Id, <<"parts">> := Parts} <- Backups,
                            Id =:= Backup, Part <- Parts]).

-spec backups() -> {ok, [rabbit_hot_backup_program:object()]}
                 | {error, rabbit_hot_backup_protocol:error()}.
%% A repository that is not there yet has none.
backups() ->
    case fresh_list() of
        {[], #{code := Code} = Error} when Code =/= not_found -> {error, Error};
        {Backups, _} -> {ok, Backups}
    end.

-spec outcome([done | failed]) -> done | failed.
outcome(Outcomes) ->
    case lists:member(failed, Outcomes) of
        true -> failed;
        false -> done
    end.

-spec steps([fun((run()) -> result())], run()) -> result().
steps([], Run) ->
    {ok, Run};
steps([Step | Steps], Run) ->
    case Step(Run) of
        {ok, Next} -> steps(Steps, Next);
        Failed -> Failed
    end.

-spec report(result()) -> done | failed.
report({ok, _}) ->
    done;
report({failed, Step, Error, Run}) ->
    ok = rabbit_hot_backup_monitor:failed(Step, Error, maps:get(failed_job, Run, none)),
    failed.

-spec with_job(rabbit_hot_backup_jobs:id() | none, run()) -> run().
with_job(none, Run) -> Run;
with_job(Id, Run) -> Run#{failed_job => Id}.

%% ------------------------------------------------------------------
%% The steps

-spec before_hook(run()) -> result().
before_hook(Run) ->
    hook(before, [], Run).

-spec after_hook(result()) -> result().
after_hook({ok, Run}) ->
    hook('after', told(Run, "done", ""), Run);
after_hook({failed, prune, _, Run}) ->
    %% The backup is there, and good.
    hook('after', told(Run, "done", ""), Run);
after_hook({failed, _, Error, Run}) ->
    hook('after', told(Run, "failed", rabbit_hot_backup_protocol:format_error(Error)), Run).

-spec told(run(), string(), iodata()) -> rabbit_hot_backup_hook:environment().
told(Run, Outcome, Error) ->
    Backup = maps:get(backup, Run, <<>>),
    [{"HOT_BACKUP_ID", Backup},
     {"HOT_BACKUP_MANIFEST", maps:get(manifest, Run, "")},
     {"HOT_BACKUP_OUTCOME", Outcome},
     {"HOT_BACKUP_ERROR", Error}].

-spec hook(before | 'after', rabbit_hot_backup_hook:environment(), run()) -> result().
hook(When, Told, Run) ->
    Environment = [{"HOT_BACKUP_HOOK", atom_to_list(When)},
                   {"HOT_BACKUP_NODE", atom_to_list(node())},
                   {"HOT_BACKUP_REPOSITORY", rabbit_hot_backup_settings:repository()} | Told],
    case rabbit_hot_backup_settings:hook(When) of
        none ->
            {ok, Run};
        Path ->
            Begin = os:system_time(millisecond),
            Result = rabbit_hot_backup_hook:run(Path, Environment,
                                                rabbit_hot_backup_settings:hook_timeout()),
            Text = hook_text(When, Path, Result, os:system_time(millisecond) - Begin),
            Noted = note_if_made(Run#{noted => {Text, Begin}}),
            case Result of
                ok -> {ok, Noted};
                {error, Error} -> {failed, hook, Error, Noted}
            end
    end.

-spec note_if_made(run()) -> run().
note_if_made(#{backup := _} = Run) -> note_hook(Run);
note_if_made(Run) -> Run.

-spec hook_text(before | 'after', Path :: binary(),
                ok | {error, rabbit_hot_backup_protocol:error()}, Milliseconds :: integer()) ->
          iodata().
hook_text(When, Path, Result, Milliseconds) ->
    Outcome = case Result of
                  ok -> "done";
                  {error, #{message := Message}} -> ["failed: ", Message]
              end,
    io_lib:format("hook ~ts the backup, ~ts: ~ts, in ~.1f s",
                  [When, Path, Outcome, Milliseconds / 1000]).

-spec back_up_making_room(run()) -> result().
%% Where space is lacking, the retention comes first, and the backup gets a second try.
back_up_making_room(Run) ->
    case back_up_if(rabbit_hot_backup_space:check(), Run) of
        {failed, _, Error, _} = Failed ->
            case rabbit_hot_backup_disk_full:is_cause_of(Error) andalso make_room_on_all() of
                true -> back_up_if(rabbit_hot_backup_space:check(), Run);
                false -> Failed
            end;
        Done ->
            Done
    end.

-spec back_up_if(Space :: ok | {error, rabbit_hot_backup_protocol:error()}, run()) -> result().
back_up_if(ok, Run) -> back_up(Run);
back_up_if({error, Error}, Run) -> {failed, space, Error, Run}.

-spec make_room_on_all() -> HasRemoved :: boolean().
%% Each node that takes part may be the one that lacks space. One after the other, because they may
%% share a repository.
make_room_on_all() ->
    Others = [Node || rabbit_hot_backup_settings:schedule_scope() =:= cluster,
                      Node <- rabbit_hot_backup_compat:running(), Node =/= node()],
    lists:member(true, [make_room() | [rpc:call(Node, ?MODULE, make_room, [], ?CHECK_PATIENCE)
                                       || Node <- Others]]).

-spec make_room() -> HasRemoved :: boolean().
%% Applies the retention as it is configured, which always keeps the newest intact backup.
make_room() ->
    ok = rabbit_hot_backup_catalogue:changed(),
    Newest = rabbit_hot_backup_catalogue:view(
               fun({Backups, _}) ->
                       rabbit_hot_backup_listing:newest_verified(rabbit_hot_backup_listing:of_node(Backups))
               end),
    Result = case Newest of
                 {ok, #{<<"backup">> := Backup}} -> prune(#{backup => Backup}, 0);
                 none -> prune(#{}, 0)
             end,
    _ = report(Result),
    %% What the catalogue remembers of the free space is out of date.
    ok = rabbit_hot_backup_catalogue:view(fun(_) -> ok end),
    case Result of
        {ok, #{removed := Removed}} when Removed > 0 ->
            rabbit_hot_backup_compat:log(
              warning, "too little space for a backup, so retention was applied first and deleted "
                       "~b backups", [Removed]),
            true;
        _ ->
            false
    end.

-spec back_up(run()) -> result().
%% The program itself waits for another writer of the repository: that is one job, with one end.
back_up(Run) ->
    Deadline = erlang:monotonic_time(millisecond) + ?PATIENCE,
    case do_job(backup, fun() -> order_backup(Deadline) end, infinity) of
        {ok, #{backup := Backup, part := _}} ->
            {ok, note_hook(Run#{backup => Backup, manifest => manifest(Backup)})};
        {ok, #{backup := Backup}} ->
            {ok, note_hook(Run#{backup => Backup, manifest => manifest(Backup), of_node => true})};
        {error, Error, Id} ->
            {failed, backup, Error, with_job(Id, Run)}
    end.

-spec order_backup(Deadline :: integer()) ->
          {ok, rabbit_hot_backup_jobs:id()} | {error, rabbit_hot_backup_protocol:error()}.
%% Another node of the cluster may make one of its own.
order_backup(Deadline) ->
    Options = (rabbit_hot_backup_election:options())#{actor => rabbit_hot_backup_jobs:scheduler(),
                                                      lock_patience => ?PATIENCE},
    case {rabbit_hot_backup:start_backup(Options),
          erlang:monotonic_time(millisecond) >= Deadline} of
        {{error, #{code := busy} = Error}, true} -> {error, Error#{code := failed}};
        {{error, #{code := busy}} = Busy, false} -> pause(?PAUSE), Busy;
        {Ordered, _} -> Ordered
    end.

-spec manifest(Backup :: binary()) -> Path :: binary().
%% Only the hook after the backup needs it.
manifest(Backup) ->
    case rabbit_hot_backup_settings:hook('after') of
        none -> <<>>;
        _ -> manifest(Backup, ?LOOKS)
    end.

-spec manifest(Backup :: binary(), Looks :: non_neg_integer()) -> Path :: binary().
%% The disk may be slow to answer just after a backup.
manifest(Backup, Looks) ->
    {Backups, _} = fresh_list(),
    case [Path || #{<<"backup">> := Id, <<"manifest">> := Path} <- Backups, Id =:= Backup] of
        [Path | _] ->
            Path;
        [] when Looks > 1 ->
            pause(?AGAIN),
            manifest(Backup, Looks - 1);
        [] ->
            rabbit_hot_backup_compat:log(
              warning, "cannot pass the manifest path of backup ~ts to the hook: the repository "
                       "cannot be listed", [Backup]),
            <<>>
    end.

-spec note_hook(run()) -> run().
%% When the hook ran there was no backup yet whose log could say so.
note_hook(#{noted := {Text, When}, backup := Backup} = Run) ->
    ok = note(Backup, Text, When),
    maps:remove(noted, Run);
note_hook(Run) ->
    Run.

-spec note(Backup :: binary(), iodata(), When :: integer()) -> ok.
note(Backup, Text, When) ->
    case rabbit_hot_backup_catalogue:note(Backup, Text, When) of
        ok ->
            ok;
        {error, Error} ->
            rabbit_hot_backup_compat:log(warning, "cannot append to the log of backup ~ts: ~ts",
                                         [Backup, rabbit_hot_backup_protocol:format_error(Error)])
    end.

-spec verify(run()) -> result().
verify(#{backlog := Backlog, backup := Backup} = Run) ->
    case rabbit_hot_backup_settings:verify_after_backup() of
        true -> verify(Backlog ++ [Backup], Run);
        false -> {ok, Run}
    end.

-spec verify(OldestFirst :: [binary()], run()) -> result().
%% In order, because a verification skips only what the backup before it was found to have intact.
verify([], Run) ->
    {ok, Run};
verify([Backup | Newer] = Backups, #{schedule := Schedule} = Run) ->
    Start = fun() -> rabbit_hot_backup:start_verification(Backup, rabbit_hot_backup_jobs:scheduler()) end,
    IsFrequent = rabbit_hot_backup_settings:is_frequent(),
    Patience = case IsFrequent of
                   true -> 0;
                   false -> ?CHECK_PATIENCE
               end,
    case do_job(check, Start, erlang:monotonic_time(millisecond) + Patience) of
        {ok, _} ->
            verify(Newer, Run);
        {error, #{code := not_found}, _} when Newer =/= [] ->
            %% It was deleted while it waited.
            verify(Newer, Run);
        {error, Error, Id} ->
            {failed, verify, Error, with_job(Id, Run)};
        later when IsFrequent ->
            Schedule ! {backlog, Backups},
            {ok, Run#{verified_later => true}};
        later ->
            %% The next backup is not to wait for it.
            _ = [Schedule ! {unverified, Waiting} || Waiting <- Backups],
            {ok, Run#{verified_later => true}}
    end.

-spec copy(run()) -> result().
copy(#{backup := Backup} = Run) ->
    ok = rabbit_hot_backup_copies:copy(Backup),
    {ok, Run}.

-spec copy_shared(Backup :: binary(), Coordinator :: node()) -> ok.
%% The coordinator copies a backup in a shared repository, unless it has no destination.
copy_shared(Backup, Coordinator) ->
    case rabbit_hot_backup_settings:copy_to() =/= none
        andalso rabbit_hot_backup_part:about([Coordinator]) of
        [#{makes_copies := false}] -> rabbit_hot_backup_copies:copy(Backup);
        _ -> rabbit_hot_backup_copies:leave_to(Coordinator)
    end.

-spec prune(run()) -> result().
%% Not before it is known that the new backup is good; the next run does it.
prune(#{verified_later := true} = Run) ->
    {ok, Run};
prune(Run) ->
    case rabbit_hot_backup_settings:is_frequent() of
        true -> prune_or_postpone(Run);
        false -> prune(Run, ?CHECK_PATIENCE)
    end.

-spec prune_or_postpone(run()) -> result().
%% The next backup is not to wait for a node whose check is taken by a drill, for example.
prune_or_postpone(Run) ->
    case prune(Run, ?BRIEF_PATIENCE) of
        {failed, prune, #{message := Message}, #{awaited := later}} ->
            ok = rabbit_hot_backup_jobs:repeated(postponed, "retention is postponed: ~ts", [Message]),
            {ok, Run};
        Result ->
            Result
    end.

-spec prune(run(), Patience :: non_neg_integer()) -> result().
%% Other nodes have so many milliseconds to verify their parts of the run's backup.
prune(Run, Patience) ->
    Options = rabbit_hot_backup_settings:retention_options(rabbit_hot_backup_settings:retention()),
    Deadline = erlang:monotonic_time(millisecond) + Patience,
    case {Options, Run} of
        {[], _} ->
            {ok, Run};
        {_, #{of_node := true}} ->
            remove(Options, Run);
        {_, #{backup := Backup}} ->
            ok = rabbit_hot_backup_catalogue:changed(),
            case await_others(Backup, Deadline) of
                ok -> remove(Options, Run);
                {Verdict, Error} -> {failed, prune, Error, Run#{awaited => Verdict}}
            end;
        {_, #{}} ->
            remove(Options, Run)
    end.

-spec remove([iodata()], run()) -> result().
remove(Options, Run) ->
    case rabbit_hot_backup:prune(Options, {remove, ?PATIENCE}, rabbit_hot_backup_jobs:scheduler()) of
        {ok, Objects} ->
            ok = rabbit_hot_backup_monitor:done(prune),
            _ = [rabbit_hot_backup_jobs:repeated(cleanup, "~ts", [Warning])
                 || #{<<"cleanup_warning">> := Warning} <- Objects],
            {ok, Run#{removed => length([Id || #{<<"removed">> := Ids} <- Objects, Id <- Ids])}};
        {error, Error} ->
            {failed, prune, Error, Run}
    end.

-spec await_others(Backup :: binary(), Deadline :: integer()) ->
          ok | {later | damaged, rabbit_hot_backup_protocol:error()}.
%% Each node verifies what is in its repository. A cluster's backup is not good before all have.
await_others(Backup, Deadline) ->
    case rabbit_hot_backup_settings:verify_after_backup()
        andalso rabbit_hot_backup_contents:unverified(Backup) of
        {Node, What} ->
            case What =:= later andalso erlang:monotonic_time(millisecond) < Deadline of
                true ->
                    pause(?AGAIN),
                    await_others(Backup, Deadline);
                false ->
                    {What, rabbit_hot_backup_protocol:error(
                              failed, "nothing was deleted: the part of ~ts in backup ~ts has not "
                                      "passed verification", [Node, Backup],
                              "See that node's log, and verify the backup there.")}
            end;
        _ ->
            ok
    end.

-spec drill() -> result().
drill() ->
    case backups() of
        {ok, Backups} -> drill(Backups);
        {error, Error} -> {failed, drill, Error, #{}}
    end.

-spec drill([rabbit_hot_backup_program:object()]) -> result().
drill(Backups) ->
    case rabbit_hot_backup_listing:newest_verified(
           rabbit_hot_backup_listing:bootable(Backups)) of
        {ok, #{<<"backup">> := Backup}} ->
            Start = fun() -> rabbit_hot_backup:start_drill(Backup, rabbit_hot_backup_jobs:scheduler()) end,
            case do_job(check, Start, infinity) of
                {ok, _} -> {ok, #{}};
                {error, Error, Id} -> {failed, drill, Error, with_job(Id, #{})}
            end;
        none ->
            {failed, drill, rabbit_hot_backup_protocol:error(
                              not_found, "there is no verified backup of this node to boot", [],
                              "Create a backup, or run `rabbitmq-hot-backup verify latest`. A "
                              "drill of a cluster backup needs all its parts in one repository."), #{}}
    end.

%% ------------------------------------------------------------------
%% Jobs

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
                    pause(?AGAIN),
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
               _ -> max(0, Deadline - erlang:monotonic_time(millisecond))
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
