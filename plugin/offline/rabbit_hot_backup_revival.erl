%% Crash repair: prepares the files of a stopped or crashed node for RabbitMQ's start, in a sandbox
%% only. Recreates auxiliary files that are lost or were not yet written when the node ended.
-module(rabbit_hot_backup_revival).

-export([prepare/1]).

-spec prepare(file:filename()) -> ok.
%% Repairs the data directory. Runs before RabbitMQ starts, while this VM has no node name.
prepare(Directory) ->
    ok = ensure_feature_flags(os:getenv("RABBITMQ_FEATURE_FLAGS_FILE"), Directory),
    Node = os:getenv("RABBITMQ_NODENAME"),
    ok = rabbit_hot_backup_last_member:prepare(filename:join([Directory, "quorum", Node])),
    lists:foreach(fun(System) -> complete_raft(filename:join([Directory, System, Node])) end,
                  ["quorum", "coordination"]).

-spec ensure_feature_flags(file:filename(), file:filename()) -> ok.
%% Without this file, RabbitMQ assumes that the data predates feature flags and ignores what they
%% introduced. The file is stored beside the data directory, so a copy of that directory lacks it.
%% It is recreated with a new node's flags, and the metadata store that the directory contains.
ensure_feature_flags(File, Directory) ->
    case rabbit_hot_backup_text_term:read(File) of
        {ok, _} ->
            ok;
        error ->
            Mnesia = lists:any(fun(Name) -> filelib:is_regular(filename:join(Directory, Name)) end,
                               ["schema.DAT", "LATEST.LOG"]),
            Flags = [Name
                     || {rabbit_feature_flag, Defined} <- rabbit_core_ff:module_info(attributes),
                        {Name, Properties} <- Defined,
                        case Name of
                            khepri_db -> not Mnesia;
                            _ -> maps:get(stability, Properties, stable) =/= experimental
                        end],
            file:write_file(File, io_lib:format("~p.~n", [lists:sort(Flags)]))
    end.

-spec complete_raft(file:filename()) -> ok.
%% Rebuilds Ra's table of server names from the servers' own directories. Ra writes that table some
%% time after a server starts, and a queue that is missing from it starts empty, whatever its log
%% contains. Votes are in another table, which is written immediately.
complete_raft(Directory) ->
    Read = [rabbit_hot_backup_text_term:read(filename:join(Directory, File))
            || File <- filelib:wildcard("*/config", Directory)],
    case [{Name, UId} || {ok, #{id := {Name, _}, uid := UId}} <- Read] of
        [] ->
            ok;
        Servers ->
            Names = open_table(filename:join(Directory, "names.dets")),
            _ = dets:insert_new(Names, [Server || {Name, _} = Server <- Servers,
                                                  not dets:member(Names, Name)]),
            ok = dets:close(Names),
            ok = dets:close(open_table(filename:join(Directory, "meta.dets")))
    end.

-spec open_table(file:filename()) -> dets:tab_name().
%% An unreadable table is recreated empty.
open_table(File) ->
    case dets:open_file(?MODULE, [{file, File}]) of
        {ok, Table} ->
            Table;
        {error, _} ->
            ok = file:delete(File),
            {ok, Table} = dets:open_file(?MODULE, [{file, File}]),
            Table
    end.
