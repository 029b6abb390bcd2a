%% Discard compatibility layer: reads the limits, requests and consumers of a classic queue, from
%% 3.13 to 4.3, and with the consumer timeouts that were proposed for 4.4. It runs in the queue's
%% process. The rules stated in rabbit_hot_backup_compat apply here too.
-module(rabbit_hot_backup_discard_compat).

-export([limits/1, bytes/1, step/1, expires_at_once/2, would_reject/2, live_route/1]).
-export([no_ack_channels/1, count_sent/1, no_ack_deliveries/2]).

-export_type([limits/0, limit/0, route/0, step/0, sent/0]).

-type limit() :: non_neg_integer() | undefined.
%% As in RabbitMQ, `undefined` compares higher than any number.

-type route() :: {Exchange :: {resource, binary(), exchange, binary()}, Key :: binary() | undefined}
               | none.

-type limits() :: #{length := limit(), bytes := limit(), drops := boolean(), ttl := limit(),
                    route := route()}.
%% `drops`: a full queue drops its head, and does not reject the new message.

-type step() :: {delivery, Message :: term()}
              | {settle | requeue, Tags :: list(), Channel :: pid()}
              | {credit, non_neg_integer(), Channel :: pid()}
              | {no_ack_consumer, Channel :: pid()}
              | no_ack_get | consumer_gone | policy | purge | other.

-type sent() :: {Channel :: pid(), Uncredited :: integer(), Unacknowledged :: non_neg_integer()}.

-spec limits(QueueState :: tuple()) -> limits().
limits(State) ->
    Field = fun(Name) -> rabbit_hot_backup_layout:queue_field(Name, State) end,
    Route = case Field(dlx) of
                {resource, _, exchange, _} = Exchange -> {Exchange, Field(dlx_routing_key)};
                _ -> none
            end,
    #{length => Field(max_length), bytes => Field(max_bytes), ttl => Field(ttl),
      drops => Field(overflow) =:= 'drop-head', route => Route}.

-spec bytes(QueueState :: tuple()) -> non_neg_integer().
%% Of the ready and the unacknowledged messages.
bytes(State) ->
    info(message_bytes, State).

-spec info(atom(), QueueState :: tuple()) -> non_neg_integer().
info(Item, State) ->
    {Module, Messages} = rabbit_hot_backup_log_compat:backing_queue(State),
    Module:info(Item, Messages).

-spec step(ProcessMessage :: term()) -> step().
%% Call it before the queue handles the message. A consumer timeout requeues like a lost consumer.
step({'$gen_cast', Request}) -> request(Request);
step({'$gen_call', _, Request}) -> request(Request);
step({'DOWN', _, process, _, _}) -> consumer_gone;
step(evaluate_consumer_timeout) -> consumer_gone;
step(_) -> other.

-spec request(term()) -> step().
%% `complete`, `discard` and `modify` are new in 4.3. For an untested release,
%% rabbit_hot_backup_features checks these forms.
request(Cast) when element(1, Cast) =:= deliver ->
    {_, Message} = rabbit_hot_backup_log_compat:delivery(Cast),
    {delivery, Message};
request({ack, Tags, Channel}) -> answer(settle, Tags, Channel);
request({complete, Tags, Channel}) -> answer(settle, Tags, Channel);
request({discard, Tags, Channel}) -> answer(settle, Tags, Channel);
request({reject, false, Tags, Channel}) -> answer(settle, Tags, Channel);
request({modify, Tags, _, true, _, Channel}) -> answer(settle, Tags, Channel);
request({requeue, Tags, Channel}) -> answer(requeue, Tags, Channel);
request({reject, true, Tags, Channel}) -> answer(requeue, Tags, Channel);
request({modify, Tags, _, false, _, Channel}) -> answer(requeue, Tags, Channel);
request({notify_sent, Channel, Credit}) -> {credit, Credit, Channel};
request(Call) when element(1, Call) =:= basic_consume, element(2, Call) ->
    {no_ack_consumer, element(3, Call)};
request(Call) when element(1, Call) =:= basic_get, element(3, Call) -> no_ack_get;
request({notify_down, _}) -> consumer_gone;
request({stop_consumer, _}) -> consumer_gone;
request(policy_changed) -> policy;
request({policy_changed, _}) -> policy;
request(purge) -> purge;
request(_) -> other.

-spec answer(settle | requeue, Tags :: list(), Channel :: pid()) -> step().
%% A queue with consumer timeouts gives its channels IDs instead of the backing queue's tags. It
%% ignores an ID that has timed out.
answer(Kind, Tags, Channel) ->
    case unacknowledged(Channel) of
        #{} = ById ->
            Answered = maps:values(maps:with(Tags, ById)),
            {Kind, lists:map(fun({Tag, _Consumer, _Deadline}) -> Tag end, Answered), Channel};
        _ ->
            {Kind, Tags, Channel}
    end.

-spec unacknowledged(Channel :: pid()) -> MapOrLQueue :: term().
unacknowledged(Channel) ->
    case get({ch, Channel}) of
        undefined -> lqueue:new();
        Record -> rabbit_hot_backup_layout:channel_field(acktags, Record)
    end.

-spec expires_at_once(Message :: term(), limits()) -> boolean().
expires_at_once(Message, #{ttl := Ttl}) ->
    min(Ttl, mc:ttl(Message)) =:= 0.

-spec would_reject(Message :: term(), QueueState :: tuple()) -> boolean().
would_reject(Message, State) ->
    case limits(State) of
        #{drops := true} ->
            false;
        #{length := Length, bytes := Bytes} ->
            {Module, Messages} = rabbit_hot_backup_log_compat:backing_queue(State),
            {_, Size} = mc:size(Message),
            Module:len(Messages) >= Length
                orelse info(message_bytes_ready, State) + Size > Bytes
    end.

-spec live_route(limits()) -> route().
%% The dead-letter route, if its exchange exists. The queue makes the same lookup in ETS.
live_route(#{route := none}) ->
    none;
live_route(#{route := {Exchange, _} = Route}) ->
    case rabbit_exchange:lookup(Exchange) of
        {ok, _} -> Route;
        {error, _} -> none
    end.

%% ------------------------------------------------------------------
%% Consumers that do not acknowledge. Only their channels' counters show what they have taken.

-spec no_ack_channels(QueueState :: tuple()) -> [pid()].
no_ack_channels(State) ->
    Consumers = rabbit_queue_consumers:all(rabbit_hot_backup_layout:queue_field(consumers, State)),
    lists:usort([element(1, Consumer) || Consumer <- Consumers, not element(3, Consumer)]).

-spec count_sent(Channel :: pid()) -> sent().
count_sent(Channel) ->
    case get({ch, Channel}) of
        undefined ->
            {Channel, 0, 0};
        Record ->
            {Channel, rabbit_hot_backup_layout:channel_field(unsent_message_count, Record),
             count(unacknowledged(Channel))}
    end.

-spec count(MapOrLQueue :: term()) -> non_neg_integer().
count(#{} = ById) -> map_size(ById);
count(Queue) -> lqueue:len(Queue).

-spec no_ack_deliveries(step(), Before :: sent()) -> non_neg_integer().
no_ack_deliveries(Step, {Channel, UncreditedBefore, UnacknowledgedBefore}) ->
    {_, Uncredited, Unacknowledged} = count_sent(Channel),
    {Credited, Answered} = case Step of
                               {credit, Credit, Channel} -> {Credit, 0};
                               {_, Tags, Channel} -> {0, length(Tags)};
                               _ -> {0, 0}
                           end,
    All = Uncredited - UncreditedBefore + Credited,
    ToAcknowledge = max(0, Unacknowledged - UnacknowledgedBefore + Answered),
    max(0, All - ToAcknowledge).
