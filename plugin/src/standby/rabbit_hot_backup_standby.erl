%% The guards of a standby: one follower at a time, and nothing is removed once clients have used
%% the broker. docs/internals/protocol.md, "Standby".
-module(rabbit_hot_backup_standby).

-export([look/0, lock/2, write/3, has_lock/1, may_remove/1, follower/0]).

-type error() :: rabbit_hot_backup_protocol:error().

%% How long the holder of the lock may take to end, in milliseconds.
-define(PREEMPT, 20000).
%% How long the name of a session that is ending may stay registered, in steps of 50 ms.
-define(RETRIES, 10).

-spec look() -> rabbit_hot_backup_protocol:details().
%% Returns the state, identity and lock status. Asks no other node, so it works while one is down.
look() ->
    #{state => rabbit_hot_backup_standby_state:text(),
      identity => case rabbit_hot_backup_identity:id() of
                      none -> <<>>;
                      Id -> Id
                  end,
      locked => is_pid(global:whereis_name(?MODULE))}.

-spec lock(Session :: pid(), Preempt :: boolean()) -> ok | {error, error()}.
%% The lock is a global name of the session, and so ends with it.
lock(Session, Preempt) ->
    lock(Session, Preempt, ?RETRIES).

-spec lock(Session :: pid(), Preempt :: boolean(), Retries :: non_neg_integer()) ->
          ok | {error, error()}.
lock(Session, Preempt, Retries) ->
    case global:whereis_name(?MODULE) of
        Session ->
            %% The previous holder may have written the state on another node.
            rabbit_hot_backup_compat:await_metadata();
        undefined when Retries > 0 ->
            _ = global:register_name(?MODULE, Session),
            lock(Session, Preempt, Retries - 1);
        Holder when Retries > 0 ->
            _ = [preempt(Holder) || Preempt],
            timer:sleep(50),
            lock(Session, Preempt, Retries - 1);
        _ ->
            {error, rabbit_hot_backup_protocol:error(
                      locked, "another follower is running on this standby", [],
                      "Only one follower can run at a time. Stop the other one first.")}
    end.

-spec preempt(Holder :: pid()) -> ok.
preempt(Holder) ->
    Error = rabbit_hot_backup_protocol:error(cancelled,
                                             "another command has taken over the standby"),
    try
        gen_server:stop(Holder, {shutdown, Error}, ?PREEMPT)
    catch
        exit:_ -> ok
    end.

-spec write(Session :: pid(), Json :: binary(), ResetActivity :: boolean()) ->
          ok | {error, error()}.
%% What clients did before the broker became a standby does not count.
write(Session, Json, ResetActivity) ->
    case has_lock(Session) of
        ok ->
            Reset = ResetActivity orelse rabbit_hot_backup_standby_state:text() =:= <<>>,
            case rabbit_hot_backup_standby_activity:watch(Reset) of
                ok -> rabbit_hot_backup_standby_state:write(Json);
                {error, Error} -> {error, Error}
            end;
        {error, Error} ->
            {error, Error}
    end.

-spec follower() -> node() | null.
%% The node of the session that has the lock.
follower() ->
    case global:whereis_name(?MODULE) of
        undefined -> null;
        Session -> node(Session)
    end.

-spec has_lock(Session :: pid()) -> ok | {error, error()}.
has_lock(Session) ->
    case global:whereis_name(?MODULE) of
        Session -> ok;
        _ -> {error, rabbit_hot_backup_protocol:error(
                       locked, "this session does not hold the standby's lock")}
    end.

-spec may_remove(Session :: pid()) -> ok | {error, error()}.
%% Guards every operation that removes messages or definitions. It asks all nodes of the cluster.
may_remove(Session) ->
    case {has_lock(Session), rabbit_hot_backup_standby_activity:of_cluster()} of
        {ok, {ok, #{activity := <<>>}}} ->
            ok;
        {ok, {ok, #{activity := Activity}}} ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "the standby is in use, so nothing is removed from it: ~ts",
                      [Activity],
                      "Promote it, or disconnect the clients and run `standby resume`.")};
        {ok, {error, Error}} -> {error, Error};
        {{error, Error}, _} -> {error, Error}
    end.
