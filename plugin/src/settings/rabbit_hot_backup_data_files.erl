%% Data files: what the plugin and the program keep inside the data directory, because it must be
%% backed up, restored or reverted with the node's data. See also sidecar/rabbitmq/data_files.hpp.
%%
%% To RabbitMQ, any unknown name in the data directory is a Mnesia file. It keeps a node from being
%% blank, and the migration to Khepri deletes it. So the files are in `rabbitmq_metadata`, which
%% every release with Khepri ignores, and leaves empty.
%%
%% A reset of Mnesia deletes them. A reset of Khepri does not, so the next boot does that.
%%
%% Versions up to 1.3.0 have them in the data directory itself, the *old location*. A file there was
%% written after the last boot of this version, so it is the newer one.
-module(rabbit_hot_backup_data_files).

-export([boot/0, directory/0, path/1, valid_paths/2]).

-export_type([name/0]).

-type name() :: settings | fence | spool | identity | restored.

%% The settings are last, as they are the evidence of a reset if a boot is interrupted.
-define(NAMES, [spool, fence, identity, restored, settings]).

-spec directory() -> binary().
%% It may not exist. Before RabbitMQ 3.13, creating it would keep a node from being blank.
directory() ->
    directory(old_location()).

-spec directory(DataDirectory :: file:filename_all()) -> binary().
directory(DataDirectory) ->
    filename:join(DataDirectory, <<"rabbitmq_metadata">>).

-spec old_location() -> binary().
old_location() ->
    filename:absname(rabbit_hot_backup_compat:data_dir()).

-spec path(name()) -> binary().
path(Name) ->
    path(directory(), Name).

-spec path(Location :: file:filename_all(), name()) -> binary().
path(Location, Name) ->
    filename:join(Location, <<"hot_backup_", (atom_to_binary(Name))/binary>>).

-spec valid_paths(DataDirectory :: file:filename_all(), name()) -> [binary()].
%% Where a file may be before boot/0 has run. It changes nothing.
valid_paths(DataDirectory, Name) ->
    [path(Location, Name) || Location <- [DataDirectory, directory(DataDirectory)],
                             not is_from_before_reset(Location, DataDirectory)].

-spec boot() -> ok.
%% The boot step, before RabbitMQ decides whether the node is blank. It also runs when the plugin is
%% enabled later.
boot() ->
    rabbit_hot_backup_guard:protect(fun tidy/0, ok).

-spec tidy() -> ok.
tidy() ->
    lists:foreach(fun delete_after_reset/1, [directory(), old_location()]),
    lists:foreach(fun adopt/1, ?NAMES),
    lists:foreach(fun(Name) -> file:delete(filename:join(old_location(), Name)) end,
                  lists:filter(fun is_temporary/1, names_in(old_location()))).

-spec is_temporary(Name :: string()) -> boolean().
%% Whether an interrupted write has left it.
is_temporary(Name) ->
    Name =:= "hot_backup_settings~" orelse lists:prefix("hot_backup_fence.", Name).

%% ------------------------------------------------------------------
%% After a reset

-spec delete_after_reset(Location :: binary()) -> ok.
delete_after_reset(Location) ->
    case is_from_before_reset(Location, old_location()) of
        true ->
            ok = delete_wal_link(),
            lists:foreach(fun(Name) -> file:del_dir_r(path(Location, Name)) end, ?NAMES);
        false ->
            ok
    end.

-spec is_from_before_reset(Location :: file:filename_all(), file:filename_all()) -> boolean().
%% The settings begin with the fingerprint of their metadata store. For Khepri, that names the
%% directory of its Ra server, which a reset deletes.
is_from_before_reset(Location, DataDirectory) ->
    try
        {ok, Bytes} = file:read_file(path(Location, settings)),
        {{khepri, Uid}, _} = binary_to_term(Bytes),
        Raft = filename:join(DataDirectory, "coordination"),
        LacksServer = fun(Node) -> is_missing(filename:join([Raft, Node, Uid])) end,
        lists:all(LacksServer, names_in(Raft))
    catch
        error:_ -> false
    end.

-spec delete_wal_link() -> ok.
%% A restore links to the disk of Ra's WAL under this name, which RabbitMQ does not ignore. It is
%% kept if Ra uses it, or if it is a directory.
delete_wal_link() ->
    Link = filename:join(old_location(), "quorum_wal"),
    IsInside = fun(#{path := Path}) -> lists:prefix(filename:split(Link), filename:split(Path)) end,
    _ = lists:any(IsInside, rabbit_hot_backup_compat:directories()) orelse file:delete(Link),
    ok.

%% ------------------------------------------------------------------
%% The old location

-spec adopt(name()) -> ok.
%% Moves a file from the old location, if there is one.
adopt(Name) ->
    Old = path(old_location(), Name),
    case is_missing(Old) orelse move(Name, Old, path(Name)) of
        {error, Reason} ->
            rabbit_hot_backup_compat:log(warning, "cannot move ~ts to ~ts: ~ts",
                                         [Old, directory(), file:format_error(Reason)]);
        _ ->
            ok
    end.

-spec move(name(), From :: binary(), To :: binary()) -> ok | {error, term()}.
move(Name, From, To) ->
    _ = file:make_dir(directory()),
    case {Name, file:read_file(To)} of
        %% The writer did not see these entries. Its own do not replace those of a higher version.
        {fence, {ok, Entries}} ->
            case file:write_file(From, Entries, [append, sync]) of
                ok -> file:rename(From, To);
                Error -> Error
            end;
        {spool, _} ->
            _ = file:del_dir_r(To),
            file:rename(From, To);
        _ ->
            file:rename(From, To)
    end.

-spec is_missing(file:filename_all()) -> boolean().
is_missing(Path) ->
    file:read_link_info(Path) =:= {error, enoent}.

-spec names_in(Directory :: file:filename_all()) -> [string()].
%% Raises an exception if it cannot be read.
names_in(Directory) ->
    case file:list_dir(Directory) of
        {ok, Names} -> Names;
        {error, enoent} -> []
    end.
