%% Classic queue compatibility layer: counts, flushes and reads the process of a classic queue. The
%% rules stated in rabbit_hot_backup_compat apply here too.
%%
%% Our code runs in a queue only through gen_server2's with_state call. That call cannot change the
%% state, and catches every exception, even if the plugin was unloaded while the call waited. It has
%% the lowest priority, so the queue first handles everything that was sent before.
-module(rabbit_hot_backup_classic_compat).

-export([is_hibernating/1, count/2, sync/2, sync_stores/2, dead_lettered/0]).
-export([can_read_memory/0, list_memory/2, read_memory/4, encode/1]).

-export_type([count/0, lane/0]).

-type count() :: #{process := non_neg_integer(), messages := non_neg_integer(),
                   persistent := non_neg_integer(), arrivals := non_neg_integer()}.
%% `arrivals` grows by at least one with each new message, as long as `process` is the same.

-type sequence() :: non_neg_integer().

-type lane() :: {First :: sequence(), InMemory :: [sequence()]}.
%% The transient messages of one priority. Index entries below First are from before a restart.

%% The depth of wrappers around a backing queue: priorities, mirroring, plugins.
-define(WRAPPERS, 4).

-spec is_hibernating(pid()) -> boolean().
%% Hibernation discards the stack. Asking for the current function would schedule each process.
is_hibernating(Queue) ->
    case process_info(Queue, [stack_size, status]) of
        [{_, Words}, {_, waiting}] -> Words =< 1;
        _ -> false
    end.

-spec count(pid(), timeout()) -> count().
count(Queue, Timeout) ->
    with_lanes(Queue, fun count/1, Timeout).

-spec count([tuple()]) -> count().
count(Lanes) ->
    Sum = fun(Number) -> lists:sum(lists:map(Number, Lanes)) end,
    #{process => erlang:phash2(self()),
      messages => Sum(fun rabbit_variable_queue:depth/1),
      persistent => Sum(fun(Lane) -> rabbit_variable_queue:info(messages_persistent, Lane) end),
      arrivals => Sum(fun next_sequence/1)}.

-spec next_sequence(tuple()) -> sequence().
next_sequence(Lane) ->
    {_, Next} = lists:keyfind(next_seq_id, 1, rabbit_variable_queue:info(backing_queue_status, Lane)),
    Next.

-spec sync(pid(), timeout()) -> ok.
%% Makes the queue write its index and its own store.
sync(Queue, Timeout) ->
    fire_timer(Queue, sync_timeout, Timeout).

-spec sync_stores(VHost :: binary(), timeout()) -> ok.
%% Makes the shared stores write what the queues have sent them. A store may hibernate without.
sync_stores(VHost, Timeout) ->
    {ok, Supervisor} = rabbit_vhost_sup_sup:get_vhost_sup(VHost),
    _ = [ok = fire_timer(Store, sync, Timeout)
         || {Name, Store, _, _} <- gen_server:call(Supervisor, which_children, Timeout),
            Name =:= msg_store_persistent orelse Name =:= msg_store_transient],
    ok.

-spec fire_timer(pid(), atom(), timeout()) -> ok.
%% Sends the message of the server's own sync timer, which would overtake earlier messages.
fire_timer(Server, Message, Timeout) ->
    true = with_state(Server, fun erlang:is_tuple/1, Timeout),
    Server ! Message,
    true = with_state(Server, fun erlang:is_tuple/1, Timeout),
    ok.

-spec dead_lettered() -> non_neg_integer().
%% How many messages the node's queues have dead-lettered at most once. Counted from 3.10.
dead_lettered() ->
    IsAtMostOnce = fun(#{} = Labels) -> lists:member(at_most_once, maps:values(Labels));
                      (Labels) -> is_list(Labels) andalso lists:keymember(at_most_once, 2, Labels)
                   end,
    lists:sum([lists:sum(maps:values(ByReason))
               || rabbit_hot_backup_compat:has(rabbit_global_counters, overview, 0),
                  {Labels, ByReason} <- maps:to_list(rabbit_global_counters:overview()),
                  IsAtMostOnce(Labels)]).

%% ------------------------------------------------------------------
%% Transient messages that are only in memory

-spec can_read_memory() -> boolean().
%% From 3.13.
can_read_memory() ->
    rabbit_hot_backup_compat:has(mc, prepare, 2).

-spec list_memory(pid(), timeout()) -> {count(), [lane()]}.
%% The lanes are in the order of delivery; their sequence numbers are unordered.
list_memory(Queue, Timeout) ->
    with_lanes(Queue,
               fun(Lanes) ->
                       case count(Lanes) of
                           #{messages := All, persistent := All} = Count -> {Count, []};
                           Count -> {Count, lists:map(fun list_lane/1, Lanes)}
                       end
               end, Timeout).

-spec list_lane(tuple()) -> lane().
list_lane(Lane) ->
    {Ready, Unacknowledged, First} = fields(Lane),
    {First,
     [Sequence || Status <- Ready ++ maps:values(Unacknowledged),
                  {Sequence, _} <- only_in_memory(Status)]}.

-spec read_memory(pid(), Lane :: pos_integer(), Ascending :: [sequence(), ...], timeout()) ->
          [{sequence(), Message :: term()}].
%% Omits messages that were removed or written meanwhile. Bodies are shared, not copied.
read_memory(Queue, Lane, [First | _] = Sequences, Timeout) ->
    Last = lists:last(Sequences),
    Read = fun(Lanes) ->
                   {Ready, Unacknowledged, _} = fields(lists:nth(Lane, Lanes)),
                   [Message || Status <- maps:values(maps:with(Sequences, Unacknowledged)) ++ Ready,
                               {Sequence, _} = Message <- only_in_memory(Status),
                               First =< Sequence, Sequence =< Last]
           end,
    lists:keysort(1, with_lanes(Queue, Read, Timeout)).

-spec encode(Message :: term()) -> binary().
%% As the queue would store it.
encode(Message) ->
    term_to_binary(mc:prepare(store, Message)).

-spec fields(tuple()) -> {Ready :: [tuple()], Unacknowledged :: map(), Threshold :: sequence()}.
%% The state has no accessors for these. The guards check the field `durable`: 3.13 to 4.2, then 4.3.
fields(Lane) when tuple_size(Lane) =:= 46, element(16, Lane) ->
    {lqueue:to_list(element(5, Lane)), element(9, Lane), element(17, Lane)};
fields(Lane) when tuple_size(Lane) =:= 33, element(12, Lane) ->
    {lqueue:to_list(element(2, Lane)), element(7, Lane), element(14, Lane)}.

-spec only_in_memory(tuple()) -> [{sequence(), Message :: term()}].
only_in_memory({msg_status, Sequence, _, Message, IsPersistent, _, Location, IsIndexed, Store, _}) ->
    IsStored = IsIndexed andalso (Location =/= memory orelse Store =:= queue_index),
    [{Sequence, Message} || not IsPersistent, not IsStored].

%% ------------------------------------------------------------------

-spec with_lanes(pid(), fun(([tuple(), ...]) -> Result), timeout()) -> Result.
%% The exception is dropped inside the queue: its stack trace could contain the whole state.
with_lanes(Queue, Fun, Timeout) ->
    Guarded = fun(State) ->
                      try {ok, Fun([_ | _] = lanes(State, ?WRAPPERS))}
                      catch _:_ -> unknown_state
                      end
              end,
    case with_state(Queue, Guarded, Timeout) of
        {ok, Result} -> Result;
        _ -> error(unknown_state)
    end.

-spec lanes(term(), Depth :: non_neg_integer()) -> [tuple()].
%% The states of rabbit_variable_queue: one, or one for each priority.
lanes(State, _) when element(1, State) =:= vqstate ->
    [State];
lanes({state, _, [{Highest, _} | _] = ByPriority, Highest}, Depth) ->
    [Lane || {_, Inner} <- ByPriority, Lane <- lanes(Inner, Depth)];
lanes(Record, Depth) when is_atom(element(1, Record)), Depth > 0 ->
    [Lane || Field <- tuple_to_list(Record), Lane <- lanes(Field, Depth - 1)];
lanes(_, _) ->
    [].

-spec with_state(pid(), fun((term()) -> term()), timeout()) -> term().
%% gen_server2:with_state/2 has no timeout.
with_state(Server, Fun, Timeout) ->
    {ok, Result} = gen:call(Server, '$with_state', Fun, Timeout),
    Result.
