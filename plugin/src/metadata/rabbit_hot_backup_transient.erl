%% Exports what the files of a classic queue lack of its transient messages:
%% docs/internals/format.md, "transient/". The queue must be flushed afterwards.
%%
%% Memory: the sequence numbers, references to one page of messages, and a few megabytes of copies.
-module(rabbit_hot_backup_transient).

-export([is_default/0, run/3, export/3]).

-define(PAGE, 1024).
-define(PIECE_BYTES, 256 * 1024).
%% An upper bound of those copies.
-define(BUFFER_BYTES, (4 bsl 20)).
%% In bytes for each message: the garbage that listing and reading leave on the queue's heap, the
%% sorting here, and the least that the message itself takes of that heap.
-define(LISTING_GARBAGE, 64).
-define(READING_GARBAGE, 400).
-define(SORTING_BYTES, 160).
-define(LEAST_MESSAGE_BYTES, 400).
%% For each call to the queue, in milliseconds.
-define(TIMEOUT, 10000).

-define(END, 0).
-define(LANE, 1).
-define(MESSAGE, 2).
-define(LIVE, 3).

-type write(Sink) :: fun((binary(), Sink) -> Sink).

-type ranges() :: binary().
%% Ascending sequence numbers, as <<First:64, End:64>> for each range.

-type held() :: {Run :: integer(), ByLane :: [ranges()]} | none.
%% The messages that the receiver has from an earlier export.

-type failure() :: old_release | unknown_state | low_memory | no_answer | down.

-spec is_default() -> boolean().
%% Whether a backup includes transient messages unless its request says otherwise.
is_default() ->
    rabbit_hot_backup_settings:transient_messages()
        andalso rabbit_hot_backup_classic_compat:can_read_memory().

-spec run(rabbit_hot_backup_compat:queue(), held(), rabbit_hot_backup_stream:hand_over()) ->
          ok | {error, term()}.
%% Streams a queue's transient messages: docs/internals/protocol.md, `transient_stream`.
run(Name, Held, HandOver) ->
    Write = fun(Bytes, Sink) -> add(#{data => Bytes}, Sink) end,
    Empty = rabbit_hot_backup_metadata:sink(HandOver),
    try
        rabbit_hot_backup_metadata:finish(
          case with_queue(Name, fun(Queue) -> export_changes(Queue, Held, Write, Empty) end) of
              {ok, Count, Written} -> add(Count, Written);
              {error, Why} -> add(#{failed => Why}, Empty)
          end)
    catch
        throw:{error, Reason} -> {error, Reason}
    end.

-spec add(map(), rabbit_hot_backup_metadata:sink()) -> rabbit_hot_backup_metadata:sink().
add(Item, Sink) ->
    case rabbit_hot_backup_metadata:write(Sink, [Item]) of
        {ok, Written} -> Written;
        {error, Reason} -> throw({error, Reason})
    end.

-spec export(rabbit_hot_backup_compat:queue(), write(Sink), Sink) ->
          {ok, rabbit_hot_backup_classic_compat:count(), Sink} | {error, failure()}.
%% Writes nothing for a queue without transient messages.
export(Name, Write, Sink) ->
    with_queue(Name, fun(Queue) ->
                             {Count, Lanes} = list(Queue),
                             {ok, Count, write_lanes(Queue, Lanes, [], Write, Sink)}
                     end).

-spec export_changes(pid(), held(), write(Sink), Sink) ->
          {ok, rabbit_hot_backup_classic_compat:count(), Sink}.
%% The watch lets later backups reuse this export without waking the queue.
export_changes(Queue, Held, Write, Sink) ->
    Run = rabbit_hot_backup_activity:run(Queue),
    {Count, Lanes} = rabbit_hot_backup_activity:watch(Queue, fun() -> list(Queue) end),
    Known = case Held of
                {Run, ByLane} -> ByLane;
                _ -> []
            end,
    {ok, Count#{run => Run}, write_lanes(Queue, Lanes, Known, Write, Sink)}.

-spec with_queue(rabbit_hot_backup_compat:queue(), fun((pid()) -> Result)) ->
          Result | {error, failure()}.
with_queue(Name, Export) ->
    try
        rabbit_hot_backup_classic_compat:can_read_memory() orelse error(old_release),
        Queue = rabbit_hot_backup_queue_compat:server(Name),
        true = rabbit_hot_backup_features:require(transient, node()),
        ok = require_memory(Queue, fun(Heap) -> listing_cost(Queue, Heap) end),
        Export(Queue)
    catch
        error:low_memory -> {error, low_memory};
        error:old_release -> {error, old_release};
        error:_ -> {error, unknown_state};
        exit:timeout -> {error, no_answer};
        exit:_ -> {error, down}
    end.

-spec require_memory(pid(), Cost :: fun((Heap :: Bytes) -> Bytes)) -> ok
              when Bytes :: non_neg_integer().
%% Raises `low_memory` if a step could raise the memory alarm. Without headroom the alarm is already
%% set, as when an operator has blocked the publishers for a final backup.
require_memory(Queue, Cost) ->
    {memory, Heap} = process_info(Queue, memory),
    Headroom = rabbit_hot_backup_compat:memory_headroom(),
    IsAmple = Headroom >= 4 * Heap + ?BUFFER_BYTES,
    case Headroom > 0 andalso not IsAmple andalso Headroom < Cost(Heap) of
        true -> error(low_memory);
        false -> ok
    end.

-spec listing_cost(pid(), Heap :: non_neg_integer()) -> Bytes :: non_neg_integer().
%% A queue that wakes up collects garbage, which takes up to four times its heap.
listing_cost(Queue, Heap) ->
    case rabbit_hot_backup_classic_compat:is_hibernating(Queue)
        orelse rabbit_hot_backup_classic_compat:count(Queue, ?TIMEOUT) of
        true ->
            4 * Heap + ?BUFFER_BYTES;
        {#{messages := All, persistent := All}, _} ->
            0;
        {#{messages := All}, _} ->
            InMemory = min(All, Heap div ?LEAST_MESSAGE_BYTES),
            InMemory * ?SORTING_BYTES + garbage_cost(Queue, InMemory * ?LISTING_GARBAGE)
    end.

-spec garbage_cost(pid(), Garbage :: non_neg_integer()) -> Bytes :: non_neg_integer().
%% Garbage that does not fit on the queue's young heap causes a collection. That copies this heap,
%% and also the old one if it is too small to take the survivors.
garbage_cost(Queue, Garbage) ->
    {_, Info} = process_info(Queue, garbage_collection_info),
    Bytes = fun(Key) -> proplists:get_value(Key, Info) * erlang:system_info(wordsize) end,
    Young = Bytes(heap_size) + Bytes(mbuf_size),
    Old = Bytes(old_heap_size),
    Copied = case {Young + Garbage < Bytes(heap_block_size),
                   Old + Young < Bytes(old_heap_block_size)} of
                 {true, _} -> 0;
                 {false, true} -> Young;
                 {false, false} -> Young + Old
             end,
    Garbage + Copied + ?BUFFER_BYTES.

-spec list(pid()) ->
          {rabbit_hot_backup_classic_compat:count(), [rabbit_hot_backup_classic_compat:lane()]}.
list(Queue) ->
    rabbit_hot_backup_classic_compat:list_memory(Queue, ?TIMEOUT).

-spec write_lanes(pid(), [rabbit_hot_backup_classic_compat:lane()], Held :: [ranges()],
                  write(Sink), Sink) -> Sink.
write_lanes(_, [], _, _, Sink) ->
    Sink;
write_lanes(Queue, Lanes, Held, Write, Sink) ->
    Lease = rabbit_hot_backup_memory:lease(?BUFFER_BYTES),
    try
        lanes(Queue, 1, Lanes, Held, Write, Sink)
    after
        rabbit_hot_backup_memory:end_lease(Lease)
    end.

-spec lanes(pid(), pos_integer(), [rabbit_hot_backup_classic_compat:lane()], Held :: [ranges()],
            write(Sink), Sink) -> Sink.
lanes(_, _, [], _, Write, Sink) ->
    Write(<<?END, 0:128>>, Sink);
lanes(Queue, Number, Lanes, [], Write, Sink) ->
    lanes(Queue, Number, Lanes, [<<>>], Write, Sink);
lanes(Queue, Number, [{First, Sequences} | Lanes], [Held | Lower], Write, Sink) ->
    {Live, New} = split(lists:sort(Sequences), Held, [], []),
    ok = require_memory_to_read(Queue, length(New)),
    Begun = pieces(<<?LANE, First:64, 0:64, (live_record(Live))/binary>>, Write, Sink),
    lanes(Queue, Number + 1, Lanes, Lower, Write, pages(Queue, Number, New, Write, Begun)).

-spec require_memory_to_read(pid(), Messages :: non_neg_integer()) -> ok.
%% The check before the listing has allowed for one page.
require_memory_to_read(_, Messages) when Messages =< ?PAGE ->
    ok;
require_memory_to_read(Queue, Messages) ->
    require_memory(Queue, fun(_) -> garbage_cost(Queue, Messages * ?READING_GARBAGE) end).

-spec split(Ascending :: [Sequence], Held :: ranges(), Live, New :: [Sequence]) ->
          {Live, New :: [Sequence]}
              when Sequence :: non_neg_integer(), Live :: [{First :: Sequence, End :: Sequence}].
%% Separates the messages that the receiver holds, as ranges, from the others.
split([Sequence | _] = Sequences, <<_:64, End:64, Held/binary>>, Live, New) when Sequence >= End ->
    split(Sequences, Held, Live, New);
split([Sequence | Sequences], <<First:64, _/binary>> = Held, Live, New) when Sequence >= First ->
    split(Sequences, Held, extend(Sequence, Live), New);
split([Sequence | Sequences], <<_:128, _/binary>> = Held, Live, New) ->
    split(Sequences, Held, Live, [Sequence | New]);
split(Sequences, _, Live, New) ->
    {lists:reverse(Live), lists:reverse(New, Sequences)}.

-spec extend(Sequence, Descending) -> Descending
              when Sequence :: non_neg_integer(), Descending :: [{Sequence, Sequence}].
extend(Sequence, [{First, Sequence} | Lower]) -> [{First, Sequence + 1} | Lower];
extend(Sequence, Lower) -> [{Sequence, Sequence + 1} | Lower].

-spec live_record([{non_neg_integer(), non_neg_integer()}]) -> binary().
live_record([]) ->
    <<>>;
live_record(Live) ->
    Ranges = << <<First:64, End:64>> || {First, End} <- Live >>,
    <<?LIVE, 0:64, (byte_size(Ranges)):64, Ranges/binary>>.

-spec pages(pid(), Lane :: pos_integer(), [non_neg_integer()], write(Sink), Sink) -> Sink.
pages(_, _, [], _, Sink) ->
    Sink;
pages(Queue, Lane, Sequences, Write, Sink) ->
    %% The VM would let the copies of earlier pages pile up.
    true = erlang:garbage_collect(self(), [{type, minor}]),
    Page = lists:sublist(Sequences, ?PAGE),
    Add = fun({Sequence, Message}, {_, Before}) ->
                  {Sequence, message(Sequence, Message, Write, Before)}
          end,
    Messages = rabbit_hot_backup_classic_compat:read_memory(Queue, Lane, Page, ?TIMEOUT),
    {Last, Next} = lists:foldl(Add, {lists:last(Page), Sink}, Messages),
    Remaining = lists:dropwhile(fun(Sequence) -> Sequence =< Last end, Sequences),
    pages(Queue, Lane, Remaining, Write, Next).

-spec message(Sequence :: non_neg_integer(), Message :: term(), write(Sink), Sink) -> Sink.
%% A large message is written part by part, so that its body is not copied.
message(Sequence, Message, Write, Sink) ->
    Term = rabbit_hot_backup_classic_compat:encode(Message),
    Size = iolist_size(Term),
    Parts = [<<?MESSAGE, Sequence:64, Size:64>> | Term],
    case Size > ?PIECE_BYTES of
        true -> lists:foldl(fun(Part, Written) -> pieces(Part, Write, Written) end, Sink, Parts);
        false -> pieces(iolist_to_binary(Parts), Write, Sink)
    end.

-spec pieces(binary(), write(Sink), Sink) -> Sink.
pieces(<<Piece:(?PIECE_BYTES)/binary, Rest/binary>>, Write, Sink) ->
    pieces(Rest, Write, Write(Piece, Sink));
pieces(Last, Write, Sink) ->
    Write(Last, Sink).
