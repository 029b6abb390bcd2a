%% Gives retained MQTT messages to the retainers of all running nodes: docs/internals/protocol.md,
%% `retain_messages`. Nothing is published, and a topic that has a retained message keeps it.
%%
%% The messages come from a backup, and a malformed one would crash each subscriber's connection, so
%% each one is checked first.
-module(rabbit_hot_backup_retained).

-export([retain/2]).

-type message() :: {Topic :: binary(), Qos :: 0..2, Payload :: binary(), Properties :: map()}.
-type retainer() :: {pid(), Release :: [non_neg_integer()]}.

%% How long another node may take to answer, in milliseconds.
-define(PATIENCE, 30000).

-spec retain(VHost :: binary(), [{Topic :: binary(), term(), term(), term()}]) ->
          {ok, #{retained := non_neg_integer(), present := non_neg_integer(),
                 refused := [binary()]}}
        | {error, rabbit_hot_backup_protocol:error()}.
retain(VHost, Messages) ->
    Nodes = [Node || Node <- rabbit_hot_backup_compat:running(),
                     is_pid(erpc:call(Node, erlang, whereis, [rabbit_mqtt_retainer_sup],
                                      ?PATIENCE))],
    case {rabbit_vhost:exists(VHost), Nodes} of
        {false, _} ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "there is no vhost ~ts", [VHost],
                      "Add it, and run the command again.")};
        {true, []} ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "the plugin rabbitmq_mqtt is not enabled on any node", [],
                      "Enable it, and run the command again.")};
        {true, _} ->
            Retainers = [retainer(Node, VHost) || Node <- Nodes],
            Outcomes = [{offer(check(Message), Retainers), element(1, Message)}
                        || Message <- Messages],
            {ok, #{retained => length([Topic || {retained, Topic} <- Outcomes]),
                   present => length([Topic || {present, Topic} <- Outcomes]),
                   refused => [Topic || {refused, Topic} <- Outcomes]}}
    end.

-spec retainer(node(), VHost :: binary()) -> retainer().
retainer(Node, VHost) ->
    {ok, Version} = erpc:call(Node, application, get_key, [rabbit, vsn], ?PATIENCE),
    Release = [element(1, string:to_integer(Number))
               || Number <- lists:sublist(string:lexemes(Version, "."), 2)],
    Start = case erpc:call(Node, erlang, function_exported,
                           [rabbit_mqtt_retainer_sup, child_for_vhost, 1], ?PATIENCE) of
                true -> child_for_vhost;
                false -> start_child_for_vhost
            end,
    {erpc:call(Node, rabbit_mqtt_retainer_sup, Start, [VHost], ?PATIENCE), Release}.

-spec offer(message() | refused, [retainer()]) -> retained | present | refused.
%% If one node has a message for the topic, the other nodes must not get an older one.
offer(refused, _) ->
    refused;
offer({Topic, _, _, _} = Message, Retainers) ->
    case lists:any(fun(Retainer) -> has_topic(Retainer, Topic) end, Retainers) of
        true ->
            present;
        false ->
            _ = [rabbit_hot_backup_guard:cast(retained, Pid,
                                              {retain, Topic, record(Message, Release)})
                 || {Pid, Release} <- Retainers],
            %% A retainer may be configured to store nothing.
            case lists:all(fun(Retainer) -> has_topic(Retainer, Topic) end, Retainers) of
                true -> retained;
                false -> refused
            end
    end.

-spec has_topic(retainer(), Topic :: binary()) -> boolean().
has_topic({Pid, _}, Topic) ->
    is_tuple(rabbit_hot_backup_guard:call(retained, Pid, {fetch, Topic}, ?PATIENCE)).

-spec record(message(), Release :: [non_neg_integer()]) -> tuple().
%% #mqtt_msg{}. MQTT 5 and its properties came with RabbitMQ 3.13.
record({Topic, Qos, Payload, _}, Release) when Release < [3, 13] ->
    {mqtt_msg, true, Qos, Topic, false, packet_id(Qos), Payload};
record({Topic, Qos, Payload, Properties}, _) ->
    {mqtt_msg, true, Qos, Topic, false, packet_id(Qos), Payload, Properties, undefined}.

-spec packet_id(0..2) -> 1 | undefined.
packet_id(0) -> undefined;
packet_id(_) -> 1.

-spec check({binary(), term(), term(), term()}) -> message() | refused.
check({Topic, Qos, Payload, Properties}) ->
    try
        true = is_short(Topic) andalso lists:member(Qos, [0, 1, 2]) andalso is_binary(Payload),
        Topic = unicode:characters_to_binary(Topic),
        {Topic, Qos, Payload, maps:from_list(lists:flatmap(fun property/1, Properties))}
    catch
        error:_ -> refused
    end.

-spec property({Name :: binary(), term()}) -> [{atom(), term()}].
%% Fails for a property that is unknown or has a wrong value.
property({<<"Payload-Format-Indicator">>, Value}) when Value =:= 0; Value =:= 1 ->
    [{'Payload-Format-Indicator', Value}];
property({<<"Message-Expiry-Interval">>, Seconds})
  when is_integer(Seconds), Seconds > 0, Seconds =< 16#FFFFFFFF ->
    [{'Message-Expiry-Interval', Seconds}];
property({<<"Content-Type">>, Value}) ->
    true = is_short(Value),
    [{'Content-Type', Value}];
property({<<"Response-Topic">>, Value}) ->
    true = is_short(Value),
    [{'Response-Topic', Value}];
property({<<"Correlation-Data">>, Value}) ->
    true = is_short(Value),
    [{'Correlation-Data', Value}];
property({<<"User-Property">>, Pairs}) ->
    true = lists:all(fun({Name, Value}) -> is_short(Name) andalso is_short(Value) end, Pairs),
    [{'User-Property', Pairs}];
property({Name, _}) when Name =:= <<"Topic-Alias">>; Name =:= <<"Will-Delay-Interval">> ->
    %% These concern the publisher's connection.
    [].

-spec is_short(term()) -> boolean().
%% MQTT gives the length of a string in 16 bits.
is_short(Value) ->
    is_binary(Value) andalso byte_size(Value) =< 16#FFFF.
