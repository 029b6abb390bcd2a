%% Writes chunks and tracking to a stream through its Osiris writer, on whichever node that runs:
%% docs/internals/protocol.md, "Streams".
%%
%% The writer makes one chunk of all commands that it finds in its mailbox. So the commands of a
%% chunk go in one message, and a call follows them, which returns when that chunk is written.
-module(rabbit_hot_backup_osiris).

-export([info/2, info/3, store_tracking/3, update_tracking/4, open/1, write/4]).

-export_type([writer/0, chunk/0, marks/0]).

-record(writer, {pid :: pid(),
                 name :: term(),
                 filter_bits :: non_neg_integer(),
                 %% Filter values by the pair of bits that they set, see filter_value/3.
                 values :: atomics:atomics_ref() | undefined,
                 %% The next offset if nothing but our chunks was written since the last gap.
                 expected = unknown :: non_neg_integer() | unknown | shifted}).

-opaque writer() :: #writer{}.

-type chunk() :: {chunk, Records :: pos_integer(), FiltersSize :: non_neg_integer(),
                  Trailer :: [tracking()], LeastOffset :: non_neg_integer() | none,
                  Marks :: [{Key :: non_neg_integer(), Record :: non_neg_integer()}]}.

-type marks() :: #{Key :: non_neg_integer() => Offset :: non_neg_integer()}.

-type tracking() :: {offset | sequence | note, Name :: binary(), Value :: non_neg_integer()}.

-define(TIMEOUT, 30000).
-define(DEFAULT_FILTER_SIZE, 16).
%% A note is an entry of the type `timestamp`, which no client sees. Its time is so far ahead that
%% no snapshot drops it.
-define(NOTE_PREFIX, "hot_backup.").
-define(NOTE_EPOCH, (1 bsl 62)).

-spec info(VHost :: binary(), Name :: binary()) ->
          {ok, map()} | {error, rabbit_hot_backup_protocol:error()}.
info(VHost, Name) ->
    with_writer(VHost, Name, fun range/1).

-spec info(VHost :: binary(), Name :: binary(), FromEnd :: [non_neg_integer()]) ->
          {ok, map()} | {error, rabbit_hot_backup_protocol:error()}.
%% Returns the offset range, the notes, and the offset at each distance in `FromEnd`, in messages.
info(VHost, Name, FromEnd) ->
    with_writer(VHost, Name,
                fun(Writer) ->
                        #{next_offset := End} = Range = range(Writer),
                        Notes = maps:to_list(map_get(note, tracked(Writer))),
                        Range#{notes => [{note, Id, Value} || {Id, Value} <- Notes],
                               offsets => offsets_from_end(End, FromEnd, Writer)}
                end).

-spec offsets_from_end(End :: non_neg_integer(), Counts :: [non_neg_integer()], writer()) ->
          [non_neg_integer() | none].
offsets_from_end(End, Counts, #writer{pid = Pid}) ->
    #{dir := Directory} = rabbit_hot_backup_guard:call(streams, Pid, get_reader_context, ?TIMEOUT),
    Request = rabbit_hot_backup_release:send_request(node(Pid), rabbit_hot_backup_stream_index,
                                                     offsets_from_end, [Directory, End, Counts]),
    erpc:receive_response(Request, ?TIMEOUT).

-spec range(writer()) -> map().
range(#writer{filter_bits = Bits} = Writer) ->
    #{first_offset => counter(first_offset, Writer), next_offset => next_offset(Writer),
      filter_size => Bits div 8}.

-spec store_tracking(VHost :: binary(), Name :: binary(), [tracking()]) ->
          {ok, map()} | {error, rabbit_hot_backup_protocol:error()}.
%% Stores the entries whose names the stream does not track, and returns its values for the others.
store_tracking(VHost, Name, Entries) ->
    with_writer(VHost, Name, fun(Writer) -> #{present => store_absent(Entries, Writer)} end).

-spec store_absent([tracking()], writer()) -> [tracking()].
store_absent(Entries, Writer) ->
    Tracked = tracked(Writer),
    {Present, Absent} =
        lists:partition(fun({Type, Id, _}) -> is_map_key(Id, map_get(Type, Tracked)) end, Entries),
    _ = [write_chunk(trailer(Absent), Writer) || Absent =/= []],
    [{Type, Id, map_get(Id, map_get(Type, Tracked))} || {Type, Id, _} <- Present].

-spec update_tracking(VHost :: binary(), Name :: binary(), [tracking()],
                      Until :: non_neg_integer()) ->
          {ok, map()} | {error, rabbit_hot_backup_protocol:error()}.
%% Stores the entries that the stream lacks or has with other values, and skips the offsets below
%% `Until`.
update_tracking(VHost, Name, Entries, Until) ->
    with_writer(VHost, Name,
                fun(Writer) ->
                        Tracked = tracked(Writer),
                        Changed = [Entry || {Type, Id, Value} = Entry <- Entries,
                                            maps:find(Id, map_get(Type, Tracked)) =/= {ok, Value}],
                        _ = [write_chunk(trailer(Changed), Writer) || Changed =/= []],
                        ok = continue_at(Until, Writer),
                        #{}
                end).

-spec continue_at(Offset :: non_neg_integer(), writer()) -> ok.
continue_at(Offset, Writer) ->
    case next_offset(Writer) < Offset of
        true ->
            _ = skip_to(Offset, Writer),
            %% Any call makes the writer notify its replicas.
            _ = last_chunk(Writer),
            ok;
        false ->
            ok
    end.

-spec tracked(writer()) -> #{offset | sequence | note => #{binary() => integer()}}.
tracked(#writer{pid = Pid}) ->
    #{offsets := Offsets, sequences := Sequences} = All = osiris:read_tracking(Pid),
    Notes = [{Id, Time - ?NOTE_EPOCH}
             || {<<?NOTE_PREFIX, Id/binary>>, Time} <- maps:to_list(maps:get(timestamps, All, #{})),
                Time >= ?NOTE_EPOCH],
    #{offset => Offsets, sequence => maps:map(fun(_, {_, Last}) -> Last end, Sequences),
      note => maps:from_list(Notes)}.

-spec with_writer(binary(), binary(), fun((writer()) -> map())) ->
          {ok, map()} | {error, rabbit_hot_backup_protocol:error()}.
with_writer(VHost, Name, Fun) ->
    try
        {ok, Queue} = rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)),
        {ok, Fun(writer(Queue))}
    catch
        error:{turned_off, Why} ->
            {error, rabbit_hot_backup_protocol:error(unsupported, "~ts", [Why],
                                                     "Upgrade the plugin.")};
        error:{exception, undef, _} ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "the leader of stream ~ts in vhost ~ts is on a node where the plugin "
                      "is not running", [Name, VHost],
                      "Enable rabbitmq_hot_backup on all nodes, and run the command again.")};
        _:Reason ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "stream ~ts in vhost ~ts was deleted or has no leader: ~ts",
                      [Name, VHost, rabbit_hot_backup_reason:describe(Reason)],
                      "See `rabbitmq-streams stream_status`, then run the command again.")}
    end.

-spec open(Queue :: term()) -> {ok, writer(), Monitor :: reference()} | {error, no_leader}.
open(Queue) ->
    try writer(Queue) of
        #writer{pid = Pid} = Writer -> {ok, Writer, erlang:monitor(process, Pid)}
    catch
        _:_ -> {error, no_leader}
    end.

-spec writer(Queue :: term()) -> writer().
writer(Queue) ->
    #{name := Id} = Config = amqqueue:get_type_state(Queue),
    {ok, Pid} = case rabbit_hot_backup_compat:has(rabbit_stream_coordinator, writer_pid, 1) of
                    true -> rabbit_stream_coordinator:writer_pid(Id);
                    false -> {ok, amqqueue:get_pid(Queue)}
                end,
    Size = case rabbit_feature_flags:is_enabled(stream_filtering) of
               true -> maps:get(filter_size, Config, ?DEFAULT_FILTER_SIZE);
               false -> 0
           end,
    #writer{pid = Pid, name = amqqueue:get_name(Queue), filter_bits = Size * 8}.

-spec write(chunk(), Bytes :: binary(), Correlation :: term(), writer()) ->
          {ok, writer(), marks()} | {error, malformed_chunk | no_leader}.
%% Writes a chunk, confirmed by the event `osiris_written`. A malformed entry would crash the
%% writer.
write({chunk, Records, FiltersSize, Trailer, LeastOffset, Marks}, Bytes, Correlation, Writer0) ->
    try
        <<Filters:FiltersSize/binary, Encoded/binary>> = Bytes,
        Writer = with_values(Filters, Writer0),
        Entries = entries(Encoded, Records),
        true = length(Entries) < 16#8000,
        Commands = [{write, self(), undefined, Correlation, Entry}
                    || Entry <- with_filters(Entries, filters(Filters, Writer))],
        {Shifted, Advanced} = write_gap(LeastOffset, Writer),
        Marked = write_marked(Commands ++ trailer(Trailer), Records, Marks, Advanced),
        {ok, count(Records, Advanced), maps:merge(Shifted, Marked)}
    catch
        exit:_ -> {error, no_leader};
        error:{erpc, _} -> {error, no_leader};
        error:_ -> {error, malformed_chunk}
    end.

-spec write_gap(LeastOffset :: non_neg_integer() | none, writer()) -> {marks(), writer()}.
%% What others write between our chunks shifts them, and a gap would hide that. So the first time,
%% this marks the record before the gap with the offset of the stream's last message.
write_gap(none, Writer) ->
    {#{}, Writer};
write_gap(LeastOffset, #writer{expected = Expected} = Writer) ->
    Next = skip_to(LeastOffset, Writer),
    IsDisturbed = is_integer(Expected) andalso Next =/= Expected,
    case IsDisturbed andalso offsets_from_end(Next, [0], Writer) of
        [Last] when is_integer(Last), Last >= Expected ->
            {#{Expected - 1 => Last}, Writer#writer{expected = shifted}};
        _ when Expected =:= shifted ->
            {#{}, Writer};
        _ ->
            {#{}, Writer#writer{expected = LeastOffset}}
    end.

-spec count(Records :: pos_integer(), writer()) -> writer().
count(Records, #writer{expected = Expected} = Writer) when is_integer(Expected) ->
    Writer#writer{expected = Expected + Records};
count(_, Writer) ->
    Writer.

-spec skip_to(Offset :: non_neg_integer(), writer()) -> Before :: non_neg_integer().
skip_to(Offset, #writer{pid = Pid}) ->
    case rabbit_hot_backup_release:call(node(Pid), rabbit_hot_backup_stream_gap, skip_to,
                                        [Pid, Offset], ?TIMEOUT) of
        {badrpc, Reason} -> exit(Reason);
        Before -> Before
    end.

-spec write_marked([tuple()], pos_integer(), [{non_neg_integer(), non_neg_integer()}], writer()) ->
          marks().
%% The writer may put a tracking snapshot before the chunk. If another publisher writes at the same
%% moment, a mark is a lower bound: a consumer that resumes there misses nothing.
write_marked(Commands, _, [], Writer) ->
    _ = write_chunk(Commands, Writer),
    #{};
write_marked(Commands, Records, Marks, Writer) ->
    Before = next_offset(Writer),
    _ = write_chunk(Commands, Writer),
    First = case {last_chunk(Writer) - Before, next_offset(Writer) - Before - Records} of
                {1, 1} when Records > 1 -> Before + 1;
                _ -> Before
            end,
    maps:from_list([{Key, First + Record} || {Key, Record} <- Marks]).

-spec write_chunk([tuple()], writer()) -> integer().
write_chunk(Commands, #writer{pid = Pid} = Writer) ->
    ok = rabbit_hot_backup_guard:cast(streams, Pid, Commands),
    last_chunk(Writer).

-spec last_chunk(writer()) -> integer().
%% -1 in an empty stream. It may not include the commands that were sent just before.
last_chunk(#writer{pid = Pid}) ->
    Replicas = rabbit_hot_backup_guard:call(streams, Pid, query_replication_state, ?TIMEOUT),
    {Id, _} = map_get(node(Pid), Replicas),
    Id.

-spec next_offset(writer()) -> non_neg_integer().
next_offset(Writer) ->
    case last_chunk(Writer) of
        -1 -> 0;
        _ -> counter(offset, Writer) + 1
    end.

-spec counter(atom(), writer()) -> non_neg_integer().
counter(Key, #writer{pid = Pid, name = Name}) ->
    All = erpc:call(node(Pid), osiris_counters, overview, [], ?TIMEOUT),
    max(0, map_get(Key, map_get({osiris_writer, Name}, All))).

-spec trailer([tracking()]) -> [tuple()].
trailer(Entries) ->
    [case Type of
         note -> {write_tracking, <<?NOTE_PREFIX, Id/binary>>, timestamp, ?NOTE_EPOCH + Value};
         _ -> {write_tracking, Id, Type, Value}
     end || {Type, Id, Value} <- Entries].

-spec entries(binary(), Records :: integer()) -> [binary() | tuple()].
entries(<<>>, 0) ->
    [];
entries(<<0:1, Size:31, Record:Size/binary, Rest/binary>>, Records) ->
    [Record | entries(Rest, Records - 1)];
entries(<<1:1, Codec:3, _:4, Count:16, PlainSize:32, Size:32, Batch:Size/binary, Rest/binary>>,
        Records) ->
    [{batch, Count, Codec, PlainSize, Batch} | entries(Rest, Records - Count)].

-spec with_filters([binary() | tuple()], [binary()]) -> [binary() | tuple()].
%% The last value also applies to all further entries.
with_filters(Entries, []) -> Entries;
with_filters(Entries, [Value]) -> [{Value, Entry} || Entry <- Entries];
with_filters([Entry | Entries], [Value | Values]) ->
    [{Value, Entry} | with_filters(Entries, Values)].

-spec filters(binary(), writer()) -> [binary()].
filters(<<>>, _) ->
    [];
filters(<<0, Size:32, Value:Size/binary, Rest/binary>>, Writer) ->
    [Value | filters(Rest, Writer)];
filters(<<1, Low:16, High:16, Rest/binary>>, #writer{filter_bits = Bits} = Writer)
  when 0 < Low, Low =< High, High < Bits ->
    [filter_value(Low * Bits + High, Bits, Writer#writer.values) | filters(Rest, Writer)].

-spec with_values(Filters :: binary(), writer()) -> writer().
with_values(<<>>, Writer) ->
    Writer;
with_values(_, #writer{values = undefined, filter_bits = Bits} = Writer) ->
    Writer#writer{values = atomics:new(Bits * Bits, [])};
with_values(_, Writer) ->
    Writer.

-spec filter_value(Pair :: pos_integer(), Bits :: pos_integer(), atomics:atomics_ref()) -> binary().
%% A stream stores a bloom filter, not the values behind it, and the writer takes only values. So
%% this searches the integers for one that sets the given two bits, and remembers what the others
%% set. Slot 1, which is no pair, has the last one tried.
filter_value(Pair, Bits, Values) ->
    case atomics:get(Values, Pair) of
        0 ->
            Candidate = atomics:add_get(Values, 1, 1),
            {One, Other} = osiris_bloom:make_hash(<<Candidate:32>>, Bits),
            ok = atomics:put(Values, min(One, Other) * Bits + max(One, Other), Candidate),
            filter_value(Pair, Bits, Values);
        Found ->
            <<Found:32>>
    end.
