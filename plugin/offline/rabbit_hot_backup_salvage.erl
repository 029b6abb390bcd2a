%% Salvage: gives RabbitMQ usable metadata for a damaged node, in a sandbox only
%% (`create --salvage`). The program has checked and repaired the files before, and lists the queues
%% that have files (sidecar/sandbox/revived_node.cpp).
%%
%% Mnesia stops at a damaged file or silently starts empty, so it gets a new store with all records
%% that are still readable. With either store, every queue that the metadata lacks is declared.
-module(rabbit_hot_backup_salvage).

-export([prepare/1, recover_metadata/0, look_at_queues/0]).

-define(OLD, "old_metadata~").
%% How many seconds Khepri may be neither recovering nor the leader, once its Ra system runs.
-define(KHEPRI_PATIENCE, 30).

%% A queue as its files describe it: FoundQueue in sidecar/rabbitmq/salvage/findings.hpp.
-type found() :: #{vhost := binary(), name := binary(), type := classic | quorum | stream,
                   max_priority := byte() | none, index_version := 1 | 2, server := binary(),
                   members := [binary()], stream := binary()}.

-spec prepare(file:filename()) -> ok.
%% Prepares the data directory for the salvage. Runs before RabbitMQ starts.
prepare(Directory) ->
    %% Messages are named after this number, which must not come twice.
    ok = file:write_file(filename:join(Directory, "rabbit_serial"),
                         io_lib:format("~p.~n", [erlang:system_time(second)])),
    case rabbit_hot_backup_text_term:read(os:getenv("RABBITMQ_FEATURE_FLAGS_FILE")) of
        {ok, Flags} when is_list(Flags) -> begin_anew(Directory, lists:member(khepri_db, Flags));
        _ -> begin_anew(Directory, false)
    end.

-spec begin_anew(file:filename(), Khepri :: boolean()) -> ok.
begin_anew(Directory, true) ->
    %% The coordinator of streams shares its Raft system with the metadata.
    Raft = filename:join([Directory, "coordination", os:getenv("RABBITMQ_NODENAME")]),
    _ = [forget_server(Raft, rabbit_stream_coordinator) || filelib:is_dir(Raft)],
    _ = spawn(fun() -> watch_khepri(?KHEPRI_PATIENCE) end),
    first_epochs(Directory);
begin_anew(Directory, false) ->
    In = fun(Name) -> filename:join(Directory, Name) end,
    ok = filelib:ensure_dir(filename:join(In(?OLD), "any")),
    [ok = file:rename(In(File), filename:join(In(?OLD), File))
     || File <- filelib:wildcard("*.{DAT,DCD,DCL,LOG,TMP}", Directory)],
    _ = [file:delete(In(File))
         || File <- ["cluster_nodes.config", "nodes_running_at_shutdown", "schema_version",
                     "force_load"]],
    %% Only the coordinator of streams has its log there.
    _ = file:del_dir_r(In("coordination")),
    first_epochs(Directory).

-spec watch_khepri(SecondsLeft :: non_neg_integer()) -> ok.
%% RabbitMQ waits for minutes for a Khepri server that cannot start. Ending the VM lets the program
%% go on without a boot.
watch_khepri(0) ->
    io:format(standard_error, "The metadata store Khepri does not start.~n", []),
    erlang:halt(1);
watch_khepri(SecondsLeft) ->
    timer:sleep(1000),
    case {rabbit_hot_backup_compat:is_booted(), is_khepri_stuck()} of
        {true, _} -> ok;
        {false, true} -> watch_khepri(SecondsLeft - 1);
        {false, false} -> watch_khepri(?KHEPRI_PATIENCE)
    end.

-spec is_khepri_stuck() -> boolean().
is_khepri_stuck() ->
    is_pid(whereis(ra_coordination_server_sup_sup))
        andalso (whereis(rabbitmq_metadata) =:= undefined
                 orelse [] =:= [Role || Row <- ets:lookup(ra_state, rabbitmq_metadata),
                                        Role <- [element(2, Row)],
                                        Role =:= leader orelse Role =:= recover]).

-spec forget_server(file:filename(), Name :: atom()) -> ok.
%% Ra skips the log entries of a server whose name is not registered.
forget_server(Raft, Name) ->
    {ok, Names} = dets:open_file(?MODULE, [{file, filename:join(Raft, "names.dets")}]),
    _ = [file:del_dir_r(filename:join(Raft, UId)) || {_, UId} <- dets:lookup(Names, Name)],
    ok = dets:delete(Names, Name),
    dets:close(Names).

-spec first_epochs(file:filename()) -> ok.
first_epochs(Directory) ->
    lists:foreach(fun(File) -> first_epoch(filename:join(Directory, File)) end,
                  filelib:wildcard("stream/*/*.index", Directory)).

-spec first_epoch(file:filename()) -> ok.
%% Resets a stream's epochs. A new coordinator counts them from 1, and a replica whose log has a
%% later epoch cannot lead. The epoch is stored in each index record and in its chunk.
first_epoch(Index) ->
    {ok, Records} = file:read_file(Index),
    Segment = filename:rootname(Index) ++ ".segment",
    Positions = case Records of
                    <<"OSII", _:32, Rest/binary>> ->
                        [Position || <<_:64, _:64, _:64, Position:32, _:8>> <= Rest];
                    _ -> []
                end,
    Size = filelib:file_size(Segment),
    ok = overwrite(Index, [{8 + 29 * N + 16, <<1:64>>}
                           || N <- lists:seq(0, length(Positions) - 1)]),
    overwrite(Segment, [{Position + 16, <<1:64>>} || Position <- Positions, Position + 48 =< Size]).

-spec overwrite(file:filename(), [{non_neg_integer(), binary()}]) -> ok.
overwrite(_, []) ->
    ok;
overwrite(File, Bytes) ->
    {ok, Device} = file:open(File, [read, write, raw, binary]),
    ok = file:pwrite(Device, Bytes),
    file:close(Device).

-spec recover_metadata() -> ok.
%% Fills the new metadata store. Runs once it has started, before the first vhost is recovered.
recover_metadata() ->
    Directory = os:getenv("RABBITMQ_MNESIA_DIR"),
    Old = filename:join(Directory, ?OLD),
    _ = [ok = import(Old) || filelib:is_dir(Old)],
    _ = file:del_dir_r(Old),
    Undeclared = undeclared_queues(),
    ok = add_vhosts(lists:usort([VHost || #{vhost := VHost} <- Undeclared]
                                ++ [amqqueue:get_vhost(Queue)
                                    || Queue <- rabbit_hot_backup_queue_compat:durable()])),
    ok = lists:foreach(fun add_queue/1, Undeclared),
    [ok = store_queue(alone(Queue))
     || Queue <- rabbit_hot_backup_queue_compat:durable(), is_stream(Queue)],
    _ = spawn(fun lead_streams/0),
    report(Undeclared).

-spec look_at_queues() -> ok.
%% Replaces recover_metadata/0 when nothing is salvaged: only reports the queues.
look_at_queues() ->
    report(undeclared_queues()).

-spec undeclared_queues() -> [found()].
%% The queues that have files but no metadata. RabbitMQ removes the files of such a classic queue.
undeclared_queues() ->
    {ok, Found} = file:read_file(beside_data("found_queues")),
    Queues = rabbit_hot_backup_queue_compat:durable(),
    Names = [rabbit_hot_backup_queue_compat:name(Queue) || Queue <- Queues],
    Streams = [unicode:characters_to_binary(maps:get(name, amqqueue:get_type_state(Queue)))
               || Queue <- Queues, is_stream(Queue)],
    Declared = sets:from_list(Names ++ Streams),
    [Queue || #{vhost := VHost, name := Name, stream := Stream} = Queue <- binary_to_term(Found),
              not sets:is_element({VHost, Name}, Declared),
              not sets:is_element(Stream, Declared)].

-spec report(Undeclared :: [found()]) -> ok.
report(Undeclared) ->
    Names = [{VHost, Name} || #{vhost := VHost, name := Name} <- Undeclared],
    Alone = rabbit_hot_backup_last_member:stand_alone(beside_data("shrinking_queues")),
    file:write_file(beside_data("revived_queues"), term_to_binary({Names, Alone})).

-spec beside_data(string()) -> file:filename().
%% A file that is exchanged with the program.
beside_data(Name) ->
    filename:join(filename:dirname(os:getenv("RABBITMQ_MNESIA_DIR")), Name).

%% ---- What the old files still have --------------------------------------------------------------

-spec import(file:filename()) -> ok.
import(Old) ->
    Tables = [Table || Table <- mnesia:system_info(tables), Table =/= schema,
                       mnesia:table_info(Table, storage_type) =/= ram_copies],
    lists:foreach(
      fun(Table) ->
              [write(Table, Record) || Record <- read_log(Old, atom_to_list(Table) ++ ".DCD")],
              [carry_out(Operation) || Operation <- read_log(Old, atom_to_list(Table) ++ ".DCL")]
      end, Tables),
    Commits = read_log(Old, "PREVIOUS.LOG") ++ read_log(Old, "LATEST.LOG"),
    lists:foreach(fun carry_out/1,
                  [Operation || Commit <- Commits, element(1, Commit) =:= commit,
                                {{Table, _}, _, _} = Operation <- element(5, Commit),
                                lists:member(Table, Tables)]).

-spec carry_out(term()) -> ok.
carry_out({{Table, _}, Records, write}) when is_list(Records) ->
    lists:foreach(fun(Record) -> write(Table, Record) end, Records);
carry_out({{Table, _}, Record, write}) ->
    write(Table, Record);
carry_out({{Table, Key}, _, delete}) ->
    mnesia:dirty_delete(Table, Key);
carry_out({{Table, _}, Record, delete_object}) ->
    mnesia:dirty_delete_object(Table, Record);
carry_out(_) ->
    ok.

-spec write(atom(), term()) -> ok.
write(Table, Record) ->
    Pattern = mnesia:table_info(Table, wild_pattern),
    case is_tuple(Record) andalso tuple_size(Record) =:= tuple_size(Pattern)
        andalso element(1, Record) =:= element(1, Pattern) of
        true -> mnesia:dirty_write(Table, Record);
        false -> ok
    end.

-spec read_log(file:filename(), string()) -> [term()].
%% With this header, of a log that was not closed, Erlang looks for entries from byte to byte.
read_log(Old, Name) ->
    File = filename:join(Old, Name),
    case filelib:is_regular(File) of
        true ->
            {ok, Device} = file:open(File, [read, write, raw, binary]),
            ok = file:pwrite(Device, 0, <<1, 2, 3, 4, 6, 7, 8, 9>>),
            ok = file:close(Device),
            case disk_log:open([{name, ?MODULE}, {file, File}, {repair, true}, {quiet, true}]) of
                {error, _} ->
                    [];
                _ ->
                    Terms = chunks(disk_log:chunk(?MODULE, start)),
                    _ = disk_log:close(?MODULE),
                    [Term || Term <- Terms, is_tuple(Term), element(1, Term) =/= log_header]
            end;
        false ->
            []
    end.

-spec chunks(term()) -> [term()].
chunks({Next, Terms}) when is_list(Terms) -> Terms ++ chunks(disk_log:chunk(?MODULE, Next));
chunks({Next, Terms, _}) when is_list(Terms) -> Terms ++ chunks(disk_log:chunk(?MODULE, Next));
chunks(_) -> [].

%% ---- What only other files know -----------------------------------------------------------------

-spec queue_record(rabbit_types:r(queue), found()) -> amqqueue:amqqueue().
queue_record(Resource, #{type := classic, vhost := VHost, max_priority := Priority,
                         index_version := Version}) ->
    Arguments = [{<<"x-max-priority">>, long, Priority} || Priority =/= none]
        ++ [{<<"x-queue-version">>, long, 2} || Version =:= 2],
    Gone = spawn(fun() -> ok end),
    amqqueue:new(Resource, Gone, true, false, none, Arguments, VHost, #{}, rabbit_classic_queue);
queue_record(Resource, #{type := quorum, vhost := VHost, server := Server, members := Members}) ->
    Queue = amqqueue:new(Resource, {binary_to_atom(Server, utf8), node()}, true, false, none,
                         [{<<"x-queue-type">>, longstr, <<"quorum">>}], VHost, #{},
                         rabbit_quorum_queue),
    Nodes = lists:usort([node() | [binary_to_atom(Node, utf8) || Node <- Members]]),
    amqqueue:set_type_state(Queue, #{nodes => Nodes});
queue_record(Resource, #{type := stream, vhost := VHost, stream := Stream}) ->
    Queue = amqqueue:new(Resource, none, true, false, none,
                         [{<<"x-queue-type">>, longstr, <<"stream">>}], VHost, #{},
                         rabbit_stream_queue),
    Formatter = {rabbit_stream_queue, format_osiris_event, [Resource]},
    amqqueue:set_type_state(Queue, #{name => binary_to_list(Stream), reference => Resource,
                                     epoch => 1, leader_node => node(), nodes => [node()],
                                     replica_nodes => [], retention => [],
                                     event_formatter => Formatter}).

-spec lead_streams() -> ok.
%% Starts the streams from this node's replicas alone, once the node has booted.
lead_streams() ->
    case rabbit_hot_backup_compat:is_booted() of
        true ->
            _ = [rabbit_stream_coordinator:new_stream(Queue, node())
                 || Queue <- rabbit_hot_backup_queue_compat:durable(), is_stream(Queue)],
            ok;
        false ->
            timer:sleep(100),
            lead_streams()
    end.

-spec is_stream(amqqueue:amqqueue()) -> boolean().
is_stream(Queue) ->
    amqqueue:get_type(Queue) =:= rabbit_stream_queue.

-spec alone(amqqueue:amqqueue()) -> amqqueue:amqqueue().
alone(Queue) ->
    State = amqqueue:get_type_state(Queue),
    amqqueue:set_type_state(Queue, State#{epoch => 1, leader_node => node(), nodes => [node()],
                                          replica_nodes => []}).

-spec add_queue(found()) -> ok.
add_queue(#{vhost := VHost, name := Name} = Found) ->
    Resource = rabbit_misc:r(VHost, queue, Name),
    rabbit_hot_backup_compat:log(warning, "salvaged by its files: ~ts", [rabbit_misc:rs(Resource)]),
    store_queue(queue_record(Resource, Found)).

-spec store_queue(amqqueue:amqqueue()) -> ok.
store_queue(Queue) ->
    case rabbit_hot_backup_compat:metadata_store() of
        mnesia -> mnesia:dirty_write(rabbit_durable_queue, Queue);
        khepri -> rabbit_db_queue:set(Queue)
    end.

-spec add_vhosts([binary()]) -> ok.
%% Adds the vhosts with their default exchanges.
add_vhosts(Names) ->
    Metadata = #{description => <<>>, tags => []},
    _ = [case rabbit_hot_backup_compat:metadata_store() of
             mnesia -> mnesia:dirty_write(rabbit_vhost, vhost:new(Name, [], Metadata));
             %% What is left of a vhost's contents has created its tree node, without the record.
             khepri -> ok = rabbit_khepri:put(rabbit_db_vhost:khepri_vhost_path(Name),
                                              vhost:new(Name, [], Metadata))
         end || Name <- Names -- rabbit_vhost:list_names()],
    _ = [rabbit_exchange:declare(Exchange, Type, true, false, Internal, [], <<"rmq-internal">>)
     || VHost <- rabbit_vhost:list_names(),
        {Name, Type, Internal} <- [{<<>>, direct, false}, {<<"amq.direct">>, direct, false},
                                   {<<"amq.topic">>, topic, false},
                                   {<<"amq.match">>, headers, false},
                                   {<<"amq.headers">>, headers, false},
                                   {<<"amq.fanout">>, fanout, false},
                                   {<<"amq.rabbitmq.trace">>, topic, true}],
        Exchange <- [rabbit_misc:r(VHost, exchange, Name)],
        not has_exchange(Exchange)],
    ok.

-spec has_exchange(rabbit_types:r(exchange)) -> boolean().
has_exchange(Exchange) ->
    case rabbit_hot_backup_compat:metadata_store() of
        mnesia -> mnesia:dirty_read(rabbit_durable_exchange, Exchange) =/= [];
        khepri -> rabbit_exchange:lookup(Exchange) =/= {error, not_found}
    end.
