%% Activity of classic queues: remembers each one's count and what was done at that count, so that a
%% queue without new work gets no message. Every message restarts its timer for hibernation.
%%
%% The functions wait for the queue without a timeout, so the calling process must be disposable.
-module(rabbit_hot_backup_activity).

-export([new/0, count/1, once/3, flush/1, is_flushed/1, remember/3, recall/2, forget_dead/0]).
-export([run/1, with_run/2, watch/2, watched_count/1, event/3]).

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
        {ok, Count} ->
            Count;
        unknown ->
            {Count, _} = Counted = rabbit_hot_backup_classic_compat:count(Queue, infinity),
            true = ets:insert(?MODULE, {{Queue, count}, Counted}),
            Count
    end.

-spec unchanged_count(pid()) -> {ok, rabbit_hot_backup_classic_compat:count()} | unknown.
%% The last count, if the queue has been idle since.
unchanged_count(Queue) ->
    case ets:lookup(?MODULE, {Queue, count}) of
        [{_, {Count, Reductions}}] ->
            case is_idle_since(Reductions, Queue) of
                true -> {ok, Count};
                false -> unknown
            end;
        [] ->
            unknown
    end.

-spec is_idle_since(Reductions :: non_neg_integer(), pid()) -> boolean().
is_idle_since(Before, Queue) ->
    case process_info(Queue, [status, message_queue_len, reductions]) of
        [{status, waiting}, {message_queue_len, 0}, {reductions, Now}] -> Now - Before =< ?RETURN;
        _ -> false
    end.

-spec once(Task :: atom(), pid(), fun(() -> term())) ->
          {HasRun :: boolean(), rabbit_hot_backup_classic_compat:count()}.
%% Runs the task, unless no message has entered or left the queue since it last ran.
once(Task, Queue, Fun) ->
    Count = count(Queue),
    case ets:lookup(?MODULE, {Queue, Task}) of
        [{_, Count}] ->
            {false, Count};
        _ ->
            _ = Fun(),
            true = ets:insert(?MODULE, {{Queue, Task}, Count}),
            {true, Count}
    end.

-spec flush(pid()) -> rabbit_hot_backup_classic_compat:count().
flush(Queue) ->
    Sync = fun() -> ok = rabbit_hot_backup_classic_compat:sync(Queue, infinity) end,
    {_, Count} = once(flush, Queue, Sync),
    Count.

-spec is_flushed(pid()) -> boolean().
%% Whether the queue is flushed. Does not block. A queue flushes before it hibernates.
is_flushed(Queue) ->
    rabbit_hot_backup_classic_compat:is_hibernating(Queue)
        orelse not is_process_alive(Queue)
        orelse is_unchanged_since_flush(Queue).

-spec is_unchanged_since_flush(pid()) -> boolean().
is_unchanged_since_flush(Queue) ->
    case ets:lookup(?MODULE, {Queue, flush}) of
        [{_, Count}] -> unchanged_count(Queue) =:= {ok, Count};
        [] -> false
    end.

-spec run(pid()) -> non_neg_integer().
%% A random number for the queue's process, whose pid may repeat after a restart of the node.
run(Queue) ->
    <<New:58, _:6>> = crypto:strong_rand_bytes(8),
    _ = ets:insert_new(?MODULE, {{Queue, run}, New}),
    ets:lookup_element(?MODULE, {Queue, run}, 2).

-spec with_run(pid(), Count) -> Count when Count :: rabbit_hot_backup_classic_compat:count().
%% Adds the queue's run, if it has one.
with_run(Queue, Count) ->
    case recall(run, Queue) of
        undefined -> Count;
        Run -> Count#{run => Run}
    end.

-spec watch(pid(), Read :: fun(() -> Result)) -> Result
              when Result :: {rabbit_hot_backup_classic_compat:count(), term()}.
%% Keeps the count that `Read` gets from the queue for as long as it is true. Reductions cannot
%% prove that, because hibernating costs many. So a debug function compares the count after each
%% request, and at the first difference deletes it and removes itself.
watch(Queue, Read) ->
    Key = {Queue, watched},
    Pending = make_ref(),
    true = ets:insert(?MODULE, {Key, Pending}),
    Watch = {?MODULE, fun ?MODULE:event/3, none},
    Nobody = spawn(erlang, self, []),
    Install = fun() -> rabbit_hot_backup_guard:install_tap(Queue, Watch, Nobody) end,
    IsInstalled = rabbit_hot_backup_guard:protect(Install, failed) =:= ok,
    {Count, _} = Result = Read(),
    %% If the queue has handled a request meanwhile, the row is gone.
    _ = IsInstalled andalso
        ets:select_replace(?MODULE, [{{Key, Pending}, [], [{const, {Key, Count}}]}]),
    Result.

-spec event(none, Event :: term(), Name :: term()) -> none | done.
%% The debug function of watch/2. It runs in the queue.
event(none, {in, _}, _) ->
    none;
event(none, Event, _) ->
    Compare = fun() ->
                      State = element(tuple_size(Event), Event),
                      Count = rabbit_hot_backup_classic_compat:count_state(State),
                      recall(watched, self()) =:= Count
              end,
    case rabbit_hot_backup_guard:protect(Compare, false) of
        true ->
            none;
        false ->
            true = ets:delete(?MODULE, {self(), watched}),
            done
    end.

-spec watched_count(pid()) -> {ok, rabbit_hot_backup_classic_compat:count()} | unknown.
%% The count of a hibernating queue that has not changed since watch/2.
watched_count(Queue) ->
    case recall(watched, Queue) of
        #{} = Count -> {ok, Count};
        _ -> unknown
    end.

-spec remember(Topic :: atom(), pid(), term()) -> ok.
%% Keeps a value for as long as the queue's process lives.
remember(Topic, Queue, Value) ->
    true = ets:insert(?MODULE, {{Queue, Topic}, Value}),
    ok.

-spec recall(Topic :: atom(), pid()) -> term() | undefined.
recall(Topic, Queue) ->
    case ets:lookup(?MODULE, {Queue, Topic}) of
        [{_, Value}] -> Value;
        [] -> undefined
    end.

-spec forget_dead() -> ok.
forget_dead() ->
    Keys = lists:append(ets:match(?MODULE, {'$1', '_'})),
    Dead = [Key || {Queue, _} = Key <- Keys, not is_process_alive(Queue)],
    lists:foreach(fun(Key) -> ets:delete(?MODULE, Key) end, Dead).
