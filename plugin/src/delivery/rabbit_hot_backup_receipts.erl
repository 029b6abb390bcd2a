%% Receipts: the program's records of what it has restored, so that it delivers nothing twice.
%% Every node has them in a file beside its data directory. docs/internals/protocol.md, "Receipts".
-module(rabbit_hot_backup_receipts).

-export([exchange/1]).

%% Called by other nodes.
-export([exchange_here/1, consumed_here/0]).

-type result() :: {ok, Contents :: [binary()]} | {error, term()}.

%% At this size, the current file replaces the previous one.
-define(FILE_BYTES, (4 bsl 20)).
%% For other nodes, in milliseconds.
-define(TIMEOUT, 3000).

-spec exchange(Lines :: binary()) ->
          {ok, #{files := [binary()], consumed := [map()]}}
        | {error, rabbit_hot_backup_protocol:error()}.
%% Appends the lines on all connected nodes. Without lines, reads the files of those nodes instead.
%% Only this node must succeed.
exchange(Lines) ->
    Answers = rabbit_hot_backup_release:answers(nodes(), ?MODULE, exchange_here, [Lines], ?TIMEOUT),
    Others = lists:append([Contents || {ok, Contents} <- Answers]),
    case exchange_here(Lines) of
        {ok, Own} ->
            {ok, #{files => lists:usort(Own ++ Others), consumed => consumed(Lines)}};
        {error, Reason} ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "cannot access ~ts: ~ts",
                      [current_file(), file:format_error(Reason)])}
    end.

-spec consumed(Lines :: binary()) -> [map()].
%% A reader also needs to know whether restored messages may have left by consumers.
consumed(<<>>) ->
    Others = rabbit_hot_backup_release:answers(nodes(), ?MODULE, consumed_here, [], ?TIMEOUT),
    lists:append([consumed_here() | Others]);
consumed(_) ->
    [].

-spec consumed_here() -> [map()].
%% What the channels of this node have counted; nothing if it collects no statistics.
consumed_here() ->
    Read = fun() -> rabbit_hot_backup_flow_compat:of_channels(consumed, ?TIMEOUT) end,
    [#{vhost => VHost, name => Name, messages => Messages}
     || {{VHost, Name}, Messages} <- maps:to_list(rabbit_hot_backup_guard:protect(Read, #{})),
        Messages > 0].

-spec exchange_here(Lines :: binary()) -> result().
exchange_here(<<>>) ->
    read([previous_file(), current_file()], []);
exchange_here(Lines) ->
    append(Lines).

-spec read(Files :: [binary()], Contents :: [binary()]) -> result().
read([], Contents) ->
    {ok, lists:reverse(Contents)};
read([File | Files], Contents) ->
    case prim_file:read_file(File) of
        {ok, Bytes} -> read(Files, [Bytes | Contents]);
        {error, enoent} -> read(Files, Contents);
        {error, Reason} -> {error, Reason}
    end.

-spec append(Lines :: binary()) -> result().
append(Lines) ->
    %% If the rotation fails, the current file keeps growing.
    _ = rotate_if_full(),
    case file:write_file(current_file(), Lines, [append, raw, sync]) of
        ok -> {ok, []};
        {error, Reason} -> {error, Reason}
    end.

-spec rotate_if_full() -> ok | {error, term()}.
rotate_if_full() ->
    case rabbit_hot_backup_spool_files:bytes(current_file()) >= ?FILE_BYTES of
        true -> prim_file:rename(current_file(), previous_file());
        false -> ok
    end.

-spec current_file() -> binary().
current_file() ->
    iolist_to_binary([rabbit_hot_backup_compat:data_dir(), "-backup_receipts"]).

-spec previous_file() -> binary().
previous_file() ->
    iolist_to_binary([current_file(), ".1"]).
