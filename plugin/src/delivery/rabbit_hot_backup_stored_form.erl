%% Turns the bytes in which a broker stored a message into a message container of this broker:
%% docs/internals/protocol.md, "Stored forms".
%%
%% The bytes come from a backup or from a user's file. A queue accepts any term and fails only when
%% a consumer arrives, and the broker calls the modules that a container names, so each one is
%% checked first.
-module(rabbit_hot_backup_stored_form).

-export([accepted/0, message/4]).

-export_type([form/0]).

-type form() :: mc_amqpl | mc_amqp | mc_mqtt | record.

-define(FRAMING, rabbit_framing_amqp_0_9_1).

%% Between them these modules have the atoms of stored messages.
-define(ATOM_SOURCES, [mc, mc_amqpl, mc_amqp, mc_mqtt, mc_util, ?FRAMING, amqp10_binary_parser,
                       rabbit_mqtt_packet, rabbit_dead_letter, rabbit_amqqueue_process,
                       rabbit_fifo]).

-spec accepted() -> [form()].
%% The stored forms that every node of the cluster can read, according to the feature flags.
accepted() ->
    Forms = case rabbit_feature_flags:is_enabled('rabbitmq_4.0.0') of
                true -> [mc_amqpl, mc_amqp, mc_mqtt, record];
                false -> [mc_mqtt || rabbit_feature_flags:is_enabled(message_containers)]
            end,
    Loaded = [Module || Forms =/= [], Module <- ?ATOM_SOURCES,
                        code:ensure_loaded(Module) =:= {module, Module}],
    [Form || Form <- Forms, lists:member(Form, [record | Loaded])].

-spec message(container | record, binary(), {Exchange :: binary(), RoutingKey :: binary()},
              Accepted :: [form()]) -> {ok, tuple()} | refused.
message(Encoding, Bytes, Route, Accepted) ->
    try
        Message = decode(Encoding, Bytes, Route, Accepted),
        check_annotations(Message),
        check_content(Message),
        {ok, Message}
    catch
        _:_ -> refused
    end.

-spec decode(container | record, binary(), {binary(), binary()}, [form()]) -> tuple().
%% The pattern of a container's first bytes excludes a compressed term. A classic queue gives a
%% message a new `id`; with the old one its store could take the message for one that it has.
decode(container, <<131, 104, 4, _/binary>> = Bytes, _, Accepted) ->
    {mc, Module, Data, Annotations} = binary_to_term(Bytes, [safe]),
    true = lists:member(Module, Accepted -- [record]),
    mc:prepare(read, {mc, Module, with_known_framing(Data), maps:remove(id, Annotations)});
decode(record, Bytes, {Exchange, RoutingKey}, Accepted) ->
    true = lists:member(record, Accepted),
    mc:init(mc_amqp, Bytes, #{x => Exchange, rk => [RoutingKey]}).

-spec with_known_framing(term()) -> term().
%% Content names the module that decodes its properties.
with_known_framing({content, Class, Decoded, Encoded, _, Fragments}) ->
    {content, Class, Decoded, Encoded, ?FRAMING, Fragments};
with_known_framing(Data) ->
    Data.

-spec check_annotations(tuple()) -> true.
check_annotations(Message) ->
    [_ | _] = Keys = mc:routing_keys(Message),
    true = lists:all(fun(Name) -> is_binary(Name) andalso byte_size(Name) < 256 end,
                     [mc:exchange(Message) | Keys]),
    true = is_boolean(mc:is_persistent(Message)),
    true = lists:all(fun(Value) ->
                             Value =:= undefined orelse is_integer(Value) andalso Value >= 0
                     end,
                     [mc:ttl(Message), mc:priority(Message)]).

-spec check_content(tuple()) -> term().
%% Does what a queue and a consumer's connection will. An AMQP 1.0 message is served as such: it may
%% have values that RabbitMQ cannot convert to AMQP 0-9-1, such as a UUID.
check_content(Message) ->
    {_, _} = mc:size(mc:prepare(store, Message)),
    _ = mc:x_header(<<"x-stream-filter-value">>, Message),
    case element(2, Message) of
        mc_amqp ->
            amqp10_framing:decode_bin(iolist_to_binary(mc:protocol_state(Message)));
        _ ->
            Content = mc:protocol_state(mc:convert(mc_amqpl, Message)),
            ?FRAMING:encode_properties(element(3, Content))
    end.
