%% Queue compatibility layer: queries a queue's contents, which differs by queue type and RabbitMQ
%% release. The rules stated in rabbit_hot_backup_compat apply here too.
-module(rabbit_hot_backup_queue_compat).

-export([durable/0, exists/1, name/1, type/1, nodes/1, numbers/2, occupancy/2, flush/2,
         member_uid/3, depth/2, stored/0, local/0, is_local/1, server/1, leader_count/2, capacity/1,
         has_local_classic/0, non_durable/0, is_stored/1, local_classic/1, ready/3,
         retry_delayed/2, dead_letter/2]).

-export_type([numbers/0, occupancy/0, files/0, local/0]).

-type numbers() :: #{state := binary(),
                     ready => non_neg_integer(), unacknowledged => non_neg_integer(),
                     dead_letters => non_neg_integer(), directory => binary(),
                     first_offset => non_neg_integer(), last_offset => non_neg_integer()}.
%% `running` is a queue that serves; what it holds is there then. All other states say why it does
%% not: `crashed`, `stopped`, `down`, `no_leader`, `minority` and what a later release may add.

-type occupancy() :: #{messages := non_neg_integer(), consumers := non_neg_integer(),
                       bytes => non_neg_integer(), type := binary(), limits := limits()}.

-type limits() :: #{max_length | max_length_bytes | message_ttl => integer(),
                    retention => boolean(), dead_letters => true}.
%% The limits by which the queue drops messages that it has confirmed.

-type files() :: #{type => binary(), max_priority => integer(), directory => binary(),
                   applied_index => non_neg_integer()}.
%% What the queue readers need to find a queue's files.

-type local() :: #{name := rabbit_hot_backup_compat:queue(), server := pid() | {atom(), node()},
                   dead_letters := {Exchange :: binary(), RoutingKey :: binary() | any} | none}.
%% `dead_letters`: where it sends them at most once.

-spec durable() -> [term()].
%% The queues that outlive the node, as their records, whether they serve or not. list_durable/0 is
%% there from 3.13; before that the metadata is in Mnesia.
durable() ->
    case rabbit_hot_backup_compat:has(rabbit_amqqueue, list_durable, 0) of
        true ->
            rabbit_amqqueue:list_durable();
        false ->
            Table = rabbit_durable_queue,
            mnesia:dirty_match_object(Table, mnesia:table_info(Table, wild_pattern))
    end.

-spec local() -> [local()].
%% The classic and quorum queues that this node leads, and that survive a restart.
local() ->
    [#{name => name(Queue), server => Server, dead_letters => dead_letter_route(Queue)}
     || Queue <- stored(), Server <- [amqqueue:get_pid(Queue)], is_local(Server),
        lists:member(type(Queue), [<<"classic">>, <<"quorum">>])].

-spec local_classic([term()]) -> [{rabbit_hot_backup_compat:queue(), pid()}].
local_classic(Queues) ->
    [{name(Queue), amqqueue:get_pid(Queue)}
     || Queue <- Queues, type(Queue) =:= <<"classic">>, is_local(amqqueue:get_pid(Queue))].

-spec is_local(Leader :: term()) -> boolean().
is_local({_, Node}) -> Node =:= node();
is_local(Pid) -> is_pid(Pid) andalso node(Pid) =:= node().

-spec stored() -> [term()].
stored() ->
    lists:filter(fun is_stored/1, all()).

-spec non_durable() -> [{rabbit_hot_backup_compat:queue(), temporary | non_durable}].
%% This node's queues that no backup contains. Statistics must not fail a backup.
non_durable() ->
    try
        [{name(Queue), lifetime(Queue)}
         || Queue <- all(), not is_stored(Queue), is_local(amqqueue:get_pid(Queue))]
    catch
        error:_ -> []
    end.

-spec lifetime(term()) -> temporary | non_durable.
%% A temporary queue ends with its clients.
lifetime(Queue) ->
    case amqqueue:is_auto_delete(Queue) orelse amqqueue:get_exclusive_owner(Queue) =/= none of
        true -> temporary;
        false -> non_durable
    end.

-spec all() -> [term()].
%% rabbit_amqqueue:list/0 would wait for the other nodes. Before 3.12 the metadata is in Mnesia.
all() ->
    case erlang:function_exported(rabbit_db_queue, get_all, 0) of
        true -> rabbit_db_queue:get_all();
        false -> ets:tab2list(rabbit_queue)
    end.

-spec is_stored(term()) -> boolean().
is_stored(Queue) ->
    amqqueue:is_durable(Queue) andalso amqqueue:get_exclusive_owner(Queue) =:= none.

-spec dead_letter_route(term()) -> {binary(), binary() | any} | none.
dead_letter_route(Queue) ->
    case settings(<<"dead-letter-exchange">>, Queue) of
        [] ->
            none;
        [Exchange | _] ->
            case dead_letters_at_least_once(Queue) of
                true -> none;
                false -> {Exchange, dead_letter_routing_key(Queue)}
            end
    end.

-spec dead_letter(Message :: term(), Queue :: term()) -> ok | no_exchange.
%% Does what the queue does with a message that has expired in it.
dead_letter(Message, Queue) ->
    {resource, VHost, queue, _} = Name = amqqueue:get_name(Queue),
    Key = case dead_letter_routing_key(Queue) of
              any -> undefined;
              Fixed -> Fixed
          end,
    Exchanges = [rabbit_exchange:lookup(rabbit_misc:r(VHost, exchange, Exchange))
                 || Exchange <- settings(<<"dead-letter-exchange">>, Queue)],
    case Exchanges of
        [{ok, Found} | _] ->
            _ = rabbit_dead_letter:publish(Message, expired, Found, Key, Name),
            ok;
        _ ->
            no_exchange
    end.

-spec dead_letters_at_least_once(term()) -> boolean().
%% False also if the queue's arguments and its policy disagree.
dead_letters_at_least_once(Queue) ->
    type(Queue) =:= <<"quorum">>
        andalso lists:usort(settings(<<"dead-letter-strategy">>, Queue)) =:= [<<"at-least-once">>]
        andalso lists:usort(settings(<<"overflow">>, Queue)) =:= [<<"reject-publish">>].

-spec dead_letter_routing_key(term()) -> binary() | any.
dead_letter_routing_key(Queue) ->
    case settings(<<"dead-letter-routing-key">>, Queue) of
        [Key | _] -> Key;
        [] -> any
    end.

-spec server(rabbit_hot_backup_compat:queue()) -> pid().
%% The process of a classic queue. Exits if there is no such queue.
server({VHost, Name}) ->
    Found = rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)),
    case [amqqueue:get_pid(Queue) || {ok, Queue} <- [Found], type(Queue) =:= <<"classic">>] of
        [Server] -> Server;
        [] -> exit(noproc)
    end.

-spec leader_count({atom(), node()}, WholeLog :: boolean()) ->
          rabbit_hot_backup_classic_compat:count().
%% Of a quorum queue's local leader; with `WholeLog`, once it has applied all that its log has now.
%% Raises an exception on a follower and before 3.13. The caller bounds the time.
leader_count({Name, _} = Server, WholeLog) ->
    #{state := leader, term := Term, last_index := Last} = ra:key_metrics(Server),
    {Index, Messages} = count_at(Server, case WholeLog of true -> Last; false -> 0 end),
    #{process => erlang:phash2({whereis(Name), Term}), messages => Messages, persistent => Messages,
      arrivals => Index}.

-spec count_at({atom(), node()}, non_neg_integer()) -> {non_neg_integer(), non_neg_integer()}.
count_at(Server, Least) ->
    case rabbit_hot_backup_guard:quorum_overview(Server, infinity) of
        {Index, Overview, Server} when Index >= Least ->
            #{ready := Ready, unacknowledged := Unacknowledged} = quorum_numbers(Overview),
            {Index, Ready + Unacknowledged};
        {Index, _, Server} when Index < Least ->
            receive after 5 -> count_at(Server, Least) end
    end.

-spec has_local_classic() -> boolean().
%% Whether a durable classic queue is stored on this node. `check` asks for it.
has_local_classic() ->
    lists:any(fun(#{server := Server}) -> is_pid(Server) end, local()).

-spec exists(rabbit_hot_backup_compat:queue()) -> boolean().
exists({VHost, Name}) ->
    rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)) =/= {error, not_found}.

-spec name(term()) -> rabbit_hot_backup_compat:queue().
name(Queue) ->
    {resource, VHost, queue, Name} = amqqueue:get_name(Queue),
    {VHost, Name}.

-spec type(term()) -> binary().
type(Queue) ->
    case amqqueue:get_type(Queue) of
        rabbit_classic_queue -> <<"classic">>;
        rabbit_quorum_queue -> <<"quorum">>;
        rabbit_stream_queue -> <<"stream">>;
        Module -> atom_to_binary(Module)
    end.

-spec nodes(term()) -> [node()].
%% Where its members are; of a classic queue, where it itself is: nothing else decides whether it
%% can run.
nodes(Queue) ->
    case {amqqueue:get_type_state(Queue), amqqueue:get_pid(Queue)} of
        %% Of a quorum queue, from 4.3 on, with the IDs of its Raft servers.
        {#{nodes := Nodes}, _} when is_map(Nodes) -> maps:keys(Nodes);
        {#{nodes := Nodes}, _} -> Nodes;
        {_, Pid} when is_pid(Pid) -> [node(Pid)];
        _ -> []
    end.

-spec numbers(term(), timeout()) -> numbers().
%% Asks the queue itself. May take `Timeout` and longer, or fail: the caller bounds it.
numbers(Durable, Timeout) ->
    case rabbit_amqqueue:lookup(amqqueue:get_name(Durable)) of
        {ok, Queue} ->
            case {amqqueue:get_state(Queue), type(Queue)} of
                {live, <<"quorum">>} -> quorum(Queue, logged, Timeout);
                {live, <<"stream">>} -> stream(Queue, Timeout);
                {live, _} -> classic(Queue);
                {State, _} -> #{state => atom_to_binary(State)}
            end;
        {error, not_found} ->
            %% Its vhost, or the queue, was not recovered.
            #{state => <<"down">>}
    end.

-spec occupancy(rabbit_hot_backup_compat:queue(), timeout()) -> occupancy().
%% Asks the queue itself, from any node of the cluster: RabbitMQ's statistics lag by seconds.
occupancy({VHost, Name}, Timeout) ->
    {ok, Queue} = rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)),
    Type = type(Queue),
    Found = (occupancy(Type, Queue, Timeout))#{type => Type, limits => limits(Type, Queue)},
    case Found of
        #{type := <<"stream">>, limits := #{max_length_bytes := _}} ->
            Found#{bytes => segment_bytes(Queue, Timeout)};
        _ ->
            Found
    end.

-spec segment_bytes(Stream :: term(), timeout()) -> non_neg_integer().
segment_bytes(Stream, Timeout) ->
    Call = fun(M, F, A) -> erpc:call(node(amqqueue:get_pid(Stream)), M, F, A, Timeout) end,
    #{name := Name} = amqqueue:get_type_state(Stream),
    {ok, Root} = Call(application, get_env, [osiris, data_dir]),
    Directory = unicode:characters_to_list(filename:join(Root, Name)),
    Files = [filename:join(Directory, File)
             || File <- Call(filelib, wildcard, ["*.segment", Directory])],
    lists:sum(Call(lists, map, [fun filelib:file_size/1, Files])).

-spec occupancy(Type :: binary(), term(), timeout()) -> map().
occupancy(<<"quorum">>, Queue, Timeout) ->
    %% The leader confirms a message only after it has applied it.
    {_, Overview, _} = rabbit_hot_backup_guard:quorum_overview(amqqueue:get_pid(Queue), Timeout),
    #{ready := Ready, unacknowledged := Unacknowledged} = quorum_numbers(Overview),
    #{enqueue_message_bytes := Bytes, num_consumers := Consumers} = Overview,
    #{messages => Ready + Unacknowledged,
      consumers => maps:get(num_active_consumers, Overview, Consumers),
      bytes => Bytes};
occupancy(<<"stream">>, Queue, Timeout) ->
    Leader = node(amqqueue:get_pid(Queue)),
    [{consumers, Consumers}] =
        erpc:call(Leader, rabbit_amqqueue, info, [Queue, [consumers]], Timeout),
    %% The counters of a writer that has stopped or is still starting are wrong.
    ok = rabbit_hot_backup_guard:ping(amqqueue:get_pid(Queue), Timeout),
    ok = rabbit_hot_backup_guard:await_retention(Leader, Timeout),
    #{first_offset := First, offset := Last} =
        maps:get({osiris_writer, amqqueue:get_name(Queue)},
                 erpc:call(Leader, osiris_counters, overview, [], Timeout)),
    #{messages => max(0, Last + 1 - max(0, First)), consumers => Consumers};
occupancy(_, Queue, _) ->
    [{messages, Messages}, {consumers, Consumers}, {message_bytes_ready, Bytes}] =
        rabbit_amqqueue:info(Queue, [messages, consumers, message_bytes_ready]),
    #{messages => Messages, consumers => Consumers, bytes => Bytes}.

-spec depth(rabbit_hot_backup_compat:queue(), timeout()) ->
          {Ready :: non_neg_integer(), Unacknowledged :: non_neg_integer()}.
%% Exact, and cheap enough to poll: it writes nothing. A queue that does not serve raises an
%% exception.
depth({VHost, Name}, Timeout) ->
    {ok, Queue} = rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)),
    #{ready := Ready, unacknowledged := Unacknowledged} =
        case type(Queue) of
            <<"classic">> -> classic(Queue);
            <<"quorum">> -> quorum(Queue, committed, Timeout);
            Type ->
                #{ready => map_get(messages, occupancy(Type, Queue, Timeout)), unacknowledged => 0}
        end,
    true = is_integer(Ready),
    {Ready, Unacknowledged}.

-spec limits(Type :: binary(), term()) -> limits().
limits(<<"stream">>, Queue) ->
    Retention = settings(<<"max-length-bytes">>, Queue) ++ settings(<<"max-age">>, Queue),
    (maps:with([max_length_bytes], lowest_limits(Queue)))#{retention => Retention =/= []};
limits(_, Queue) ->
    DeadLetters = maps:from_list([{dead_letters, true}
                                  || _ <- settings(<<"dead-letter-exchange">>, Queue)]),
    maps:merge(DeadLetters, maps:without(maps:keys(capacity(Queue)), lowest_limits(Queue))).

-spec capacity(term()) -> limits().
%% The limits at which the queue rejects messages.
capacity(Queue) ->
    case {type(Queue), lists:usort(settings(<<"overflow">>, Queue))} of
        %% A quorum queue treats reject-publish-dlx as drop-head.
        {Type, [<<"reject-publish", Suffix/binary>>]}
          when Suffix =:= <<>>; Type =:= <<"classic">> ->
            maps:remove(message_ttl, lowest_limits(Queue));
        _ ->
            #{}
    end.

-spec lowest_limits(term()) -> limits().
%% Of an argument and a policy, the lower limit applies.
lowest_limits(Queue) ->
    maps:from_list([{Limit, lists:min(Set)}
                    || {Limit, Key} <- [{message_ttl, <<"message-ttl">>},
                                        {max_length, <<"max-length">>},
                                        {max_length_bytes, <<"max-length-bytes">>}],
                       [_ | _] = Set <- [lists:filter(fun is_integer/1, settings(Key, Queue))]]).

-spec settings(Key :: binary(), term()) -> [term()].
settings(Key, Queue) ->
    [Value || {<<"x-", Name/binary>>, _, Value} <- amqqueue:get_arguments(Queue), Name =:= Key]
        ++ [Value || Value <- [rabbit_policy:get(Key, Queue)], Value =/= undefined].

-spec flush(rabbit_hot_backup_compat:queue(), timeout()) ->
          empty | transient | {Leader :: node(), files()}.
%% Afterwards the leader's files show all that the queue has done so far, or will when its log has
%% reached `applied_index`. An absent queue is `empty`; one that does not serve raises an exception.
flush({VHost, Name}, Timeout) ->
    case rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)) of
        {ok, Queue} ->
            IsStored = is_stored(Queue),
            case flush(type(Queue), Queue, amqqueue:get_pid(Queue), Timeout) of
                empty -> empty;
                {Node, Files} when IsStored -> {Node, Files#{type => type(Queue)}};
                {_, _} -> transient
            end;
        {error, not_found} ->
            empty
    end.

-spec flush(Type :: binary(), term(), Leader :: term(), timeout()) -> empty | {node(), files()}.
flush(<<"classic">>, Queue, Pid, Timeout) ->
    ok = rabbit_hot_backup_classic_compat:sync(Pid, Timeout),
    case {classic(Queue), lists:keyfind(<<"x-max-priority">>, 1, amqqueue:get_arguments(Queue))} of
        {#{ready := 0, unacknowledged := 0}, _} -> empty;
        {#{ready := Ready}, false} when is_integer(Ready) -> {node(Pid), #{}};
        {#{ready := Ready}, {_, _, Max}} when is_integer(Ready) ->
            {node(Pid), #{max_priority => Max}}
    end;
flush(<<"quorum">>, _, Server, Timeout) ->
    {ok, _, Leader} = rabbit_hot_backup_guard:quorum_barrier(Server, logged, Timeout),
    case rabbit_hot_backup_guard:quorum_overview(Leader, Timeout) of
        {_, #{num_messages := 0}, _} ->
            empty;
        {Index, _, {Member, Node}} ->
            {Node, #{directory => member_uid(Member, Node, Timeout), applied_index => Index}}
    end;
flush(<<"stream">>, Queue, Writer, Timeout) ->
    ok = rabbit_hot_backup_guard:ping(Writer, Timeout),
    #{name := Name} = amqqueue:get_type_state(Queue),
    {node(Writer), #{directory => unicode:characters_to_binary(Name)}}.

-spec member_uid(Member :: atom(), node(), timeout()) -> binary() | undefined.
%% Ra's name for a member of a quorum queue, and for its directory. Before 3.9 there are no Ra
%% systems.
member_uid(Member, Node, Timeout) ->
    Arguments = case rabbit_hot_backup_compat:has(ra_directory, uid_of, 2) of
                    true -> [quorum_queues, Member];
                    false -> [Member]
                end,
    erpc:call(Node, ra_directory, uid_of, Arguments, Timeout).

-spec classic(term()) -> numbers().
classic(Queue) ->
    [{messages_ready, Ready}, {messages_unacknowledged, Unacknowledged}] =
        rabbit_amqqueue:info(Queue, [messages_ready, messages_unacknowledged]),
    #{state => <<"running">>, ready => Ready, unacknowledged => Unacknowledged}.

-spec quorum(term(), committed | logged, timeout()) -> numbers().
%% What rabbit_quorum_queue:info/2 says is as old as its last tick. Right after a boot, only
%% `logged` waits until the new leader has applied its log.
quorum(Queue, Barrier, Timeout) ->
    case rabbit_hot_backup_guard:quorum_barrier(amqqueue:get_pid(Queue), Barrier, Timeout) of
        {ok, _, Leader} ->
            {_, Overview, _} = rabbit_hot_backup_guard:quorum_overview(Leader, Timeout),
            quorum_numbers(Overview);
        {timeout, _} ->
            #{state => <<"no_leader">>};
        {error, _} ->
            #{state => <<"down">>}
    end.

-spec quorum_numbers(Overview :: map()) -> numbers().
%% At-least-once dead lettering exists from 3.10.
quorum_numbers(#{num_messages := Total, num_checked_out := Unacknowledged} = Overview) ->
    DeadLetters = maps:get(num_discarded, Overview, 0)
        + maps:get(num_discard_checked_out, Overview, 0),
    #{state => <<"running">>, ready => ready(Total, Unacknowledged, DeadLetters),
      unacknowledged => Unacknowledged, dead_letters => DeadLetters}.

-spec ready(Total :: integer(), Unacknowledged :: integer(), DeadLetters :: integer()) ->
          non_neg_integer().
%% The messages that wait for a consumer, as the queue readers count them. RabbitMQ's own number
%% omits the delayed retries of 4.3, although they count against a length limit. Its total includes
%% every state.
ready(Total, Unacknowledged, DeadLetters) ->
    max(0, Total - Unacknowledged - DeadLetters).

-spec retry_delayed(rabbit_hot_backup_compat:queue(), timeout()) -> ok.
%% Ends the delays of all returned messages. Writes nothing if there are none, as before 4.3.
retry_delayed({VHost, Name}, Timeout) ->
    {ok, Queue} = rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)),
    case type(Queue) =:= <<"quorum">>
        andalso rabbit_hot_backup_guard:quorum_overview(amqqueue:get_pid(Queue), Timeout) of
        {_, #{num_delayed_messages := Delayed}, _} when Delayed > 0 ->
            {ok, _} = rabbit_quorum_queue:retry_delayed(Queue, all),
            ok;
        _ ->
            ok
    end.

-spec stream(term(), timeout()) -> numbers().
stream(Queue, Timeout) ->
    #{name := Name} = amqqueue:get_type_state(Queue),
    Directory = unicode:characters_to_binary(Name),
    Known = #{directory => Directory},
    case has_read_log(Directory, Timeout)
        andalso maps:find(name(Queue), rabbit_hot_backup_compat:stream_replicas()) of
        {ok, {First, Last}} when First >= 0, Last >= First ->
            Known#{state => <<"running">>, first_offset => First, last_offset => Last};
        {ok, _} ->
            Known#{state => <<"running">>};
        _ ->
            Known#{state => <<"down">>}
    end.

-spec has_read_log(Directory :: binary(), timeout()) -> boolean().
%% A stream's replica has counters from its start, and they say "empty" until it has read its log.
%% It answers no message before that.
has_read_log(Directory, Timeout) ->
    lists:any(fun({Name, Replica, _, _}) ->
                      unicode:characters_to_binary(Name) =:= Directory
                          andalso rabbit_hot_backup_guard:ping(Replica, Timeout) =:= ok
              end, supervisor:which_children(osiris_server_sup)).
