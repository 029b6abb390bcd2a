%% Classic queue compatibility layer: counts, flushes and reads the process of a classic queue. The
%% rules stated in rabbit_hot_backup_compat apply here too.
-module(rabbit_hot_backup_classic_compat).

-export([is_hibernating/1, count/2, count_state/1, sync/2, sync_stores/2, with_lanes/3]).
-export([can_read_memory/0, list_memory/2, read_memory/4, encode/1, store_id/1]).
-export([contents/1, next_sequences/1, sizes/1, added/2, may_hold/1, inventory/3, omits_lanes/2]).
-export([departures/3, persistent/1, keys_before_head/1]).

-export_type([count/0, lane/0, contents/0, key/0, range/0, answered/0, inventory_kind/0]).

-type count() :: #{process := non_neg_integer(), messages := non_neg_integer(),
                   persistent := non_neg_integer(), arrivals := non_neg_integer(),
                   run => non_neg_integer()}.
%% `arrivals` grows by at least one with each new message, as long as `process` is the same.
%% `run` is added by rabbit_hot_backup_activity.

-type sequence() :: non_neg_integer().

-type lane() :: {First :: sequence(), InMemory :: [sequence()]}.
%% The transient messages of one priority. Index entries below First are from before a restart.

-type contents() :: [{Next :: sequence(), Threshold :: sequence(), Persistent :: non_neg_integer(),
                      Head :: term(), Tail :: tuple(), InMemory :: map(), OnDisk :: map()}].
%% For each priority, references to the ready messages (a head in memory, a tail on disk) and the
%% unacknowledged ones.

-type key() :: {Lane :: byte(), sequence()}.
%% A message in its queue. Lanes count from 0, the highest priority.

-type range() :: {Lane :: byte(), First :: sequence(), End :: sequence(), IsCertain :: boolean()}.
%% A range that is not certain is from before a restart, and may have holes.

-type answered() :: {settled, Tags :: list()} | {requeued, Tags :: list() | any}.
%% What a request did with unacknowledged messages.

-type inventory_kind() :: backlog | whole_backlog | purge | deletion.

%% The depth of wrappers around a backing queue: priorities, mirroring, plugins.
-define(WRAPPERS, 4).
-define(PAGE_BYTES, (512 bsl 10)).
%% The inventory of a backlog has no lanes if it would have to sort more entries than this.
-define(MOST_ENTRIES, 10000).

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
    Measure = fun(Lanes) ->
                      Count = count(Lanes),
                      {reductions, Reductions} = process_info(self(), reductions),
                      {Count, Reductions}
              end,
    with_lanes(Queue, Measure, Timeout).

-spec count_state(QueueState :: tuple()) -> count().
%% In the queue's process.
count_state(State) ->
    count([_ | _] = lanes(State, ?WRAPPERS)).

-spec count([tuple()]) -> count().
count(Lanes) ->
    Sum = fun(Number) -> lists:sum(lists:map(Number, Lanes)) end,
    #{process => erlang:phash2(self()),
      messages => Sum(fun rabbit_variable_queue:depth/1),
      persistent => Sum(fun(Lane) -> rabbit_variable_queue:info(messages_persistent, Lane) end),
      arrivals => Sum(fun next_sequence/1)}.

-spec next_sequence(tuple()) -> sequence().
next_sequence(Lane) ->
    Status = rabbit_variable_queue:info(backing_queue_status, Lane),
    {_, Next} = lists:keyfind(next_seq_id, 1, Status),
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
%% Lists the memory-only messages. Lanes are in delivery order; their numbers are unordered.
list_memory(Queue, Timeout) ->
    with_lanes(Queue,
               fun(Lanes) ->
                       case count(Lanes) of
                           #{messages := All, persistent := All} = Count -> {Count, []};
                           Count -> {Count, lists:map(fun list_lane/1, Lanes)}
                       end
               end, Timeout).

-spec list_lane(tuple()) -> lane().
%% It runs in the queue, and so allocates little more than its result.
list_lane(Lane) ->
    {Ready, Unacknowledged, First} = fields(Lane),
    Add = fun(Sequence, Status, Sequences) ->
                  case is_only_in_memory(Status) of
                      true -> [Sequence | Sequences];
                      false -> Sequences
                  end
          end,
    {First, maps:fold(Add, [element(2, Status) || Status <- Ready, is_only_in_memory(Status)],
                      Unacknowledged)}.

-spec read_memory(pid(), Lane :: pos_integer(), Ascending :: [sequence(), ...], timeout()) ->
          [{sequence(), Message :: term()}].
%% Reads about half a megabyte, skipping messages removed or written meanwhile. Bodies are shared.
read_memory(Queue, Lane, Sequences, Timeout) ->
    Wanted = maps:from_list([{Sequence, true} || Sequence <- Sequences]),
    Read = fun(Lanes) ->
                   {Ready, Unacknowledged, _} = fields(lists:nth(Lane, Lanes)),
                   Statuses = maps:values(maps:with(Sequences, Unacknowledged))
                       ++ [Status || Status <- Ready, is_map_key(element(2, Status), Wanted)],
                   Found = [{element(2, Status), element(4, Status)}
                            || Status <- Statuses, is_only_in_memory(Status)],
                   take_bytes(lists:keysort(1, Found), ?PAGE_BYTES)
           end,
    with_lanes(Queue, Read, Timeout).

-spec take_bytes([Term], Bytes :: integer()) -> [Term].
take_bytes([Term | Terms], Bytes) when Bytes > 0 ->
    [Term | take_bytes(Terms, Bytes - erlang:external_size(Term))];
take_bytes(_, _) ->
    [].

-spec encode(Message :: term()) -> [binary()].
%% Encodes a message as the queue would store it. A large body is not copied.
encode(Message) ->
    erlang:term_to_iovec(mc:prepare(store, Message)).

-spec store_id(Message :: term()) -> binary() | undefined.
%% The same in all classic queues that a message is routed to, which store it once under this ID.
store_id(Message) ->
    mc:get_annotation(id, Message).

-spec fields(tuple()) -> {Ready :: [tuple()], Unacknowledged :: map(), Threshold :: sequence()}.
fields(Lane) ->
    {_, Threshold, _, Head, _, Unacknowledged, _} = lane_contents(Lane),
    {lqueue:to_list(Head), Unacknowledged, Threshold}.

-spec is_only_in_memory(Status :: tuple()) -> boolean().
is_only_in_memory({msg_status, _, _, _, IsPersistent, _, Location, IsIndexed, Store, _}) ->
    IsStored = IsIndexed andalso (Location =/= memory orelse Store =:= queue_index),
    not (IsPersistent orelse IsStored).

%% ------------------------------------------------------------------
%% Inventories, in the queue's process: docs/internals/protocol.md, "Message log"

-spec contents(QueueState :: tuple()) -> contents().
%% Copies nothing. Empty for a state of an unknown shape.
contents(State) ->
    try
        Messages = rabbit_hot_backup_layout:queue_field(backing_queue_state, State),
        [lane_contents(Lane) || Lane <- lanes(Messages, ?WRAPPERS)]
    catch
        error:_ -> []
    end.

-spec lane_contents(tuple()) -> tuple().
%% The state has no accessors for these. The guards check the field `durable`: 3.13 to 4.2,
%% then 4.3. For an untested release, rabbit_hot_backup_features checks these positions.
lane_contents(S) when tuple_size(S) =:= 46, is_boolean(element(16, S)) ->
    {element(7, S), element(17, S), element(22, S), element(5, S), element(4, S),
     element(9, S), element(10, S)};
lane_contents(S) when tuple_size(S) =:= 33, is_boolean(element(12, S)) ->
    {element(4, S), element(14, S), element(23, S), element(2, S), element(3, S),
     element(7, S), element(8, S)}.

-spec next_sequences(contents()) -> binary().
next_sequences(Contents) ->
    << <<(element(1, Lane)):64>> || Lane <- Contents >>.

-spec sizes(contents()) -> {Depth :: Count, Ready :: Count, OnlyOnDisk :: Count}
              when Count :: non_neg_integer().
sizes([]) ->
    {0, 0, 0};
sizes([{_, _, _, Head, Tail, InMemory, OnDisk} | Lanes]) ->
    {Depth, Ready, Paged} = sizes(Lanes),
    InTail = element(3, Tail),
    Waiting = lqueue:len(Head) + InTail,
    {Depth + Waiting + map_size(InMemory) + map_size(OnDisk), Ready + Waiting, Paged + InTail}.

-spec added(Before :: contents(), After :: contents()) -> key() | none.
%% The key that the queue gave to a message between two states.
added(Before, After) ->
    added(Before, After, 0).

-spec added(contents(), contents(), Lane :: non_neg_integer()) -> key() | none.
added([Before | _], [After | _], Lane) when element(1, After) > element(1, Before) ->
    {Lane, element(1, Before)};
added([_ | Before], [_ | After], Lane) ->
    added(Before, After, Lane + 1);
added([], [], _) ->
    none.

-spec may_hold(contents()) -> fun((key()) -> boolean()).
%% A test that is false only for a message that has left. Ready messages are in sequence order.
may_hold(Contents) ->
    Lanes = list_to_tuple([{first_ready(Next, Head, Tail), InMemory, OnDisk}
                           || {Next, _, _, Head, Tail, InMemory, OnDisk} <- Contents]),
    fun({Lane, Sequence}) ->
            {FirstReady, InMemory, OnDisk} = element(Lane + 1, Lanes),
            Sequence >= FirstReady
                orelse is_map_key(Sequence, InMemory)
                orelse is_map_key(Sequence, OnDisk)
    end.

-spec first_ready(Next :: sequence(), Head :: term(), Tail :: tuple()) -> sequence().
first_ready(Next, Head, Tail) ->
    case lqueue:peek(Head) of
        {value, Status} -> element(2, Status);
        empty when element(3, Tail) > 0 -> element(2, Tail);
        empty -> Next
    end.

-spec inventory(inventory_kind(), Count :: non_neg_integer(), contents()) -> binary().
inventory(Kind, Count, Contents) ->
    Lanes = case omits_lanes(Kind, Contents) of
                true -> [];
                false -> lists:map(fun lane_inventory/1, Contents)
            end,
    Code = case Kind of purge -> 1; deletion -> 2; _ -> 0 end,
    iolist_to_binary([<<Count:64, (os:system_time(microsecond)):64, Code>> | Lanes]).

-spec omits_lanes(inventory_kind(), contents()) -> boolean().
omits_lanes(Kind, Contents) ->
    {Depth, _, Paged} = sizes(Contents),
    Kind =:= backlog andalso Depth - Paged > ?MOST_ENTRIES.

-spec lane_inventory(tuple()) -> iolist().
lane_inventory({Next, Threshold, Persistent, Head, Tail, InMemory, OnDisk}) ->
    Paged = case element(3, Tail) of
                0 -> <<0:64>>;
                Count -> <<Count:64, (element(2, Tail)):64, (element(tuple_size(Tail), Tail)):64>>
            end,
    [<<Next:64, Threshold:64, Persistent:64>>, Paged,
     ranges([element(2, Status) || Status <- lqueue:to_list(Head)]),
     ranges(maps:keys(InMemory) ++ maps:keys(OnDisk))].

-spec ranges([sequence()]) -> iolist().
ranges(Sequences) ->
    Ranges = lists:foldl(fun(End, [{First, End} | Lower]) -> [{First, End + 1} | Lower];
                            (First, Lower) -> [{First, First + 1} | Lower]
                         end, [], lists:sort(Sequences)),
    [<<(length(Ranges)):32>> | [<<First:64, End:64>> || {First, End} <- lists:reverse(Ranges)]].

%% ------------------------------------------------------------------
%% Departures, in the queue's process

-spec persistent(contents()) -> non_neg_integer().
persistent(Contents) ->
    lists:sum([element(3, Lane) || Lane <- Contents]).

-spec keys_before_head(contents()) -> [range()].
keys_before_head(Contents) ->
    Ends = [first_ready(Next, Head, Tail) || {Next, _, _, Head, Tail, _, _} <- Contents],
    [{Lane, 0, End, false}
     || {Lane, End} <- lists:zip(lists:seq(0, length(Ends) - 1), Ends), End > 0].

-spec departures(answered(), Before :: contents(), After :: contents()) ->
          {Count :: non_neg_integer(), Ascending :: [range()]}.
%% The messages that have left in one step without being settled. They always leave from the head.
departures(Answered, Before, After) ->
    departures(Answered, Before, After, 0).

-spec departures(answered(), contents(), contents(), Lane :: non_neg_integer()) ->
          {non_neg_integer(), [range()]}.
departures(_, [], [], _) ->
    {0, []};
departures(Answered, [Before | LowerBefore], [After | LowerAfter], Lane) ->
    {LowerCount, LowerKeys} = departures(Answered, LowerBefore, LowerAfter, Lane + 1),
    Count = count_departures(Answered, Before, After),
    case Count > 0 andalso departed(Answered, Before, After) of
        [_ | _] = Ranges ->
            Keys = [{Lane, First, End, IsCertain} || {First, End, IsCertain} <- Ranges],
            {Count + LowerCount, Keys ++ LowerKeys};
        _ ->
            {LowerCount, LowerKeys}
    end.

-spec count_departures(answered(), Before :: tuple(), After :: tuple()) -> integer().
count_departures(Answered, Before, After) ->
    {DepthBefore, ReadyBefore, _} = sizes([Before]),
    {Depth, Ready, _} = sizes([After]),
    Gone = DepthBefore - Depth + element(1, After) - element(1, Before),
    case Answered of
        {settled, [_ | _]} when Ready =:= ReadyBefore -> 0;
        {settled, [_ | _] = Tags} -> Gone - length(released(Tags, Before, After));
        _ -> Gone
    end.

-spec released(Tags :: list() | any, Before :: tuple(), After :: tuple()) -> [sequence()].
%% Those that are no longer unacknowledged. The tags may include those of other lanes.
released(any, Before, After) ->
    released(unacknowledged(Before), Before, After);
released(Tags, Before, After) ->
    [Sequence || Sequence <- lists:usort(lists:map(fun tag_sequence/1, Tags)),
                 is_unacknowledged(Sequence, Before), not is_unacknowledged(Sequence, After)].

-spec tag_sequence(sequence() | {Priority :: byte(), sequence()}) -> sequence().
tag_sequence({_, Sequence}) -> Sequence;
tag_sequence(Sequence) -> Sequence.

-spec unacknowledged(tuple()) -> [sequence()].
unacknowledged({_, _, _, _, _, InMemory, OnDisk}) ->
    maps:keys(InMemory) ++ maps:keys(OnDisk).

-spec is_unacknowledged(sequence(), tuple()) -> boolean().
is_unacknowledged(Sequence, {_, _, _, _, _, InMemory, OnDisk}) ->
    is_map_key(Sequence, InMemory) orelse is_map_key(Sequence, OnDisk).

-spec departed(answered(), Before :: tuple(), After :: tuple()) ->
          [{sequence(), sequence(), boolean()}].
departed(Answered, {NextBefore, Threshold, _, HeadBefore, TailBefore, _, _} = Before, After) ->
    {Next, _, _, Head, Tail, _, _} = After,
    FirstReady = first_ready(Next, Head, Tail),
    Requeued = case Answered of
                   {requeued, Tags} -> released(Tags, Before, After);
                   {settled, _} -> []
               end,
    Single = [{Sequence, Sequence + 1, true}
              || Sequence <- Requeued ++ head_below(FirstReady, HeadBefore)],
    WereReady = [{NextBefore, Next, true} | tail_ranges(Threshold, TailBefore)] ++ Single,
    [{From, To, IsCertain} || {First, End, IsCertain} <- lists:sort(WereReady),
                              {From, To} <- undelivered(First, min(End, FirstReady), After)].

-spec head_below(End :: sequence(), Head :: term()) -> [sequence()].
head_below(End, Head) ->
    case lqueue:peek(Head) of
        {value, Status} when element(2, Status) < End ->
            [element(2, Status) | head_below(End, lqueue:drop(Head))];
        _ ->
            []
    end.

-spec tail_ranges(Threshold :: sequence(), tuple()) -> [{sequence(), sequence(), boolean()}].
tail_ranges(Threshold, Tail) ->
    case {element(3, Tail), element(2, Tail), element(tuple_size(Tail), Tail)} of
        {0, _, _} -> [];
        {Count, First, End} when End - First =:= Count -> [{First, End, true}];
        {_, First, End} -> [{First, min(Threshold, End), false}, {max(First, Threshold), End, true}]
    end.

-spec undelivered(First :: sequence(), End :: sequence(), tuple()) -> [{sequence(), sequence()}].
%% Splits a range at the unacknowledged messages. It searches the smaller of the two.
undelivered(First, End, _) when First >= End ->
    [];
undelivered(First, End, {_, _, _, _, _, InMemory, OnDisk} = Lane) ->
    Candidates = case End - First < map_size(InMemory) + map_size(OnDisk) of
                     true -> lists:seq(First, End - 1);
                     false -> lists:sort(unacknowledged(Lane))
                 end,
    Holes = [Hole || Hole <- Candidates, First =< Hole, Hole < End, is_unacknowledged(Hole, Lane)],
    Parts = lists:zip([First | [Hole + 1 || Hole <- Holes]], Holes ++ [End]),
    [Part || {From, To} = Part <- Parts, From < To].

%% ------------------------------------------------------------------

-spec with_lanes(pid(), fun(([tuple(), ...]) -> Result), timeout()) -> Result.
with_lanes(Queue, Fun, Timeout) ->
    Apply = fun(State) -> Fun([_ | _] = lanes(State, ?WRAPPERS)) end,
    rabbit_hot_backup_guard:with_state(Queue, Apply, Timeout).

-spec lanes(term(), Depth :: non_neg_integer()) -> [tuple()].
%% The states of rabbit_variable_queue: one, or one for each priority.
lanes(State, _) when element(1, State) =:= vqstate ->
    [State];
lanes({passthrough, _, State}, _) when element(1, State) =:= vqstate ->
    [State];
lanes({state, _, [{Highest, _} | _] = ByPriority, Highest}, Depth) ->
    [Lane || {_, Inner} <- ByPriority, Lane <- lanes(Inner, Depth)];
lanes(Record, Depth) when is_atom(element(1, Record)), Depth > 0 ->
    [Lane || Field <- tuple_to_list(Record), Lane <- lanes(Field, Depth - 1)];
lanes(_, _) ->
    [].
