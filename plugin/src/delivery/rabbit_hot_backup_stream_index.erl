%% Finds the offsets of a live stream's messages in its index files, on the node of its leader.
%% Tracking chunks take offsets too, and only the index says which.
-module(rabbit_hot_backup_stream_index).

-export([offsets_from_end/3]).

-define(HEADER, 8).
-define(RECORD, 29).
-define(RECORDS_PER_READ, 2048).
-define(USER_CHUNK, 0).

%% Goes from the newest chunk to the oldest.
-record(scan, {wanted :: [non_neg_integer()],
               %% The first offset of the chunks that were passed, and how many messages they have.
               offset :: non_neg_integer(),
               messages = 0 :: non_neg_integer(),
               found = #{} :: #{non_neg_integer() => non_neg_integer()}}).

-spec offsets_from_end(Directory :: file:filename_all(), End :: non_neg_integer(),
                       Counts :: [non_neg_integer()]) -> [non_neg_integer() | none].
%% For each count N, returns the offset of the message that has N messages between it and `End`, a
%% chunk boundary. Reads no further back than necessary.
offsets_from_end(Directory, End, Counts) ->
    {ok, Names} = file:list_dir(Directory),
    Indexes = [filename:join(Directory, Name)
               || Name <- lists:sort(Names), filename:extension(Name) =:= ".index"],
    #scan{found = Found} =
        scan_files(lists:reverse(Indexes), #scan{wanted = lists:usort(Counts), offset = End}),
    [maps:get(Count, Found, none) || Count <- Counts].

-spec scan_files([file:filename_all()], #scan{}) -> #scan{}.
scan_files([Path | Older], #scan{wanted = [_ | _]} = Scan) ->
    case file:open(Path, [read, raw, binary]) of
        {ok, File} ->
            Scanned = try
                          {ok, Size} = file:position(File, eof),
                          scan_file(File, max(0, Size - ?HEADER) div ?RECORD, Scan)
                      after
                          _ = file:close(File)
                      end,
            scan_files(Older, Scanned);
        {error, enoent} ->
            %% Retention has just deleted it.
            Scan
    end;
scan_files(_, Scan) ->
    Scan.

-spec scan_file(file:io_device(), Records :: non_neg_integer(), #scan{}) -> #scan{}.
scan_file(File, Records, #scan{wanted = [_ | _]} = Scan) when Records > 0 ->
    First = max(0, Records - ?RECORDS_PER_READ),
    {ok, Bytes} = file:pread(File, ?HEADER + First * ?RECORD, (Records - First) * ?RECORD),
    Chunks = [{Offset, Type} || <<Offset:64, _Time:64, _Epoch:64, _Place:32, Type:8>> <= Bytes],
    scan_file(File, First, lists:foldr(fun pass/2, Scan, Chunks));
scan_file(_, _, Scan) ->
    Scan.

-spec pass({Offset :: non_neg_integer(), Type :: byte()}, #scan{}) -> #scan{}.
pass({Offset, ?USER_CHUNK}, #scan{wanted = Wanted, offset = End, messages = After} = Scan)
  when Offset < End ->
    Messages = After + End - Offset,
    {Here, Older} = lists:splitwith(fun(Count) -> Count < Messages end, Wanted),
    Found = maps:from_list([{Count, End - 1 - (Count - After)} || Count <- Here]),
    #scan{wanted = Older, offset = Offset, messages = Messages,
          found = maps:merge(Scan#scan.found, Found)};
pass({Offset, _}, #scan{offset = End} = Scan) ->
    Scan#scan{offset = min(Offset, End)}.
