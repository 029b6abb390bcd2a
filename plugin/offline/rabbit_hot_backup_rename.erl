%% Node rename: rewrites the files of a restored node for another node name (`restore --as-node`).
%%
%% It runs in a separate VM without RabbitMQ, so the queues have the new name before they recover: a
%% node deletes the files of classic queues that seem to belong to another node. The name is
%% replaced wherever it is an atom or part of a process identifier, in any record. Messages, queue
%% names and the like are binaries and stay unchanged.
-module(rabbit_hot_backup_rename).

-export([main/0]).

-define(RAFT, "{quorum,quorum_wal,coordination}").

-spec main() -> no_return().
%% Entry point. The arguments are the data directory, the old name and the new name. Writes
%% `renamed` or the reason for the failure to the file `outcome`.
main() ->
    [Directory, Old, New] = init:get_plain_arguments(),
    Outcome = try directory(Directory, list_to_atom(Old), list_to_atom(New)) of
                  ok -> "renamed"
              catch
                  throw:{File, Reason} -> [string:prefix(File, Directory ++ "/"), ": ", Reason]
              end,
    ok = file:write_file("outcome", unicode:characters_to_binary(Outcome)),
    halt().

-spec directory(file:filename(), Old :: node(), New :: node()) -> ok.
%% Renames the node in a data directory. Throws `{File, Reason}`, both strings.
directory(Directory, Old, New) ->
    Each = fun(Pattern, Change) ->
                   [in_file(filename:join(Directory, File), Change)
                    || File <- filelib:wildcard(Pattern, Directory)]
           end,
    Tables = lists:append(Each("schema.DAT", fun tables/1)),
    Names = rabbit_hot_backup_rename_term:names(Old, New, Tables),
    _ = Each("*" ++ atom_to_list(Old) ++ "*.{DAT,DCD,DCL}", fun(File) -> move(File, Old, New) end),
    _ = Each(?RAFT "/" ++ atom_to_list(Old), fun(File) -> move(File, Old, New) end),
    Rename = fun(File) -> rename(File, file:read_link(File), Names) end,
    _ = Each("{*.DAT,*.DCD,*.DCL,*.LOG,cluster_nodes.config,nodes_running_at_shutdown}", Rename),
    _ = Each(?RAFT "/**/{config,snapshot.dat,*.dets,*.segment,*.wal}", Rename),
    ok.

-spec in_file(file:filename(), fun((file:filename()) -> Result)) -> Result.
in_file(File, Change) ->
    try
        Change(File)
    catch
        error:{badmatch, {error, Why}} when is_atom(Why) -> throw({File, file:format_error(Why)});
        error:{badmatch, {error, {file_error, _, Why}}} -> throw({File, file:format_error(Why)});
        error:_ -> throw({File, "its format is unknown"})
    end.

-spec tables(Schema :: file:filename()) -> [atom()].
tables(Schema) ->
    {ok, Table} = dets:open_file(?MODULE, [{file, Schema}, {keypos, 2}]),
    Names = [Name || {schema, Name, _} <- dets:match_object(Table, '_')],
    ok = dets:close(Table),
    Names.

-spec move(file:filename(), node(), node()) -> ok.
move(File, Old, New) ->
    Name = string:replace(filename:basename(File), atom_to_list(Old), atom_to_list(New)),
    ok = file:rename(File, filename:join(filename:dirname(File), lists:append(Name))).

-spec rename(file:filename(), {ok, Link :: file:filename()} | {error, term()},
             rabbit_hot_backup_rename_term:names()) -> ok.
rename(File, {ok, Target}, Names) ->
    ok = file:delete(File),
    ok = file:make_symlink(rabbit_hot_backup_rename_term:path(Target, Names), File);
rename(File, {error, _}, Names) ->
    case filelib:file_size(File) > 0 andalso filename:extension(File) of
        false -> ok;
        ".dat" -> rabbit_hot_backup_rename_raft:snapshot(File, Names);
        ".segment" -> rabbit_hot_backup_rename_raft:segment(File, Names);
        ".wal" -> rabbit_hot_backup_rename_raft:log(File, Names);
        Table when Table =:= ".DAT"; Table =:= ".dets" -> table(File, Names);
        Log when Log =:= ".DCD"; Log =:= ".DCL"; Log =:= ".LOG" -> log(File, Names);
        _ -> text(File, Names)
    end.

-spec text(file:filename(), rabbit_hot_backup_rename_term:names()) -> ok.
text(File, Names) ->
    {ok, Term} = rabbit_hot_backup_text_term:read(File),
    Renamed = rabbit_hot_backup_rename_term:term(Term, Names),
    ok = file:write_file(File, io_lib:format("~p.~n", [Renamed])).

-spec table(file:filename(), rabbit_hot_backup_rename_term:names()) -> ok.
table(File, Names) ->
    {ok, Table} = dets:open_file(File),
    lists:foreach(fun(Row) ->
                          ok = dets:delete_object(Table, Row),
                          ok = dets:insert(Table, rabbit_hot_backup_rename_term:term(Row, Names))
                  end, dets:match_object(Table, '_')),
    ok = dets:close(Table).

-spec log(file:filename(), rabbit_hot_backup_rename_term:names()) -> ok.
%% Rewrites a Mnesia log. A log that was open during the backup is repaired, as Mnesia would.
log(File, Names) ->
    old = element(2, disk_log:open([{name, old}, {file, File}, {repair, true}, {quiet, true}])),
    {ok, new} = disk_log:open([{name, new}, {file, File ++ "~"}]),
    ok = copy_terms(disk_log:chunk(old, start), Names),
    ok = disk_log:sync(new),
    ok = disk_log:close(new),
    ok = disk_log:close(old),
    ok = file:rename(File ++ "~", File).

-spec copy_terms(term(), rabbit_hot_backup_rename_term:names()) -> ok.
copy_terms(eof, _) ->
    ok;
copy_terms({Next, Terms}, Names) when is_list(Terms) ->
    ok = disk_log:log_terms(new, rabbit_hot_backup_rename_term:term(Terms, Names)),
    copy_terms(disk_log:chunk(old, Next), Names).
