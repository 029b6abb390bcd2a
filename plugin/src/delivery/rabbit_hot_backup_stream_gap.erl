%% Skips offsets of a live stream, on the node of its leader.
%%
%% Osiris begins a new log at offset 0, and its writer has no command that skips offsets. However,
%% a chunk takes as many offsets as its header declares, and consumers do not get tracking chunks.
%% So this appends a *filler*: an empty tracking chunk that spans the gap. Replicas, readers and
%% recovery handle it like any other chunk, and no process restarts.
%%
%% A filler tracks nothing. So it causes no tracking snapshot, which would take an offset.
-module(rabbit_hot_backup_stream_gap).

-export([skip_to/2]).

-define(TIMEOUT, 30000).
-define(MAGIC, 5).
-define(FORMAT_VERSION, 0).
-define(TRACKING_CHUNK, 1).
%% A chunk's header counts its records in 32 bits.
-define(MOST_RECORDS, 16#FFFFFFFF).

-spec skip_to(Writer :: pid(), Offset :: non_neg_integer()) -> Before :: non_neg_integer().
%% Raises the stream's next offset to `Offset` if it is lower, and returns what it was. Replicas get
%% the last filler when the writer handles its next command.
skip_to(Writer, Offset) ->
    Before = rabbit_hot_backup_guard:change_writer(
               Writer, fun(State) -> {next_offset(State), fill(Offset, State)} end, ?TIMEOUT),
    case Offset - Before > ?MOST_RECORDS of
        true -> _ = skip_to(Writer, Offset), Before;
        false -> Before
    end.

-spec fill(Offset :: non_neg_integer(), State) -> State when State :: tuple().
%% Runs in the writer. If the segment is full, an empty batch writes the tracking snapshot with
%% which the next one must begin.
fill(Offset, State0) ->
    {ok, _, State} = osiris_writer:handle_batch([], State0),
    case Offset - next_offset(State) of
        Gap when Gap > 0 ->
            Log = osiris_log:accept_chunk(filler(min(Gap, ?MOST_RECORDS), log(State)), log(State)),
            list_to_tuple(lists:keyreplace(osiris_log, 1, tuple_to_list(State), Log));
        _ ->
            State
    end.

-spec filler(Records :: pos_integer(), Log :: term()) -> binary().
filler(Records, Log) ->
    EmptyEntry = <<0:32>>,
    <<?MAGIC:4, ?FORMAT_VERSION:4, ?TRACKING_CHUNK:8, 1:16, Records:32,
      (erlang:system_time(millisecond)):64, (osiris_log:get_current_epoch(Log)):64,
      (osiris_log:next_offset(Log)):64, (erlang:crc32(EmptyEntry)):32, (byte_size(EmptyEntry)):32,
      0:32, 0:32, EmptyEntry/binary>>.

-spec next_offset(State :: tuple()) -> non_neg_integer().
next_offset(State) ->
    osiris_log:next_offset(log(State)).

-spec log(State :: tuple()) -> term().
log(State) ->
    lists:keyfind(osiris_log, 1, tuple_to_list(State)).
