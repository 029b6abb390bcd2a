%% The files of the message log's spool: docs/internals/protocol.md, "Message log".
%%
%% It uses prim_file, because a slow operation in OTP's file server would delay the broker's own.
%% A failure is thrown as {problem, Text}.
-module(rabbit_hot_backup_spool_files).

-include_lib("kernel/include/file.hrl").

-export([directory/0, exists/0, open/0, remove/0, write/2, sync/1, bytes/1, problem/2]).
-export([tap/1, taps/0, record_clean_stop/0, was_stopped_cleanly/0]).
-export([wals/0, link_wals/0, retained_wals/0, is_wal_disk_low/0, config/1, configs/0, link_config/1]).

-define(NAME, "hot_backup_spool").

-spec directory() -> binary().
directory() ->
    filename:join(filename:absname(rabbit_hot_backup_compat:data_dir()), ?NAME).

-spec path(file:filename_all()) -> binary().
path(Name) ->
    filename:join(directory(), Name).

-spec in_wal_directory(file:filename_all()) -> binary().
in_wal_directory(Name) ->
    filename:join(map_get(wals, rabbit_hot_backup_log_compat:ra_system()), Name).

-spec exists() -> boolean().
exists() ->
    info(path("origin")) =/= [].

-spec open() -> Started :: integer().
%% Creates the spool, unless this metadata store has one. A reset of Khepri leaves the old spool.
open() ->
    {_, _} = Store = rabbit_hot_backup_compat:store_fingerprint(),
    case read("origin") of
        {Store, Started} ->
            Started;
        _ ->
            ok = remove(),
            lists:foreach(fun make_directory/1, [directory(), path("members")]),
            Started = os:system_time(microsecond),
            ok = write("origin", term_to_binary({Store, Started})),
            Started
    end.

-spec make_directory(binary()) -> ok.
make_directory(Path) ->
    ok = must("create", prim_file:make_dir(Path)),
    must("create", file:write_file_info(Path, #file_info{mode = 8#700}, [raw])).

-spec remove() -> ok.
remove() ->
    lists:foreach(fun remove/1, [path("origin"), directory(), in_wal_directory(?NAME)]).

-spec remove(binary()) -> term().
remove(Path) ->
    _ = prim_file:delete(Path),
    _ = [remove(filename:join(Path, Name))
         || {ok, #file_info{type = directory}} <- [prim_file:read_link_info(Path)], Name <- list(Path)],
    prim_file:del_dir(Path).

-spec write(Name :: file:filename_all(), binary()) -> ok.
%% Replaces a spool file atomically and durably.
write(Name, Bytes) ->
    must("write to", rabbit_hot_backup_term_file:replace(path(Name), Bytes)).

-spec read(Name :: string()) -> term().
%% Reads the term in a spool file; `none` if the file is missing or corrupt.
read(Name) ->
    case prim_file:read_file(path(Name)) of
        {ok, Bytes} -> try binary_to_term(Bytes) catch error:badarg -> none end;
        {error, Reason} when Reason =:= enoent; Reason =:= enotdir -> none;
        Error -> must("read", Error)
    end.

-spec sync(binary()) -> term().
sync(Path) ->
    [{file:datasync(File), file:close(File)} || {ok, File} <- [file:open(Path, [read, raw])]].

-spec bytes(binary()) -> non_neg_integer().
bytes(Path) ->
    lists:sum([Size || #file_info{size = Size} <- info(Path)]).

-spec info(binary()) -> [#file_info{}].
info(Path) ->
    [Info || {ok, Info} <- [file:read_file_info(Path, [raw, {time, posix}])]].

-spec list(binary()) -> [string()].
list(Directory) ->
    case prim_file:list_dir(Directory) of
        {ok, Names} -> Names;
        {error, enoent} -> [];
        {error, Reason} -> throw({problem, problem("read", Reason)})
    end.

-spec must(Action :: string(), ok | {error, term()}) -> ok.
must(_, Result) when Result =:= ok; Result =:= {error, eexist} -> ok;
must(Action, {error, Reason}) -> throw({problem, problem(Action, Reason)}).

-spec problem(Action :: string(), Reason :: term()) -> binary().
problem(Action, Reason) ->
    iolist_to_binary(["cannot ", Action, " the spool ", directory(), ": ", file:format_error(Reason)]).

%% ------------------------------------------------------------------
%% Classic queues

-spec tap(non_neg_integer()) -> binary().
tap(Number) ->
    path(integer_to_list(Number) ++ ".tap").

-spec taps() -> [{pos_integer(), Path :: binary()}].
%% The tap files, ascending. The last is the writer's; it is never deleted, so numbering continues.
taps() ->
    lists:sort([{Number, tap(Number)} || Name <- list(directory()), {Number, ".tap"} <- [string:to_integer(Name)]]).

-spec record_clean_stop() -> ok.
record_clean_stop() ->
    write("stopped", term_to_binary(rabbit_hot_backup_compat:boot_count())).

-spec was_stopped_cleanly() -> boolean().
%% Whether the log ran until the end of RabbitMQ's previous run.
was_stopped_cleanly() ->
    Count = rabbit_hot_backup_compat:boot_count(),
    is_integer(Count) andalso read("stopped") =:= Count - 1.

%% ------------------------------------------------------------------
%% Quorum queues

-spec wals() -> [{Sequence :: pos_integer(), {Name :: string(), Inode :: string()}, Path :: binary()}].
%% The WAL links, oldest first. They are named SEQUENCE-INODE-NAME, as Ra's numbering can restart.
wals() ->
    lists:sort([{Sequence, {Name, Inode}, filename:join(Directory, Link)}
                || Directory <- lists:usort([directory(), in_wal_directory(?NAME)]), Link <- list(Directory),
                   {Sequence, "-" ++ Rest} <- [string:to_integer(Link)], [Inode, Name] <- [string:split(Rest, "-")]]).

-spec retained_wals() -> [Path :: binary()].
%% The links to WALs that Ra has deleted, oldest first.
retained_wals() ->
    [Path || {_, {Name, _} = Wal, Path} <- wals(), in_use(Name) =/= [Wal]].

-spec in_use(Name :: string()) -> [{Name :: string(), Inode :: string()}].
in_use(Name) ->
    [{Name, integer_to_list(Inode)} || #file_info{inode = Inode} <- info(in_wal_directory(Name))].

-spec link_wals() -> NextWal :: [binary()].
%% Links only the WALs after the newest linked one, so a released WAL is not linked again.
link_wals() ->
    InUse = lists:sort([Wal || Name <- list(in_wal_directory("")), lists:suffix(".wal", Name), Wal <- in_use(Name)]),
    Links = wals(),
    New = lists:takewhile(fun(Wal) -> not lists:keymember(Wal, 2, Links) end, lists:reverse(InUse)),
    _ = lists:foldr(fun link_wal/2, lists:max([0 | [Sequence || {Sequence, _, _} <- Links]]) + 1, New),
    [successor(Name) || InUse =/= [], {Name, _} <- [lists:last(InUse)]].

-spec link_wal({string(), string()}, Sequence :: pos_integer()) -> Next :: pos_integer().
link_wal({Name, Inode}, Sequence) ->
    Link = lists:concat([Sequence, "-", Inode, "-", Name]),
    Result = case prim_file:make_link(in_wal_directory(Name), path(Link)) of
                 {error, exdev} ->
                     ok = make_directory(in_wal_directory(?NAME)),
                     prim_file:make_link(in_wal_directory(Name), in_wal_directory(?NAME "/" ++ Link));
                 Other ->
                     Other
             end,
    _ = Result =:= {error, enoent} orelse must("link a write-ahead log into", Result),
    Sequence + 1.

-spec successor(Wal :: string()) -> Path :: binary().
%% The file that Ra creates at the next rollover.
successor(Wal) ->
    {Number, ".wal"} = string:to_integer(Wal),
    in_wal_directory(lists:flatten(string:pad(lists:concat([Number + 1, ".wal"]), length(Wal), leading, $0))).

-spec is_wal_disk_low() -> boolean().
%% Whether links retain WALs on a separate file system that lacks room for three more. RabbitMQ does
%% not monitor that one, and Ra crashes if it fills up.
is_wal_disk_low() ->
    Directory = in_wal_directory(?NAME),
    Directory =/= directory() andalso length(list(Directory)) > 1
        andalso free_bytes(Directory) < 3 * map_get(wal_size, rabbit_hot_backup_log_compat:ra_system()).

-spec free_bytes(binary()) -> non_neg_integer().
%% 0 if unknown.
free_bytes(Directory) ->
    Command = unicode:characters_to_list(["df -kP '", string:replace(Directory, "'", "'\\''", all), "'"]),
    case re:run(os:cmd(Command), " ([0-9]+) +[0-9]+% ", [unicode, {capture, all_but_first, list}]) of
        {match, [Kibibytes]} -> 1024 * list_to_integer(Kibibytes);
        nomatch -> 0
    end.

-spec config(Uid :: binary()) -> binary().
config(Uid) ->
    path(<<"members/", Uid/binary, ".config">>).

-spec configs() -> [Uid :: binary()].
configs() ->
    [rabbit_hot_backup_compat:path(filename:rootname(Name))
     || Name <- list(path("members")), lists:suffix(".config", Name)].

-spec link_config(Uid :: binary()) -> boolean().
%% Links a member's config; false if it has none. Ra renames it into place, so it is always complete.
link_config(Uid) ->
    Source = filename:join([map_get(members, rabbit_hot_backup_log_compat:ra_system()), Uid, "config"]),
    case prim_file:make_link(Source, config(Uid)) of
        {error, enoent} -> false;
        {error, _} -> [write(config(Uid), Bytes) || {ok, Bytes} <- [prim_file:read_file(Source)]] =:= [ok];
        ok -> true
    end.
