%% Compatibility layer: hides the differences between RabbitMQ releases, one function for each.
%%
%% The only other modules of the plugin that call RabbitMQ are rabbit_hot_backup_declaration
%% (imports definitions), rabbit_hot_backup_delivery_compat (delivers messages to queues),
%% rabbit_hot_backup_consumer_compat (consumes from the queues of a standby),
%% rabbit_hot_backup_classic_compat (flushes and reads classic queues),
%% rabbit_hot_backup_log_compat (serves the message log),
%% rabbit_hot_backup_discard_compat (reads the limits of classic queues),
%% rabbit_hot_backup_guard (reaches its processes),
%% rabbit_hot_backup_dead_letter_compat (follows dead letters),
%% rabbit_hot_backup_flow_compat (reads the counters of queues),
%% rabbit_hot_backup_queue_compat (queries queue contents), rabbit_hot_backup_khepri (the newer
%% metadata store) and rabbit_hot_backup_sandbox (boots another broker). The functions called here
%% exist from 3.8 to 4.3 unless a comment says otherwise.
-module(rabbit_hot_backup_compat).

-include_lib("kernel/include/logger.hrl").

-include_lib("kernel/include/file.hrl").

-export([log/3, notify/2, has/3, backup_level/0, set_backup_level/1, remember/2]).
-export([rabbitmq_version/0, cluster_name/0, data_dir/0, data_dir_inode/0, plugins/0, plugin_version/0]).
-export([set_plugin_stopping/1, is_plugin_stopping/0, is_plugin_enabled/0]).
-export([variables/0, limits_variable/0, data_dir_variable/0]).
-export([is_booted/0, disk_free_limit/0, limits/0, memory_headroom/0, write_ahead_logs/0]).
-export([metadata_store/0, store_fingerprint/0, is_first_boot/0, boot_count/0, imports_definitions_at_boot/0]).
-export([members/0, running/0, is_disc_node/0, federation_name/0]).
-export([configuration_files/0, directories/0, node_files/0, path/1]).
-export([ra_directories/0, stream_offsets/0, stream_replicas/0]).
-export([dirty_writers/0, retained_messages/0]).
-export([policy_keys/0, is_locator_refused/0]).
-export([decode_json/1, encode_json/1]).
-export([global_parameter/1, set_global_parameter/3, await_metadata/0]).
-export([boot/0, client_counters/0]).

-export_type([configuration_file/0, place/0, queue/0, store_fingerprint/0]).

-type configuration_file() :: {Role :: binary(), Path :: file:filename_all()}.
-type place() :: #{role := binary(), path := binary()}.
-type store_fingerprint() :: {mnesia | khepri, term()}.
-type queue() :: {VHost :: binary(), Name :: binary()}.

-spec log(logger:level(), io:format(), [term()]) -> ok.
%% Into the broker's own log. 3.8 logs with lager. Its bridge from `logger` crashes on a report of an
%% unknown form, from any process, and is then removed for good.
log(Level, Format, Arguments) ->
    Prefixed = "Hot backup: " ++ Format,
    case whereis(rabbit_log_lager_event) of
        undefined -> ?LOG(Level, Prefixed, Arguments, #{domain => [rabbitmq, hot_backup]});
        _ -> _ = rabbit_log:log(default, Level, Prefixed, Arguments), ok
    end.

-spec backup_level() -> logger:level().
%% Of what is said while a backup is made and goes as it should: `debug` while it is one of those that
%% the schedule makes, perhaps each minute.
backup_level() ->
    application:get_env(rabbitmq_hot_backup, backup_level, info).

-spec set_backup_level(logger:level()) -> ok.
set_backup_level(Level) ->
    remember(backup_level, Level).

-spec remember(atom(), term()) -> ok.
%% Keeps a job's result in the application's environment, unless the VM is stopping meanwhile. A
%% call that meets the beginning of a stop gets no answer during the last backup.
remember(Key, Value) ->
    try
        _ = [application:set_env(rabbitmq_hot_backup, Key, Value, [{timeout, 2000}])
             || not is_plugin_stopping()],
        ok
    catch
        exit:terminating -> ok;
        exit:{timeout, _} -> ok
    end.

-spec set_plugin_stopping(boolean()) -> ok.
set_plugin_stopping(true) ->
    persistent_term:put({?MODULE, stopping}, true);
set_plugin_stopping(false) ->
    _ = persistent_term:erase({?MODULE, stopping}),
    ok.

-spec is_plugin_stopping() -> boolean().
%% The application controller then waits for the plugin, and answers no call.
is_plugin_stopping() ->
    persistent_term:get({?MODULE, stopping}, false).

-spec is_plugin_enabled() -> boolean().
%% `rabbitmq-plugins disable` changes the file first, so this tells it from a stop of the node.
is_plugin_enabled() ->
    {ok, File} = application:get_env(rabbit, enabled_plugins_file),
    lists:member(rabbitmq_hot_backup, rabbit_plugins:read_enabled(File)).

-spec notify(Event :: atom(), [{atom(), term()}]) -> ok.
%% To the broker's event handlers, if this VM is a broker.
notify(Event, Properties) ->
    case has(rabbit_event, notify, 2) of
        true -> rabbit_event:notify(Event, Properties);
        false -> ok
    end.

-spec rabbitmq_version() -> binary().
rabbitmq_version() ->
    version_of(rabbit).

-spec plugin_version() -> binary().
plugin_version() ->
    version_of(rabbitmq_hot_backup).

-spec version_of(atom()) -> binary().
version_of(Application) ->
    case application:get_key(Application, vsn) of
        {ok, Version} -> unicode:characters_to_binary(Version);
        undefined -> <<"unknown">>
    end.

-spec cluster_name() -> binary().
%% The node's name when the metadata store does not answer: a name must not fail a backup. Each node
%% calls a cluster that has no name after itself; its backups need the same name whichever node
%% makes them.
cluster_name() ->
    try
        case members() of
            [First, _ | _] ->
                case rabbit_runtime_parameters:value_global(cluster_name) of
                    not_found -> atom_to_binary(First);
                    Name -> unicode:characters_to_binary([Name])
                end;
            [_] ->
                unicode:characters_to_binary([rabbit_nodes:cluster_name()])
        end
    catch
        _:_ -> atom_to_binary(node())
    end.

-spec federation_name() -> binary().
%% What this node's federation links call the cluster in the names of their upstream queues. Empty
%% if it runs none. It differs from cluster_name/0 if the cluster has no name.
federation_name() ->
    try
        case ets:info(rabbit_federation_status, size) of
            Links when is_integer(Links), Links > 0 ->
                unicode:characters_to_binary([rabbit_nodes:cluster_name()]);
            _ ->
                <<>>
        end
    catch
        _:_ -> <<>>
    end.

-spec is_booted() -> boolean().
%% Whether the node serves: plugins are started before it does. In an Erlang VM without RabbitMQ,
%% where the plugin is tested, never.
is_booted() ->
    has(rabbit, is_running, 0) andalso rabbit:is_running().

-spec disk_free_limit() -> non_neg_integer().
%% Bytes; with less on the data directory's disk RabbitMQ blocks its publishers. 0 when it does not
%% look.
disk_free_limit() ->
    try rabbit_disk_monitor:get_disk_free_limit() of
        Limit when is_integer(Limit), Limit > 0 -> Limit;
        _ -> 0
    catch
        exit:_ -> 0
    end.

-spec limits() -> binary().
%% What the program has to leave to the node, a line each: `disk_free_limit`, the bytes that it may
%% still allocate below its memory high watermark, its directories, and its write-ahead logs.
limits() ->
    Lines = [integer_to_binary(disk_free_limit()), integer_to_binary(memory_headroom()), data_dir()
            | [Path || #{path := Path} <- directories()]],
    Logs = [["wal ", integer_to_list(Size), " ", Directory]
            || {Size, Directory} <- write_ahead_logs()],
    iolist_to_binary(lists:join("\n", Lines ++ Logs)).

-spec write_ahead_logs() -> [{RolloverSize :: pos_integer(), Directory :: binary()}].
%% The log of the quorum queues, if this node has a member of one.
write_ahead_logs() ->
    case quorum_system() of
        #{data_dir := Data, names := #{directory := Members}} = System ->
            case ets:info(Members, size) of
                Count when is_integer(Count), Count > 0 ->
                    Size = maps:get(wal_max_size_bytes, System, 512 * 1024 * 1024),
                    Directory = maps:get(wal_data_dir, System, Data),
                    [{Size, path(filename:absname(Directory))}];
                _ ->
                    []
            end;
        _ ->
            []
    end.

-spec quorum_system() -> map() | undefined.
%% Ra's configuration for quorum queues. Before 3.9 there are no Ra systems.
quorum_system() ->
    case erlang:function_exported(ra_system, fetch, 1) of
        true ->
            ra_system:fetch(quorum_queues);
        false ->
            maps:from_list([{names, #{directory => ra_directory}} | application:get_all_env(ra)])
    end.

-spec memory_headroom() -> non_neg_integer().
memory_headroom() ->
    try vm_memory_monitor:get_memory_use(bytes) of
        {Used, Limit} when is_number(Used), is_number(Limit) -> max(0, trunc(Limit - Used));
        _ -> 0
    catch
        exit:_ -> 0;
        %% RabbitMQ may run a command to find out, which fails on a node without descriptors.
        error:_ -> 0
    end.

-spec data_dir_inode() -> non_neg_integer().
%% 0 if it cannot be read.
data_dir_inode() ->
    case file:read_file_info(data_dir()) of
        {ok, #file_info{inode = Inode}} -> Inode;
        {error, _} -> 0
    end.

-spec data_dir() -> binary().
%% rabbit:data_dir/0 is there from 3.11; before that the data directory is Mnesia's.
data_dir() ->
    Directory = case has(rabbit, data_dir, 0) of
                    true -> rabbit:data_dir();
                    false -> mnesia:system_info(directory)
                end,
    path(Directory).

-spec variables() -> [{Name :: string(), Value :: string()}].
%% Where RabbitMQ and its nodes' data directories are, as its own scripts name that in their
%% environment: for a program that boots another one. A VM in which RabbitMQ is not loaded has none.
variables() ->
    case application:get_key(rabbit, vsn) of
        undefined -> [];
        {ok, _} ->
            Places = [{"RABBITMQ_HOME", home(filename:dirname(code:lib_dir(rabbit)))},
                      {"RABBITMQ_MNESIA_BASE", filename:dirname(data_dir())},
                      {"RABBITMQ_NODENAME", atom_to_list(node())}],
            [{Name, Text} || {Name, Place} <- Places,
                             Text <- [unicode:characters_to_list(Place)], is_list(Text)]
    end.

-spec limits_variable() -> [{Name :: string(), Value :: string()}].
%% limits/0 for a program. Unlike variables/0, it changes all the time.
limits_variable() ->
    [{"HOT_BACKUP_NODE_LIMITS", Text} || {ok, _} <- [application:get_key(rabbit, vsn)],
                                         Text <- [unicode:characters_to_list(limits())],
                                         is_list(Text)].

-spec data_dir_variable() -> [{Name :: string(), Value :: string()}].
%% Tells the background process which directory to lock against restores.
data_dir_variable() ->
    case application:get_key(rabbit, vsn) of
        undefined ->
            [];
        {ok, _} ->
            case unicode:characters_to_list(data_dir(), file:native_name_encoding()) of
                Path when is_list(Path) -> [{"HOT_BACKUP_DATA_DIR", Path}];
                _ -> []
            end
    end.

-spec home(Plugins :: file:filename()) -> file:filename().
%% Up to 3.8 plugins are archives, and `rabbit` is one of them.
home(Plugins) ->
    case filename:extension(Plugins) of
        ".ez" -> home(filename:dirname(Plugins));
        _ -> filename:dirname(Plugins)
    end.

-spec directories() -> [place()].
%% Where the node keeps quorum queues and streams: by default in the data directory. Ra may write
%% its log elsewhere than the rest.
directories() ->
    Quorum = directory(<<"quorum">>, ra, data_dir),
    Log = directory(<<"quorum_wal">>, ra, wal_data_dir),
    Quorum ++ [Place || #{path := Path} = Place <- Log, Path =/= path_of(Quorum)]
        ++ directory(<<"stream">>, osiris, data_dir).

-spec directory(Role :: binary(), Application :: atom(), Setting :: atom()) -> [place()].
directory(Role, Application, Setting) ->
    case application:get_env(Application, Setting) of
        %% The cluster operator's example for multiple disks uses an atom.
        {ok, Path} when is_list(Path); is_binary(Path); is_atom(Path), Path =/= undefined ->
            [#{role => Role, path => path(filename:absname(Path))}];
        _ ->
            []
    end.

-spec path_of([place()]) -> binary() | none.
path_of([#{path := Path}]) -> Path;
path_of([]) -> none.

-spec node_files() -> [place()].
%% Single files that belong to the node's state and are not in its data directory.
node_files() ->
    Flags = case has(rabbit_feature_flags, enabled_feature_flags_list_file, 0) of
                true -> rabbit_feature_flags:enabled_feature_flags_list_file();
                false -> application:get_env(rabbit, feature_flags_file, undefined)
            end,
    [#{role => <<"feature_flags">>, path => path(filename:absname(Flags))}
     || Flags =/= undefined, filelib:is_regular(Flags)].

-spec ra_directories() -> [{ets:tab(), dets:tab_name()}].
%% The tables in which Ra has the names of its servers: the one in memory, and the one on disc.
%% Ra 2 (RabbitMQ 3.9) knows several systems, each with tables of its own.
ra_directories() ->
    Tables = case has(ra_system, fetch, 1) of
                 true ->
                     [{Table, File}
                      || System <- [quorum_queues, coordination],
                         #{names := #{directory := Table, directory_rev := File}}
                             <- [ra_system:fetch(System)]];
                 false ->
                     [{ra_directory, ra_directory_reverse}]
             end,
    [{Table, File} || {Table, File} <- Tables, ets:info(Table, size) =/= undefined].

-spec dirty_writers() -> [pid()].
%% Processes that change disc tables of Mnesia all the time without its locks: that of the plugin
%% rabbitmq_delayed_message_exchange, a gen_server.
dirty_writers() ->
    [Writer || Writer <- [whereis(rabbit_delayed_message)], is_pid(Writer)].

-spec retained_messages() -> [dets:tab_name()].
%% The open tables of MQTT's retained messages, which up to 4.3 are in memory. The plugin
%% rabbitmq_mqtt names them so in all releases.
retained_messages() ->
    [Table || Table <- dets:all(), is_atom(Table),
              lists:prefix("rabbit_mqtt_retained_", atom_to_list(Table))].

-spec stream_offsets() -> #{queue() => {First :: non_neg_integer(), Last :: non_neg_integer()}}.
%% Of the streams that have a replica on this node and something in it.
stream_offsets() ->
    maps:filter(fun(_, {First, Last}) -> First >= 0 andalso Last >= First end, stream_replicas()).

-spec stream_replicas() -> #{queue() => {First :: integer(), Last :: integer()}}.
%% The streams that have a replica running on this node, and its offsets: the first is greater than
%% the last, or one of them negative, where nothing is in it. Their counters are named after the
%% queue from RabbitMQ 3.9.
stream_replicas() ->
    Counters = case has(osiris_counters, overview, 0) of
                   true -> osiris_counters:overview();
                   false -> #{}
               end,
    maps:from_list([{{VHost, Name}, {First, Last}}
                    || {{Role, {resource, VHost, queue, Name}},
                        #{first_offset := First, offset := Last}} <- maps:to_list(Counters),
                       Role =:= osiris_writer orelse Role =:= osiris_replica]).

-spec path(file:filename_all()) -> binary().
%% As UTF-8. The bytes of a name that the VM could not read as text are kept as they are.
path(Path) when is_binary(Path) ->
    Path;
path(Path) ->
    unicode:characters_to_binary(Path).

-spec plugins() -> [#{name := binary(), version := binary()}].
%% The running applications that are built upon RabbitMQ. This is what makes a plugin of an
%% application; rabbit_plugins would read the whole plugins directory to say the same.
plugins() ->
    Applications = case is_plugin_stopping() of
                       true -> application:loaded_applications();
                       false -> application:which_applications()
                   end,
    lists:sort([#{name => atom_to_binary(Application),
                  version => unicode:characters_to_binary(Version)}
                || {Application, _, Version} <- Applications, is_plugin(Application)]).

-spec is_plugin(atom()) -> boolean().
is_plugin(Application) ->
    case application:get_key(Application, applications) of
        {ok, Dependencies} -> lists:member(rabbit, Dependencies);
        undefined -> false
    end.

-spec metadata_store() -> mnesia | khepri.
%% rabbit_khepri is there from 3.13, and loaded wherever Khepri runs. On older releases has/3 would
%% search the whole code path at each call.
metadata_store() ->
    case erlang:function_exported(rabbit_khepri, is_enabled, 0)
        andalso rabbit_khepri:is_enabled() of
        true -> khepri;
        false -> mnesia
    end.

-spec store_fingerprint() -> store_fingerprint() | none.
%% A value that is drawn when the metadata store is created, and that no definitions file has: the
%% cookie of Mnesia's schema without its node name, or the UID of Khepri's Ra server. None while the
%% store is down, and in a VM without RabbitMQ.
store_fingerprint() ->
    try
        case application:get_key(rabbit, vsn) =/= undefined andalso metadata_store() of
            false ->
                none;
            mnesia ->
                {Cookie, _Node} = mnesia:table_info(schema, cookie),
                {mnesia, Cookie};
            khepri ->
                <<Uid/binary>> = ra_directory:uid_of(coordination, rabbit_khepri:get_store_id()),
                {khepri, Uid}
        end
    catch
        _:_ -> none
    end.

-spec is_first_boot() -> boolean().
%% Whether the data directory was empty when RabbitMQ started.
is_first_boot() ->
    boot_count() =:= 1.

-spec boot_count() -> integer() | unknown.
%% How often RabbitMQ has started on this data directory. The migration to Khepri resets the count.
boot_count() ->
    case file:consult(<<(data_dir())/binary, "/rabbit_serial">>) of
        {ok, [Count]} when is_integer(Count) -> Count;
        {error, enoent} -> 0;
        _ -> unknown
    end.

-spec imports_definitions_at_boot() -> boolean().
%% The management plugin imports its file before any plugin starts.
imports_definitions_at_boot() ->
    lists:any(fun({Application, Setting}) ->
                      not lists:member(application:get_env(Application, Setting, none), [none, []])
              end, [{rabbit, load_definitions}, {rabbit, definitions},
                    {rabbitmq_management, load_definitions}]).

-spec members() -> [node()].
%% All nodes of the cluster, whether they run or not: of a node by itself only that.
%% rabbit_nodes:list_members/0 is there from 3.13; before, the cluster is Mnesia's. Only this node
%% when the metadata store does not say: it must not fail a backup of this node.
members() ->
    try
        case has(rabbit_nodes, list_members, 0) of
            true -> lists:usort([node() | rabbit_nodes:list_members()]);
            false -> lists:usort([node() | mnesia_nodes(db_nodes)])
        end
    catch
        _:_ -> [node()]
    end.

-spec running() -> [node()].
%% Those that serve, as far as this node sees.
running() ->
    case has(rabbit_nodes, list_running, 0) of
        true -> lists:usort([node() | rabbit_nodes:list_running()]);
        false -> lists:usort([node() | mnesia_nodes(running_db_nodes)])
    end.

-spec is_disc_node() -> boolean().
%% Of Mnesia's, which before 4.0 may keep everything in memory on some nodes.
is_disc_node() ->
    mnesia:system_info(use_dir).

-spec mnesia_nodes(db_nodes | running_db_nodes) -> [node()].
mnesia_nodes(Which) ->
    case mnesia:system_info(is_running) of
        yes -> mnesia:system_info(Which);
        _ -> []
    end.

-spec configuration_files() -> [configuration_file()].
%% The files that the node really read at its start, wherever its environment told it to look.
%% Those that it would have read if they were there are left out.
configuration_files() ->
    Context = rabbit_prelaunch:get_context(),
    State = case rabbit_prelaunch_conf:get_config_state() of
                undefined -> #{};
                Known -> Known
            end,
    Advanced = case State of
                   #{config_advanced_file := File} when File =/= undefined -> [File];
                   _ -> []
               end,
    Read = maps:get(config_files, State, []),
    Main = [{<<"rabbitmq.conf">>, File} || File <- Read, is_main(File, Context)],
    Fragments = [{fragment(File), File} || File <- Read, not is_main(File, Context)],
    Others = [{<<"enabled_plugins">>, maps:get(enabled_plugins_file, Context, undefined)},
              {<<"rabbitmq-env.conf">>, maps:get(conf_env_file, Context, undefined)}],
    Main ++ Fragments ++ [{<<"advanced.config">>, File} || File <- Advanced]
        ++ [{Role, File} || {Role, File} <- Others,
                            File =/= undefined, filelib:is_regular(File)].

-spec is_main(file:filename_all(), map()) -> boolean().
%% The environment may name it with or without its extension.
is_main(File, #{main_config_file := Main}) when Main =/= undefined ->
    File =:= Main orelse filename:rootname(File) =:= Main;
is_main(_, _) ->
    false.

-spec fragment(file:filename_all()) -> binary().
fragment(File) ->
    <<"conf.d/", (path(filename:basename(File)))/binary>>.

-spec policy_keys() -> [binary()].
%% What a policy may say on this node, by RabbitMQ and its plugins: one that says anything else is
%% refused.
policy_keys() ->
    Keys = [atom_to_binary(Key) || {Key, _} <- rabbit_registry:lookup_all(policy_validator)],
    case is_locator_refused() of
        true -> Keys -- [<<"queue-master-locator">>];
        false -> Keys
    end.

-spec is_locator_refused() -> boolean().
%% It can be permitted in the configuration of 4.3, which denies it by default. A denied feature is an
%% enabled flag; master_locator_permitted/0 would log that the feature is in use.
is_locator_refused() ->
    has(rabbit_queue_location, master_locator_permitted, 0)
        andalso rabbit_feature_flags:is_enabled(queue_master_locator).

-spec decode_json(binary()) -> term().
%% Objects become maps with binaries as keys. Fails with an error when it is no JSON.
decode_json(Json) ->
    rabbit_json:decode(Json).

-spec encode_json(term()) -> iodata().
%% Maps become objects and `null` the JSON value.
encode_json(Term) ->
    rabbit_json:encode(Term).

-spec global_parameter(atom()) -> {ok, term()} | none.
%% From a table of this node. None while there is no such table, as when the node boots, and in a VM
%% without RabbitMQ, where looking for the module would take long each time.
global_parameter(Name) ->
    try application:get_key(rabbit, vsn) =/= undefined
            andalso rabbit_runtime_parameters:value_global(Name) of
        None when None =:= false; None =:= not_found -> none;
        Value -> {ok, Value}
    catch
        _:_ -> none
    end.

-spec set_global_parameter(atom(), [{binary(), term()}], User :: binary()) -> ok | error.
%% An object, as RabbitMQ keeps it: a list of its members. Without any, the parameter is removed.
set_global_parameter(Name, Members, User) ->
    try
        case {Members, rabbit_runtime_parameters:value_global(Name)} of
            {[], not_found} -> ok;
            {[], _} -> ok = rabbit_runtime_parameters:clear_global(Name, User);
            {_, _} -> ok = rabbit_runtime_parameters:set_global(Name, Members, User)
        end
    catch
        Class:Reason ->
            log(warning, "the global parameter ~ts cannot be written: ~0tp", [Name, {Class, Reason}]),
            error
    end.

-spec await_metadata() -> ok.
%% Afterwards this node reads all that was committed on any node. Only Khepri's replicas lag.
await_metadata() ->
    case metadata_store() =:= khepri andalso has(rabbit_khepri, fence, 1) of
        true -> ok = rabbit_khepri:fence(20000);
        false -> ok
    end.

-spec boot() -> binary().
%% Differs after each start of RabbitMQ, also in the same VM.
boot() ->
    iolist_to_binary(io_lib:format("~w", [{node(), os:getpid(), erlang:system_info(creation),
                                           whereis(rabbit_sup)}])).

-spec client_counters() -> #{{published | delivered | consumers, Labels :: term()} => integer()}.
%% Since boot/0, for each protocol and queue type. From 3.10.
client_counters() ->
    maps:from_list([{{Key, Labels}, Value}
                    || {Labels, Counters} <- maps:to_list(rabbit_global_counters:overview()),
                       {Key, Name} <- [{published, messages_received_total},
                                       {delivered, messages_delivered_total},
                                       {consumers, consumers}],
                       #{Name := Value} <- [Counters]]).

-spec has(module(), atom(), arity()) -> boolean().
%% Whether this release has the function.
has(Module, Function, Arity) ->
    case code:ensure_loaded(Module) of
        {module, Module} -> erlang:function_exported(Module, Function, Arity);
        {error, _} -> false
    end.
