%% The rules of a scheduled round, as a pure function from the result of one step to the next step.
%% rabbit_hot_backup_run executes the steps.
%%
%% A backup round is: before hook, backup, verification, start of the off-site copy, upkeep
%% (retention and listing), after hook. A failure skips to the listing; the after hook always runs.
%% In a cluster the elected node runs that round. The others verify, copy and prune their parts,
%% unless they share its repository.
%%
%% Retention must not run before the new backup has passed verification on every node, if
%% verification is enabled. When the disk is full, the newest verified backup takes its place.
-module(rabbit_hot_backup_round).

-export([new/2, next/3, backup/1]).

-export_type([round/0, order/0, memory/0, context/0, step/0, summary/0, failure/0, note/0]).

-type order() :: backup
               | due
               | {missed, fun((Newest :: rabbit_hot_backup_cron:seconds()) -> boolean())}
               | {part, Backup :: binary(), Coordinator :: node()}
               | drill
               | make_room.
%% `due`: a backup, if this node is elected. `missed`: the same, if one was missed since the newest.
%% `part`: another node coordinated the backup. `make_room`: only retention, for a full disk.

-type memory() :: #{backlog => [binary()], sharing => sharing(), upkeep => boolean()}.
%% From earlier rounds: the backups that await verification, oldest first; whether the last
%% coordinator shares this node's repository; whether upkeep is due (rabbit_hot_backup_upkeep).

-type sharing() :: {Coordinator :: node(), IsShared :: boolean()} | unknown.

-type context() :: #{now := integer(), frequent := boolean(), verify := boolean(),
                     retention := Options :: [iodata()], drilling := boolean()}.
%% The monotonic clock and the settings, which may change between steps. Times are in milliseconds.
%% `drilling`: a drill is running on this node, and a verification has to wait for it.

%% Each step with its result, unless that is always `ok`.
-type step() :: {elect, backup | drill}                           % boolean()
              | {await_missed, fun()}                             % boolean()
              | {check_sharing, binary(), node()}                 % boolean()
              | before_hook                                       % {ok, note()} | failure()
              | {back_up, note()}                  % {node | cluster, Backup, Manifest} | failure()
              | make_room_on_all                                  % HasRemoved :: boolean()
              | find_verified                                     % Backup | none
              | {verify, binary(), timeout()}                     % ok | later | failure()
              | {defer, next_round | background, [binary()]}
              | {copy | copy_ahead, binary()}
              | {copy_shared, binary(), node()}
              | {await_parts, binary(), timeout()}      % ok | {Node, later | damaged | stopped}
              | {postpone, rabbit_hot_backup_protocol:error()}
              | {prune, Options :: [iodata()]}                    % {ok, Removed} | failure()
              | invalidate_list
              | {end_upkeep, Began :: integer()}
              | {after_hook, binary() | none, Manifest :: binary(),
                 done | rabbit_hot_backup_protocol:error()}       % ok | failure()
              | drill.                                            % ok | failure()

-type failure() :: {failed, rabbit_hot_backup_monitor:step(), rabbit_hot_backup_protocol:error(),
                    rabbit_hot_backup_jobs:id() | none}.

-type note() :: {Text :: iodata(), UnixMilliseconds :: integer()} | none.
%% A hook's entry for the backup's log.

-type summary() :: {[failure()], Removed :: non_neg_integer()} | nothing.

-record(round, {order :: order(),
                step = start :: step() | start,
                unverified :: [binary()],
                sharing :: sharing(),
                is_upkeep_due :: boolean(),
                upkeep_began = none :: integer() | none,
                note = none :: note(),
                is_retry = false :: boolean(),
                backup = none :: binary() | none,
                has_parts = true :: boolean(),
                manifest = <<>> :: binary(),
                %% The retention options at the start of the wait for other nodes.
                retention = [] :: [iodata()],
                removed = 0 :: non_neg_integer(),
                failures = [] :: [failure()]}).

-opaque round() :: #round{}.

-type next() :: {step(), round()} | {stop, summary()}.

%% How long to wait for a running check, or for the verifications of other nodes.
-define(CHECK_TIMEOUT, 600000).
%% The latter with a frequent schedule, whose next backup must not wait for another node's drill.
-define(FREQUENT_TIMEOUT, 10000).

-spec new(order(), memory()) -> round().
new(Order, Memory) ->
    #round{order = Order,
           unverified = maps:get(backlog, Memory, []),
           sharing = maps:get(sharing, Memory, unknown),
           is_upkeep_due = maps:get(upkeep, Memory, true)}.

-spec backup(round()) -> binary() | none.
backup(#round{backup = Backup}) ->
    Backup.

-spec next(Result :: term(), context(), round()) -> next().
%% `Result` is that of the previous step, or `ok` for a new round.
next(Result, Context, #round{step = Previous} = Round) ->
    case next(Previous, Result, Context, Round) of
        {stop, Summary} -> {stop, Summary};
        {Step, Next} -> {Step, Next#round{step = Step}}
    end.

-spec next(step() | start, Result :: term(), context(), round()) -> next().
next(start, ok, Context, #round{order = Order} = Round) -> start(Order, Context, Round);
next({elect, _}, false, _, _) -> {stop, nothing};
next({elect, backup}, true, _, Round) -> {before_hook, Round};
next({elect, drill}, true, _, Round) -> {drill, Round};
next({await_missed, _}, false, _, _) -> {stop, nothing};
next({await_missed, _}, true, _, Round) -> {before_hook, Round};
next(drill, Result, _, Round) -> stop(with_result(Result, Round));

next({check_sharing, Backup, Coordinator}, true, _, Round) ->
    {{copy_shared, Backup, Coordinator}, Round};
next({check_sharing, Backup, _}, false, Context, Round) ->
    verify_new(Backup, Context, Round);
next({copy_shared, _, _}, ok, _, #round{upkeep_began = none} = Round) ->
    {invalidate_list, Round};
next({copy_shared, _, _}, ok, _, Round) ->
    end_upkeep(Round);

next(before_hook, {ok, Note}, _, Round) ->
    {{back_up, Note}, Round#round{note = Note}};
next(before_hook, Failure, Context, Round) ->
    upkeep(Context, with_result(Failure, Round));
next({back_up, _}, {Scope, Backup, Manifest}, Context, Round) ->
    verify_new(Backup, Context, Round#round{has_parts = Scope =:= cluster, manifest = Manifest});
next({back_up, _}, {failed, _, Error, _} = Failure, Context, #round{is_retry = IsRetry} = Round) ->
    case not IsRetry andalso rabbit_hot_backup_disk_full:is_cause_of(Error) of
        true -> {make_room_on_all, with_result(Failure, Round)};
        false -> upkeep(Context, with_result(Failure, Round))
    end;
next(make_room_on_all, true, _, #round{note = Note} = Round) ->
    {{back_up, Note}, Round#round{is_retry = true, failures = []}};
next(make_room_on_all, false, Context, Round) ->
    upkeep(Context, Round);
next(find_verified, Backup, Context, Round) ->
    prune(0, Context, Round#round{backup = Backup});

next({verify, _, Timeout}, Result, Context, #round{unverified = [_ | Newer] = Waiting} = Round) ->
    case Result of
        ok ->
            verify(Newer, Context, Round);
        {failed, _, #{code := not_found}, _} when Newer =/= [] ->
            %% A backup of the backlog was deleted in the meantime.
            verify(Newer, Context, Round);
        later when Timeout =:= 0 -> {{defer, next_round, Waiting}, Round};
        later -> {{defer, background, Waiting}, Round};
        Failure -> upkeep(Context, with_result(Failure, Round))
    end;
next({defer, _, _}, ok, _, #round{backup = Backup} = Round) ->
    {{copy, Backup}, Round};
next({copy_ahead, _}, ok, Context, #round{unverified = Waiting} = Round) ->
    verify(Waiting, Context, Round);
next({copy, _}, ok, Context, Round) ->
    upkeep(Context, Round);

next({await_parts, _, _}, ok, _, #round{retention = Options} = Round) ->
    {{prune, Options}, Round};
next({await_parts, Backup, ?FREQUENT_TIMEOUT}, {Node, later}, _, Round) ->
    {{postpone, unverified_part(Node, Backup)}, Round};
next({await_parts, Backup, _}, {Node, stopped}, _, Round) ->
    %% The end of the round reports that node.
    {{postpone, unverified_part(Node, Backup)}, Round};
next({await_parts, Backup, _}, {Node, _}, _, Round) ->
    not_pruned(with_result({failed, prune, unverified_part(Node, Backup), none}, Round));
next({postpone, _}, ok, _, Round) ->
    not_pruned(Round);
next({prune, _}, {ok, Removed}, _, Round) ->
    %% Pruning has invalidated the list.
    end_upkeep(Round#round{removed = Removed});
next({prune, _}, Failure, _, Round) ->
    not_pruned(with_result(Failure, Round));

next(invalidate_list, ok, _, Round) -> end_upkeep(Round);
next({end_upkeep, _}, ok, _, Round) -> finish(Round);
next({after_hook, _, _, _}, {failed, hook, Error, _}, _,
     #round{failures = [{_, _, _, Job}]} = Round) ->
    stop(with_result({failed, hook, Error, Job}, Round));
next({after_hook, _, _, _}, Result, _, Round) ->
    stop(with_result(Result, Round)).

-spec start(order(), context(), round()) -> next().
start(backup, _, Round) -> {before_hook, Round};
start(due, _, Round) -> {{elect, backup}, Round};
start({missed, IsMissed}, _, Round) -> {{await_missed, IsMissed}, Round};
start(drill, _, Round) -> {{elect, drill}, Round};
start(make_room, _, Round) -> {find_verified, Round};
start({part, Backup, Node}, Context,
      #round{is_upkeep_due = false, sharing = {Node, IsShared}} = Round) ->
    next({check_sharing, Backup, Node}, IsShared, Context, Round);
start({part, Backup, Node}, #{now := Now}, Round) ->
    %% The check lists the repository, which is all the upkeep that a shared one needs here.
    {{check_sharing, Backup, Node}, Round#round{upkeep_began = Now}}.

-spec verify_new(Backup :: binary(), context(), round()) -> next().
verify_new(Backup, #{verify := true, drilling := true, frequent := false},
           #round{has_parts = true, unverified = Backlog} = Round) ->
    %% The other members copy their parts now. A copy checks all that it reads.
    {{copy_ahead, Backup}, Round#round{backup = Backup, unverified = Backlog ++ [Backup]}};
verify_new(Backup, #{verify := true} = Context, #round{unverified = Backlog} = Round) ->
    verify(Backlog ++ [Backup], Context, Round#round{backup = Backup});
verify_new(Backup, Context, Round) ->
    verify([], Context, Round#round{backup = Backup}).

-spec verify(OldestFirst :: [binary()], context(), round()) -> next().
%% In order, because a verification skips only the data that was intact in the previous backup.
verify([], _, #round{backup = Backup} = Round) ->
    {{copy, Backup}, Round#round{unverified = []}};
verify([Oldest | _] = Backups, #{frequent := true}, Round) ->
    {{verify, Oldest, 0}, Round#round{unverified = Backups}};
verify([Oldest | _] = Backups, _, Round) ->
    {{verify, Oldest, ?CHECK_TIMEOUT}, Round#round{unverified = Backups}}.

-spec upkeep(context(), round()) -> next().
upkeep(_, #round{is_upkeep_due = false} = Round) ->
    not_pruned(Round#round{upkeep_began = none});
upkeep(#{now := Now, frequent := true} = Context, Round) ->
    prune(?FREQUENT_TIMEOUT, Context, Round#round{upkeep_began = Now});
upkeep(#{now := Now} = Context, Round) ->
    prune(?CHECK_TIMEOUT, Context, Round#round{upkeep_began = Now}).

-spec prune(ForOtherNodes :: timeout(), context(), round()) -> next().
%% Decides whether pruning is safe. Every `prune` step originates here.
prune(_, _, #round{failures = [_ | _]} = Round) -> not_pruned(Round);
prune(_, _, #round{unverified = [_ | _]} = Round) -> not_pruned(Round);
prune(_, #{retention := []}, Round) -> not_pruned(Round);
prune(Timeout, #{retention := Options}, #round{backup = Backup, has_parts = true} = Round)
  when Backup =/= none ->
    {{await_parts, Backup, Timeout}, Round#round{retention = Options}};
prune(_, #{retention := Options}, Round) ->
    {{prune, Options}, Round}.

-spec not_pruned(round()) -> next().
not_pruned(#round{order = make_room} = Round) -> stop(Round);
not_pruned(Round) -> {invalidate_list, Round}.

-spec end_upkeep(round()) -> next().
end_upkeep(#round{upkeep_began = none} = Round) -> finish(Round);
end_upkeep(#round{upkeep_began = Began} = Round) -> {{end_upkeep, Began}, Round}.

-spec finish(round()) -> next().
finish(#round{order = {part, _, _}, backup = none}) -> {stop, nothing};  % a shared repository
finish(#round{order = {part, _, _}} = Round) -> stop(Round);
finish(#round{order = make_room} = Round) -> stop(Round);
finish(#round{backup = Backup, manifest = Manifest, failures = Failures} = Round) ->
    Outcome = case Failures of
                  [{failed, Step, Error, _}] when Step =/= prune -> Error;
                  _ -> done
              end,
    {{after_hook, Backup, Manifest, Outcome}, Round}.

-spec stop(round()) -> next().
stop(#round{failures = Failures, removed = Removed}) ->
    {stop, {Failures, Removed}}.

-spec with_result(ok | failure(), round()) -> round().
with_result(ok, Round) ->
    Round;
with_result({failed, _, _, _} = Failure, #round{failures = Failures} = Round) ->
    Round#round{failures = Failures ++ [Failure]}.

-spec unverified_part(Node :: binary(), Backup :: binary()) -> rabbit_hot_backup_protocol:error().
unverified_part(Node, Backup) ->
    rabbit_hot_backup_protocol:error(
      failed, "nothing was deleted: the part of ~ts in backup ~ts has not passed verification",
      [Node, Backup], "See that node's log, and verify the backup there.").
