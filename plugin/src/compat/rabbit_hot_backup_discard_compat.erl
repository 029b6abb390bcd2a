%% Discard compatibility layer: reads the limits, requests and consumers of a classic queue, from
%% 3.13 to 4.3. It runs in the queue's process. The rules stated in rabbit_hot_backup_compat apply
%% here too.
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
    Route = case element(18, State) of
                {resource, _, exchange, _} = Exchange -> {Exchange, element(19, State)};
                _ -> none
            end,
    #{length => element(20, State), bytes => element(21, State), ttl => element(14, State),
      drops => element(22, State) =:= 'drop-head', route => Route}.

-spec bytes(QueueState :: tuple()) -> non_neg_integer().
%% Of the ready and the unacknowledged messages.
bytes(State) ->
    info(message_bytes, State).

-spec info(atom(), QueueState :: tuple()) -> non_neg_integer().
info(Item, State) ->
    BackingQueue = element(5, State),
    BackingQueue:info(Item, element(6, State)).

-spec step(ProcessMessage :: term()) -> step().
step({'$gen_cast', Request}) -> request(Request);
step({'$gen_call', _, Request}) -> request(Request);
step({'DOWN', _, process, _, _}) -> consumer_gone;
step(_) -> other.

-spec request(term()) -> step().
%% `complete`, `discard` and `modify` are new in 4.3.
request(Cast) when element(1, Cast) =:= deliver ->
    {_, Message} = rabbit_hot_backup_log_compat:delivery(Cast),
    {delivery, Message};
request({ack, Tags, Channel}) -> {settle, Tags, Channel};
request({complete, Tags, Channel}) -> {settle, Tags, Channel};
request({discard, Tags, Channel}) -> {settle, Tags, Channel};
request({reject, false, Tags, Channel}) -> {settle, Tags, Channel};
request({modify, Tags, _, true, _, Channel}) -> {settle, Tags, Channel};
request({requeue, Tags, Channel}) -> {requeue, Tags, Channel};
request({reject, true, Tags, Channel}) -> {requeue, Tags, Channel};
request({modify, Tags, _, false, _, Channel}) -> {requeue, Tags, Channel};
request({notify_sent, Channel, Credit}) -> {credit, Credit, Channel};
request(Call) when element(1, Call) =:= basic_consume, element(2, Call) ->
    {no_ack_consumer, element(3, Call)};
request({basic_get, _, true, _}) -> no_ack_get;
request({notify_down, _}) -> consumer_gone;
request({stop_consumer, _}) -> consumer_gone;
request(policy_changed) -> policy;
request({policy_changed, _}) -> policy;
request(purge) -> purge;
request(_) -> other.

-spec expires_at_once(Message :: term(), limits()) -> boolean().
expires_at_once(Message, #{ttl := Ttl}) ->
    min(Ttl, mc:ttl(Message)) =:= 0.

-spec would_reject(Message :: term(), QueueState :: tuple()) -> boolean().
would_reject(Message, State) ->
    case limits(State) of
        #{drops := true} ->
            false;
        #{length := Length, bytes := Bytes} ->
            BackingQueue = element(5, State),
            {_, Size} = mc:size(Message),
            BackingQueue:len(element(6, State)) >= Length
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
    Consumers = rabbit_queue_consumers:all(element(7, State)),
    lists:usort([element(1, Consumer) || Consumer <- Consumers, not element(3, Consumer)]).

-spec count_sent(Channel :: pid()) -> sent().
count_sent(Channel) ->
    case get({ch, Channel}) of
        undefined -> {Channel, 0, 0};
        Record -> {Channel, element(8, Record), lqueue:len(element(4, Record))}
    end.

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
