%% Raft links: hard links by which a spool keeps Ra's write-ahead logs (WALs) and the configs of
%% members, which Ra deletes within moments. Failures are thrown as in the module of spool files.
-module(rabbit_hot_backup_raft_links).

-export([wals/1, link_wals/1, retained_wals/1, is_wal_disk_low/1]).
-export([config/2, configs/1, link_config/2, member_links/1, announce/3, expect_again/1]).

-export_type([expectation/0]).

-type spool() :: rabbit_hot_backup_spool_files:spool().
-type wal() :: {Name :: string(), Inode :: string()}.
-type expectation() :: {expect, Member :: term(), AttemptsLeft :: non_neg_integer()}.

-define(FILES, rabbit_hot_backup_spool_files).

%% How often a spool looks for the config of a new member, in milliseconds.
-define(EXPECT_INTERVAL, 1).
-define(EXPECT_ATTEMPTS, 2000).

-spec wal_directory() -> binary().
wal_directory() ->
    map_get(wals, rabbit_hot_backup_log_compat:ra_system()).

-spec member_directory() -> binary().
member_directory() ->
    map_get(members, rabbit_hot_backup_log_compat:ra_system()).

-spec wals(spool()) -> [{Sequence :: pos_integer(), wal(), Path :: binary()}].
%% The WAL links, oldest first. They are named SEQUENCE-INODE-NAME, as Ra's numbering can restart.
wals(Spool) ->
    Directories = [?FILES:directory(Spool), ?FILES:directory_in(wal_directory(), Spool)],
    lists:sort(lists:flatmap(fun wals_in/1, lists:usort(Directories))).

-spec wals_in(Directory :: binary()) -> [{pos_integer(), wal(), binary()}].
wals_in(Directory) ->
    Parse = fun(Link) ->
                    case re:run(Link, "^([0-9]+)-([0-9]+)-(.*[.]wal)$",
                                [unicode, {capture, all_but_first, list}]) of
                        {match, [Sequence, Inode, Name]} ->
                            Path = filename:join(Directory, Link),
                            {true, {list_to_integer(Sequence), {Name, Inode}, Path}};
                        nomatch ->
                            false
                    end
            end,
    lists:filtermap(Parse, wal_names(Directory)).

-spec wal_names(Directory :: binary()) -> [string()].
wal_names(Directory) ->
    [Name || Name <- ?FILES:list(Directory), lists:suffix(".wal", Name)].

-spec retained_wals(spool()) -> [Path :: binary()].
%% The links to WALs that Ra has deleted, oldest first.
retained_wals(Spool) ->
    [Path || {_, {Name, Inode}, Path} <- wals(Spool), inode_of(Name) =/= Inode].

-spec inode_of(Wal :: string()) -> string() | none.
inode_of(Name) ->
    ?FILES:inode(filename:join(wal_directory(), Name)).

-spec link_wals(spool()) -> NextWal :: [binary()].
%% Links only the WALs after the newest linked one, so a released WAL is not linked again.
link_wals(Spool) ->
    Listed = [{Name, inode_of(Name)} || Name <- wal_names(wal_directory())],
    NewestFirst = lists:reverse(lists:sort([Wal || {_, Inode} = Wal <- Listed, Inode =/= none])),
    Links = wals(Spool),
    New = lists:takewhile(fun(Wal) -> not lists:keymember(Wal, 2, Links) end, NewestFirst),
    Last = lists:max([0 | [Sequence || {Sequence, _, _} <- Links]]),
    _ = lists:foldr(fun(Wal, Sequence) -> link_wal(Spool, Wal, Sequence) end, Last + 1, New),
    case NewestFirst of
        [{Newest, _} | _] -> [successor(Newest)];
        [] -> []
    end.

-spec link_wal(spool(), wal(), Sequence :: pos_integer()) -> Next :: pos_integer().
link_wal(Spool, {Name, Inode}, Sequence) ->
    Source = filename:join(wal_directory(), Name),
    Link = lists:concat([Sequence, "-", Inode, "-", Name]),
    Result = case prim_file:make_link(Source, ?FILES:path(Spool, Link)) of
                 {error, exdev} ->
                     Beside = ?FILES:make_directory_in(wal_directory(), Spool),
                     prim_file:make_link(Source, filename:join(Beside, Link));
                 Other ->
                     Other
             end,
    case Result of
        {error, enoent} -> ok;
        _ -> ?FILES:must("link a write-ahead log into", Result)
    end,
    Sequence + 1.

-spec successor(Wal :: string()) -> Path :: binary().
%% The file that Ra creates at the next rollover.
successor(Wal) ->
    {Number, ".wal"} = string:to_integer(Wal),
    Name = string:pad(lists:concat([Number + 1, ".wal"]), length(Wal), leading, $0),
    filename:join(wal_directory(), lists:flatten(Name)).

-spec is_wal_disk_low(spool()) -> boolean().
%% Whether links retain WALs on a separate file system that lacks room for three more. RabbitMQ does
%% not monitor that one, and Ra crashes if it fills up.
is_wal_disk_low(Spool) ->
    #{wal_size := Size} = rabbit_hot_backup_log_compat:ra_system(),
    Directory = ?FILES:directory_in(wal_directory(), Spool),
    Directory =/= ?FILES:directory(Spool)
        andalso length(wal_names(Directory)) > 1
        andalso free_bytes(Directory) < 3 * Size.

-spec free_bytes(binary()) -> non_neg_integer().
%% 0 if unknown.
free_bytes(Directory) ->
    Quoted = string:replace(Directory, "'", "'\\''", all),
    Output = os:cmd(unicode:characters_to_list(["df -kP '", Quoted, "'"])),
    case re:run(Output, " ([0-9]+) +[0-9]+% ", [unicode, {capture, all_but_first, list}]) of
        {match, [Kibibytes]} -> 1024 * list_to_integer(Kibibytes);
        nomatch -> 0
    end.

%% ------------------------------------------------------------------
%% Members

-spec config(spool(), Uid :: binary()) -> binary().
config(Spool, Uid) ->
    ?FILES:path(Spool, <<"members/", Uid/binary, ".config">>).

-spec configs(spool()) -> [Uid :: binary()].
configs(Spool) ->
    [rabbit_hot_backup_compat:path(filename:rootname(Name))
     || Name <- ?FILES:list(?FILES:path(Spool, "members")), lists:suffix(".config", Name)].

-spec link_config(spool(), Uid :: binary() | undefined) -> boolean().
%% Links a member's config; false if it has none. Ra renames it into place, so it is complete.
link_config(_, undefined) ->
    false;
link_config(Spool, Uid) ->
    Source = filename:join([member_directory(), Uid, "config"]),
    case prim_file:make_link(Source, config(Spool, Uid)) of
        ok ->
            true;
        {error, enoent} ->
            false;
        {error, _} ->
            case prim_file:read_file(Source) of
                {ok, Bytes} -> ?FILES:write(Spool, config(Spool, Uid), Bytes) =:= ok;
                {error, _} -> false
            end
    end.

-spec member_links(spool()) -> Directory :: binary().
%% A directory of the spool into which the members' files can be linked.
member_links(Spool) ->
    Probe = ?FILES:path(Spool, "probe"),
    Result = prim_file:make_link(filename:join(member_directory(), "names.dets"), Probe),
    _ = prim_file:delete(Probe),
    case Result of
        {error, exdev} -> ?FILES:make_directory_in(member_directory(), Spool);
        _ -> ?FILES:directory(Spool)
    end.

-spec announce(Server :: atom(), Member :: term(), [node()]) -> ok.
%% Sends an expectation() to the spools of a new quorum queue, which may be deleted before they list
%% the members again. Never waits.
announce(Server, Member, Nodes) ->
    Expectation = {expect, Member, ?EXPECT_ATTEMPTS},
    lists:foreach(fun(Node) -> erlang:send({Server, Node}, Expectation, [noconnect, nosuspend]) end,
                  Nodes).

-spec expect_again(expectation()) -> ok.
expect_again({expect, _, 0}) ->
    ok;
expect_again({expect, Member, Attempts}) ->
    _ = erlang:send_after(?EXPECT_INTERVAL, self(), {expect, Member, Attempts - 1}),
    ok.
