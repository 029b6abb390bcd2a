%% Consumes from one classic or quorum queue without a channel: what differs between the releases
%% of RabbitMQ from 3.10 to 4.3. A queue that does not serve raises an exception.
%%
%% A classic queue is read with basic.get: cancelling a consumer would delete an auto-delete queue.
%% A quorum queue gets a consumer for each batch, because basic.get costs a Raft command for each
%% message. The consumer is cancelled at once, which leaves its messages checked out.
-module(rabbit_hot_backup_consumer_compat).

-export([open/1, take/3, settle/2, purge/1, event/2, renew_leases/2, renew_lease/1]).
%% Detection of client activity on queues.
-export([client_calls/0, used_by_client/2, consumed_queues/0, is_durable/1]).

-export_type([consumer/0, receipt/0]).

-record(consumer, {queue :: term(), type :: binary(), state :: term()}).

-opaque consumer() :: #consumer{}.

-type receipt() :: {ConsumerTag :: binary(), MessageId :: term()}.

%% Not 0: a quorum queue may rank a message without a priority above that.
-define(NO_PRIORITY, 256).

-type message() :: {receipt(), Priority :: non_neg_integer(), Received :: non_neg_integer()}.

-define(TAG, "hot-backup-standby-").
-define(USER, <<"rmq-internal">>).
%% From 4.3 a quorum queue requeues what is held for longer than this, in milliseconds: ten years.
-define(CONSUMER_TIMEOUT, 10 * 365 * 24 * 3600 * 1000).

-spec open(rabbit_hot_backup_compat:queue()) -> {ok, consumer()} | error.
%% Opens a queue for consuming. For a classic queue, the caller also starts to monitor it.
open({VHost, Name}) ->
    case rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)) of
        {ok, Queue} ->
            Type = rabbit_hot_backup_queue_compat:type(Queue),
            _ = [erlang:monitor(process, amqqueue:get_pid(Queue)) || Type =:= <<"classic">>],
            case lists:member(Type, [<<"classic">>, <<"quorum">>]) of
                true ->
                    {ok, #consumer{queue = Queue, type = Type, state = rabbit_queue_type:init()}};
                false ->
                    error
            end;
        {error, not_found} ->
            error
    end.

-spec take(Count :: non_neg_integer(), timeout(), consumer()) -> {[message()], consumer()}.
%% Takes `Count` messages in delivery order; fewer only if the queue has no more.
take(0, _, Consumer) ->
    {[], Consumer};
take(Count, _, #consumer{type = <<"classic">>} = Consumer) ->
    fetch(Count, [], Consumer);
take(Count, Timeout, #consumer{queue = Queue} = Consumer) ->
    Depth = fun() ->
                    rabbit_hot_backup_queue_compat:depth(rabbit_hot_backup_queue_compat:name(Queue),
                                                         Timeout)
            end,
    {_, Before} = Depth(),
    {Tag, Consuming} = consume(#{mode => {simple_prefetch, Count}, prefetch_count => Count},
                               Consumer),
    %% Messages may have expired since they were counted.
    {_, After} = Depth(),
    {Messages, Received} = collect(After - Before, [], Timeout, Consuming),
    {Messages, cancel(Tag, Received)}.

-spec fetch(non_neg_integer(), [message()], consumer()) -> {[message()], consumer()}.
fetch(0, Messages, Consumer) ->
    {lists:reverse(Messages), Consumer};
fetch(Count, Messages, #consumer{queue = Queue, state = State} = Consumer) ->
    case rabbit_queue_type:dequeue(Queue, false, none, <<>>, State) of
        {ok, _, Delivery, Next} ->
            fetch(Count - 1, [message(<<>>, Delivery) | Messages], Consumer#consumer{state = Next});
        {empty, Next} ->
            fetch(0, Messages, Consumer#consumer{state = Next})
    end.

-spec consume(Credit :: map(), consumer()) -> {Tag :: binary(), consumer()}.
%% The specification has the keys of all releases.
consume(Credit, #consumer{queue = Queue, state = State} = Consumer) ->
    Tag = iolist_to_binary(io_lib:format(?TAG "~12..0b",
                                         [erlang:unique_integer([positive, monotonic])])),
    Specification = #{no_ack => false, channel_pid => self(), limiter_pid => none,
                      limiter_active => false, consumer_tag => Tag, exclusive_consume => false,
                      args => [], ok_msg => undefined, acting_user => ?USER,
                      timeout => ?CONSUMER_TIMEOUT},
    case rabbit_queue_type:consume(Queue, maps:merge(Specification, Credit), State) of
        {ok, Next} -> {Tag, Consumer#consumer{state = Next}};
        {ok, Next, _} -> {Tag, Consumer#consumer{state = Next}}
    end.

-spec cancel(Tag :: binary(), consumer()) -> consumer().
cancel(Tag, #consumer{queue = Queue, state = State} = Consumer) ->
    {ok, Next} = case erlang:function_exported(rabbit_queue_type, cancel, 3) of
                     true ->
                         rabbit_queue_type:cancel(Queue, #{consumer_tag => Tag, user => ?USER},
                                                  State);
                     false ->
                         rabbit_queue_type:cancel(Queue, Tag, undefined, ?USER, State)
                 end,
    Consumer#consumer{state = Next}.

-spec collect(Missing :: integer(), [message()], timeout(), consumer()) ->
          {[message()], consumer()}.
collect(Missing, Messages, _, Consumer) when Missing =< 0 ->
    {lists:reverse(Messages), Consumer};
collect(Missing, Messages, Timeout, Consumer) ->
    receive
        {'$gen_cast', Event} ->
            {ok, Next, New} = event(Event, Consumer),
            collect(Missing - length(New), lists:reverse(New, Messages), Timeout, Next)
    after Timeout ->
            error(delivery_timeout)
    end.

-spec event(Cast :: term(), consumer()) -> {ok, consumer(), [message()]} | requeued | ended.
%% `requeued`: the queue has taken messages back after a consumer timeout, and will ignore their
%% acknowledgements. A classic queue has no other reason to send an event after basic.get.
event({queue_event, _, _}, #consumer{type = <<"classic">>}) ->
    requeued;
event({queue_event, Name, Event}, #consumer{state = State} = Consumer) ->
    case rabbit_queue_type:handle_event(Name, Event, State) of
        {ok, Next, Actions} ->
            case lists:keymember(released, 1, Actions) of
                true -> requeued;
                false -> {ok, Consumer#consumer{state = Next}, deliveries(Actions)}
            end;
        _ ->
            ended
    end;
event(_, Consumer) ->
    {ok, Consumer, []}.

-spec deliveries(Actions :: [term()]) -> [message()].
deliveries(Actions) ->
    [message(Tag, Delivery) || {deliver, Tag, _, Deliveries} <- Actions, Delivery <- Deliveries].

-spec message(Tag :: binary(), Delivery :: tuple()) -> message().
%% Messages are containers from 3.13.
message(Tag, {_, _, Id, _, Message}) when element(1, Message) =:= basic_message ->
    Properties = element(3, rabbit_binary_parser:ensure_content_decoded(element(4, Message))),
    {{Tag, Id}, number(element(6, Properties), ?NO_PRIORITY), 0};
message(Tag, {_, _, Id, _, Container}) ->
    {{Tag, Id}, number(mc:priority(Container), ?NO_PRIORITY),
     number(mc:get_annotation(rts, Container), 0)}.

-spec number(non_neg_integer() | undefined, Default :: non_neg_integer()) -> non_neg_integer().
number(undefined, Default) -> Default;
number(Number, _) -> Number.

-spec settle([receipt()], consumer()) -> consumer().
%% Acknowledges messages asynchronously. A classic queue is fastest with receipts in delivery order.
settle([], Consumer) ->
    Consumer;
settle([{Tag, _} | _] = Receipts, #consumer{queue = Queue, state = State} = Consumer) ->
    {Same, Others} = lists:splitwith(fun({Its, _}) -> Its =:= Tag end, Receipts),
    {ok, Next, _} = rabbit_queue_type:settle(amqqueue:get_name(Queue), complete, Tag,
                                             [Id || {_, Id} <- Same], State),
    settle(Others, Consumer#consumer{state = Next}).

-spec purge(consumer()) -> ok.
%% Removes the ready messages.
purge(#consumer{queue = Queue}) ->
    {ok, _} = rabbit_amqqueue:purge(Queue),
    ok.

-spec renew_leases(Last :: integer(), Now :: integer()) -> ok.
%% Keeps this node's queues with `x-expires` alive, each four times in its period. The arguments are
%% the Unix times of the previous call and this one, in milliseconds.
renew_leases(Last, Now) ->
    _ = [try renew_lease(name(Queue)) catch _:_ -> ok end
         || Queue <- rabbit_amqqueue:list(),
            {<<"x-expires">>, _, Period} <- amqqueue:get_arguments(Queue),
            4 * Last div Period =/= 4 * Now div Period, amqqueue:qnode(Queue) =:= node()],
    ok.

-spec renew_lease(rabbit_hot_backup_compat:queue()) -> #{}.
%% Restarts the period of `x-expires`. rabbit_amqqueue:stat/1 does that for a classic queue. For an
%% unused quorum queue, only a consumer does it on all releases.
renew_lease({VHost, Name}) ->
    {ok, Queue} = rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)),
    case {rabbit_hot_backup_queue_compat:type(Queue), rabbit_amqqueue:stat(Queue)} of
        {<<"quorum">>, {ok, _, Consumers}} when Consumers =:= 0 -> consume_nothing({VHost, Name});
        _ -> ok
    end,
    #{}.

-spec consume_nothing(rabbit_hot_backup_compat:queue()) -> ok.
%% Adds a consumer without credit, and cancels it.
consume_nothing(Name) ->
    case open(Name) of
        {ok, Consumer} ->
            Credit = {<<"x-credit">>, table, [{<<"credit">>, long, 0}, {<<"drain">>, bool, false}]},
            Options = #{mode => {credited, 0}, prefetch_count => 0, args => [Credit]},
            {Tag, Consuming} = consume(Options, Consumer),
            _ = cancel(Tag, Consuming),
            ok;
        error ->
            ok
    end.

%% ------------------------------------------------------------------

-spec client_calls() -> [{mfa(), MatchSpecification :: list()}].
%% The functions to trace for client activity. The filters omit the plugin's own deliveries and
%% reads, and the dead letters of a promotion. Empty before 3.13.
client_calls() ->
    Omit = [{message, false}],
    [{{rabbit_queue_type, Function, Arity}, Filter}
     || rabbit_hot_backup_compat:has(rabbit_queue_type, deliver, 4),
        {Function, Arity, Filter}
            <- [{deliver, 4, [{['_', '_', #{hot_backup => '_'}, '_'], [], Omit},
                              {['_', {mc, '_', '_', #{<<"x-first-death-reason">> => '_'}}, '_',
                                '_'], [], Omit},
                              {'_', [], []}]},
                {dequeue, 5, [{['_', '_', '$1', '_', '_'], [{'=/=', '$1', none}], []}]},
                {consume, 3, []}]].

-spec used_by_client(Function :: atom(), Arguments :: [term()]) ->
          [rabbit_hot_backup_compat:queue()].
used_by_client(deliver, [Targets | _]) -> lists:map(fun name/1, Targets);
used_by_client(consume, [_, #{consumer_tag := <<?TAG, _/binary>>}, _]) -> [];
used_by_client(_, [Queue | _]) -> [name(Queue)].

-spec name(Target :: term()) -> rabbit_hot_backup_compat:queue().
name({Queue, _Route}) ->
    name(Queue);
name(Queue) ->
    {resource, VHost, queue, Name} = amqqueue:get_name(Queue),
    {VHost, Name}.

-spec consumed_queues() -> [rabbit_hot_backup_compat:queue()].
%% The queues with consumers, cluster-wide. Stream protocol consumers are not in the table.
consumed_queues() ->
    [{VHost, Name}
     || {ok, Rows} <- erpc:multicall(rabbit_hot_backup_compat:running(), ets, tab2list,
                                     [consumer_created], 10000),
        Row <- Rows, {{resource, VHost, queue, Name}, _, Tag} <- [element(1, Row)],
        not is_own_tag(Tag)].

-spec is_own_tag(term()) -> boolean().
is_own_tag(<<?TAG, _/binary>>) -> true;
is_own_tag(_) -> false.

-spec is_durable(rabbit_hot_backup_compat:queue()) -> boolean().
%% Whether the queue exists, and outlives both its connection and a restart.
is_durable({VHost, Name}) ->
    case rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)) of
        {ok, Queue} -> rabbit_hot_backup_queue_compat:is_stored(Queue);
        _ -> false
    end.
