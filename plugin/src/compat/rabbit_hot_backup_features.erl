%% Feature checks: whether a node's RabbitMQ has the internals that a feature relies on.
%%
%% A supported release has them. On any other, the feature is off unless the debug information of
%% RabbitMQ's modules shows them. The check runs none of that code, and needs no plugin on the node.
-module(rabbit_hot_backup_features).

-export([is_supported_release/1, is_available/2, require/2, warnings/0]).

-export_type([feature/0]).

-type feature() :: flush | quorum_queries | transient | dead_letters | message_log | streams
                 | retained | delayed.

-type requirement() :: {accepts, Function :: atom(), FirstArgument :: term()}
                     | {contains, Function :: atom(), atom()}
                     | {fields, Record :: atom(), Position :: pos_integer(), [atom()]}.
%% `'_'` in an argument matches any pattern. `'$end'` follows the last field of a record.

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
    [{rabbit_variable_queue, [{fields, msg_status, 2, Fields}]} | requirements(flush)];
requirements(dead_letters) ->
    [{rabbit_amqqueue_process, [{contains, dead_letter_msgs, messages_dead_lettered}]},
     {rabbit_quorum_queue, [{contains, dead_letter_publish, messages_dead_lettered}]},
     {delegate, [{contains, start_link, gen_server2}]}
     | requirements(flush) ++ requirements(quorum_queries)];
requirements(message_log) ->
    [{rabbit_amqqueue_process, [{accepts, handle_call, {info, '_'}},
                                {fields, delivery, 4, [sender, message]},
                                {fields, q, 5, [backing_queue, backing_queue_state]},
                                {fields, q, 22, [overflow]}]}
     | requirements(flush)];
requirements(streams) ->
    Commands = [{cast, {write, '_', '_', '_', '_'}},
                {cast, {write_tracking, '_', '_', '_'}},
                {call, '_', read_tracking},
                {call, '_', get_reader_context},
                {call, '_', query_replication_state}],
    [{osiris_writer, [{accepts, handle_command, Command} || Command <- Commands]}];
requirements(retained) ->
    Fields = [retain, qos, topic, dup, packet_id, payload, props, timestamp, '$end'],
    [{rabbit_mqtt_retainer, [{accepts, handle_cast, {retain, '_', '_'}},
                             {accepts, handle_call, {fetch, '_'}},
                             {fields, mqtt_msg, 2, Fields}]}];
requirements(delayed) ->
    [{rabbit_delayed_message, [{accepts, handle_call, {delay_message, '_', '_', '_'}}]}].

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
name(streams) -> "restoring streams";
name(retained) -> "restoring retained messages";
name(delayed) -> "restoring delayed messages".

-spec warnings() -> [binary()].
%% Warnings for the features that are off on this node, except those that depend on other plugins.
warnings() ->
    Features = [flush, quorum_queries, transient, dead_letters, message_log, streams],
    [turned_off(Feature, node()) || Feature <- Features, not is_available(Feature, node())].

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
            ok = persistent_term:put(Key, Result),
            Result;
        Result ->
            Result
    end.

-spec is_supported_release(node()) -> boolean().
%% Whether the node's release is in the range that docs/versions.md lists.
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
    Forms = abstract_code(Module, Node),
    IsMet = fun(Requirement) -> lists:any(fun(Form) -> meets(Form, Requirement) end, Forms) end,
    lists:all(IsMet, Requirements).

-spec abstract_code(module(), node()) -> [Form :: tuple()].
%% Empty if the module is missing, or has no debug information.
abstract_code(Module, Node) ->
    case erpc:call(Node, code, get_object_code, [Module], ?TIMEOUT) of
        {_, Beam, _} ->
            case erpc:call(Node, beam_lib, chunks, [Beam, [abstract_code]], ?TIMEOUT) of
                {ok, {_, [{abstract_code, {_, Forms}}]}} -> Forms;
                _ -> []
            end;
        error ->
            []
    end.

-spec meets(Form :: tuple(), requirement()) -> boolean().
meets({function, _, Name, _, Clauses}, {accepts, Name, Message}) ->
    lists:any(fun matches/1, [{Pattern, Message} || {clause, _, [Pattern | _], _, _} <- Clauses]);
meets({function, _, Name, _, Clauses}, {contains, Name, Atom}) ->
    contains(Clauses, Atom);
meets({attribute, _, record, {Name, Fields}}, {fields, Name, Position, Expected}) ->
    Names = [Name | lists:map(fun field_name/1, Fields)] ++ ['$end'],
    length(Names) >= Position andalso lists:prefix(Expected, lists:nthtail(Position - 1, Names));
meets(_, _) ->
    false.

-spec matches({Pattern :: tuple(), Message :: term()}) -> boolean().
matches({_, '_'}) -> true;
matches({{atom, _, Atom}, Atom}) -> true;
matches({{match, _, Left, Right}, Message}) ->
    matches({Left, Message}) orelse matches({Right, Message});
matches({{tuple, _, Patterns}, Message}) when length(Patterns) =:= tuple_size(Message) ->
    lists:all(fun matches/1, lists:zip(Patterns, tuple_to_list(Message)));
matches(_) -> false.

-spec contains(term(), atom()) -> boolean().
contains(Form, Atom) when is_tuple(Form) -> contains(tuple_to_list(Form), Atom);
contains([First | Rest], Atom) -> contains(First, Atom) orelse contains(Rest, Atom);
contains(Leaf, Atom) -> Leaf =:= Atom.

-spec field_name(tuple()) -> atom().
field_name({typed_record_field, Field, _}) -> field_name(Field);
field_name({record_field, _, {atom, _, Name}}) -> Name;
field_name({record_field, _, {atom, _, Name}, _Default}) -> Name.
