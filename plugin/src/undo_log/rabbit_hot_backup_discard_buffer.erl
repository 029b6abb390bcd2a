%% The discard buffer: collects what a classic queue has discarded, so that its undo tap sends a few
%% records a second, however many messages that is. docs/internals/protocol.md, "Undo log".
-module(rabbit_hot_backup_discard_buffer).

-export([new/0, add/2, keep_discarded/2, is_empty/1, is_full/1, bytes/1, take/2]).

-export_type([buffer/0]).

-type range() :: rabbit_hot_backup_classic_compat:range().
-type message() :: rabbit_hot_backup_undo_sink:message().

%% A message that never entered the queue gets a sequence number from here on, in lane 0.
-define(FIRST_UNQUEUED, (1 bsl 55)).
-define(MOST_BYTES, (256 bsl 10)).

-record(sum, {first :: integer(),
              last :: integer(),
              messages = 0 :: non_neg_integer(),
              delivered = 0 :: non_neg_integer(),
              keys = [] :: [range()]}).

-record(buffer, {%% By what the discards of one record have in common.
                 sums = #{} :: #{map() => #sum{}},
                 %% Keys whose messages the tap may still hold.
                 wanted = [] :: [range()],
                 messages = [] :: [message()],
                 bytes = 0 :: non_neg_integer(),
                 next_record = 1 :: pos_integer(),
                 next_unqueued = ?FIRST_UNQUEUED :: pos_integer()}).

-opaque buffer() :: #buffer{}.

-spec new() -> buffer().
new() ->
    #buffer{}.

-spec is_empty(buffer()) -> boolean().
is_empty(#buffer{sums = Sums}) ->
    map_size(Sums) =:= 0.

-spec is_full(buffer()) -> boolean().
is_full(#buffer{bytes = Bytes}) ->
    Bytes >= ?MOST_BYTES.

-spec bytes(buffer()) -> non_neg_integer().
bytes(#buffer{bytes = Bytes}) ->
    Bytes.

-spec add(rabbit_hot_backup_discard_window:discard(), buffer()) -> buffer().
add(#{keys := {unqueued, Message}} = Discard, #buffer{next_unqueued = Number} = Buffer) ->
    Kept = keep(rabbit_hot_backup_undo_sink:message({0, Number}, Message), Buffer),
    add(Discard#{keys := [{0, Number, Number + 1, true}]}, Kept#buffer{next_unqueued = Number + 1});
add(#{keys := Keys, messages := Messages, delivered := Delivered} = Discard, Buffer) ->
    #buffer{sums = Sums, wanted = Wanted} = Buffer,
    Now = os:system_time(microsecond),
    Common = Discard#{keys := [], messages := 0, delivered := 0},
    Sum = maps:get(Common, Sums, #sum{first = Now, last = Now}),
    Added = Sum#sum{last = Now, messages = Sum#sum.messages + Messages,
                    delivered = Sum#sum.delivered + Delivered, keys = join(Keys, Sum#sum.keys)},
    Buffer#buffer{sums = Sums#{Common => Added}, wanted = join(Keys, Wanted)}.

-spec join(New :: [range()], NewestFirst :: [range()]) -> [range()].
join([], Ranges) ->
    Ranges;
join([{_, End, End, _} | New], Ranges) ->
    join(New, Ranges);
join([{Lane, Middle, End, IsCertain} | New], [{Lane, First, Middle, IsCertain} | Ranges]) ->
    join(New, [{Lane, First, End, IsCertain} | Ranges]);
join([Range | New], Ranges) ->
    join(New, [Range | Ranges]).

-spec keep_discarded(Held :: [message()], buffer()) -> buffer().
%% The tap calls it before it forgets the messages that have left the queue.
keep_discarded(_, #buffer{wanted = []} = Buffer) ->
    Buffer;
keep_discarded(Held, #buffer{wanted = Wanted} = Buffer) ->
    keep_within(lists:keysort(1, Held), lists:sort(Wanted), Buffer#buffer{wanted = []}).

-spec keep_within(Ascending :: [message()], AscendingRanges :: [range()], buffer()) -> buffer().
keep_within([{Key, _, _, _} = Message | Later] = Messages,
            [{Lane, First, End, _} | Higher] = Ranges, Buffer) ->
    if
        Key < {Lane, First} -> keep_within(Later, Ranges, Buffer);
        Key < {Lane, End} -> keep_within(Later, Ranges, keep(Message, Buffer));
        true -> keep_within(Messages, Higher, Buffer)
    end;
keep_within(_, _, Buffer) ->
    Buffer.

-spec keep(message(), buffer()) -> buffer().
keep({_, _, Size, _} = Message, #buffer{messages = Messages, bytes = Bytes} = Buffer) ->
    Buffer#buffer{messages = [Message | Messages], bytes = Bytes + Size}.

-spec take(Run :: non_neg_integer(), buffer()) -> {Records :: [binary()], [message()], buffer()}.
%% The records lack their type.
take(Run, #buffer{sums = Sums, messages = Messages, next_record = First} = Buffer) ->
    Encode = fun({Common, Sum}, Number) -> {encode(Run, Number, Common, Sum), Number + 1} end,
    OldestFirst = lists:keysort(2, maps:to_list(Sums)),
    {Records, Next} = lists:mapfoldl(Encode, First, OldestFirst),
    {Records, Messages, #buffer{next_record = Next, next_unqueued = Buffer#buffer.next_unqueued}}.

-spec encode(Run :: non_neg_integer(), Number :: pos_integer(), map(), #sum{}) -> binary().
encode(Run, Number, Common, #sum{first = Earliest, last = Latest, keys = Keys} = Sum) ->
    #{episode := Episode, closes := Closes, cause := Cause, limits := Limits, route := Route,
      cut_off := CutOff} = Common,
    iolist_to_binary(
      [<<Latest:64, Run:64, Number:64, Earliest:64, Episode:64, Closes:64>>,
       encode_cause(Cause, Limits), encode_route(Route),
       map_get(CutOff, #{none => 0, time => 1, bound => 2}),
       <<(Sum#sum.messages):64, (Sum#sum.delivered):64>>,
       lists:map(fun encode_range/1, join(lists:sort(Keys), []))]).

-spec encode_cause(length | ttl, rabbit_hot_backup_discard_compat:limits()) -> iolist().
encode_cause(length, #{length := Length, bytes := Bytes}) -> [0, option(Length), option(Bytes)];
encode_cause(ttl, #{ttl := Ttl}) -> [1, option(Ttl), option(undefined)].

-spec encode_route(rabbit_hot_backup_discard_compat:route()) -> iodata().
encode_route(none) -> option(undefined);
encode_route({{resource, _, exchange, Name}, Key}) -> [option(Name), option(Key)].

-spec encode_range(range()) -> binary().
encode_range({Lane, First, End, true}) -> <<Lane, First:56, End:56, 1>>;
encode_range({Lane, First, End, false}) -> <<Lane, First:56, End:56, 0>>.

-spec option(non_neg_integer() | binary() | undefined) -> binary().
option(undefined) -> <<0>>;
option(Number) when is_integer(Number) -> <<1, Number:64>>;
option(Text) -> <<1, (byte_size(Text)):32, Text/binary>>.
