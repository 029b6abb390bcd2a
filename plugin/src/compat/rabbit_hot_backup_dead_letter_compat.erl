%% Dead letter compatibility layer: counts at-most-once dead letters, finds the queues that can
%% receive them, and waits for replicated ones. The rules stated in rabbit_hot_backup_compat apply
%% here too.
-module(rabbit_hot_backup_dead_letter_compat).

-export([counters/0, targets/1, delegates/0, log_position/1, is_idle/1, await_applied/2,
         await_replicated/1]).

-export_type([counters/0, target/0]).

-type counters() :: {Classic :: non_neg_integer(), Quorum :: non_neg_integer()}.
-type target() :: {Type :: binary(), VHost :: binary(), Leader :: pid() | {atom(), node()}}.
-type ra_server() :: {atom(), node()}.
-type route() :: {VHost :: binary(), Exchange :: binary(), RoutingKey :: binary() | any}.

%% Listing the bindings of an exchange can scan all bindings. Beyond this, a whole vhost is a
%% target.
-define(MOST_EXCHANGES, 20).
%% Ra appends this many delayed commands at a time, or more.
-define(RA_BATCH, 16).

-spec counters() -> counters() | unknown.
%% This node's dead letter counters, from 3.10. Never blocks. A classic queue counts before it
%% sends, a quorum queue afterwards.
counters() ->
    case erlang:function_exported(rabbit_global_counters, messages_dead_lettered, 4) of
        true -> counters(maps:to_list(rabbit_global_counters:overview()));
        false -> unknown
    end.

-spec counters([{Labels :: map() | list(), ByReason :: map()}]) -> counters() | unknown.
counters(Rows) ->
    case {totals(rabbit_classic_queue, Rows), totals(rabbit_quorum_queue, Rows)} of
        {[Classic], [Quorum]} -> {Classic, Quorum};
        _ -> unknown
    end.

-spec totals(QueueType :: module(), [{map() | list(), map()}]) -> [non_neg_integer()].
totals(Type, Rows) ->
    [lists:sum(maps:values(ByReason))
     || {Labels, ByReason} <- Rows, has_label(Type, Labels), has_label(at_most_once, Labels)].

-spec has_label(Value :: atom(), Labels :: map() | list()) -> boolean().
%% The form of the labels depends on the release.
has_label(Value, Labels) when is_map(Labels) -> lists:member(Value, maps:values(Labels));
has_label(Value, Labels) -> lists:keymember(Value, 2, Labels).

-spec targets([rabbit_hot_backup_queue_compat:local()]) -> [target()].
%% Every durable queue that these could dead-letter to, on any node, whatever the binding keys are.
targets(Queues) ->
    Routes = [route(VHost, Exchange, Key)
              || #{name := {VHost, _}, dead_letters := {Exchange, Key}} <- Queues],
    targets_of_routes(lists:usort(Routes)).

-spec route(VHost :: binary(), Exchange :: binary(), Key :: binary() | any) -> route().
%% The routing key matters only for the default exchange, where it names the queue.
route(VHost, <<>>, Key) -> {VHost, <<>>, Key};
route(VHost, Exchange, _) -> {VHost, Exchange, any}.

-spec targets_of_routes([route()]) -> [target()].
targets_of_routes([]) ->
    [];
targets_of_routes(Routes) ->
    Reached = maps:from_list([{Name, true} || Name <- follow(Routes, [])]),
    [target(Queue) || Queue <- rabbit_hot_backup_queue_compat:stored(), is_reached(Queue, Reached)].

-spec is_reached(Queue :: term(), Reached :: map()) -> boolean().
is_reached(Queue, Reached) ->
    {VHost, _} = Name = rabbit_hot_backup_queue_compat:name(Queue),
    is_map_key(Name, Reached) orelse is_map_key({VHost, any}, Reached).

-spec target(Queue :: term()) -> target().
target(Queue) ->
    {VHost, _} = rabbit_hot_backup_queue_compat:name(Queue),
    {rabbit_hot_backup_queue_compat:type(Queue), VHost, amqqueue:get_pid(Queue)}.

-spec follow([route()], Seen :: [route()]) -> [{VHost :: binary(), Queue :: binary() | any}].
%% The queues behind these routes, through bindings and alternate exchanges.
follow([], _) ->
    [];
follow([{VHost, <<>>, Queue} | Routes], Seen) ->
    [{VHost, Queue} | follow(Routes, Seen)];
follow([{VHost, _, _} | Routes], Seen) when length(Seen) >= ?MOST_EXCHANGES ->
    [{VHost, any} | follow(Routes, Seen)];
follow([{VHost, Exchange, _} = Route | Routes], Seen) ->
    Resource = rabbit_misc:r(VHost, exchange, Exchange),
    Destinations = [element(4, Binding) || Binding <- rabbit_binding:list_for_source(Resource)],
    Queues = [{VHost, Name} || {resource, _, queue, Name} <- Destinations],
    Exchanges = [Name || {resource, _, exchange, Name} <- Destinations],
    Next = [{VHost, Name, any} || Name <- alternate_exchange(Resource) ++ Exchanges],
    Visited = [Route | Seen],
    Queues ++ follow(lists:usort(Next ++ Routes) -- Visited, Visited).

-spec alternate_exchange(Resource :: tuple()) -> [Name :: binary()].
alternate_exchange(Resource) ->
    Key = <<"alternate-exchange">>,
    case rabbit_exchange:lookup(Resource) of
        {ok, Exchange} ->
            case rabbit_policy:get_arg(Key, Key, Exchange) of
                Name when is_binary(Name) -> [Name];
                _ -> []
            end;
        {error, _} ->
            []
    end.

-spec delegates() -> [pid()].
%% The delegate processes, which forward messages from other nodes to classic queues.
delegates() ->
    [Delegate || {_, Delegate, _, _} <- supervisor:which_children(delegate_sup)].

-spec log_position(ra_server()) -> {Applied :: integer(), Last :: integer()} | unknown.
%% The log position of a local leader, from 3.13. Never blocks.
log_position(Server) ->
    case erlang:function_exported(ra, key_metrics, 1) andalso ra:key_metrics(Server) of
        #{state := leader, last_applied := Applied, last_index := Last} -> {Applied, Last};
        _ -> unknown
    end.

-spec is_idle(ra_server()) -> boolean().
%% Whether the leader has applied everything that was sent to it.
is_idle({Name, _} = Server) ->
    case process_info(whereis(Name), [status, message_queue_len]) of
        [{status, waiting}, {message_queue_len, 0}] -> has_applied_log(Server);
        _ -> false
    end.

-spec has_applied_log(ra_server()) -> boolean().
has_applied_log(Server) ->
    case log_position(Server) of
        {Applied, Last} -> Applied =:= Last;
        unknown -> false
    end.

-spec await_applied(ra_server(), Index :: integer()) -> ok.
%% Waits until `Index` is applied, with effects such as dead lettering. The caller bounds the time.
await_applied(Server, Index) ->
    {Applied, _} = rabbit_hot_backup_guard:local_query(Server, fun erlang:is_tuple/1, infinity),
    %% Fails unless the server is still the leader.
    {_, _} = log_position(Server),
    case Applied >= Index of
        true ->
            ok;
        false ->
            timer:sleep(1),
            await_applied(Server, Index)
    end.

-spec await_replicated(ra_server() | (StreamWriter :: pid())) -> ok.
%% Waits until a majority has written what the local leader received. The caller bounds the time.
await_replicated({_, _} = Server) ->
    %% Ra delays enqueues. It appends a batch of them between two calls, and a short one is the
    %% last.
    {_, Before} = log_position(Server),
    ok = await_applied(Server, 0),
    ok = await_applied(Server, 0),
    case log_position(Server) of
        {_, Last} when Last - Before < ?RA_BATCH -> await_applied(Server, Last);
        {_, _} -> await_replicated(Server)
    end;
await_replicated(Writer) ->
    %% The first answer may precede the write of its own batch.
    _ = last_chunks(Writer),
    await_chunk(Writer, lists:max(last_chunks(Writer))).

-spec await_chunk(pid(), Chunk :: integer()) -> ok.
await_chunk(Writer, Chunk) ->
    case lists:partition(fun(Last) -> Last >= Chunk end, last_chunks(Writer)) of
        {Written, Behind} when length(Written) > length(Behind) ->
            ok;
        _ ->
            timer:sleep(1),
            await_chunk(Writer, Chunk)
    end.

-spec last_chunks(pid()) -> [integer()].
last_chunks(Writer) ->
    Replicas = rabbit_hot_backup_guard:call(streams, Writer, query_replication_state, infinity),
    [Chunk || {Chunk, _} <- maps:values(Replicas)].
