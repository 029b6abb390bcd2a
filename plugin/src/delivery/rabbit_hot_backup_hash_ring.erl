%% Reads and reorders the ring of a consistent hash exchange: docs/internals/protocol.md,
%% `hash_ring`.
%%
%% The ring is `{chx_hash_ring, Exchange, #{Bucket => Destination}, NextBucket}`. A reorder is one
%% atomic update of that record and touches no binding, so no message becomes unroutable.
-module(rabbit_hot_backup_hash_ring).

-export([arrange/3]).

-type member() :: {queue | exchange, Name :: binary(), Weight :: pos_integer()}.

%% Before RabbitMQ 3.12 there is no rabbit_db_ch_exchange, and the ring is in this Mnesia table.
-define(TABLE, rabbit_exchange_type_consistent_hash_ring_state).

-spec arrange(VHost :: binary(), Exchange :: binary(), Order :: [term()]) ->
          #{ring := [map()], reordered := boolean()}.
%% Reorders the ring, but only if it has exactly these members with these weights.
arrange(VHost, Name, Order) ->
    Exchange = rabbit_misc:r(VHost, exchange, Name),
    Before = members(read(Exchange)),
    _ = [update(Exchange, fun(Ring) -> reordered(Ring, VHost, Order) end)
         || Before =/= Order, is_permutation(Before, Order)],
    After = members(read(Exchange)),
    #{ring => [#{kind => Kind, name => Member, weight => Weight}
               || {Kind, Member, Weight} <- After],
      reordered => After =/= Before}.

-spec is_permutation([member()], [term()]) -> boolean().
is_permutation(Members, Order) ->
    lists:sort(Members) =:= lists:sort(Order).

-spec reordered(tuple(), VHost :: binary(), [member()]) -> tuple().
%% The members are compared again, because a binding may have changed since they were read.
reordered(Ring, VHost, Order) ->
    case is_permutation(members(Ring), Order) of
        true ->
            Destinations = [rabbit_misc:r(VHost, Kind, Name)
                            || {Kind, Name, Weight} <- Order, _ <- lists:seq(1, Weight)],
            Buckets = lists:sort(maps:keys(element(3, Ring))),
            setelement(3, Ring, maps:from_list(lists:zip(Buckets, Destinations)));
        false ->
            Ring
    end.

-spec members(tuple() | undefined) -> [member()].
members(undefined) ->
    [];
members({chx_hash_ring, _, Buckets, _}) ->
    lists:foldr(fun({_, {resource, _, Kind, Name}}, [{Kind, Name, Weight} | Later]) ->
                        [{Kind, Name, Weight + 1} | Later];
                   ({_, {resource, _, Kind, Name}}, Later) ->
                        [{Kind, Name, 1} | Later]
                end, [], lists:sort(maps:to_list(Buckets))).

-spec read(Exchange :: tuple()) -> tuple() | undefined.
read(Exchange) ->
    case rabbit_hot_backup_compat:has(rabbit_db_ch_exchange, get, 1) of
        true ->
            rabbit_db_ch_exchange:get(Exchange);
        false ->
            case mnesia:dirty_read(?TABLE, Exchange) of
                [Ring] -> Ring;
                [] -> undefined
            end
    end.

-spec update(Exchange :: tuple(), fun((tuple()) -> tuple())) -> term().
%% create_binding/4 only applies its function to the ring, in a transaction or by compare-and-swap.
update(Exchange, Change) ->
    case rabbit_hot_backup_compat:has(rabbit_db_ch_exchange, create_binding, 4) of
        true ->
            rabbit_db_ch_exchange:create_binding(Exchange, Exchange, 1,
                                                 fun(Ring, _, _) -> Change(Ring) end);
        false ->
            mnesia:sync_transaction(
              fun() ->
                      [mnesia:write(?TABLE, Change(Ring), write)
                       || Ring <- mnesia:read(?TABLE, Exchange, write)]
              end)
    end.
