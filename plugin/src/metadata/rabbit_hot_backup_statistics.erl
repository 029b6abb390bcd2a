%% How many messages each queue of this node has: docs/internals/protocol.md, `statistics_stream`.
%%
%% Read from the tables in which the node keeps what its queues report of themselves now and then.
%% So the numbers are a few seconds old, and there are none while nobody has asked RabbitMQ to
%% collect them (the management agent does). Nothing is asked of a queue.
-module(rabbit_hot_backup_statistics).

-export([run/1, at_hibernation/1, depths/2]).

%% How many rows are read at a time.
-define(ROWS, 500).

-spec run(rabbit_hot_backup_stream:hand_over()) -> ok | {error, term()}.
%% Hands over an item for each queue that something is known of.
run(HandOver) ->
    NonDurable = rabbit_hot_backup_queue_compat:non_durable(),
    Offsets = maps:merge(rabbit_hot_backup_compat:stream_offsets(), maps:from_list(NonDurable)),
    Sink = rabbit_hot_backup_metadata:sink(HandOver),
    case counted(Offsets, Sink) of
        {ok, Rest, Counted} -> finish(Rest, Counted);
        {error, Reason} -> {error, Reason}
    end.

-spec at_hibernation(rabbit_hot_backup_compat:queue()) ->
          {Messages :: integer(), Persistent :: integer(), Since :: integer()} | unknown.
%% The exact counts of a classic queue that hibernates now, if the node collects statistics.
at_hibernation({VHost, Name}) ->
    case {ets:lookup(queue_coarse_metrics, {resource, VHost, queue, Name}),
          maps:from_list(details(properties(VHost, Name)))} of
        {[{_, _, _, Messages, _}], #{persistent := Persistent, idle_since := Since}}
          when is_integer(Messages), is_integer(Persistent), is_integer(Since) ->
            {Messages, Persistent, Since};
        _ ->
            unknown
    end.

-spec depths([node()], timeout()) -> #{rabbit_hot_backup_compat:queue() => Messages :: integer()}.
%% Of those nodes that answer in time.
depths(Nodes, Timeout) ->
    Row = {{{resource, '$1', queue, '$2'}, '_', '_', '$3', '_'}, [], [{{{{'$1', '$2'}}, '$3'}}]},
    {Answers, _} = rpc:multicall(Nodes, ets, select, [queue_coarse_metrics, [Row]], Timeout),
    maps:from_list(lists:append([Rows || Rows <- Answers, is_list(Rows)])).

-spec finish([map()], rabbit_hot_backup_metadata:sink()) -> ok | {error, term()}.
finish(Items, Sink) ->
    case rabbit_hot_backup_metadata:write(Sink, Items) of
        {ok, Written} -> rabbit_hot_backup_metadata:finish(Written);
        {error, Reason} -> {error, Reason}
    end.

-spec counted(Offsets :: map(), rabbit_hot_backup_metadata:sink()) ->
          {ok, Rest :: [map()], rabbit_hot_backup_metadata:sink()} | {error, term()}.
%% The queues whose messages are counted. The rest are streams and non-durable queues that are not
%% among them.
counted(Offsets, Sink) ->
    Table = queue_coarse_metrics,
    case ets:info(Table, size) of
        undefined ->
            {ok, rest(Offsets), Sink};
        _ ->
            %% Rows come and go while the engine acknowledges.
            true = ets:safe_fixtable(Table, true),
            Row = {{{resource, '$1', queue, '$2'}, '_', '$3', '$4', '_'}, [],
                   [{{'$1', '$2', '$3', '$4'}}]},
            counted(ets:select(Table, [Row], ?ROWS), Offsets, Sink)
    end.

-spec counted('$end_of_table' | {[tuple()], term()}, Offsets :: map(),
              rabbit_hot_backup_metadata:sink()) ->
          {ok, Rest :: [map()], rabbit_hot_backup_metadata:sink()} | {error, term()}.
counted('$end_of_table', Offsets, Sink) ->
    {ok, rest(Offsets), Sink};
counted({Rows, Continuation}, Offsets, Sink) ->
    Items = [item(Row, Offsets) || Row <- Rows],
    case rabbit_hot_backup_metadata:write(Sink, Items) of
        {ok, Written} ->
            Others = maps:without([{VHost, Name} || {VHost, Name, _, _} <- Rows], Offsets),
            counted(ets:select(Continuation), Others, Written);
        {error, Reason} ->
            {error, Reason}
    end.

-spec item(tuple(), map()) -> map().
item({VHost, Name, Unacknowledged, Total}, Offsets) ->
    Properties = properties(VHost, Name),
    Ready = ready(Total, Unacknowledged, proplists:get_value(messages_dlx, Properties, 0)),
    Counts = [{Key, Count} || {Key, Count} <- [{ready, Ready}, {unacknowledged, Unacknowledged}
                                               | details(Properties)],
                              is_integer(Count), Count >= 0],
    maps:merge(maps:from_list(Counts), named({VHost, Name}, Offsets)).

-spec ready(Total :: term(), Unacknowledged :: term(), DeadLetters :: term()) ->
          non_neg_integer() | unknown.
ready(Total, Unacknowledged, DeadLetters)
  when is_integer(Total), is_integer(Unacknowledged), is_integer(DeadLetters) ->
    rabbit_hot_backup_queue_compat:ready(Total, Unacknowledged, DeadLetters);
ready(_, _, _) ->
    unknown.

-spec rest(map()) -> [map()].
rest(Offsets) ->
    [named(Queue, Offsets) || Queue <- maps:keys(Offsets)].

-spec named(rabbit_hot_backup_compat:queue(), map()) -> map().
named({VHost, Name} = Queue, Offsets) ->
    Named = #{vhost => VHost, name => Name},
    case Offsets of
        #{Queue := {First, Last}} -> Named#{first_offset => First, last_offset => Last};
        #{Queue := temporary} -> Named#{non_durable => true, in_use => true};
        #{Queue := non_durable} -> mark_if_consumed(Named#{non_durable => true});
        _ -> Named
    end.

-spec mark_if_consumed(map()) -> map().
mark_if_consumed(#{vhost := VHost, name := Name} = Item) ->
    case proplists:get_value(consumers, properties(VHost, Name)) of
        Consumers when is_integer(Consumers), Consumers > 0 -> Item#{in_use => true};
        _ -> Item
    end.

-spec details([{atom(), term()}]) -> [{atom(), term()}].
%% The bytes of the messages' bodies, which a stream does not count; and how many messages survive a
%% restart, and since when it has nothing to do, which only a classic queue tells.
details(Properties) ->
    [{bytes, proplists:get_value(message_bytes, Properties, unknown)},
     {persistent, proplists:get_value(messages_persistent, Properties, unknown)},
     {idle_since, proplists:get_value(idle_since, Properties, unknown)}].

-spec properties(binary(), binary()) -> [{atom(), term()}].
properties(VHost, Name) ->
    try ets:lookup(queue_metrics, {resource, VHost, queue, Name}) of
        [{_, Properties, _}] -> Properties;
        [] -> []
    catch
        error:badarg -> []
    end.
