%% Dead letter compatibility layer: counts at-most-once dead letters, finds the queues that can receive
%% them, and waits for replicated ones. The rules stated in rabbit_hot_backup_compat apply here too.
-module(rabbit_hot_backup_dead_letter_compat).

-export([counters/0, targets/1, delegates/0, log_position/1, is_idle/1, await_applied/2, await_replicated/1]).

-export_type([counters/0, target/0]).

-type counters() :: {Classic :: non_neg_integer(), Quorum :: non_neg_integer()}.
-type target() :: {Type :: binary(), VHost :: binary(), Leader :: pid() | {atom(), node()}}.
-type ra_server() :: {atom(), node()}.

%% Listing the bindings of an exchange can scan all bindings. Beyond this, a whole vhost is a target.
-define(MOST_EXCHANGES, 20).
%% Ra appends this many delayed commands at a time, or more.
-define(RA_BATCH, 16).

-spec counters() -> counters() | unknown.
%% This node's dead letter counters, from 3.10. Never blocks. A classic queue counts before it sends, a quorum
%% queue afterwards.
counters() ->
    Rows = [{[Value || {_, Value} <- if is_map(Labels) -> maps:to_list(Labels); true -> Labels end], ByReason}
            || erlang:function_exported(rabbit_global_counters, messages_dead_lettered, 4),
               {Labels, ByReason} <- maps:to_list(rabbit_global_counters:overview())],
    case [lists:sum(maps:values(ByReason)) || Type <- [rabbit_classic_queue, rabbit_quorum_queue],
                                              {Labels, ByReason} <- Rows, [Type, at_most_once] -- Labels =:= []] of
        [Classic, Quorum] -> {Classic, Quorum};
        _ -> unknown
    end.

-spec targets([rabbit_hot_backup_queue_compat:local()]) -> [target()].
%% Every durable queue that these could dead-letter to, on any node, whatever the binding keys are.
targets(Queues) ->
    Routes = lists:usort([{VHost, Exchange, case Exchange of <<>> -> Key; _ -> any end}
                          || #{name := {VHost, _}, dead_letters := {Exchange, Key}} <- Queues]),
    Reached = maps:from_list([{Name, true} || Name <- follow(Routes, [])]),
    [{rabbit_hot_backup_queue_compat:type(Queue), VHost, amqqueue:get_pid(Queue)}
     || Routes =/= [], Queue <- rabbit_hot_backup_queue_compat:stored(),
        {VHost, _} = Name <- [rabbit_hot_backup_queue_compat:name(Queue)],
        is_map_key(Name, Reached) orelse is_map_key({VHost, any}, Reached)].

-spec follow([{VHost :: binary(), Exchange :: binary(), Key :: binary() | any}], Seen :: [tuple()]) ->
          [{VHost :: binary(), Queue :: binary() | any}].
follow([], _) ->
    [];
follow([{VHost, Exchange, Key} | Routes], Seen) when Exchange =:= <<>>; length(Seen) >= ?MOST_EXCHANGES ->
    [{VHost, Key} | follow(Routes, Seen)];
follow([{VHost, Exchange, _} = Route | Routes], Seen) ->
    Resource = rabbit_misc:r(VHost, exchange, Exchange),
    Bound = [element(4, Binding) || Binding <- rabbit_binding:list_for_source(Resource)],
    Alternate = [rabbit_policy:get_arg(<<"alternate-exchange">>, <<"alternate-exchange">>, Found)
                 || {ok, Found} <- [rabbit_exchange:lookup(Resource)]],
    Next = [{VHost, Name, any} || <<Name/binary>> <- Alternate ++ [Other || {resource, _, exchange, Other} <- Bound]],
    [{VHost, Name} || {resource, _, queue, Name} <- Bound]
        ++ follow(lists:usort(Next ++ Routes) -- [Route | Seen], [Route | Seen]).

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
    process_info(whereis(Name), [status, message_queue_len]) =:= [{status, waiting}, {message_queue_len, 0}]
        andalso case log_position(Server) of {Last, Last} -> true; _ -> false end.

-spec await_applied(ra_server(), Index :: integer()) -> ok.
%% Waits until `Index` is applied, with effects such as dead lettering. The caller bounds the time.
await_applied(Server, Index) ->
    case {rabbit_hot_backup_guard:local_query(Server, fun erlang:is_tuple/1, infinity), log_position(Server)} of
        {{Applied, _}, {_, _}} when Applied >= Index -> ok;
        {_, {_, _}} -> receive after 1 -> await_applied(Server, Index) end
    end.

-spec await_replicated(ra_server() | (StreamWriter :: pid())) -> ok.
%% Waits until a majority has written what the local leader received. The caller bounds the time.
await_replicated({_, _} = Server) ->
    %% Ra delays enqueues. It appends a batch of them between two calls, and a short one is the last.
    {_, Before} = log_position(Server),
    _ = [await_applied(Server, 0) || _ <- [first, second]],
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
        {Written, Behind} when length(Written) > length(Behind) -> ok;
        _ -> receive after 1 -> await_chunk(Writer, Chunk) end
    end.

-spec last_chunks(pid()) -> [integer()].
last_chunks(Writer) ->
    [Chunk || {Chunk, _} <- maps:values(rabbit_hot_backup_guard:call(streams, Writer, query_replication_state, infinity))].
