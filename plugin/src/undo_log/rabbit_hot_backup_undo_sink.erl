%% The undo sink: the channel from the undo taps to their writer. It bounds the memory of what waits
%% for the writer, and no sender ever blocks. The writer receives:
%%
%%     {batch, Queue, Body, Bytes}     and calls written/2 or dropped/2
%%     {discard, Record}               and calls dropped/2 with its size
%%     {mark, Queue, Run, Inventory}
%%     {stopped, Queue}                from a tap that has failed, or whose queue was excluded
-module(rabbit_hot_backup_undo_sink).

-export([new/0, current/0, writer/1, set_capacity/2, written/2, dropped/2]).
-export([total_written/1, is_full/1]).
-export([set_closing/2, is_closing/1, send_messages/3, send_mark/3, send_stop/1]).
-export([allow_discards/3, discard_share/1, send_discards/4, offer_windows/1, take_window/1]).

-export_type([sink/0, message/0]).

-record(sink, {writer :: pid(), counters :: atomics:atomics_ref()}).

-opaque sink() :: #sink{}.

-type message() :: {rabbit_hot_backup_classic_compat:key(), Arrived :: integer(), term()}.

%% The counters.
-define(PENDING, 1).
-define(CAPACITY, 2).
-define(CLOSING, 3).
-define(WRITTEN, 4).
-define(DISCARD_CEILING, 5).
-define(DISCARD_SHARE, 6).

%% In bytes: a batch is freed as a whole; the memory of a waiting message besides its data.
-define(BATCH_SIZE, (256 bsl 10)).
-define(OVERHEAD, 200).
%% Until the spool has been measured.
-define(UNLIMITED, (1 bsl 58)).

-spec new() -> sink().
%% Makes the caller the writer.
new() ->
    Sink = #sink{writer = self(), counters = atomics:new(6, [])},
    ok = allow_discards(Sink, ?UNLIMITED, ?UNLIMITED),
    true = ets:insert(ets:new(?MODULE, [named_table, public]), Sink),
    Sink.

-spec current() -> sink().
current() ->
    [Sink] = ets:lookup(?MODULE, sink),
    Sink.

-spec writer(sink()) -> pid().
writer(#sink{writer = Writer}) ->
    Writer.

-spec set_capacity(sink(), Bytes :: non_neg_integer()) -> ok.
set_capacity(#sink{counters = Counters}, Bytes) ->
    atomics:put(Counters, ?CAPACITY, Bytes).

-spec written(sink(), Bytes :: non_neg_integer()) -> ok.
written(#sink{counters = Counters}, Bytes) ->
    ok = atomics:add(Counters, ?WRITTEN, Bytes),
    atomics:sub(Counters, ?PENDING, Bytes).

-spec dropped(sink(), Bytes :: non_neg_integer()) -> ok.
dropped(#sink{counters = Counters}, Bytes) ->
    atomics:sub(Counters, ?PENDING, Bytes).

-spec total_written(sink()) -> integer().
total_written(#sink{counters = Counters}) ->
    atomics:get(Counters, ?WRITTEN).

-spec is_full(sink()) -> boolean().
is_full(#sink{counters = Counters}) ->
    atomics:get(Counters, ?PENDING) >= atomics:get(Counters, ?CAPACITY).

-spec set_closing(sink(), boolean()) -> ok.
%% While the sink is closing, the taps hold nothing back.
set_closing(#sink{counters = Counters}, true) -> atomics:put(Counters, ?CLOSING, 1);
set_closing(#sink{counters = Counters}, false) -> atomics:put(Counters, ?CLOSING, 0).

-spec is_closing(sink()) -> boolean().
is_closing(#sink{counters = Counters}) ->
    atomics:get(Counters, ?CLOSING) =:= 1.

-spec send_mark(sink(), rabbit_hot_backup_undo_tap:run(), Inventory :: binary()) -> ok.
send_mark(#sink{writer = Writer} = Sink, Run, Inventory) ->
    ok = assert_current(Sink),
    Writer ! {mark, self(), Run, Inventory},
    ok.

-spec send_stop(sink()) -> ok.
send_stop(#sink{writer = Writer}) ->
    Writer ! {stopped, self()},
    ok.

-spec send_messages(sink(), Run :: non_neg_integer(), [message()]) -> ok.
%% Sends all or none: they are in memory already.
send_messages(_, _, []) ->
    ok;
send_messages(Sink, Run, Messages) ->
    ok = assert_current(Sink),
    case is_full(Sink) of
        true -> ok;
        false -> send_batches(Sink, Run, lists:keysort(1, Messages))
    end.

-spec allow_discards(sink(), Room :: integer(), Share :: integer()) -> ok.
%% Discards are accepted until the spool has grown by Room. One window may record Share bytes.
allow_discards(#sink{counters = Counters} = Sink, Room, Share) ->
    ok = atomics:put(Counters, ?DISCARD_CEILING, total_written(Sink) + Room),
    atomics:put(Counters, ?DISCARD_SHARE, Share).

-spec discard_share(sink()) -> integer().
discard_share(#sink{counters = Counters}) ->
    atomics:get(Counters, ?DISCARD_SHARE).

-spec send_discards(sink(), Run :: non_neg_integer(), Records :: [binary()], [message()]) ->
          HasRoom :: boolean().
%% The records go first, or a compaction could free their messages. Without room, only they are
%% sent. Half of the sink stays free for the messages that a purge may need.
send_discards(#sink{writer = Writer, counters = Counters} = Sink, Run, Records, Messages) ->
    ok = assert_current(Sink),
    Pending = atomics:add_get(Counters, ?PENDING, iolist_size(Records)),
    lists:foreach(fun(Record) -> Writer ! {discard, Record} end, Records),
    HasRoom = 2 * Pending < atomics:get(Counters, ?CAPACITY)
        andalso total_written(Sink) + Pending < atomics:get(Counters, ?DISCARD_CEILING),
    ok = case HasRoom of
             true -> send_messages(Sink, Run, Messages);
             false -> ok
         end,
    HasRoom.

-spec offer_windows([{rabbit_hot_backup_compat:queue(), Saved :: term()}]) -> ok.
%% Keeps the discard windows from before a restart, each for the first tap of its queue.
offer_windows(Windows) ->
    true = ets:insert(?MODULE, Windows),
    ok.

-spec take_window(rabbit_hot_backup_compat:queue()) -> Saved :: term().
take_window(Queue) ->
    case ets:take(?MODULE, Queue) of
        [{_, Saved}] -> Saved;
        [] -> none
    end.

-spec assert_current(sink()) -> ok.
%% Ends a tap that has outlived its writer.
assert_current(#sink{writer = Writer}) ->
    Writer = ets:lookup_element(?MODULE, sink, #sink.writer),
    ok.

-spec send_batches(sink(), Run :: non_neg_integer(), Ascending :: [message()]) -> ok.
send_batches(_, _, []) ->
    ok;
send_batches(Sink, Run, [{{Lane, First}, _, _} | _] = Messages) ->
    {Entries, Last, Bytes, Rest} = encode(Lane, Messages, [], First, 0),
    Header = <<Run:64, (os:system_time(microsecond)):64, Lane, First:56, Lane, (Last + 1):56>>,
    ok = atomics:add(Sink#sink.counters, ?PENDING, Bytes),
    Sink#sink.writer ! {batch, self(), [Header | Entries], Bytes},
    send_batches(Sink, Run, Rest).

-spec encode(byte(), [message()], iolist(), non_neg_integer(), non_neg_integer()) ->
          {iolist(), Last :: non_neg_integer(), Bytes :: non_neg_integer(), Rest :: [message()]}.
%% Encodes one batch, whose messages have one priority. Bodies are not copied.
encode(Lane, [{{Lane, Sequence}, Arrived, Message} | Rest], Entries, _, Bytes)
  when Bytes < ?BATCH_SIZE ->
    Term = erlang:term_to_iovec(Message),
    Size = iolist_size(Term),
    Entry = [<<Lane, Sequence:56, Arrived:64, Size:32>> | Term],
    encode(Lane, Rest, [Entry | Entries], Sequence, Bytes + Size + ?OVERHEAD);
encode(_, Rest, Entries, Last, Bytes) ->
    {lists:reverse(Entries), Last, Bytes, Rest}.
