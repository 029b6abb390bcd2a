%% Removes definitions from a standby, and says which ones it declares by itself:
%% docs/internals/protocol.md, `standby_remove` and `standby_rules`. RabbitMQ 3.10 or later.
-module(rabbit_hot_backup_standby_definitions).

-export([is_removable/1, remove/2, rules/0]).

-type removable() :: rabbit_hot_backup_declaration:definition() | {user_limits, User :: binary()}.

%% The acting user in RabbitMQ's events.
-define(ACTOR, <<"rmq-hot-backup">>).

-spec is_removable(term()) -> boolean().
is_removable({user_limits, User}) ->
    is_binary(User);
is_removable(Definition) ->
    rabbit_hot_backup_declaration:is_definition(Definition)
        andalso not lists:member(element(1, Definition),
                                 [delayed, vhost_metadata, user_limits, non_durable_exchange]).

-spec remove(Session :: pid(), [removable()]) ->
          #{refused := [#{number := non_neg_integer(), reason := binary()}]}.
%% Removes the definitions in order, independently. One that is already absent counts as removed.
remove(Session, Definitions) ->
    Numbered = lists:zip(lists:seq(0, length(Definitions) - 1), Definitions),
    #{refused => [#{number => Number, reason => Reason}
                  || {Number, Definition} <- Numbered,
                     {refused, Reason} <- [remove_one(Session, Definition)]]}.

-spec remove_one(Session :: pid(), removable()) -> ok | {refused, binary()}.
remove_one(Session, Definition) ->
    Result = rabbit_hot_backup_declaration:uninterrupted(
               fun() -> try delete(Definition) catch _:Thrown -> {error, Thrown} end end),
    case {is_gone(Result), Definition} of
        {true, {queue, VHost, Name, _, _, _}} ->
            rabbit_hot_backup_standby_queue:release(Session, {VHost, Name});
        {true, _} ->
            ok;
        {false, _} ->
            rabbit_hot_backup_declaration:refusal(Result, Definition)
    end.

-spec is_gone(Result :: term()) -> boolean().
is_gone(ok) -> true;
is_gone({ok, _}) -> true;
is_gone({error, Reason}) -> is_gone(Reason);
is_gone({error_string, "Parameter does not exist"}) -> true;
is_gone({Reason, _}) -> lists:member(Reason, [no_such_vhost, no_such_user, resources_missing]);
is_gone(Reason) -> Reason =:= not_found orelse Reason =:= binding_not_found.

-spec delete(removable()) -> term().
delete({vhost, VHost, _}) ->
    %% The protection against deletion, from 4.1 on, is a copy of the one that the primary has
    %% lifted.
    case rabbit_hot_backup_compat:has(rabbit_vhost, delete_ignoring_protection, 2) of
        true -> rabbit_vhost:delete_ignoring_protection(VHost, ?ACTOR);
        false -> rabbit_vhost:delete(VHost, ?ACTOR)
    end;
delete({user, User, _}) ->
    rabbit_auth_backend_internal:delete_user(User, ?ACTOR);
delete({user_limits, User}) ->
    rabbit_auth_backend_internal:clear_user_limits(User, <<"all">>, ?ACTOR);
delete({permission, VHost, User, _, _, _}) ->
    rabbit_auth_backend_internal:clear_permissions(User, VHost, ?ACTOR);
delete({topic_permission, VHost, User, Exchange, _, _}) ->
    rabbit_auth_backend_internal:clear_topic_permissions(User, VHost, Exchange, ?ACTOR);
delete({parameter, VHost, Component, Name, _}) ->
    rabbit_runtime_parameters:clear_any(VHost, Component, Name, ?ACTOR);
delete({global_parameter, Name, _}) ->
    rabbit_runtime_parameters:clear_global(Name, ?ACTOR);
delete({exchange, VHost, Name, _, _, _, _}) ->
    rabbit_exchange:delete(rabbit_misc:r(VHost, exchange, Name), false, ?ACTOR);
delete({queue, VHost, Name, _, _, _}) ->
    case rabbit_amqqueue:lookup(rabbit_misc:r(VHost, queue, Name)) of
        {ok, Queue} -> rabbit_amqqueue:delete(Queue, false, false, ?ACTOR);
        {error, not_found} -> ok
    end;
delete({binding, _, _, _, _, _, _} = Definition) ->
    rabbit_binding:remove(rabbit_hot_backup_declaration:binding(Definition), ?ACTOR).

-spec rules() -> rabbit_hot_backup_protocol:details().
rules() ->
    VHosts = rabbit_vhost:list_names(),
    Limits = [{VHost, <<"vhost-limits">>, <<"limits">>}
              || VHost <- VHosts, defaults(list_limits, VHost) =/= []],
    %% #seeding_policy.name.
    Policies = [{VHost, <<"operator_policy">>, element(2, Policy)}
                || VHost <- VHosts, Policy <- defaults(list_operator_policies, VHost)],
    #{parameter_components => [atom_to_binary(Component)
                               || {Component, _} <- rabbit_registry:lookup_all(runtime_parameter)],
      default_users => lists:usort([iolist_to_binary(Name)
                                    || VHost <- VHosts,
                                       #{name := Name} <- defaults(list_users, VHost)]),
      default_parameters => [#{vhost => VHost, component => Component,
                               name => iolist_to_binary(Name)}
                             || {VHost, Component, Name} <- Limits ++ Policies]}.

-spec defaults(Function :: atom(), VHost :: binary()) -> list().
%% What the node's configuration gives to a new vhost, in the releases that have such settings.
defaults(Function, VHost) ->
    case rabbit_hot_backup_compat:has(rabbit_db_vhost_defaults, Function, 1) of
        true -> rabbit_db_vhost_defaults:Function(VHost);
        false -> []
    end.
