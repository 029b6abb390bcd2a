%% Exchange compatibility layer: the non-durable exchanges of a broker with Mnesia, which keeps them
%% and their bindings only in memory. The rules stated in rabbit_hot_backup_compat apply here too.
-module(rabbit_hot_backup_exchange_compat).

-export([non_durable/0, bindings/1]).

-spec non_durable() -> [Exchange :: tuple()].
non_durable() ->
    IsNotDurable = {'=:=', {element, 4, '$1'}, false},  % #exchange.durable
    case ets:whereis(rabbit_exchange) of
        undefined -> [];
        Table -> ets:select(Table, [{'$1', [IsNotDurable], ['$1']}])
    end.

-spec bindings(Exchange :: tuple()) -> [Binding :: tuple()].
%% Those of a non-durable exchange that may lead to a durable queue. One between two non-durable
%% exchanges belongs to its source.
bindings(Exchange) ->
    Name = element(2, Exchange),
    [Binding || {binding, _, _, Destination, _} = Binding <- rabbit_binding:list_for_source(Name),
                may_be_durable(Destination)]
        ++ [Binding || {binding, Source, _, _, _} = Binding
                           <- rabbit_binding:list_for_destination(Name),
                       ets:member(rabbit_durable_exchange, Source)].

-spec may_be_durable(Destination :: tuple()) -> boolean().
may_be_durable({resource, _, queue, _} = Queue) -> ets:member(rabbit_durable_queue, Queue);
may_be_durable({resource, _, exchange, _}) -> true.
