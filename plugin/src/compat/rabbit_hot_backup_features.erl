%% Feature checks: whether a node's RabbitMQ has the internals that a feature relies on.
%%
%% A supported release has them. On any other, the feature is off unless the debug information of
%% RabbitMQ's modules shows them.
-module(rabbit_hot_backup_features).

-export([is_supported_release/1, is_available/2, require/2, warnings/0]).

-export_type([feature/0]).

-type feature() :: flush | quorum_queries | transient | dead_letters | message_log | undo_log
                 | message_tap | undo_tap | standby | streams | retained | delayed.
%% Without its tap, a log covers only quorum queues.

-type requirement() :: rabbit_hot_backup_debug_info:requirement().

-define(TIMEOUT, 10000).

-spec requirements(feature()) -> [{module(), [requirement()]}].
requirements(flush) ->
    [{gen_server2, [{accepts, process_msg, {'$with_state', '_', '_'}}]},
     {rabbit_amqqueue_process,
      [{accepts, handle_info, sync_timeout}, {contains, handle_pre_hibernate, hibernate}]},
     {rabbit_msg_store, [{accepts, handle_info, sync}, {contains, start_link, gen_server2}]}];
requirements(quorum_queries) ->
    [{ra_server_proc, [{contains, perform_local_query, 'try'}]},
     {rabbit_fifo, [{contains, make_garbage_collection, garbage_collection}]}];
requirements(transient) ->
    Fields = [seq_id, msg_id, msg, is_persistent, is_delivered, msg_location, index_on_disk,
              persist_to],
    [{rabbit_variable_queue, [{fields, msg_status, 2, Fields}, lane_layout()]}
     | requirements(flush)];
requirements(dead_letters) ->
    [{rabbit_amqqueue_process, [{contains, dead_letter_msgs, messages_dead_lettered}]},
     {rabbit_quorum_queue, [{contains, dead_letter_publish, messages_dead_lettered}]},
     {delegate, [{contains, start_link, gen_server2}]}
     | requirements(flush) ++ requirements(quorum_queries)];
requirements(Log) when Log =:= message_log; Log =:= undo_log ->
    [{ra, [{exports, key_metrics, 1}]},
     {ra_directory, [{exports, list_registered, 1}, {exports, uid_of, 2}]},
     {ra_system, [{exports, fetch, 1}, {contains, default_config, wal_max_size_bytes}]}];
requirements(message_tap) ->
    Delivery = [mandatory, confirm, sender, message, msg_seq_no, flow, '$end'],
    [{rabbit_amqqueue_process,
      [{accepts, handle_call, {info, '_'}},
       {accepts_only, handle_cast, [{deliver, 'Delivery', '_'}]},
       {accepts_only, handle_call, [purge]},
       {accepts_only, handle_call, [{delete, '_', '_', '_'}]},
       {fields, delivery, 2, Delivery},
       {has_fields, q, [backing_queue, backing_queue_state, overflow]},
       {mentions, 'drop-head'}]},
     {rabbit_variable_queue, [{fields, msg_status, 2, [seq_id]}, lane_layout()]}
     | requirements(flush)];
requirements(undo_tap) ->
    Fields = [q, consumers, ttl, dlx, dlx_routing_key, max_length, max_bytes],
    QueueOfTags = [{contains, record_ack, lqueue}, {contains, record_ack, {'AckTag', none}}],
    TagsById = [{contains, record_ack, next_ack_id}, {contains, record_ack, {'AckTag', none, '_'}}],
    [{rabbit_amqqueue_process, [{has_fields, q, Fields} | undo_tap_requests()]},
     {rabbit_queue_consumers, [{has_fields, cr, [acktags, unsent_message_count]},
                               {contains, lookup_ch, {ch, 'ChPid'}},
                               {either, QueueOfTags, TagsById}]}
     | requirements(message_tap)];
requirements(standby) ->
    %% A renamed counter would hide that clients use the standby.
    [{rabbit_global_counters, [{exports, overview, 0}, {mentions, messages_received_total},
                               {mentions, messages_delivered_total}, {mentions, consumers}]},
     {rabbit_queue_type, [{exports, dequeue, 5}, {exports, consume, 3}, {exports, settle, 5},
                          {exports, handle_event, 3},
                          {either, [{exports, cancel, 3}], [{exports, cancel, 5}]}]}
     | requirements(quorum_queries)];
requirements(streams) ->
    Commands = [{cast, {write, '_', '_', '_', '_'}},
                {cast, {write_tracking, '_', '_', '_'}},
                {call, '_', read_tracking},
                {call, '_', get_reader_context},
                {call, '_', query_replication_state}],
    Accepted = [{accepts, handle_command, Command} || Command <- Commands],
    [{osiris_writer, [{exports, handle_batch, 2}, {has_fields, osiris_writer, [log]},
                      {contains, handle_batch, evaluate_tracking_snapshot} | Accepted]},
     {osiris_log, [{exports, accept_chunk, 2}, {exports, next_offset, 1},
                   {exports, get_current_epoch, 1}, {has_fields, osiris_log, [mode]}]}];
requirements(retained) ->
    Fields = [retain, qos, topic, dup, packet_id, payload, props, timestamp, '$end'],
    [{rabbit_mqtt_retainer, [{accepts, handle_cast, {retain, '_', '_'}},
                             {accepts, handle_call, {fetch, '_'}},
                             {fields, mqtt_msg, 2, Fields}]}];
requirements(delayed) ->
    [{rabbit_delayed_message, [{accepts, handle_call, {delay_message, '_', '_', '_'}}]}].

-spec lane_layout() -> requirement().
%% The two layouts that rabbit_hot_backup_classic_compat reads. These fields are not found by name,
%% because a new field could hold messages that an inventory would miss.
lane_layout() ->
    {either,
     [{fields, vqstate, 4, [delta, q3, q4, next_seq_id]},
      {fields, vqstate, 9, [ram_pending_ack, disk_pending_ack]},
      {fields, vqstate, 16, [durable, transient_threshold]},
      {fields, vqstate, 22, [persistent_count]},
      {fields, vqstate, 46, [waiting_bump, '$end']},
      {fields, delta, 2, [start_seq_id, count, transient, end_seq_id, '$end']}],
     [{fields, vqstate, 2, [q_head, q_tail, next_seq_id]},
      {fields, vqstate, 7, [ram_pending_ack, disk_pending_ack]},
      {fields, vqstate, 12, [durable, virtual_host, transient_threshold]},
      {fields, vqstate, 23, [persistent_count]},
      {fields, vqstate, 33, [disk_write_count, '$end']},
      {fields, q_tail, 2, [start_seq_id, count, end_seq_id, '$end']}]}.

-spec undo_tap_requests() -> [requirement()].
%% What rabbit_hot_backup_discard_compat:step/1 recognizes. It would take the messages that another
%% form of these requests removes for discarded ones.
undo_tap_requests() ->
    Answer = fun(Name) -> {Name, 'AckTags', 'ChPid'} end,
    Consume = {basic_consume, 'NoAck', 'ChPid', '_', '_', '_', '_', '_', '_', '_', '_'},
    [{accepts_only, handle_cast, [Answer(ack), Answer(complete)]},
     {accepts_only, handle_cast, [Answer(discard), Answer(requeue),
                                  {reject, true, 'AckTags', 'ChPid'},
                                  {reject, false, 'AckTags', 'ChPid'},
                                  {modify, 'AckTags', '_', true, '_', 'ChPid'},
                                  {modify, 'AckTags', '_', false, '_', 'ChPid'}]},
     {accepts_only, handle_cast, [{notify_sent, 'ChPid', 'Credit'}]},
     {accepts_only, handle_cast, [policy_changed, {policy_changed, '_'}]},
     {accepts_only, handle_call, [Answer(requeue), {notify_down, '_'}, {stop_consumer, '_'}]},
     {accepts_only, handle_call, [{basic_get, '_', 'NoAck', '_'},
                                  {basic_get, '_', 'NoAck', '_', '_'}]},
     {accepts_only, handle_call, [Consume, erlang:append_element(Consume, '_')]},
     {accepts_only, handle_info, [{maybe_expire, '_'}]}].

-spec turned_off(feature(), node()) -> binary().
turned_off(Feature, Node) ->
    unicode:characters_to_binary(
      [name(Feature), " is turned off, because it relies on internals that were not found in "
       "RabbitMQ ", version(Node), " on ", atom_to_list(Node)]).

-spec name(feature()) -> string().
name(flush) -> "flushing classic queues";
name(quorum_queries) -> "counting quorum queues";
name(transient) -> "backing up transient messages";
name(dead_letters) -> "validating dead letters";
name(message_log) -> "the message log";
name(undo_log) -> "the undo log";
name(message_tap) -> "the message log for classic queues";
name(undo_tap) -> "the undo log for classic queues";
name(standby) -> "the warm standby";
name(streams) -> "restoring streams";
name(retained) -> "restoring retained messages";
name(delayed) -> "restoring delayed messages".

-spec warnings() -> [binary()].
%% Warnings for the features that are off on this node.
warnings() ->
    case is_supported_release(node()) of
        true -> [];
        false -> [turned_off(Feature, node()) || Feature <- relevant_features(),
                                                 not has_internals(Feature, node())]
    end.

-spec relevant_features() -> [feature()].
%% Omits those that serve a plugin which is not running.
relevant_features() ->
    Running = [Name || #{name := Name} <- rabbit_hot_backup_compat:plugins()],
    Plugins = [{retained, <<"rabbitmq_mqtt">>}, {delayed, <<"rabbitmq_delayed_message_exchange">>}],
    [flush, quorum_queries, transient, dead_letters, message_log, message_tap, undo_log, undo_tap,
     standby, streams | [Feature || {Feature, Plugin} <- Plugins, lists:member(Plugin, Running)]].

-spec require(feature(), node()) -> true.
require(Feature, Node) ->
    case is_available(Feature, Node) of
        true -> true;
        false -> error({turned_off, turned_off(Feature, Node)})
    end.

-spec is_available(feature(), node()) -> boolean().
is_available(Feature, Node) ->
    is_supported_release(Node) orelse has_internals(Feature, Node).

-spec has_internals(feature(), node()) -> boolean().
has_internals(Feature, Node) ->
    Key = {?MODULE, Feature, Node, version(Node)},
    case persistent_term:get(Key, unchecked) of
        unchecked ->
            %% One check at a time, because each takes megabytes.
            global:trans({?MODULE, self()}, fun() -> check_once(Key, Feature, Node) end, [node()]);
        Result ->
            Result
    end.

-spec check_once(Key :: tuple(), feature(), node()) -> boolean().
%% Another process may have stored the result while this one waited for the lock.
check_once(Key, Feature, Node) ->
    case persistent_term:get(Key, unchecked) of
        unchecked ->
            Result = lists:all(fun(Required) -> is_met(Required, Node) end, requirements(Feature)),
            ok = prepare(Feature, Node),
            ok = persistent_term:put(Key, Result),
            Result;
        Result ->
            Result
    end.

-spec prepare(feature(), node()) -> ok.
%% Runs before any process can learn that the feature is available.
prepare(Tap, Node) when Node =:= node(), Tap =:= message_tap orelse Tap =:= undo_tap ->
    rabbit_hot_backup_layout:resolve();
prepare(_, _) ->
    ok.

-spec is_supported_release(node()) -> boolean().
%% Whether the node's release is in the range that docs/reference/versions.md lists.
is_supported_release(Node) ->
    case [element(1, string:to_integer(Number)) || Number <- string:lexemes(version(Node), ".")] of
        [] -> true;
        Numbers -> Numbers >= [3, 8] andalso Numbers < [4, 4]
    end.

-spec version(node()) -> string().
%% Empty in a VM without RabbitMQ. A local call without a timeout runs in the caller.
version(Node) ->
    Timeout = case Node =:= node() of
                  true -> infinity;
                  false -> ?TIMEOUT
              end,
    case erpc:call(Node, application, get_key, [rabbit, vsn], Timeout) of
        {ok, Version} -> Version;
        undefined -> ""
    end.

-spec is_met({module(), [requirement()]}, node()) -> boolean().
is_met({Module, Requirements}, Node) ->
    Forms = rabbit_hot_backup_debug_info:read(Module, Node),
    rabbit_hot_backup_debug_info:meets_all(Forms, Requirements).
