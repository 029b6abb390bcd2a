%% Reads the records of a classic queue's process by field name. Their positions are the same from
%% 3.13 to 4.3. On any other release, the feature check resolves them before a tap is installed.
-module(rabbit_hot_backup_layout).

-export([resolve/0, queue_field/2, channel_field/2]).

-type positions() :: #{Field :: atom() => pos_integer()}.

-spec resolve() -> ok.
%% Takes the positions from the debug information of this node's RabbitMQ.
resolve() ->
    persistent_term:put(?MODULE, {find(rabbit_amqqueue_process, q),
                                  find(rabbit_queue_consumers, cr)}).

-spec find(module(), Record :: atom()) -> positions().
find(Module, Record) ->
    Forms = rabbit_hot_backup_debug_info:read(Module, node()),
    Names = rabbit_hot_backup_debug_info:field_names(Record, Forms),
    maps:from_list(lists:zip(Names, lists:seq(2, length(Names) + 1))).

-spec queue_field(Name :: atom(), QueueState :: tuple()) -> term().
queue_field(Name, State) ->
    {#{Name := Position}, _} = positions(),
    element(Position, State).

-spec channel_field(Name :: atom(), Record :: tuple()) -> term().
%% Of the record that a queue keeps for each channel with consumers or deliveries.
channel_field(Name, Record) ->
    {_, #{Name := Position}} = positions(),
    element(Position, Record).

-spec positions() -> {OfQueue :: positions(), OfChannel :: positions()}.
positions() ->
    persistent_term:get(?MODULE,
                        {#{q => 2, backing_queue => 5, backing_queue_state => 6, consumers => 7,
                           ttl => 14, dlx => 18, dlx_routing_key => 19, max_length => 20,
                           max_bytes => 21, overflow => 22},
                         #{acktags => 4, unsent_message_count => 8}}).
