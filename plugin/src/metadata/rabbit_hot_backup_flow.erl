%% Flow: the counters from which an undo learns how messages left a queue that has no log.
%% docs/internals/protocol.md, `flow_stream`.
%%
%% A queue without new work gets no message. A hibernating one is woken only if it has lost half of
%% the backlog that it had at the last reading. What cannot be read is left out.
-module(rabbit_hot_backup_flow).

-export([run/1]).

-type classic() :: {rabbit_hot_backup_compat:queue(), pid()}.
-type own() :: rabbit_hot_backup_flow_compat:own().

%% Milliseconds. A backup does not wait long for what it can do without.
-define(TIMEOUT, 1000).

-spec run(rabbit_hot_backup_stream:hand_over()) -> ok | {error, term()}.
run(HandOver) ->
    Queues = rabbit_hot_backup_queue_compat:stored(),
    Own = own_items(Queues),
    OfChannels = rabbit_hot_backup_guard:protect(fun() -> channel_items(Queues) end, []),
    Sink = rabbit_hot_backup_metadata:sink(HandOver),
    rabbit_hot_backup_metadata:write_all(Own ++ OfChannels, Sink).

-spec own_items([term()]) -> [map()].
own_items(Queues) ->
    Counted = count_all(rabbit_hot_backup_queue_compat:local_classic(Queues)),
    Compared = [{Queue, compare(Own, rabbit_hot_backup_activity:recall(flow, Pid))}
                || {{_, Pid} = Queue, #{arrivals := Arrivals} = Own} <- Counted, Arrivals > 0],
    Ask = fun({_, Pid}, _) -> rabbit_hot_backup_flow_compat:with_outflow(Pid) end,
    Asked = rabbit_hot_backup_inventory:ask_all(Ask, [Queue || {Queue, ask} <- Compared], ?TIMEOUT),
    Readings = [Reading || {_, #{arrivals := _}} = Reading <- Compared ++ Asked],
    lists:foreach(fun({{_, Pid}, Own}) -> rabbit_hot_backup_activity:remember(flow, Pid, Own) end,
                  Readings),
    [Own#{vhost => VHost, name => Name, process => rabbit_hot_backup_flow_compat:digest(Pid)}
     || {{{VHost, Name}, Pid}, Own} <- Readings].

-spec count_all([classic()]) -> [{classic(), map()}].
count_all(Queues) ->
    IsHibernating = fun({_, Pid}) -> rabbit_hot_backup_classic_compat:is_hibernating(Pid) end,
    {Hibernating, Awake} = lists:partition(IsHibernating, Queues),
    Peeked = [{Queue, peek(Queue)} || Queue <- Hibernating],
    Peeked ++ rabbit_hot_backup_inventory:ask_all(fun count/2, Awake, ?TIMEOUT).

-spec peek(classic()) -> map().
peek({Name, _}) ->
    Read = fun() -> rabbit_hot_backup_flow_compat:at_hibernation(Name) end,
    rabbit_hot_backup_guard:protect(Read, #{}).

-spec count(classic(), pos_integer()) -> own().
count({_, Pid}, _) ->
    maps:with([arrivals, messages], rabbit_hot_backup_activity:count(Pid)).

-spec compare(Now :: own(), Last :: own() | undefined) -> own() | ask.
%% The outflow shows how messages have left. It stays valid until another one leaves, and is worth
%% asking for only if a purge may have removed the messages of the last backup.
compare(Now, undefined) ->
    Now;
compare(Now, #{messages := Backlog} = Last) ->
    case departures(Now) - departures(Last) of
        0 -> maps:merge(Last, Now);
        Departed when Backlog > 0, 2 * Departed >= Backlog -> ask;
        _ -> Now
    end.

-spec departures(own()) -> integer().
departures(#{arrivals := Arrivals, messages := Messages}) ->
    Arrivals - Messages.

-spec channel_items([term()]) -> [map()].
channel_items(Queues) ->
    Names = lists:map(fun rabbit_hot_backup_queue_compat:name/1, Queues),
    Run = #{run => rabbit_hot_backup_flow_compat:run_id()},
    [Run | counter_items(consumed, Names) ++ counter_items(published, Names)].

-spec counter_items(published | consumed, [rabbit_hot_backup_compat:queue()]) -> [map()].
counter_items(Counter, Names) ->
    Totals = maps:with(Names, rabbit_hot_backup_flow_compat:of_channels(Counter, ?TIMEOUT)),
    [#{vhost => VHost, name => Name, Counter => Total}
     || {{VHost, Name}, Total} <- maps:to_list(Totals), Total > 0].
