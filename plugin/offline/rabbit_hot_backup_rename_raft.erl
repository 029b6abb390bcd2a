%% Raft file rename: rewrites Ra's files with another node name in their terms.
%%
%% Only checksums that were valid are recomputed: damaged data stays damaged, for Ra to judge. An
%% entry that was being written at the backup's instant is truncated; it was never confirmed.
-module(rabbit_hot_backup_rename_raft).

-export([snapshot/2, segment/2, log/2]).

-type names() :: rabbit_hot_backup_rename_term:names().

-spec snapshot(file:filename(), names()) -> ok.
%% Rewrites a snapshot or a checkpoint.
snapshot(File, Names) ->
    {ok, <<"RASN", 1, Checksum:32, Content/binary>>} = file:read_file(File),
    case {erlang:crc32(Content), Content} of
        {Checksum, <<Size:32, OldMeta:Size/binary, State/binary>>} ->
            Meta = rabbit_hot_backup_rename_term:encoded(OldMeta, Names),
            Renamed = [<<(byte_size(Meta)):32>>, Meta,
                       rabbit_hot_backup_rename_term:encoded(State, Names)],
            ok = file:write_file(File, [<<"RASN", 1, (erlang:crc32(Renamed)):32>>, Renamed]);
        _ ->
            ok
    end.

-spec segment(file:filename(), names()) -> ok.
%% Rewrites a segment: an index of fixed capacity, followed by the entries.
segment(File, Names) ->
    {ok, <<"RASG", Version:16, Room:16, Rest/binary>> = Bytes} = file:read_file(File),
    Width = maps:get(Version, #{1 => 32, 2 => 64}),
    IndexSize = Room * (24 + Width div 8),
    Index = binary:part(Rest, 0, min(IndexSize, byte_size(Rest))),
    Entries = [{Place, entry(binary:part(Bytes, Offset, Size), Sum, fun erlang:crc32/1, Names)}
               || <<Place:16/binary, Offset:Width, Size:32, Sum:32>> <= Index,
                  Offset > 0, Offset + Size =< byte_size(Bytes)],
    {Records, _} = lists:mapfoldl(
                     fun({Place, {Data, Sum}}, Offset) ->
                             {<<Place/binary, Offset:Width, (byte_size(Data)):32, Sum:32>>,
                              Offset + byte_size(Data)}
                     end, 8 + IndexSize, Entries),
    ok = file:write_file(File, [<<"RASG", Version:16, Room:16>>, Records,
                                binary:copy(<<0>>, IndexSize - iolist_size(Records)),
                                [Data || {_, {Data, _}} <- Entries]]).

-spec log(file:filename(), names()) -> ok.
%% Rewrites a write-ahead log.
log(File, Names) ->
    {ok, <<"RAWA", 1, Records/binary>>} = file:read_file(File),
    {ok, Device} = file:open(File, [write, raw, binary, delayed_write]),
    ok = file:write(Device, <<"RAWA", 1>>),
    ok = write_records(Records, Device, Names),
    ok = file:close(Device).

-spec write_records(binary(), file:io_device(), names()) -> ok.
write_records(Records, Device, Names) ->
    %% The first record of a server has its name, the others a number for it.
    HeadSize = case Records of
                   <<_:1, 0:1, _:22, NameSize:16, _/binary>> -> 5 + NameSize;
                   _ -> 3
               end,
    case Records of
        <<Head:HeadSize/binary, OldSum:32, Size:32, Place:16/binary, Old:Size/binary, Rest/binary>>
          when Size > 0 ->
            {Data, Sum} = entry(Old, OldSum, fun(Bytes) -> erlang:adler32([Place, Bytes]) end,
                                Names),
            ok = file:write(Device, [Head, <<Sum:32, (byte_size(Data)):32>>, Place, Data]),
            write_records(Rest, Device, Names);
        _ ->
            file:write(Device, Records)
    end.

-spec entry(binary(), Sum, fun((binary()) -> Sum), names()) -> {binary(), Sum}
              when Sum :: non_neg_integer().
%% The checksum is 0 if Ra's checksums are disabled.
entry(Data, Sum, Checksum, Names) ->
    case Sum =:= 0 orelse Checksum(Data) =:= Sum of
        true ->
            Renamed = rabbit_hot_backup_rename_term:encoded(Data, Names),
            {Renamed, Checksum(Renamed)};
        false ->
            {Data, Sum}
    end.
