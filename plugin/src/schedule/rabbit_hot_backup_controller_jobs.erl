%% The jobs that the controller asks for. Each call waits until no other job is in its way, and then
%% for the job's end. The error of a job that has begun has its ID as `job`.
-module(rabbit_hot_backup_controller_jobs).

-export([back_up/1, verify/3, drill/1, copy/2, finished_backup/1]).
-import(rabbit_hot_backup_time, [now_ms/0]).

-type job() :: rabbit_hot_backup_jobs:job().
-type answer() :: {ok, map()} | {error, map()}.
-type started() :: {ok, rabbit_hot_backup_jobs:id()} | {error, rabbit_hot_backup_protocol:error()}.

%% In milliseconds: the wait for another writer of a shared repository, and after a refusal.
-define(LOCK_TIMEOUT, 3600000).
-define(RETRY, 1000).

-spec back_up(Retry :: non_neg_integer()) -> answer().
%% The program itself waits for another writer of the repository, so the wait is part of one job.
back_up(Retry) ->
    Deadline = now_ms() + ?LOCK_TIMEOUT,
    case run(backup, fun() -> order_backup(Deadline, Retry) end, infinity) of
        {ok, #{backup := Backup, part := _}} ->
            Members = [Name || #{node := Name} <- rabbit_hot_backup_cluster:nodes_of(Backup)],
            {ok, #{backup => Backup, is_of_cluster => true,
                   members => Members -- [atom_to_binary(node())]}};
        {ok, #{backup := Backup}} ->
            {ok, #{backup => Backup, is_of_cluster => false, members => []}};
        {error, Error} ->
            {error, Error}
    end.

-spec order_backup(Deadline :: integer(), Retry :: non_neg_integer()) -> started().
%% Another node of the cluster may make one of its own.
order_backup(Deadline, Retry) ->
    Options = (rabbit_hot_backup_election:options())#{actor => rabbit_hot_backup_jobs:scheduler(),
                                                      lock_patience => ?LOCK_TIMEOUT},
    case {rabbit_hot_backup:start_backup(Options), now_ms() >= Deadline} of
        {{error, #{code := busy} = Error}, true} ->
            {error, Error#{code := failed}};
        {{error, #{code := busy}} = Busy, false} ->
            %% Members that have collided must not do so again.
            timer:sleep(rand:uniform(Retry)),
            Busy;
        {Ordered, _} ->
            Ordered
    end.

-spec verify(Backup :: binary(), rabbit_hot_backup_jobs:actor(), Patience :: non_neg_integer()) ->
          answer().
verify(Backup, Actor, Patience) ->
    Start = fun() -> rabbit_hot_backup:start_verification(Backup, Actor) end,
    case run(check, Start, now_ms() + Patience) of
        {error, Error} -> {error, Error};
        Ended -> {ok, #{has_begun => Ended =/= later}}
    end.

-spec drill(Backup :: binary()) -> answer().
drill(Backup) ->
    Start = fun() -> rabbit_hot_backup:start_drill(Backup, rabbit_hot_backup_jobs:scheduler()) end,
    case run(check, Start, infinity) of
        {error, Error} -> {error, Error};
        _ -> {ok, #{}}
    end.

-spec copy(Destination :: binary(), Arguments :: [binary()]) -> answer().
%% Returns the job even if it has failed, because it may have copied some backups.
copy(Destination, Arguments) ->
    %% Where there was a repository, an empty directory is a disk that is not mounted.
    Known = rabbit_hot_backup_repositories:known(Destination),
    Words = Arguments ++ ["--existing" || Known =/= none],
    Order = #{kind => copy, repository => Destination, actor => rabbit_hot_backup_jobs:scheduler()},
    Start = fun() -> rabbit_hot_backup_task:start(Order, {{upkeep, Destination}, Words}) end,
    case await(copy, Start, infinity) of
        {ok, #{id := Id} = Job} ->
            Result = maps:get(result, Job, #{}),
            _ = [remember_copies(Destination, There)
                 || #{<<"to_id">> := There} <- [Result], Known =/= {ok, There}],
            Ended = #{id => Id, result => maps:with([<<"copied">>, <<"id_taken">>], Result)},
            Failure = maps:from_list([Error || {error, _} = Error <- [outcome(Job)]]),
            {ok, maps:merge(Ended, Failure)};
        {error, Error} ->
            {error, Error}
    end.

-spec remember_copies(Destination :: binary(), RepositoryId :: binary()) -> ok.
remember_copies(Destination, Id) ->
    case rabbit_hot_backup_repositories:remember_copies(Destination, Id) of
        ok ->
            ok;
        {error, Error} ->
            rabbit_hot_backup_compat:log(
              warning, "the node will not detect if ~ts is not mounted: ~ts",
              [Destination, rabbit_hot_backup_protocol:format_error(Error)])
    end.

-spec finished_backup(job()) -> {ok, rabbit_hot_backup_protocol:details()} | none.
%% What the controller has to know of a job that has written to the node's repository.
finished_backup(#{kind := backup, state := done, backup := Backup, repository := Repository,
                  started := Started, finished := Finished} = Job) ->
    Actor = maps:get(actor, Job, #{}),
    IsScheduled = Actor =:= rabbit_hot_backup_jobs:scheduler(),
    Coordinator = [atom_to_binary(Node) || #{part := #{coordinator := Node}} <- [Job],
                                           Node =/= node()],
    IsOfCluster = is_map_key(part, Job),
    SchedulesCluster = not is_map_key(this_node, rabbit_hot_backup_election:options()),
    case IsScheduled orelse Repository =:= rabbit_hot_backup_settings:repository() of
        true ->
            {ok, #{backup => Backup, coordinator => iolist_to_binary(Coordinator), actor => Actor,
                   is_scheduled => IsScheduled, duration => Finished - Started,
                   has_scheduled_scope => IsOfCluster =:= SchedulesCluster}};
        false ->
            none
    end;
finished_backup(_) ->
    none.

%% ------------------------------------------------------------------

-spec run(rabbit_hot_backup_jobs:slot(), fun(() -> started()), Deadline :: integer() | infinity) ->
          {ok, job()} | {error, map()} | later.
run(Slot, Start, Deadline) ->
    case await(Slot, Start, Deadline) of
        {ok, Job} -> outcome(Job);
        NotBegun -> NotBegun
    end.

-spec outcome(job()) -> {ok, job()} | {error, map()}.
outcome(#{state := done} = Job) ->
    {ok, Job};
outcome(#{id := Id, error := Error}) ->
    {error, Error#{job => Id}};
outcome(#{id := Id, state := State}) ->
    Error = rabbit_hot_backup_protocol:error(cancelled, "job ~b was ~ts", [Id, State]),
    {error, Error#{job => Id}}.

-spec await(rabbit_hot_backup_jobs:slot(), fun(() -> started()),
            Deadline :: integer() | infinity) -> {ok, job()} | {error, map()} | later.
%% `later`: it had not begun by the deadline, in milliseconds of the monotonic clock.
await(Slot, Start, Deadline) ->
    ok = rabbit_hot_backup_jobs:subscribe(),
    case rabbit_hot_backup_jobs:running_in(Slot) of
        {ok, #{id := Other}} ->
            case await_end(Other, Deadline) of
                later -> later;
                _ -> await(Slot, Start, Deadline)
            end;
        none ->
            case Start() of
                {ok, Id} ->
                    {ok, await_end(Id, infinity)};
                {error, #{code := busy}} ->
                    %% Another job has begun just now.
                    timer:sleep(?RETRY),
                    await(Slot, Start, Deadline);
                {error, Error} ->
                    {error, Error}
            end
    end.

-spec await_end(rabbit_hot_backup_jobs:id(), Deadline :: integer() | infinity) -> job() | later.
%% Every job ends: rabbit_hot_backup_jobs watches its session.
await_end(Id, Deadline) ->
    Time = case Deadline of
               infinity -> infinity;
               _ -> max(0, Deadline - now_ms())
           end,
    receive
        {job_ended, #{id := Id} = Job} -> Job;
        {Event, _} when Event =:= job_began; Event =:= job_ended -> await_end(Id, Deadline)
    after Time -> later
    end.
