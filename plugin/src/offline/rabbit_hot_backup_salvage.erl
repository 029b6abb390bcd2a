%% Salvage: starts RabbitMQ on the remains of a damaged node, in a sandbox only
%% (`create --salvage`).
%%
%% RabbitMQ gets a new metadata store, because Mnesia stops at a damaged file or silently starts
%% empty. The store receives all records still readable in the old files, then those that only the
%% files of queues and virtual hosts reveal: a queue whose files exist is recovered, whatever
%% happened to the metadata. With Khepri the metadata is in a Raft log, which Ra reads as far as it
%% can.
-module(rabbit_hot_backup_salvage).

-export([prepare/1, recover_metadata/0, look_at_queues/0]).

-define(OLD, "old_metadata~").

%% A queue by its files, and how to make its record.
-type found() :: {Name :: rabbit_types:r(queue), fun(() -> amqqueue:amqqueue())}.

-spec prepare(file:filename()) -> ok.
%% Before RabbitMQ is started.
prepare(Directory) ->
    In = fun(Name) -> filename:join(Directory, Name) end,
    %% Messages are named after this number, which must not come twice.
    ok = write_term(In("rabbit_serial"), erlang:system_time(second)),
    ok = ensure_vhost_settings(In("msg_stores/vhosts")),
    %% Ra begins none of its servers when one of its logs is no log.
    _ = [file:delete(In(File))
         || File <- filelib:wildcard("{quorum,coordination}/*/*.wal", Directory),
            first_bytes(In(File), 4) =/= {ok, <<"RAWA">>}],
    [ok = forget_applied(In(File))
     || File <- filelib:wildcard("{quorum,coordination}/*/meta.dets", Directory)],
    case rabbit_hot_backup_text_term:read(os:getenv("RABBITMQ_FEATURE_FLAGS_FILE")) of
        {ok, Flags} when is_list(Flags) -> begin_anew(Directory, lists:member(khepri_db, Flags));
        _ -> begin_anew(Directory, false)
    end.

-spec begin_anew(file:filename(), Khepri :: boolean()) -> ok.
begin_anew(Directory, true) ->
    %% The coordinator of streams shares its Raft system with the metadata.
    Raft = filename:join([Directory, "coordination", os:getenv("RABBITMQ_NODENAME")]),
    _ = [forget_server(Raft, rabbit_stream_coordinator) || filelib:is_dir(Raft)],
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

-spec forget_server(file:filename(), Name :: atom()) -> ok.
%% Ra passes over what its log has of a server without a name.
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
%% A coordinator that begins anew counts the leaders of a stream from one on, and none may lead whose
%% log has a later one. The number is in each record of an index, and in the chunk that it is of.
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

-spec forget_applied(file:filename()) -> ok.
%% How far a server had come may be further than its log goes now, and it would not start. What the
%% log has is applied again.
forget_applied(File) ->
    {ok, Table} = dets:open_file(?MODULE, [{file, File}]),
    Rows = dets:match_object(Table, '_'),
    ok = dets:insert(Table, [{UId, Term, Vote, 0} || {UId, Term, Vote, _} <- Rows]),
    dets:close(Table).

-spec first_bytes(file:filename(), pos_integer()) -> {ok, binary()} | eof | {error, term()}.
first_bytes(File, Count) ->
    {ok, Device} = file:open(File, [read, raw, binary]),
    Read = file:read(Device, Count),
    ok = file:close(Device),
    Read.

-spec ensure_vhost_settings(file:filename()) -> ok.
%% How many messages a file of a queue's index has is said once for each virtual host. All that were
%% made since 3.8.17 have the same.
ensure_vhost_settings(Directory) ->
    Files = [filename:join([Directory, VHost, ".config"])
             || VHost <- filelib:wildcard("*", Directory)],
    Read = [{File, rabbit_hot_backup_text_term:read(File)} || File <- Files],
    Known = [Setting || {_, {ok, {segment_entry_count, _} = Setting}} <- Read],
    Likely = hd(Known ++ [{segment_entry_count, 2048}]),
    lists:foreach(fun({_, {ok, {segment_entry_count, _}}}) -> ok;
                     ({File, _}) -> ok = write_term(File, Likely)
                  end, Read).

-spec write_term(file:filename(), term()) -> ok.
write_term(File, Term) ->
    file:write_file(File, io_lib:format("~p.~n", [Term])).

-spec recover_metadata() -> ok.
%% Once the new store runs, and before the first virtual host is recovered.
recover_metadata() ->
    Directory = os:getenv("RABBITMQ_MNESIA_DIR"),
    Old = filename:join(Directory, ?OLD),
    _ = [ok = import(Old) || filelib:is_dir(Old)],
    _ = file:del_dir_r(Old),
    Classic = classic_queues(Directory),
    Quorum = quorum_queues(Directory),
    ok = add_vhosts(lists:usort([VHost || {{resource, VHost, _, _}, _} <- Classic ++ Quorum])),
    Streams = streams(Directory),
    Unknown = {unknown(Classic ++ Streams), unknown(Quorum)},
    ok = lists:foreach(fun add_queue/1, missing(Classic ++ Quorum ++ Streams)),
    [ok = store_queue(alone(Queue))
     || Queue <- rabbit_hot_backup_queue_compat:durable(), is_stream(Queue)],
    _ = spawn(fun lead_streams/0),
    report(Directory, Unknown).

-spec look_at_queues() -> ok.
%% The same where nothing is to be salvaged.
look_at_queues() ->
    Directory = os:getenv("RABBITMQ_MNESIA_DIR"),
    report(Directory, {unknown(classic_queues(Directory) ++ streams(Directory)),
                       unknown(quorum_queues(Directory))}).

-spec unknown([found()]) -> [rabbit_hot_backup_compat:queue()].
%% Those that are not in the metadata. RabbitMQ removes the files of such a classic queue.
unknown(Queues) ->
    [{VHost, Name} || {{resource, VHost, _, Name}, _} <- missing(Queues)].

-spec missing([found()]) -> [found()].
missing(Queues) ->
    Known = [amqqueue:get_name(Queue) || Queue <- rabbit_hot_backup_queue_compat:durable()],
    maps:to_list(maps:without(Known, maps:from_list(Queues))).

-spec report(file:filename(), Unknown :: {ClassicAndStreams, Quorum}) -> ok
              when ClassicAndStreams :: [rabbit_hot_backup_compat:queue()],
                   Quorum :: [rabbit_hot_backup_compat:queue()].
%% Tells our own program, by a file beside the data directory.
report(Directory, {ClassicAndStreams, Quorum}) ->
    Alone = rabbit_hot_backup_last_member:stand_alone(),
    file:write_file(filename:join(filename:dirname(Directory), "queues_found"),
                    term_to_binary({ClassicAndStreams, Quorum, Alone})).

%% ---- What the old files still have ---------------------------------------------------------------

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

%% ---- What only other files know ------------------------------------------------------------------

-spec classic_queues(file:filename()) -> [found()].
classic_queues(Directory) ->
    Files = filelib:wildcard("msg_stores/vhosts/*/queues/*/.queue_name", Directory),
    Read = lists:append([classic_queue(filename:join(Directory, File)) || File <- Files]),
    %% Of one with priorities there are several.
    Arguments = lists:foldl(fun({Queue, Each}, All) ->
                                    maps:update_with(Queue, fun(Other) -> max(Each, Other) end,
                                                     Each, All)
                            end, #{}, Read),
    Gone = spawn(fun() -> ok end),
    [{Resource, fun() -> amqqueue:new(Resource, Gone, true, false, none, Each, VHost, #{},
                                      rabbit_classic_queue)
                end}
     || {{resource, VHost, _, _} = Resource, Each} <- maps:to_list(Arguments)].

-spec classic_queue(file:filename()) -> [{rabbit_types:r(queue), Arguments :: [tuple()]}].
classic_queue(File) ->
    {ok, Text} = file:read_file(File),
    case re:run(Text, "\\AVHOST: (.*)\nQUEUE: (.*?)(\nINDEX: v2)?\n?\\z",
                [dotall, {capture, all_but_first, binary}]) of
        {match, [VHost, Written | Index]} ->
            Version = [{<<"x-queue-version">>, long, 2} || _ <- Index],
            %% rabbit_priority_queue has a queue for each priority, named with it.
            Size = byte_size(Written) - 2,
            {Name, Priority} = case Written of
                                   <<Of:Size/binary, 0, Most>> ->
                                       {Of, [{<<"x-max-priority">>, byte, max(Most, 1)}]};
                                   _ ->
                                       {Written, []}
                               end,
            [{rabbit_misc:r(VHost, queue, Name), Priority ++ Version}];
        nomatch ->
            []
    end.

-spec quorum_queues(file:filename()) -> [found()].
quorum_queues(Directory) ->
    Raft = filename:join([Directory, "quorum", node()]),
    Read = [rabbit_hot_backup_text_term:read(filename:join(Raft, File))
            || File <- filelib:wildcard("*/config", Raft)],
    [{Resource, fun() -> quorum_queue(Resource, Server, Members) end}
     || {ok, #{id := {Server, _}, initial_members := Members,
               machine := {module, _, #{queue_resource := Resource}}}} <- Read].

-spec quorum_queue(rabbit_types:r(queue), atom(), [{atom(), node()}]) -> amqqueue:amqqueue().
quorum_queue({resource, VHost, queue, _} = Resource, Server, Members) ->
    Queue = amqqueue:new(Resource, {Server, node()}, true, false, none,
                         [{<<"x-queue-type">>, longstr, <<"quorum">>}], VHost, #{},
                         rabbit_quorum_queue),
    amqqueue:set_type_state(Queue, #{nodes => [Node || {_, Node} <- Members]}).

-spec streams(file:filename()) -> [found()].
%% The directory of a stream has the names of its virtual host and itself, with `_` for what has no
%% place in the name of a file, and the time at which it was declared.
streams(Directory) ->
    Known = [maps:get(name, amqqueue:get_type_state(Queue), none)
             || Queue <- rabbit_hot_backup_queue_compat:durable(),
                is_map(amqqueue:get_type_state(Queue))],
    VHosts = rabbit_vhost:list_names(),
    [{Resource, fun() -> stream(Resource, Stream) end}
     || Stream <- filelib:wildcard("*", filename:join(Directory, "stream")),
        not lists:member(Stream, Known),
        {match, [Name]} <- [re:run(Stream, "\\A(.*)_[0-9]+\\z", [{capture, [1], list}])],
        Resource <- lists:sublist([rabbit_misc:r(VHost, queue, list_to_binary(Rest))
                                   || VHost <- VHosts,
                                      Rest <- [string:prefix(Name, in_file_name(VHost) ++ "_")],
                                      Rest =/= nomatch], 1)].

-spec in_file_name(binary()) -> string().
in_file_name(VHost) ->
    osiris_util:to_base64uri(binary_to_list(VHost)).

-spec stream(rabbit_types:r(queue), string()) -> amqqueue:amqqueue().
stream({resource, VHost, queue, _} = Resource, Stream) ->
    Queue = amqqueue:new(Resource, none, true, false, none,
                         [{<<"x-queue-type">>, longstr, <<"stream">>}], VHost, #{},
                         rabbit_stream_queue),
    amqqueue:set_type_state(Queue, #{name => Stream, reference => Resource, epoch => 1,
                                     leader_node => node(), nodes => [node()],
                                     replica_nodes => [], retention => [],
                                     event_formatter => {rabbit_stream_queue, format_osiris_event,
                                                         [Resource]}}).

-spec lead_streams() -> ok.
%% From this node's replicas alone, as soon as streams can be led.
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
add_queue({Resource, New}) ->
    rabbit_hot_backup_compat:log(warning, "salvaged by its files: ~ts", [rabbit_misc:rs(Resource)]),
    store_queue(New()).

-spec store_queue(amqqueue:amqqueue()) -> ok.
store_queue(Queue) ->
    case rabbit_hot_backup_compat:metadata_store() of
        mnesia -> mnesia:dirty_write(rabbit_durable_queue, Queue);
        khepri -> rabbit_db_queue:set(Queue)
    end.

-spec add_vhosts([binary()]) -> ok.
%% With the exchanges that each has from the beginning.
add_vhosts(Names) ->
    Metadata = #{description => <<>>, tags => []},
    _ = [case rabbit_hot_backup_compat:metadata_store() of
             mnesia -> mnesia:dirty_write(rabbit_vhost, vhost:new(Name, [], Metadata));
             khepri -> rabbit_db_vhost:create_or_get(Name, [], Metadata)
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
