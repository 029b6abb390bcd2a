%% Routing: finds the queues that an exchange would send a message to, without publishing it.
-module(rabbit_hot_backup_routing).

-export([route/2]).

-type exchange_name() :: {resource, binary(), exchange, binary()}.
-type error() :: rabbit_hot_backup_protocol:error().

%% Other types may store or drop a message while they route it, or choose queues at random.
-define(STATELESS_TYPES, [direct, fanout, topic, headers, 'x-consistent-hash', 'x-modulus-hash']).

-spec route(VHost :: binary(), [{Exchange :: binary(), Key :: binary(), Properties :: binary()}]) ->
          {ok, #{routes := [[binary()]], types := #{binary() => binary()}}} | {error, error()}.
%% Returns the queue names for each message, and the types of those queues.
route(VHost, Messages) ->
    Exchanges = lists:usort([{resource, VHost, exchange, Name} || {Name, _, _} <- Messages]),
    case require_stateless(Exchanges, #{}) of
        ok ->
            Release = rabbit_hot_backup_delivery_compat:release(),
            Routes = [queues(VHost, Message, Release) || Message <- Messages],
            Types = maps:from_list(
                      [{Name, rabbit_hot_backup_queue_compat:type(Queue)}
                       || Name <- lists:usort(lists:append(Routes)),
                          {ok, Queue} <- [rabbit_amqqueue:lookup({resource, VHost, queue, Name})]]),
            {ok, #{routes => [[Name || Name <- Route, is_map_key(Name, Types)] || Route <- Routes],
                   types => Types}};
        {error, Error} ->
            {error, Error}
    end.

-spec queues(binary(), {binary(), binary(), binary()},
             rabbit_hot_backup_delivery_compat:release()) -> [binary()].
%% The default exchange is not asked, because it may deliver a direct reply while it routes.
queues(_, {<<>>, Key, _}, _) ->
    [Key];
queues(VHost, {Exchange, Key, Properties}, Release) ->
    lists:usort(
      [Name || {ok, Found} <- [rabbit_exchange:lookup({resource, VHost, exchange, Exchange})],
               {ok, Message} <- [rabbit_hot_backup_delivery_compat:routable(
                                   {Exchange, Key, Properties, <<>>}, VHost, Release)],
               {resource, _, queue, Name} <- rabbit_exchange:route(Found, Message)]).

-spec require_stateless([exchange_name()], Seen :: #{exchange_name() => true}) ->
          ok | {error, error()}.
%% Follows exchange-to-exchange bindings and alternate exchanges.
require_stateless([], _) ->
    ok;
require_stateless([{resource, _, _, Name} = Resource | Others], Seen) ->
    case Name =:= <<>> orelse is_map_key(Resource, Seen) orelse rabbit_exchange:lookup(Resource) of
        {ok, Exchange} ->
            Type = element(3, Exchange),
            case lists:member(Type, ?STATELESS_TYPES) of
                true ->
                    require_stateless(successors(Resource, Exchange) ++ Others,
                                      Seen#{Resource => true});
                false ->
                    {error, rabbit_hot_backup_protocol:error(
                              failed,
                              "cannot route through exchange ~ts: type ~ts is not supported",
                              [Name, Type], "Name another exchange, or restore into a queue.")}
            end;
        _ ->
            require_stateless(Others, Seen)
    end.

-spec successors(exchange_name(), Exchange :: tuple()) -> [exchange_name()].
successors({resource, VHost, _, _} = Resource, Exchange) ->
    Alternate = rabbit_policy:get_arg(<<"alternate-exchange">>, <<"alternate-exchange">>, Exchange),
    [{resource, VHost, exchange, Alternate} || is_binary(Alternate)]
        ++ [Next || {binding, _, _, {resource, _, exchange, _} = Next, _}
                        <- rabbit_binding:list_for_source(Resource)].
