%% Lets one session in the cluster restore a queue's missing messages: docs/internals/protocol.md,
%% "Reading a live queue". Two at once would both find the same messages missing.
-module(rabbit_hot_backup_queue_lock).

-export([acquire/2]).

%% `global` sleeps between the attempts, for some seconds in all.
-define(RETRIES, 4).
%% How long a node may take to settle the deliveries of interrupted restores, in milliseconds.
-define(SETTLE, 120000).

-spec acquire(rabbit_hot_backup_compat:queue(), Session :: pid()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
%% Locks the queue until the session ends. On return, no earlier delivery has messages in flight.
acquire({VHost, Name} = Queue, Session) ->
    case lock(Queue, Session) andalso is_settled(Queue) of
        true -> ok;
        false -> {error, rabbit_hot_backup_protocol:error(
                           locked, "another restore is in progress for queue ~ts in vhost ~ts",
                           [Name, VHost], "Wait until it has finished, and run the command again.")}
    end.

-spec lock(rabbit_hot_backup_compat:queue(), Session :: pid()) -> boolean().
lock(Queue, Session) ->
    Caller = self(),
    {Holder, Monitor} = spawn_monitor(fun() -> hold(Queue, Session, Caller) end),
    receive
        {Holder, locked} -> erlang:demonitor(Monitor, [flush]);
        {'DOWN', Monitor, process, Holder, _} -> false
    end.

-spec hold(rabbit_hot_backup_compat:queue(), Session :: pid(), Caller :: pid()) -> ok.
%% `global` releases a lock when the process that set it ends. A session that asks again gets no
%% second such process.
hold(Queue, Session, Caller) ->
    case global:set_lock({{?MODULE, Queue, Session}, self()}, [node()], 0) of
        true -> hold_first(Queue, Session, Caller);
        false -> Caller ! {self(), locked}, ok
    end.

-spec hold_first(rabbit_hot_backup_compat:queue(), Session :: pid(), Caller :: pid()) -> ok.
hold_first(Queue, Session, Caller) ->
    Monitor = erlang:monitor(process, Session),
    case global:set_lock({{?MODULE, Queue}, Session}, [node() | nodes()], ?RETRIES) of
        true ->
            Caller ! {self(), locked},
            receive {'DOWN', Monitor, process, Session, _} -> ok end;
        false ->
            true = global:del_lock({{?MODULE, Queue, Session}, self()}, [node()]),
            ok
    end.

-spec is_settled(rabbit_hot_backup_compat:queue()) -> boolean().
%% A node without the plugin raises an exception, and has no deliveries.
is_settled(Queue) ->
    Answers = rabbit_hot_backup_release:multicall([node() | nodes()], rabbit_hot_backup_delivery,
                                                  settle, [Queue], ?SETTLE),
    not (lists:member({ok, busy}, Answers) orelse lists:member({error, {erpc, timeout}}, Answers)).
