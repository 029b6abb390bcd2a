%% Declares the definitions that a backup has and this broker lacks, exactly as they were:
%% docs/internals/protocol.md, `declare`.
%%
%% RabbitMQ's own JSON import loses argument types, applies this broker's default queue type, and
%% skips queues and bindings while nodes are missing. So each definition is passed to the function
%% that handles a client's declaration, and is read back. A rejection does not affect the others.
%%
%% The functions called here exist from 3.8 to 4.3 unless a comment says otherwise.
-module(rabbit_hot_backup_declaration).

-export([declare/1, withdraw/2, uninterrupted/1, is_definition/1, binding/1, refusal/2]).
-export([refused_arguments/0, exchange_types/0, quorum_arguments/0]).

-export_type([definition/0, outcome/0]).

-type table() :: [{Name :: binary(), Type :: atom(), Value :: term()}].
%% Arguments as an AMQP field table.

-type definition() ::
        {vhost | vhost_metadata, VHost :: binary(), Metadata :: map()}
      | {user, Name :: binary(), Properties :: map()}
      | {user_limits, User :: binary(), Limits :: map()}
      | {permission, VHost :: binary(), User :: binary(),
         Configure :: binary(), Write :: binary(), Read :: binary()}
      | {topic_permission, VHost :: binary(), User :: binary(), Exchange :: binary(),
         Write :: binary(), Read :: binary()}
      | {parameter, VHost :: binary(), Component :: binary(), Name :: binary(), Value :: term()}
      | {global_parameter, Name :: binary(), Value :: term()}
      | {exchange | non_durable_exchange, VHost :: binary(), Name :: binary(), Type :: binary(),
         AutoDelete :: boolean(), Internal :: boolean(), table()}
      | {queue, VHost :: binary(), Name :: binary(), Type :: binary(),
         AutoDelete :: boolean(), table()}
      | {binding, VHost :: binary(), Source :: binary(), queue | exchange,
         Destination :: binary(), Key :: binary(), table()}
      | {delayed, VHost :: binary(), Exchange :: binary(), QueueVHost :: binary(),
         Queue :: binary()}.
%% Queues are durable. Policies and vhost limits are parameters. `vhost_metadata`
%% updates an existing vhost, which keeps its default queue type unless one is given. `delayed`
%% copies this node's delayed messages for the exchange into an existing queue.

-type outcome() :: declared | {refused, Reason :: binary()}.

-type change() :: {pid(), Monitor :: reference()}.

%% Queues that are declared at once may all choose the same least loaded node, so only a small share
%% of a group runs concurrently.
-define(MOST_CONCURRENT, 8).
-define(DEFINITIONS_PER_PROCESS, 10).

-define(IS_EXCHANGE(Kind), (Kind =:= exchange orelse Kind =:= non_durable_exchange)).

%% The acting user in RabbitMQ's events and records.
-define(ACTOR, <<"rmq-hot-backup">>).

-spec declare([definition()]) -> [outcome()].
%% Dependencies must come first. Adjacent definitions of one kind are declared concurrently if their
%% order does not matter, because each mostly waits for the disk.
declare([]) ->
    [];
declare(Definitions) ->
    {Group, Later} = next_group(Definitions),
    Width = min(?MOST_CONCURRENT, 1 + length(Group) div ?DEFINITIONS_PER_PROCESS),
    Outcomes = declare_group(Group, [], Width),
    Outcomes ++ declare(Later).

-spec next_group([definition(), ...]) -> {[definition(), ...], Later :: [definition()]}.
next_group([First | Others] = Definitions) ->
    Belongs = fun(Next) -> element(1, Next) =:= element(1, First) andalso is_independent(Next) end,
    case lists:splitwith(Belongs, Definitions) of
        {[], _} -> {[First], Others};
        Split -> Split
    end.

-spec is_independent(definition()) -> boolean().
%% Concurrent declarations could exceed a limit, which RabbitMQ checks without a lock. The first
%% stream starts the coordinator. A plugin's exchange may route by the order of its bindings.
is_independent({vhost, _, _}) ->
    application:get_env(rabbit, vhost_max, infinity) =:= infinity;
is_independent({queue, VHost, _, Type, _, _}) ->
    Limits = rabbit_runtime_parameters:value(VHost, <<"vhost-limits">>, <<"limits">>),
    Type =/= <<"stream">> andalso Limits =:= not_found
        andalso application:get_env(rabbit, cluster_queue_limit, infinity) =:= infinity;
is_independent({exchange, _, _, Type, _, _, _}) ->
    is_standard_type(Type);
is_independent({binding, VHost, Source, _, _, _, _}) ->
    case rabbit_exchange:lookup(rabbit_misc:r(VHost, exchange, Source)) of
        %% #exchange.type.
        {ok, Exchange} -> is_standard_type(atom_to_binary(element(3, Exchange)));
        {error, _} -> false
    end;
is_independent(_) ->
    false.

-spec is_standard_type(ExchangeType :: binary()) -> boolean().
is_standard_type(Type) ->
    lists:member(Type, [<<"direct">>, <<"fanout">>, <<"topic">>, <<"headers">>]).

-spec declare_group([definition()], Running :: [change()], Width :: pos_integer()) -> [outcome()].
declare_group([Next | Waiting], Running, Width) when length(Running) < Width ->
    declare_group(Waiting, Running ++ [start_change(fun() -> declare_one(Next) end)], Width);
declare_group(Waiting, [Oldest | Running], Width) ->
    Outcome = await_change(Oldest),
    [Outcome | declare_group(Waiting, Running, Width)];
declare_group([], [], _) ->
    [].

-spec uninterrupted(fun(() -> Result)) -> Result.
%% Completes a change even if the caller is killed or the plugin stops. RabbitMQ declares and
%% deletes in several steps: a quorum queue that has only its record never starts.
uninterrupted(Change) ->
    await_change(start_change(Change)).

-spec start_change(fun(() -> term())) -> change().
start_change(Change) ->
    {group_leader, Rabbit} = process_info(whereis(rabbit_sup), group_leader),
    spawn_monitor(fun() ->
                          %% A stopping application kills its process group.
                          true = group_leader(Rabbit, self()),
                          exit({changed, Change()})
                  end).

-spec await_change(change()) -> term().
await_change({Pid, Monitor}) ->
    receive
        {'DOWN', Monitor, process, Pid, {changed, Result}} -> Result;
        {'DOWN', Monitor, process, Pid, Reason} -> exit(Reason)
    end.

-spec withdraw(VHost :: binary(), Queue :: binary()) -> boolean().
%% Deletes an unneeded queue if the plugin declared it and it has no messages or consumers. Only
%% classic queues support conditional deletion; other types are kept.
withdraw(VHost, Name) ->
    case rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)) of
        {ok, Queue} ->
            maps:get(user, amqqueue:get_options(Queue), none) =:= ?ACTOR
                andalso rabbit_hot_backup_queue_compat:type(Queue) =:= <<"classic">>
                andalso element(1, rabbit_amqqueue:delete(Queue, true, true, ?ACTOR)) =:= ok;
        {error, not_found} ->
            false
    end.

-spec is_definition(term()) -> boolean().
is_definition({Kind, Name, Properties})
  when Kind =:= vhost; Kind =:= vhost_metadata; Kind =:= user; Kind =:= user_limits ->
    is_binary(Name) andalso is_map(Properties);
is_definition({Kind, VHost, User, First, Second, Third})
  when Kind =:= permission; Kind =:= topic_permission ->
    lists:all(fun is_binary/1, [VHost, User, First, Second, Third]);
is_definition({parameter, VHost, Component, Name, _}) ->
    lists:all(fun is_binary/1, [VHost, Component, Name]);
is_definition({global_parameter, Name, _}) ->
    is_binary(Name);
is_definition({Kind, VHost, Name, Type, AutoDelete, Internal, Arguments}) when ?IS_EXCHANGE(Kind) ->
    lists:all(fun is_binary/1, [VHost, Name, Type]) andalso is_boolean(AutoDelete)
        andalso is_boolean(Internal) andalso is_list(Arguments);
is_definition({queue, VHost, Name, Type, AutoDelete, Arguments}) ->
    lists:all(fun is_binary/1, [VHost, Name, Type]) andalso is_boolean(AutoDelete)
        andalso is_list(Arguments);
is_definition({delayed, VHost, Exchange, QueueVHost, Queue}) ->
    lists:all(fun is_binary/1, [VHost, Exchange, QueueVHost, Queue]);
is_definition({binding, VHost, Source, Kind, Destination, Key, Arguments}) ->
    lists:all(fun is_binary/1, [VHost, Source, Destination, Key])
        andalso (Kind =:= queue orelse Kind =:= exchange) andalso is_list(Arguments);
is_definition(_) ->
    false.

-spec declare_one(definition()) -> outcome().
declare_one(Definition) ->
    try
        case added(add(Definition)) andalso is_there(Definition) of
            true -> declared;
            false -> {refused, <<"the name is already used by a different object">>}
        end
    catch
        _:Reason -> refusal(Reason, Definition)
    end.

-spec refusal(Reason :: term(), Definition :: tuple()) -> {refused, binary()}.
refusal(Reason, Definition) ->
    {refused, unicode:characters_to_binary(reason(Reason, Definition))}.

-spec added(term()) -> true.
%% Whether RabbitMQ's return value means success. Any other value is an error reason.
added(ok) -> true;
added({ok, _}) -> true;
added({new, _}) -> true;
added({existing, _}) -> true;
added(Record) when element(1, Record) =:= exchange; element(1, Record) =:= vhost -> true;
added(Refusal) -> throw(Refusal).

-spec add(definition()) -> term().
add({vhost, VHost, Metadata}) ->
    %% add/3 is there from 3.10.
    case rabbit_hot_backup_compat:has(rabbit_vhost, add, 3) of
        true -> rabbit_vhost:add(VHost, Metadata, ?ACTOR);
        false -> rabbit_vhost:add(VHost, maps:get(description, Metadata, <<>>),
                                  maps:get(tags, Metadata, []), ?ACTOR)
    end;
add({vhost_metadata, VHost, Metadata}) ->
    Replace = fun(Record) ->
                      Kept = maps:with([default_queue_type], vhost:get_metadata(Record)),
                      vhost:set_metadata(Record, maps:merge(Kept, Metadata))
              end,
    %% rabbit_db_vhost is there from 3.12.
    case rabbit_hot_backup_compat:has(rabbit_db_vhost, update, 2) of
        true -> rabbit_db_vhost:update(VHost, Replace);
        false -> rabbit_misc:execute_mnesia_transaction(
                   fun() -> rabbit_vhost:update(VHost, Replace) end)
    end;
add({user, Name, Properties}) ->
    rabbit_auth_backend_internal:put_user(Properties#{name => Name}, ?ACTOR);
add({user_limits, User, Limits}) ->
    %% RabbitMQ merges them with the present ones, so the others are cleared afterwards.
    true = added(rabbit_auth_backend_internal:set_user_limits(User, Limits, ?ACTOR)),
    Clear = fun(Limit) -> rabbit_auth_backend_internal:clear_user_limits(User, Limit, ?ACTOR) end,
    lists:foreach(Clear, [<<"max-connections">>, <<"max-channels">>] -- maps:keys(Limits));
add({permission, VHost, User, Configure, Write, Read}) ->
    rabbit_auth_backend_internal:set_permissions(User, VHost, Configure, Write, Read, ?ACTOR);
add({topic_permission, VHost, User, Exchange, Write, Read}) ->
    rabbit_auth_backend_internal:set_topic_permissions(User, VHost, Exchange, Write, Read, ?ACTOR);
add({parameter, VHost, Component, Name, Value}) ->
    rabbit_runtime_parameters:set_any(VHost, Component, Name, Value, ?ACTOR);
add({global_parameter, Name, Value}) ->
    rabbit_runtime_parameters:set_global(Name, Value, ?ACTOR);
add({Kind, VHost, Name, Type, AutoDelete, Internal, Arguments}) when ?IS_EXCHANGE(Kind) ->
    rabbit_exchange:declare(rabbit_misc:r(VHost, exchange, Name), rabbit_exchange:check_type(Type),
                            Kind =:= exchange, AutoDelete, Internal, Arguments, ?ACTOR);
add({queue, VHost, Name, Type, AutoDelete, Arguments}) ->
    rabbit_amqqueue:declare(rabbit_misc:r(VHost, queue, Name), true, AutoDelete,
                            typed(Type, Arguments), none, ?ACTOR);
add({delayed, VHost, Exchange, QueueVHost, Queue}) ->
    rabbit_hot_backup_delayed:copy({VHost, Exchange}, {QueueVHost, Queue});
add({binding, _, _, _, _, _, _} = Definition) ->
    rabbit_binding:add(binding(Definition), ?ACTOR).

-spec typed(Type :: binary(), table()) -> table().
%% Adds x-queue-type if needed. It is optional for a classic queue, and a redeclaration need not
%% match, so such a queue gets it only where the default can be another type (from 3.12).
typed(Type, Arguments) ->
    Says = lists:keymember(<<"x-queue-type">>, 1, Arguments),
    case Says orelse (Type =:= <<"classic">> andalso is_classic_default()) of
        true -> Arguments;
        false -> [{<<"x-queue-type">>, longstr, Type} | Arguments]
    end.

-spec is_classic_default() -> boolean().
%% From 3.13 on each vhost has a default of its own.
is_classic_default() ->
    not rabbit_hot_backup_compat:has(rabbit_vhost, default_queue_type, 2)
        andalso (not rabbit_hot_backup_compat:has(rabbit_queue_type, default, 0)
                 orelse rabbit_queue_type:default() =:= rabbit_classic_queue).

-spec binding(definition()) -> tuple().
%% #binding{}.
binding({binding, VHost, Source, Kind, Destination, Key, Arguments}) ->
    {binding, rabbit_misc:r(VHost, exchange, Source), Key,
     rabbit_misc:r(VHost, Kind, Destination), Arguments}.

-spec is_there(definition()) -> boolean().
is_there({vhost, VHost, _}) ->
    rabbit_vhost:exists(VHost);
is_there({user, Name, _}) ->
    element(1, rabbit_auth_backend_internal:lookup_user(Name)) =:= ok;
is_there({parameter, VHost, Component, Name, Value}) ->
    rabbit_runtime_parameters:value(VHost, Component, Name) =:= Value;
is_there({global_parameter, Name, Value}) ->
    rabbit_runtime_parameters:value_global(binary_to_atom(Name)) =:= Value;
is_there({Kind, VHost, Name, Type, _, _, Arguments}) when ?IS_EXCHANGE(Kind) ->
    {ok, Exchange} = rabbit_exchange:lookup(rabbit_misc:r(VHost, exchange, Name)),
    %% #exchange.type, #exchange.durable and #exchange.arguments.
    atom_to_binary(element(3, Exchange)) =:= Type
        andalso element(4, Exchange) =:= (Kind =:= exchange)
        andalso element(7, Exchange) =:= Arguments;
is_there({queue, VHost, Name, Type, _, Arguments}) ->
    {ok, Queue} = rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)),
    %% One that is exclusive, or not durable, is in no backup, and may have the name.
    amqqueue:is_durable(Queue) andalso amqqueue:get_exclusive_owner(Queue) =:= none
        andalso rabbit_hot_backup_queue_compat:type(Queue) =:= Type
        andalso amqqueue:get_arguments(Queue) =:= typed(Type, Arguments);
is_there({binding, _, _, _, _, _, _} = Definition) ->
    rabbit_binding:exists(binding(Definition)) =:= true;
is_there(_) ->
    %% Permissions are written as they are.
    true.

-spec reason(term(), Definition :: tuple()) -> iodata().
%% Formats an error. If RabbitMQ has no text for it, the details are in the node's log.
reason({error, Reason}, Definition) ->
    reason(Reason, Definition);
reason({amqp_error, _, Text, _}, _) ->
    Text;
reason({Error, _, Format, Arguments}, _) when Error =:= protocol_error; Error =:= error ->
    io_lib:format(Format, Arguments);
reason({binding_invalid, Format, Arguments}, _) ->
    io_lib:format(Format, Arguments);
reason({error_string, Text}, _) ->
    Text;
reason({resources_missing, _}, _) ->
    "its exchange or its destination does not exist";
reason({no_such_vhost, VHost}, _) ->
    ["there is no vhost ", VHost];
reason({no_such_user, User}, _) ->
    ["there is no user ", User];
reason({no_such_exchange, Exchange}, _) ->
    ["there is no exchange ", Exchange];
reason({absent, _, _}, _) ->
    "it is on a node that is down";
reason(_, Definition) when element(1, Definition) =:= parameter;
                           element(1, Definition) =:= global_parameter ->
    %% The reason of a crash may quote the value, and with it a password.
    "RabbitMQ rejected its value";
reason(Reason, Definition) ->
    rabbit_hot_backup_compat:log(warning, "~ts was rejected: ~tp",
                                 [named(Definition), Reason]),
    "RabbitMQ rejected it; see the node's log".

-spec named(Definition :: tuple()) -> iodata().
%% Names a definition without its values, because a parameter may hold a password.
named(Definition) ->
    [lists:join(" ", [atom_to_binary(element(1, Definition))
                      | [Part || Part <- tl(tuple_to_list(Definition)), is_binary(Part)]])].

-spec refused_arguments() -> [binary()].
%% Queue arguments that this node rejects but earlier releases accept. From 4.3 there are no classic
%% queues of version 1.
refused_arguments() ->
    [<<"x-queue-master-locator">> || rabbit_hot_backup_compat:is_locator_refused()]
        ++ [<<"x-queue-version">> || not takes(<<"x-queue-version">>, {long, 1})].

-spec takes(Argument :: binary(), {atom(), term()}) -> boolean().
%% declare_args/0 is there from 3.9 on.
takes(Argument, Value) ->
    case rabbit_hot_backup_compat:has(rabbit_amqqueue, declare_args, 0)
             andalso lists:keyfind(Argument, 1, rabbit_amqqueue:declare_args()) of
        {_, Check} -> Check(Value, []) =:= ok;
        false -> true
    end.

-spec exchange_types() -> [binary()].
%% The exchange types of RabbitMQ and its enabled plugins.
exchange_types() ->
    [atom_to_binary(Type) || {Type, _} <- rabbit_registry:lookup_all(exchange)].

-spec quorum_arguments() -> [binary()].
%% The arguments that a quorum queue accepts. RabbitMQ reports them from 3.9.
quorum_arguments() ->
    case rabbit_hot_backup_compat:has(rabbit_quorum_queue, capabilities, 0) of
        true ->
            #{queue_arguments := Arguments} = rabbit_quorum_queue:capabilities(),
            Arguments;
        false ->
            [<<"x-dead-letter-exchange">>, <<"x-dead-letter-routing-key">>, <<"x-max-length">>,
             <<"x-max-length-bytes">>, <<"x-max-in-memory-length">>, <<"x-max-in-memory-bytes">>,
             <<"x-single-active-consumer">>, <<"x-queue-type">>,
             <<"x-quorum-initial-group-size">>, <<"x-delivery-limit">>]
    end.
