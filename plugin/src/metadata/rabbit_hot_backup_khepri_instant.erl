%% The stop where metadata is in Khepri: a part of rabbit_hot_backup_instant.
%%
%% Every member has the store's log in its files, and after a restore the store is what the log
%% of the elected leader holds. A member whose log is behind is not elected by those who have
%% more. So the metadata is determined when no log in the backup goes beyond one position, and a
%% majority of the members' ends there:
%% - The leader locks the store (rabbit_hot_backup_store_lock): from then on nobody adds to its log.
%% - It waits until a majority of the members have written what was added before.
%% - In its hold each member looks whether its own log is still not beyond, in the same term.
%%   Another leader would have begun another one.
%% - The leader exports the store as it is at that position.
%%
%% If the leader's node does not participate, a follower takes its steps. The same checks apply, and
%% each committed change is on a participant, because those are a majority. But the lock holds up
%% only that follower, so a change during the attempt repeats it.
%%
%% A node alone takes the steps of the leader, and has no others to wait for.
-module(rabbit_hot_backup_khepri_instant).

-export([stop/4]).

-type stopped() :: {ok, rabbit_hot_backup_holder:held(), rabbit_hot_backup_instant:order(),
                    rabbit_hot_backup_khepri_checkpoint:checkpoint()}
                 | {error, rabbit_hot_backup_protocol:error()}.

%% Microseconds for which metadata is locked besides the stop: until all nodes are told when it is.
-define(LEAD, 500 * 1000).
%% How long, in milliseconds, followers may take to write what the leader has sent them.
-define(FOLLOWING, 500).

-spec stop(MaxPause :: pos_integer(), rabbit_hot_backup_khepri_checkpoint:checkpoint(),
           rabbit_hot_backup_instant:at(), #{session := pid(), holder := pid(), _ => _}) ->
          stopped().
stop(MaxPause, Checkpoint, At, #{holder := Holder, session := Session}) ->
    %% Who joins or leaves later changes the store, and that is seen.
    Armed = {armed, #{holder => Holder, max_pause => MaxPause,
                      members => rabbit_hot_backup_compat:members()}},
    case At(Armed) of
        {lock, _, Nodes, Members} ->
            lead(MaxPause, Checkpoint, {Nodes -- [node()], Members}, At, {Session, Holder});
        {hold, _, Appointment, Position} ->
            follow(Checkpoint, Appointment, Position, At, Holder);
        Other ->
            {ok, rabbit_hot_backup_holder:not_held(apart), Other, Checkpoint}
    end.

-spec follow(rabbit_hot_backup_khepri_checkpoint:checkpoint(),
             rabbit_hot_backup_holder:appointment(), rabbit_hot_backup_khepri:position(),
             rabbit_hot_backup_instant:at(), Holder :: pid()) -> stopped().
follow(Checkpoint, Appointment, Position, At, Holder) ->
    Hold = fun(Unchanged) ->
                   rabbit_hot_backup_dead_letters:hold(Holder, Appointment, Unchanged)
           end,
    case rabbit_hot_backup_khepri_checkpoint:follow(Checkpoint, Position, Hold) of
        {ok, Held} -> report(Held, At, Checkpoint);
        {error, Error} -> {error, Error}
    end.

-spec lead(pos_integer(), rabbit_hot_backup_khepri_checkpoint:checkpoint(),
           {Followers :: [node()], Members :: pos_integer()}, rabbit_hot_backup_instant:at(),
           {Session :: pid(), Holder :: pid()}) -> stopped().
lead(MaxPause, Checkpoint, {Followers, Members}, At, {Session, Holder}) ->
    Hold = fun(Position, Unchanged) ->
                   case is_followed(Position, Followers, Members) of
                       true -> hold(MaxPause, Position, Unchanged, At, Holder);
                       false -> committed
                   end
           end,
    Lead = case Followers of
               [] -> 0;
               _ -> ?LEAD
           end,
    case rabbit_hot_backup_khepri_checkpoint:stop(MaxPause + Lead, Checkpoint, Session, Hold) of
        {ok, Held, Stopped} ->
            report(Held, At, Stopped);
        {committed, Stopped} ->
            {ok, rabbit_hot_backup_holder:not_held(committed), At(committed), Stopped};
        {over, Order, Stopped} ->
            {ok, rabbit_hot_backup_holder:not_held(apart), Order, Stopped};
        {error, Error} ->
            {error, Error}
    end.

-spec hold(pos_integer(), rabbit_hot_backup_khepri:position(), rabbit_hot_backup_holder:unchanged(),
           rabbit_hot_backup_instant:at(), Holder :: pid()) ->
          {ok, rabbit_hot_backup_holder:held()} | {over, rabbit_hot_backup_instant:order()}
        | {error, rabbit_hot_backup_protocol:error()}.
hold(MaxPause, Position, Unchanged, At, Holder) ->
    case At({locked, #{position => Position, max_pause => MaxPause}}) of
        {hold, _, Appointment, _} ->
            rabbit_hot_backup_dead_letters:hold(Holder, Appointment, Unchanged);
        Other ->
            {over, Other}
    end.

-spec report(rabbit_hot_backup_holder:held(), rabbit_hot_backup_instant:at(),
             rabbit_hot_backup_khepri_checkpoint:checkpoint()) -> stopped().
report(Held, At, Checkpoint) ->
    ok = rabbit_hot_backup_holder:log(Held),
    {ok, Held, At({held, Held}), Checkpoint}.

-spec is_followed(rabbit_hot_backup_khepri:position(), Followers :: [node()], pos_integer()) ->
          boolean().
%% Others wait for the lock meanwhile.
is_followed(Position, Followers, Members) ->
    is_followed(Position, Followers, Members, erlang:monotonic_time(millisecond) + ?FOLLOWING).

-spec is_followed(rabbit_hot_backup_khepri:position(), [node()], pos_integer(), integer()) ->
          boolean().
is_followed(#{last := Last, term := Term} = Position, Followers, Members, Deadline) ->
    Positions = rabbit_hot_backup_release:answers(Followers, rabbit_hot_backup_khepri, position, [],
                                                  ?FOLLOWING),
    There = [There || {ok, #{last := L, written := W, term := T} = There} <- Positions,
                      L =:= Last, W =:= Last, T =:= Term],
    %% All if they can, and at the least a majority together with the leader.
    case {length(There), erlang:monotonic_time(millisecond) < Deadline} of
        {Count, _} when Count =:= length(Followers) -> 2 * (Count + 1) > Members;
        {Count, false} -> 2 * (Count + 1) > Members;
        {_, true} -> receive after 1 -> ok end,
                     is_followed(Position, Followers, Members, Deadline)
    end.
