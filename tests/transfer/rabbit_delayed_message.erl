%% Stands for the plugin rabbitmq_delayed_message_exchange, which no distribution has: an exchange
%% type, and the process that keeps what is delayed. Named and asked like the plugin's, it has the
%% same tables, and publishes what is due in the same way. Loaded into a running broker by start/0.
-module(rabbit_delayed_message).

-behaviour(gen_server).
-behaviour(rabbit_exchange_type).

-export([start/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).
-export([description/0, serialise_events/0, route/2, route/3, validate/1, validate_binding/2,
         create/2, delete/2, delete/3, policy_changed/2, add_binding/3, remove_bindings/3,
         assert_args_equivalence/2, info/1, info/2]).

-record(delay_key, {timestamp, exchange}).
-record(delay_entry, {delay_key, delivery, ref}).
-record(delay_index, {delay_key, const}).

start() ->
    _ = [ok = mnesia:create_schema([node()])
         || mnesia:system_info(is_running) =:= no, not mnesia:system_info(use_dir)],
    _ = mnesia:start(),
    _ = mnesia:create_table(table(), [{record_name, delay_entry}, {type, bag},
                                      {attributes, record_info(fields, delay_entry)},
                                      {disc_copies, [node()]}]),
    _ = mnesia:create_table(index(), [{record_name, delay_index}, {type, ordered_set},
                                      {attributes, record_info(fields, delay_index)},
                                      {disc_copies, [node()]}]),
    ok = mnesia:wait_for_tables([table(), index()], 30000),
    {ok, _} = gen_server:start({local, ?MODULE}, ?MODULE, [], []),
    rabbit_registry:register(exchange, <<"x-delayed-message">>, ?MODULE).

table() -> list_to_atom("rabbit_delayed_message" ++ atom_to_list(node())).
index() -> list_to_atom(atom_to_list(table()) ++ "_index").

%% ------------------------------------------------------------------
%% The process

init([]) -> {ok, none}.

handle_call({delay_message, Exchange, Message, Delay}, _, State) ->
    Key = #delay_key{timestamp = erlang:system_time(millisecond) + Delay, exchange = Exchange},
    ok = mnesia:dirty_write(index(), #delay_index{delay_key = Key, const = true}),
    ok = mnesia:dirty_write(table(), #delay_entry{delay_key = Key, delivery = Message,
                                                  ref = make_ref()}),
    {reply, {ok, erlang:start_timer(Delay, self(), Key)}, State}.

handle_cast(_, State) -> {noreply, State}.

handle_info({timeout, _, #delay_key{exchange = Exchange} = Key}, State) ->
    [publish(Exchange, Message) || #delay_entry{delivery = Message}
                                       <- mnesia:dirty_read(table(), Key)],
    ok = mnesia:dirty_delete(table(), Key),
    ok = mnesia:dirty_delete(index(), Key),
    {noreply, State}.

%% The header then has the delay as a negative number, so that the message is not delayed again.
publish(Exchange, Delivery) when element(1, Delivery) =:= delivery ->
    Message = element(5, Delivery),
    Content = rabbit_binary_parser:ensure_content_decoded(element(4, Message)),
    Properties = element(3, Content),
    Headers = [case Header of
                   {<<"x-delay">>, Type, Delay} -> {<<"x-delay">>, Type, -Delay};
                   _ -> Header
               end || Header <- element(4, Properties)],
    Published = setelement(4, setelement(3, Content, setelement(4, Properties, Headers)), none),
    Due = setelement(5, Delivery, setelement(4, Message, Published)),
    rabbit_amqqueue:deliver([Queue || Name <- rabbit_exchange:route(Exchange, Due),
                                      {ok, Queue} <- [rabbit_amqqueue:lookup(Name)]], Due);
publish(Exchange, Message) ->
    Due = mc:set_annotation(<<"x-delay">>, -delay(Message), Message),
    Names = rabbit_exchange:route(Exchange, Due),
    Queues = case erlang:function_exported(rabbit_db_queue, get_targets, 1) of
                 true -> rabbit_db_queue:get_targets(Names);
                 false -> rabbit_db_queue:get_many(Names)
             end,
    rabbit_queue_type:deliver(Queues, Due, #{}, stateless).

%% ------------------------------------------------------------------
%% The exchange type, with the routing of a direct exchange

route(Exchange, Message) -> route(Exchange, Message, #{}).

route(Exchange, Message, _) ->
    case delay(Message) of
        Delay when Delay > 0 ->
            {ok, _} = gen_server:call(?MODULE, {delay_message, Exchange, Message, Delay}, infinity),
            [];
        _ ->
            rabbit_router:match_routing_key(element(2, Exchange), routing_keys(Message))
    end.

delay(Delivery) when element(1, Delivery) =:= delivery ->
    Content = rabbit_binary_parser:ensure_content_decoded(element(4, element(5, Delivery))),
    case lists:keyfind(<<"x-delay">>, 1, element(4, element(3, Content))) of
        {_, _, Delay} -> Delay;
        false -> 0
    end;
delay(Message) ->
    {_, Delay} = mc:x_header(<<"x-delay">>, Message),
    Delay.

routing_keys(Delivery) when element(1, Delivery) =:= delivery -> element(3, element(5, Delivery));
routing_keys(Message) -> mc:routing_keys(Message).

description() -> [{description, <<"Delays messages">>}].
serialise_events() -> false.
validate(_) -> ok.
validate_binding(_, _) -> ok.
create(_, _) -> ok.
delete(_, _) -> ok.
delete(_, _, _) -> ok.
policy_changed(_, _) -> ok.
add_binding(_, _, _) -> ok.
remove_bindings(_, _, _) -> ok.
assert_args_equivalence(Exchange, Arguments) ->
    rabbit_exchange:assert_args_equivalence(Exchange, Arguments).
info(_) -> [].
info(_, _) -> [].
