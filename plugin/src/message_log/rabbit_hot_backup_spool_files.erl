%% The files of the two spools: docs/internals/protocol.md, "Message log" and "Undo log". The undo
%% log's directory is inside the message log's, which backups of every version leave out.
%%
%% It uses prim_file, because a slow operation in OTP's file server would delay the broker's own.
%% A failure is thrown as {problem, Text}.
-module(rabbit_hot_backup_spool_files).

-include_lib("kernel/include/file.hrl").

-export([directory/1, directory_in/2, make_directory_in/2, path/2, exists/1, open/1, remove/1]).
-export([change_store/2]).
-export([numbered/2, numbered_path/3, record/1, record_clean_stop/1, was_stopped_cleanly/1]).
-export([write/3, read/2, sync/1, bytes/1, total_bytes/1, inode/1, list/1, remove_tree/1]).
-export([must/2, problem/2, attempt/1]).

-export_type([spool/0]).

-type spool() :: message_log | undo_log.

-define(NAME, "hot_backup_spool").
-define(UNDO, "undo").

-spec directory(spool()) -> binary().
directory(Spool) ->
    directory_in(rabbit_hot_backup_data_files:directory(), Spool).

-spec directory_in(Parent :: binary(), spool()) -> binary().
%% Links to files on another file system are kept in a directory of the spool beside those files.
directory_in(Parent, message_log) -> filename:join(Parent, ?NAME);
directory_in(Parent, undo_log) -> filename:join([Parent, ?NAME, ?UNDO]).

-spec make_directory_in(Parent :: binary(), spool()) -> binary().
make_directory_in(Parent, Spool) ->
    ok = make_directory(directory_in(Parent, message_log)),
    ok = make_directory(directory_in(Parent, Spool)),
    directory_in(Parent, Spool).

-spec make_directory(binary()) -> ok.
make_directory(Path) ->
    ok = must("create", prim_file:make_dir(Path)),
    must("create", file:write_file_info(Path, #file_info{mode = 8#700}, [raw])).

-spec path(spool(), file:filename_all()) -> binary().
path(Spool, Name) ->
    filename:join(directory(Spool), Name).

-spec exists(spool()) -> boolean().
exists(Spool) ->
    inode(path(Spool, "origin")) =/= none.

-spec open(spool()) -> Started :: integer().
%% Creates the spool, unless this metadata store has one.
open(Spool) ->
    {_, _} = Store = rabbit_hot_backup_compat:store_fingerprint(),
    case read(Spool, "origin") of
        {Store, Started} ->
            Started;
        {_OtherStore, _} ->
            ok = rabbit_hot_backup_log_gap:note_interruption(Spool),
            create(Spool, Store);
        _ ->
            create(Spool, Store)
    end.

-spec create(spool(), rabbit_hot_backup_compat:store_fingerprint()) -> Started :: integer().
create(Spool, Store) ->
    ok = remove(Spool),
    Parent = rabbit_hot_backup_data_files:directory(),
    ok = must("create", prim_file:make_dir(Parent)),
    Directory = make_directory_in(Parent, Spool),
    ok = make_directory(filename:join(Directory, "members")),
    Started = os:system_time(microsecond),
    ok = write(Spool, "origin", term_to_binary({Store, Started})),
    Started.

-spec change_store(Old :: Store, New :: Store) -> ok
              when Store :: rabbit_hot_backup_compat:store_fingerprint().
%% Passes the spools of a metadata store on to the one that its data has migrated to.
change_store(Old, New) ->
    Change = fun(Spool) ->
                     case read(Spool, "origin") of
                         {Old, Started} -> write(Spool, "origin", term_to_binary({New, Started}));
                         _ -> ok
                     end
             end,
    lists:foreach(Change, [message_log, undo_log]).

-spec remove(spool()) -> ok.
remove(Spool) ->
    _ = prim_file:delete(path(Spool, "origin")),
    #{wals := Wals, members := Members} = rabbit_hot_backup_log_compat:ra_system(),
    lists:foreach(fun(Parent) -> remove_from(Parent, Spool) end,
                  lists:usort([rabbit_hot_backup_data_files:directory(), Wals, Members])).

-spec remove_from(Parent :: binary(), spool()) -> term().
%% The common directory is deleted with the last spool.
remove_from(Parent, Spool) ->
    Common = directory_in(Parent, message_log),
    Names = case Spool of
                message_log -> entries(Common) -- [?UNDO];
                undo_log -> [?UNDO]
            end,
    remove_entries(Common, Names).

-spec remove_tree(binary()) -> term().
remove_tree(Path) ->
    remove_entries(Path, entries(Path)).

-spec remove_entries(Path :: binary(), Names :: [string()]) -> term().
%% Also removes the path itself, if it is then an empty directory or a file.
remove_entries(Path, Names) ->
    lists:foreach(fun(Name) -> remove_tree(filename:join(Path, Name)) end, Names),
    _ = prim_file:delete(Path),
    prim_file:del_dir(Path).

-spec entries(binary()) -> [string()].
%% Follows no symbolic link.
entries(Path) ->
    case prim_file:read_link_info(Path) of
        {ok, #file_info{type = directory}} -> list(Path);
        _ -> []
    end.

%% ------------------------------------------------------------------
%% Record files

-spec numbered_path(spool(), non_neg_integer(), Suffix :: string()) -> binary().
numbered_path(Spool, Number, Suffix) ->
    path(Spool, integer_to_list(Number) ++ Suffix).

-spec numbered(spool(), Suffix :: string()) -> [{pos_integer(), Path :: binary()}].
%% Ascending. The last is the writer's; it is never deleted, so numbering continues.
numbered(Spool, Suffix) ->
    Parsed = lists:map(fun string:to_integer/1, list(directory(Spool))),
    lists:sort([{Number, numbered_path(Spool, Number, Suffix)}
                || {Number, Rest} <- Parsed, Rest =:= Suffix]).

-spec record(Body :: iodata()) -> {iolist(), Bytes :: pos_integer()}.
record(Body) ->
    Size = iolist_size(Body),
    {[<<Size:32, (erlang:crc32(Body)):32>>, Body], Size + 8}.

-spec record_clean_stop(spool()) -> ok.
record_clean_stop(Spool) ->
    write(Spool, "stopped", term_to_binary(rabbit_hot_backup_compat:boot_count())).

-spec was_stopped_cleanly(spool()) -> boolean().
%% Whether the log ran until the end of RabbitMQ's previous run.
was_stopped_cleanly(Spool) ->
    Count = rabbit_hot_backup_compat:boot_count(),
    is_integer(Count) andalso read(Spool, "stopped") =:= Count - 1.

%% ------------------------------------------------------------------
%% Any file

-spec write(spool(), Name :: file:filename_all(), binary()) -> ok.
%% Replaces a spool file atomically and durably.
write(Spool, Name, Bytes) ->
    must("write to", rabbit_hot_backup_term_file:replace(path(Spool, Name), Bytes)).

-spec read(spool(), Name :: string()) -> term().
%% Reads the term in a spool file; `none` if the file is missing or corrupt.
read(Spool, Name) ->
    case prim_file:read_file(path(Spool, Name)) of
        {ok, Bytes} -> try binary_to_term(Bytes) catch error:badarg -> none end;
        {error, Reason} when Reason =:= enoent; Reason =:= enotdir -> none;
        Error -> must("read", Error)
    end.

-spec sync(binary()) -> ok | {error, term()}.
sync(Path) ->
    case file:open(Path, [read, raw]) of
        {ok, File} ->
            Result = file:datasync(File),
            _ = file:close(File),
            Result;
        Error ->
            Error
    end.

-spec bytes(binary()) -> non_neg_integer().
bytes(Path) ->
    case file:read_file_info(Path, [raw, {time, posix}]) of
        {ok, #file_info{size = Size}} -> Size;
        {error, _} -> 0
    end.

-spec total_bytes([binary()]) -> non_neg_integer().
total_bytes(Paths) ->
    lists:sum(lists:map(fun bytes/1, Paths)).

-spec inode(binary()) -> string() | none.
inode(Path) ->
    case file:read_file_info(Path, [raw, {time, posix}]) of
        {ok, #file_info{inode = Inode}} -> integer_to_list(Inode);
        {error, _} -> none
    end.

-spec list(binary()) -> [string()].
list(Directory) ->
    case prim_file:list_dir(Directory) of
        {ok, Names} -> Names;
        {error, enoent} -> [];
        {error, Reason} -> throw({problem, problem("read", Reason)})
    end.

%% ------------------------------------------------------------------
%% Problems

-spec must(Action :: string(), ok | {error, term()}) -> ok.
must(_, Result) when Result =:= ok; Result =:= {error, eexist} -> ok;
must(Action, {error, Reason}) -> throw({problem, problem(Action, Reason)}).

-spec problem(Action :: string(), Reason :: term()) -> binary().
problem(Action, Reason) ->
    iolist_to_binary(["cannot ", Action, " the spool ", directory(message_log), ": ",
                      file:format_error(Reason)]).

-spec attempt(fun(() -> Result)) -> {ok, Result} | {error, Problem :: binary()}.
attempt(Step) ->
    try
        {ok, Step()}
    catch
        throw:{problem, Problem} ->
            {error, Problem};
        error:Reason ->
            {error, <<"the spool failed: ", (rabbit_hot_backup_reason:describe(Reason))/binary>>}
    end.
