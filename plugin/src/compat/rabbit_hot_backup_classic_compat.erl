%% Classic queue compatibility layer: counts, flushes and reads the process of a classic queue. The
%% rules stated in rabbit_hot_backup_compat apply here too.
-module(rabbit_hot_backup_classic_compat).

-export([is_hibernating/1, count/2, sync/2, sync_stores/2, with_lanes/3]).
-export([can_read_memory/0, list_memory/2, read_memory/4, encode/1]).
-export([contents/1, next_sequences/1, in_memory/1, inventory/1]).

-export_type([count/0, lane/0, contents/0]).

-type count() :: #{process := non_neg_integer(), messages := non_neg_integer(),
                   persistent := non_neg_integer(), arrivals := non_neg_integer()}.
%% `arrivals` grows by at least one with each new message, as long as `process` is the same.

-type sequence() :: non_neg_integer().

-type lane() :: {First :: sequence(), InMemory :: [sequence()]}.
%% The transient messages of one priority. Index entries below First are from before a restart.

-type contents() :: [{Next :: sequence(), Threshold :: sequence(), Persistent :: non_neg_integer(),
                      Head :: term(), Tail :: tuple(), InMemory :: map(), OnDisk :: map()}].
%% For each priority, references to the ready messages (a head in memory, a tail on disk) and the unacknowledged ones.

%% The depth of wrappers around a backing queue: priorities, mirroring, plugins.
-define(WRAPPERS, 4).
-define(PAGE_BYTES, (4 bsl 20)).

-spec is_hibernating(pid()) -> boolean().
%% Hibernation discards the stack. Asking for the current function would schedule each process.
is_hibernating(Queue) ->
    case process_info(Queue, [stack_size, status]) of
        [{_, Words}, {_, waiting}] -> Words =< 1;
        _ -> false
    end.

-spec count(pid(), timeout()) -> {count(), Reductions :: non_neg_integer()}.
%% Returns the queue's message counts, and its reductions at that moment.
count(Queue, Timeout) ->
    with_lanes(Queue, fun(Lanes) -> Count = count(Lanes), {Count, element(2, process_info(self(), reductions))} end, Timeout).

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
    rabbit_hot_backup_guard:fire_timer(Queue, sync_timeout, Timeout).

-spec sync_stores(VHost :: binary(), timeout()) -> ok.
%% Flushes what the queues have sent to the shared stores. A store may hibernate without flushing.
sync_stores(VHost, Timeout) ->
    {ok, Supervisor} = rabbit_vhost_sup_sup:get_vhost_sup(VHost),
    _ = [ok = rabbit_hot_backup_guard:fire_timer(Store, sync, Timeout)
         || {Name, Store, _, _} <- gen_server:call(Supervisor, which_children, Timeout),
            Name =:= msg_store_persistent orelse Name =:= msg_store_transient],
    ok.

%% ------------------------------------------------------------------
%% Transient messages that are only in memory

-spec can_read_memory() -> boolean().
%% Whether messages can be read from a queue's memory: true from RabbitMQ 3.13.
can_read_memory() ->
    rabbit_hot_backup_compat:has(mc, prepare, 2).

-spec list_memory(pid(), timeout()) -> {count(), [lane()]}.
%% Lists the memory-only messages. Lanes are in delivery order; their sequence numbers are unordered.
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
%% Reads the first few megabytes, skipping messages removed or written meanwhile. Bodies are shared.
read_memory(Queue, Lane, [First | _] = Sequences, Timeout) ->
    Last = lists:last(Sequences),
    Read = fun(Lanes) ->
                   {Ready, Unacknowledged, _} = fields(lists:nth(Lane, Lanes)),
                   Found = [Message || Status <- maps:values(maps:with(Sequences, Unacknowledged)) ++ Ready,
                                       {Sequence, _} = Message <- only_in_memory(Status),
                                       First =< Sequence, Sequence =< Last],
                   take_bytes(lists:keysort(1, Found), ?PAGE_BYTES)
           end,
    with_lanes(Queue, Read, Timeout).

-spec take_bytes([Term], Bytes :: integer()) -> [Term].
take_bytes([Term | Terms], Bytes) when Bytes > 0 -> [Term | take_bytes(Terms, Bytes - erlang:external_size(Term))];
take_bytes(_, _) -> [].

-spec encode(Message :: term()) -> [binary()].
%% Encodes a message as the queue would store it. A large body is not copied.
encode(Message) ->
    erlang:term_to_iovec(mc:prepare(store, Message)).

-spec fields(tuple()) -> {Ready :: [tuple()], Unacknowledged :: map(), Threshold :: sequence()}.
fields(Lane) ->
    {_, Threshold, _, Head, _, Unacknowledged, _} = lane_contents(Lane),
    {lqueue:to_list(Head), Unacknowledged, Threshold}.

-spec only_in_memory(tuple()) -> [{sequence(), Message :: term()}].
only_in_memory({msg_status, Sequence, _, Message, IsPersistent, _, Location, IsIndexed, Store, _}) ->
    IsStored = IsIndexed andalso (Location =/= memory orelse Store =:= queue_index),
    [{Sequence, Message} || not IsPersistent, not IsStored].

%% ------------------------------------------------------------------
%% Inventories, in the queue's process: docs/internals/protocol.md, "Message log"

-spec contents(QueueState :: tuple()) -> contents().
%% Copies nothing. Empty for a state of an unknown shape.
contents(State) ->
    try [lane_contents(Lane) || Lane <- lanes(element(6, State), ?WRAPPERS)] catch error:_ -> [] end.

-spec lane_contents(tuple()) -> tuple().
%% The state has no accessors for these. The guards check the field `durable`: 3.13 to 4.2, then 4.3.
lane_contents(S) when tuple_size(S) =:= 46, is_boolean(element(16, S)) ->
    {element(7, S), element(17, S), element(22, S), element(5, S), element(4, S), element(9, S), element(10, S)};
lane_contents(S) when tuple_size(S) =:= 33, is_boolean(element(12, S)) ->
    {element(4, S), element(14, S), element(23, S), element(2, S), element(3, S), element(7, S), element(8, S)}.

-spec next_sequences(contents()) -> binary().
next_sequences(Contents) ->
    << <<(element(1, Lane)):64>> || Lane <- Contents >>.

-spec in_memory(contents()) -> Entries :: non_neg_integer().
in_memory(Contents) ->
    lists:sum([lqueue:len(Head) + map_size(InMemory) + map_size(OnDisk) || {_, _, _, Head, _, InMemory, OnDisk} <- Contents]).

-spec inventory(contents()) -> iolist().
inventory(Contents) ->
    [[<<Next:64, Threshold:64, Persistent:64, (element(3, Tail)):64>>,
      [<<(element(2, Tail)):64, (element(tuple_size(Tail), Tail)):64>> || element(3, Tail) > 0],
      ranges([element(2, Status) || Status <- lqueue:to_list(Head)]), ranges(maps:keys(InMemory) ++ maps:keys(OnDisk))]
     || {Next, Threshold, Persistent, Head, Tail, InMemory, OnDisk} <- Contents].

-spec ranges([sequence()]) -> iolist().
ranges(Sequences) ->
    Ranges = lists:foldl(fun(End, [{First, End} | Lower]) -> [{First, End + 1} | Lower];
                            (First, Lower) -> [{First, First + 1} | Lower]
                         end, [], lists:sort(Sequences)),
    [<<(length(Ranges)):32>> | [<<First:64, End:64>> || {First, End} <- lists:reverse(Ranges)]].

%% ------------------------------------------------------------------

-spec with_lanes(pid(), fun(([tuple(), ...]) -> Result), timeout()) -> Result.
with_lanes(Queue, Fun, Timeout) ->
    rabbit_hot_backup_guard:with_state(Queue, fun(State) -> Fun([_ | _] = lanes(State, ?WRAPPERS)) end, Timeout).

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
