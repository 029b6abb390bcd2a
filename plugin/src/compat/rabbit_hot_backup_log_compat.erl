%% Message log compatibility layer: what the log needs from RabbitMQ and Ra, from 3.13 to 4.3. The
%% rules stated in rabbit_hot_backup_compat apply here too.
-module(rabbit_hot_backup_log_compat).

-export([name/1, unsupported/0, unsupported/1, is_before_recovery/0, disk_headroom/0]).
-export([start_child/4, stop_child/1]).
-export([add_decorator/2, remove_decorator/1, is_declaration/1, queues/0, durable_queues/0]).
-export([describe/1, inspect/1, backing_queue/1, delivery/1, record/1, declaration/1]).
-export([has_expiry_policy/0, ra_system/0, members/0, member_uid/1, member_index/1]).

-export_type([queue/0]).

-type queue() :: {classic, rabbit_hot_backup_compat:queue(), Local :: pid()}
               | {quorum, rabbit_hot_backup_compat:queue(), {Member :: atom(), [node()]}}
               | other.

-spec name(message_log | undo_log) -> binary().
name(message_log) -> <<"the message log">>;
name(undo_log) -> <<"the undo log">>.

-spec unsupported() -> Reason :: binary() | none.
%% Both logs have the same requirements. `setup` asks this of every member.
unsupported() ->
    unsupported(message_log).

-spec unsupported(message_log | undo_log) -> Reason :: binary() | none.
unsupported(Log) ->
    Version = rabbit_hot_backup_compat:rabbitmq_version(),
    case Version =:= <<"unknown">> orelse rabbit_hot_backup_compat:has(mc, prepare, 2) of
        true ->
            try rabbit_hot_backup_features:require(Log, node()) of
                true -> none
            catch
                error:{turned_off, Why} -> Why
            end;
        false ->
            iolist_to_binary([name(Log), " requires RabbitMQ 3.13 or later, but this node runs ",
                              Version])
    end.

-spec is_before_recovery() -> boolean().
is_before_recovery() ->
    whereis(rabbit_vhost_sup_sup) =:= undefined.

-spec disk_headroom() -> integer() | unknown.
%% Free bytes above disk_free_limit, as RabbitMQ last measured them.
disk_headroom() ->
    case rabbit_disk_monitor:get_disk_free() of
        Free when is_integer(Free) -> Free - rabbit_hot_backup_compat:disk_free_limit();
        _ -> unknown
    end.

-spec start_child(Name :: atom(), module(), Argument :: term(), Shutdown :: pos_integer()) -> ok.
%% Starts a registered gen_server that outlives the queues: plugins stop before RabbitMQ, and Ra
%% after it. The failure of a temporary child does not affect its supervisor.
start_child(Name, Module, Argument, Shutdown) ->
    Start = {gen_server, start_link, [{local, Name}, Module, Argument, []]},
    {ok, _} = supervisor:start_child(ra_sup, #{id => Name, start => Start, modules => [Module],
                                               restart => temporary, shutdown => Shutdown}),
    ok.

-spec stop_child(Name :: atom()) -> ok.
stop_child(Name) ->
    _ = supervisor:terminate_child(ra_sup, Name),
    ok.

%% ------------------------------------------------------------------
%% Queues

-spec add_decorator(Name :: binary(), module()) -> ok.
add_decorator(Name, Module) ->
    rabbit_registry:register(queue_decorator, Name, Module).

-spec remove_decorator(Name :: binary()) -> ok.
remove_decorator(Name) ->
    rabbit_registry:unregister(queue_decorator, Name).

-spec is_declaration({current_stacktrace, [tuple()]}) -> boolean().
%% Whether a decorator is called for a queue that is being declared, recovered or restarted, rather
%% than for a new policy or a promoted mirror.
is_declaration({current_stacktrace, Stack}) ->
    lists:keymember(do_internal_declare, 2, Stack).

-spec queues() -> [queue()].
queues() ->
    lists:map(fun describe/1, rabbit_db_queue:get_all()).

-spec durable_queues() -> [queue()].
durable_queues() ->
    [describe(Queue) || Queue <- rabbit_db_queue:get_all(),
                        rabbit_hot_backup_queue_compat:is_stored(Queue)].

-spec describe(Record :: term()) -> queue().
describe(Queue) ->
    Name = rabbit_hot_backup_queue_compat:name(Queue),
    case {rabbit_hot_backup_queue_compat:type(Queue), amqqueue:get_pid(Queue)} of
        {<<"classic">>, Pid} when node(Pid) =:= node() ->
            {classic, Name, Pid};
        {<<"quorum">>, {Member, _}} ->
            {quorum, Name, {Member, rabbit_hot_backup_queue_compat:nodes(Queue)}};
        _ ->
            other
    end.

-spec inspect(State :: term()) -> {IsEmpty :: boolean(), RejectsPublishes :: boolean()} | unknown.
%% Reads the state of a classic queue's process. `unknown`: a mirror, or not initialized yet.
inspect(State) when element(1, State) =:= q ->
    case backing_queue(State) of
        {_, undefined} ->
            unknown;
        {Module, Messages} ->
            Overflow = rabbit_hot_backup_layout:queue_field(overflow, State),
            {Module:depth(Messages) =:= 0, Overflow =/= 'drop-head'}
    end;
inspect(_) ->
    unknown.

-spec backing_queue(ClassicQueueState :: tuple()) -> {module(), State :: term()}.
backing_queue(State) ->
    {rabbit_hot_backup_layout:queue_field(backing_queue, State),
     rabbit_hot_backup_layout:queue_field(backing_queue_state, State)}.

-spec record(ClassicQueueState :: tuple()) -> Record :: tuple().
record(State) ->
    rabbit_hot_backup_layout:queue_field(q, State).

-spec declaration(Record :: tuple()) -> binary().
%% A queue's record, as a chunk of a backup's metadata would have it.
declaration(Record) when element(1, Record) =:= amqqueue ->
    term_to_binary([setelement(1, Record, rabbit_durable_queue)], [{minor_version, 2}]).

-spec has_expiry_policy() -> boolean().
%% Whether a policy or an operator policy sets `expires`.
has_expiry_policy() ->
    Sets = fun(#{} = Definition) -> is_map_key(<<"expires">>, Definition);
              (Definition) -> lists:keymember(<<"expires">>, 1, Definition)
           end,
    lists:any(Sets, [proplists:get_value(definition, Policy)
                     || Policy <- rabbit_policy:list() ++ rabbit_policy:list_op()]).

-spec delivery(Cast :: tuple()) -> {Sender :: pid() | undefined, Message :: term()}.
%% Reads a `deliver` cast to a classic queue.
delivery(Cast) ->
    {delivery, _, _, Sender, Message, _, _} = element(2, Cast),
    {Sender, Message}.

%% ------------------------------------------------------------------
%% Ra

-spec ra_system() -> #{members := binary(), wals := binary(), wal_size := pos_integer()}.
%% The directories of the quorum queues, and the size at which a WAL rolls over.
ra_system() ->
    #{data_dir := Data, wal_max_size_bytes := Size} = System = ra_system:fetch(quorum_queues),
    Path = fun(Directory) -> rabbit_hot_backup_compat:path(filename:absname(Directory)) end,
    #{members => Path(Data), wals => Path(maps:get(wal_data_dir, System, Data)), wal_size => Size}.

-spec members() -> [{Member :: atom(), Uid :: binary()}].
%% The quorum queue members registered on this node, running or not.
members() ->
    ra_directory:list_registered(quorum_queues).

-spec member_uid(Member :: atom()) -> binary() | undefined.
member_uid(Member) ->
    ra_directory:uid_of(quorum_queues, Member).

-spec member_index(Member :: atom()) -> non_neg_integer().
%% The last entry that is both committed and written here, from the member's counters.
member_index(Member) ->
    case ra:key_metrics({Member, node()}) of
        #{state := State, commit_index := Committed, last_written_index := Written}
          when State =/= noproc ->
            max(0, min(Committed, Written));
        _ ->
            0
    end.
