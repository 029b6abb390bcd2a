%% Receipts: the program's records of what it has restored, so that an undo delivers nothing twice.
%% Every node has them in a file beside its data directory. docs/internals/protocol.md, "Receipts".
-module(rabbit_hot_backup_receipts).

-export([exchange/1, exchange_here/1]).

%% A file of this size replaces the one before it.
-define(FILE_BYTES, (1 bsl 20)).
-define(TIMEOUT, 3000).

-spec exchange(Lines :: binary()) -> {ok, #{files := [binary()]}} | {error, rabbit_hot_backup_protocol:error()}.
%% Appends the lines on all connected nodes, or without any, reads their files. Only this node must succeed.
exchange(Lines) ->
    Others = [Files || {ok, {ok, Files}} <- erpc:multicall(nodes(), ?MODULE, exchange_here, [Lines], ?TIMEOUT)],
    case exchange_here(Lines) of
        {ok, Own} -> {ok, #{files => lists:usort(lists:append([Own | Others]))}};
        {error, Reason} -> {error, rabbit_hot_backup_protocol:error(failed, "cannot access ~ts: ~ts", [file(""), file:format_error(Reason)])}
    end.

-spec exchange_here(Lines :: binary()) -> {ok, Files :: [binary()]} | {error, term()}.
exchange_here(<<>>) ->
    Read = [prim_file:read_file(file(Suffix)) || Suffix <- [".1", ""]],
    hd([Error || {error, Reason} = Error <- Read, Reason =/= enoent] ++ [{ok, [Bytes || {ok, Bytes} <- Read]}]);
exchange_here(Lines) ->
    _ = rabbit_hot_backup_spool_files:bytes(file("")) >= ?FILE_BYTES andalso prim_file:rename(file(""), file(".1")),
    case file:write_file(file(""), Lines, [append, raw, sync]) of
        ok -> {ok, []};
        Error -> Error
    end.

-spec file(Suffix :: string()) -> binary().
file(Suffix) ->
    iolist_to_binary([rabbit_hot_backup_compat:data_dir(), "-backup_receipts", Suffix]).
