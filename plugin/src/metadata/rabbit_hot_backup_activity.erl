%% Activity of classic queues: remembers each one's count and what was done at that count, so that a
%% queue without new work gets no message. Every message restarts its timer for hibernation.
%%
%% The functions wait for the queue without a timeout, so the calling process must be disposable.
-module(rabbit_hot_backup_activity).

-export([new/0, count/1, once/3, flush/1, is_flushed/1, forget_dead/0]).

%% Reductions. A queue needs about 20 to go back to waiting after a count, and over 100 for any
%% message that changes it. The test production.resources checks both.
-define(RETURN, 50).

-spec new() -> ok.
new() ->
    ?MODULE = ets:new(?MODULE, [named_table, public]),
    ok.

-spec count(pid()) -> rabbit_hot_backup_classic_compat:count().
count(Queue) ->
    case unchanged_count(Queue) of
        [Count] ->
            Count;
        [] ->
            {Count, _} = Counted = rabbit_hot_backup_classic_compat:count(Queue, infinity),
            true = ets:insert(?MODULE, {{Queue, count}, Counted}),
            Count
    end.

-spec unchanged_count(pid()) -> [rabbit_hot_backup_classic_compat:count()].
unchanged_count(Queue) ->
    [Count || {_, {Count, Before}} <- ets:lookup(?MODULE, {Queue, count}),
              [{_, waiting}, {_, 0}, {_, Now}] <- [process_info(Queue, [status, message_queue_len, reductions])],
              Now - Before =< ?RETURN].

-spec once(Task :: atom(), pid(), fun(() -> term())) -> {HasRun :: boolean(), rabbit_hot_backup_classic_compat:count()}.
%% Runs the task, unless no message has entered or left the queue since it last ran.
once(Task, Queue, Fun) ->
    Count = count(Queue),
    Row = {{Queue, Task}, Count},
    {ets:lookup(?MODULE, {Queue, Task}) =/= [Row] andalso begin _ = Fun(), ets:insert(?MODULE, Row) end, Count}.

-spec flush(pid()) -> rabbit_hot_backup_classic_compat:count().
flush(Queue) ->
    element(2, once(flush, Queue, fun() -> ok = rabbit_hot_backup_classic_compat:sync(Queue, infinity) end)).

-spec is_flushed(pid()) -> boolean().
%% Whether the queue is flushed. Does not block. A queue flushes before it hibernates.
is_flushed(Queue) ->
    rabbit_hot_backup_classic_compat:is_hibernating(Queue) orelse not is_process_alive(Queue)
        orelse [true] =:= [[Count] =:= unchanged_count(Queue) || {_, Count} <- ets:lookup(?MODULE, {Queue, flush})].

-spec forget_dead() -> ok.
forget_dead() ->
    _ = [ets:delete(?MODULE, Key) || [{Queue, _} = Key] <- ets:match(?MODULE, {'$1', '_'}), not is_process_alive(Queue)],
    ok.
