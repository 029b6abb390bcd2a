%% The undo sink: what the undo taps send to their writer, and the memory that they may use for it.
%% Besides marks (rabbit_hot_backup_log_sink), the writer receives:
%%
%%     {batch, Queue, batch()}         and calls release/2 when it has written or dropped it
%%     {stopped, Queue}                from a tap that has failed, or whose queue was excluded
%%
%% A large message may be in many queues. It waits in a table, once, and batches refer to it.
-module(rabbit_hot_backup_undo_sink).

-export([new/1, current/0, writer/1, hold/2, may_hold/1]).
-export([begin_closing/0, end_closing/1, is_closing/1]).
-export([message/2, send_messages/3, send_mark/3, send_stop/1, shared_message/2, release/2]).
-export([allow_discards/3, discard_share/1, send_discards/4, offer_windows/1, take_window/1]).

-export_type([sink/0, message/0, batch/0, entry_head/0]).

-record(sink, {channel :: rabbit_hot_backup_log_sink:sink(),
               account :: rabbit_hot_backup_memory:account(),
               %% {Id, References, Bytes, Message}
               shared :: ets:tid(),
               counters :: atomics:atomics_ref()}).

-opaque sink() :: #sink{}.

-type message() :: {rabbit_hot_backup_classic_compat:key(), Arrived :: integer(),
                    Bytes :: non_neg_integer(), term()}.

-type batch() :: #{header := binary(), messages := pos_integer(), reserved := pos_integer(),
                   entries := binary(), references := [{entry_head(), Id :: binary()}]}.
%% It has either entries or references.

-type entry_head() :: <<_:128>>.
%% A message's key and its time of arrival.

-define(CHANNEL, rabbit_hot_backup_log_sink).
-define(MEMORY, rabbit_hot_backup_memory).

%% The counters.
-define(HELD, 1).
-define(CLOSING, 2).
-define(DISCARD_CEILING, 3).
-define(DISCARD_SHARE, 4).

%% In bytes: a batch is freed as a whole; the smallest shared message; the memory of a waiting batch
%% and of a reference, besides their data.
-define(BATCH_SIZE, (256 bsl 10)).
-define(LARGE, 4096).
-define(BATCH_OVERHEAD, 400).
-define(REFERENCE_OVERHEAD, 120).
%% Until the spool has been measured.
-define(UNLIMITED, (1 bsl 58)).
%% In milliseconds.
-define(LONGEST_CLOSING, 120000).

-spec new(rabbit_hot_backup_log_sink:sink()) -> sink().
%% Called by the writer.
new(Channel) ->
    Sink = #sink{channel = Channel, account = ?CHANNEL:account(Channel),
                 shared = ets:new(shared, [public, {write_concurrency, true}]),
                 counters = atomics:new(4, [])},
    ok = allow_discards(Sink, ?UNLIMITED, ?UNLIMITED),
    true = ets:insert(ets:new(?MODULE, [named_table, public]), Sink),
    Sink.

-spec current() -> sink().
current() ->
    [Sink] = ets:lookup(?MODULE, sink),
    Sink.

-spec writer(sink()) -> pid().
writer(#sink{channel = Channel}) ->
    ?CHANNEL:writer(Channel).

-spec hold(sink(), Bytes :: integer()) -> ok.
%% Counts what the taps hold back. A negative number releases it.
hold(#sink{account = Account, counters = Counters}, Bytes) ->
    ok = atomics:add(Counters, ?HELD, Bytes),
    ?MEMORY:add(Account, Bytes).

-spec may_hold(sink()) -> boolean().
%% Each tap counts a message that it holds, even a shared one. So that must not displace the
%% messages that wait for the writer, which keep half of the limit.
may_hold(#sink{account = Account, counters = Counters}) ->
    2 * atomics:get(Counters, ?HELD) =< ?MEMORY:limit(Account)
        andalso not ?MEMORY:is_exceeded(Account).

-spec begin_closing() -> ok.
%% While the sink is closing, the taps hold nothing back. That expires if no shutdown follows.
begin_closing() ->
    #sink{counters = Counters} = Sink = current(),
    _ = erlang:send_after(?LONGEST_CLOSING, writer(Sink), end_closing),
    atomics:put(Counters, ?CLOSING, 1).

-spec end_closing(sink()) -> ok.
end_closing(#sink{counters = Counters}) ->
    atomics:put(Counters, ?CLOSING, 0).

-spec is_closing(sink()) -> boolean().
is_closing(#sink{counters = Counters}) ->
    atomics:get(Counters, ?CLOSING) =:= 1.

-spec send_mark(sink(), rabbit_hot_backup_undo_tap:run(), Inventory :: binary()) -> ok.
send_mark(#sink{channel = Channel}, Run, Inventory) ->
    ?CHANNEL:send_mark(Channel, {mark, self(), Run, Inventory}, byte_size(Inventory)).

-spec send_stop(sink()) -> ok.
send_stop(Sink) ->
    writer(Sink) ! {stopped, self()},
    ok.

%% ------------------------------------------------------------------
%% Messages

-spec message(rabbit_hot_backup_classic_compat:key(), Message :: term()) -> message().
%% For a message that arrives now.
message(Key, Message) ->
    {Key, os:system_time(microsecond), erlang:external_size(Message), Message}.

-spec send_messages(sink(), Run :: non_neg_integer(), [message()]) -> ok.
%% Drops and counts those that exceed the node's memory limit.
send_messages(_, _, []) ->
    ok;
send_messages(#sink{channel = Channel} = Sink, Run, Messages) ->
    ok = ?CHANNEL:assert_current(Channel),
    {Large, Small} = lists:partition(fun is_shareable/1, lists:keysort(1, Messages)),
    lists:foreach(fun(Batch) -> send_entries(Sink, Run, Batch) end, split(Small)),
    lists:foreach(fun(Batch) -> send_references(Sink, Run, Batch) end, split(Large)).

-spec is_shareable(message()) -> boolean().
is_shareable({_, _, Bytes, Message}) ->
    Bytes >= ?LARGE andalso is_binary(rabbit_hot_backup_classic_compat:store_id(Message)).

-spec split(Ascending :: [message()]) -> [[message(), ...]].
%% The messages of a batch have one priority.
split([]) ->
    [];
split([{{Lane, _}, _, _, _} | _] = Messages) ->
    {Batch, Rest} = take(Lane, Messages, [], 0),
    [Batch | split(Rest)].

-spec take(Lane :: byte(), [message()], Taken :: [message()], Bytes :: non_neg_integer()) ->
          {[message()], Rest :: [message()]}.
take(Lane, [{{Lane, _}, _, Size, _} = Message | Rest], Taken, Bytes) when Bytes < ?BATCH_SIZE ->
    take(Lane, Rest, [Message | Taken], Bytes + Size);
take(_, Rest, Taken, _) ->
    {lists:reverse(Taken), Rest}.

-spec send_entries(sink(), Run :: non_neg_integer(), [message(), ...]) -> ok.
send_entries(Sink, Run, Messages) ->
    Entries = iolist_to_binary(lists:map(fun entry/1, Messages)),
    send(Sink, #{header => header(0, Run, Messages), messages => length(Messages),
                 reserved => byte_size(Entries) + ?BATCH_OVERHEAD,
                 entries => Entries, references => []}).

-spec entry(message()) -> [binary()].
entry({{Lane, Sequence}, Arrived, _, Message}) ->
    Term = term_to_binary(Message),
    [<<Lane, Sequence:56, Arrived:64, (byte_size(Term)):32>>, Term].

-spec send_references(sink(), Run :: non_neg_integer(), [message(), ...]) -> ok.
send_references(Sink, Run, Messages) ->
    case lists:filtermap(fun(Message) -> share(Sink, Message) end, Messages) of
        [] ->
            ok;
        References ->
            Count = length(References),
            send(Sink, #{header => header(1, Run, Messages), messages => Count,
                         reserved => Count * ?REFERENCE_OVERHEAD + ?BATCH_OVERHEAD,
                         entries => <<>>, references => References})
    end.

-spec header(HasReferences :: 0 | 1, Run :: non_neg_integer(), [message(), ...]) -> binary().
header(HasReferences, Run, [{{Lane, First}, _, _, _} | _] = Messages) ->
    {{_, Last}, _, _, _} = lists:last(Messages),
    Time = os:system_time(microsecond),
    <<HasReferences:1, Run:63, Time:64, Lane, First:56, Lane, (Last + 1):56>>.

-spec send(sink(), batch()) -> ok.
send(#sink{channel = Channel, account = Account} = Sink, #{reserved := Bytes} = Batch) ->
    case ?MEMORY:reserve(Account, Bytes) of
        true ->
            writer(Sink) ! {batch, self(), Batch},
            ok;
        false ->
            ok = release(Sink, Batch#{reserved := 0}),
            ?CHANNEL:count_dropped(Channel, map_get(messages, Batch))
    end.

-spec release(sink(), #{reserved := non_neg_integer(), references := list(), atom() => _}) -> ok.
release(#sink{account = Account} = Sink, #{reserved := Bytes, references := References}) ->
    lists:foreach(fun({_, Id}) -> unshare(Sink, Id) end, References),
    ?MEMORY:add(Account, -Bytes).

-spec share(sink(), message()) -> {true, {entry_head(), Id :: binary()}} | false.
%% A shared message counts from its first reference until its last.
share(#sink{account = Account} = Sink, {{Lane, Sequence}, Arrived, Bytes, Message}) ->
    Id = rabbit_hot_backup_classic_compat:store_id(Message),
    Row = {Id, 0, Bytes, Message},
    Fits = case ets:update_counter(Sink#sink.shared, Id, [{2, 1}, {3, 0}], Row) of
               [1, Counted] ->
                   ok = ?MEMORY:add(Account, Counted),
                   not ?MEMORY:is_exceeded(Account);
               _ ->
                   true
           end,
    case Fits of
        true ->
            {true, {<<Lane, Sequence:56, Arrived:64>>, Id}};
        false ->
            ok = unshare(Sink, Id),
            ok = ?CHANNEL:count_dropped(Sink#sink.channel, 1),
            false
    end.

-spec unshare(sink(), Id :: binary()) -> ok.
unshare(#sink{account = Account, shared = Shared}, Id) ->
    case ets:update_counter(Shared, Id, [{2, -1}, {3, 0}]) of
        [0, Bytes] ->
            %% A tap may have added a reference meanwhile.
            _ = ets:select_delete(Shared, [{{Id, 0, '_', '_'}, [], [true]}]),
            ?MEMORY:add(Account, -Bytes);
        _ ->
            ok
    end.

-spec shared_message(sink(), Id :: binary()) -> Message :: term().
shared_message(#sink{shared = Shared}, Id) ->
    ets:lookup_element(Shared, Id, 4).

%% ------------------------------------------------------------------
%% Discards

-spec allow_discards(sink(), Room :: integer(), Share :: integer()) -> ok.
%% Discards are accepted until the spool has grown by Room. One window may record Share bytes.
allow_discards(#sink{channel = Channel, counters = Counters}, Room, Share) ->
    ok = atomics:put(Counters, ?DISCARD_CEILING, ?CHANNEL:total_written(Channel) + Room),
    atomics:put(Counters, ?DISCARD_SHARE, Share).

-spec discard_share(sink()) -> integer().
discard_share(#sink{counters = Counters}) ->
    atomics:get(Counters, ?DISCARD_SHARE).

-spec send_discards(sink(), Run :: non_neg_integer(), Records :: [binary()], [message()]) ->
          HasRoom :: boolean().
%% The records go first, or a compaction could free their messages. Without room, only they are
%% sent. Half of the memory stays free for the messages that a purge may need.
send_discards(#sink{channel = Channel, account = Account} = Sink, Run, Records, Messages) ->
    Send = fun(Record) -> ?CHANNEL:send_mark(Channel, {discard, Record}, byte_size(Record)) end,
    lists:foreach(Send, Records),
    Waiting = ?MEMORY:balance(Account) - atomics:get(Sink#sink.counters, ?HELD),
    Ceiling = atomics:get(Sink#sink.counters, ?DISCARD_CEILING),
    HasRoom = 2 * Waiting < ?MEMORY:limit(Account)
        andalso ?CHANNEL:total_written(Channel) + Waiting < Ceiling,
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
