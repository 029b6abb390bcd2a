%% Flow compatibility layer: reads the counters that show how messages entered and left queues. The
%% rules stated in rabbit_hot_backup_compat apply here too. docs/internals/consistency.md, "Queue
%% counters", says what each of them proves.
-module(rabbit_hot_backup_flow_compat).

-export([run_id/0, digest/1, with_outflow/1, at_hibernation/1, of_channels/2]).

-export_type([own/0, totals/0]).

-type own() :: #{arrivals := non_neg_integer(), messages := non_neg_integer(),
                 unacknowledged => non_neg_integer(), outflow => non_neg_integer()}.
%% What a classic queue itself counts.

-type counter() :: published | consumed.
-type totals() :: #{rabbit_hot_backup_compat:queue() => integer()}.

%% Of a classic queue's moving averages, in milliseconds.
-define(HALF_LIFE, 5000).
%% Floats lose their precision not far below this.
-define(SMALLEST_RATE, 1.0e-290).

-spec run_id() -> non_neg_integer().
%% Changes when the channels' counters start again from zero.
run_id() ->
    digest([ets:info(Table, owner) || Table <- [channel_queue_metrics, queue_stats_publish]]).

-spec digest(term()) -> non_neg_integer().
%% Only the external form of a process ID differs between two runs of the VM.
digest(Term) ->
    erlang:phash2(term_to_binary(Term), 1 bsl 32).

%% ------------------------------------------------------------------
%% A classic queue's own counters

-spec with_outflow(pid()) -> own().
%% Wakes the queue, and waits for it without a timeout.
with_outflow(Queue) ->
    rabbit_hot_backup_classic_compat:with_lanes(Queue, fun of_lanes/1, infinity).

-spec of_lanes([tuple()]) -> own().
of_lanes(Lanes) ->
    Status = lists:append([rabbit_variable_queue:info(backing_queue_status, Lane)
                           || Lane <- lists:map(fun with_current_rates/1, Lanes)]),
    Messages = lists:sum(lists:map(fun rabbit_variable_queue:depth/1, Lanes)),
    Ready = lists:sum(lists:map(fun rabbit_variable_queue:len/1, Lanes)),
    Rate = sum_of(avg_egress_rate, Status) + sum_of(avg_ack_egress_rate, Status),
    #{arrivals => sum_of(next_seq_id, Status), messages => Messages,
      unacknowledged => Messages - Ready, outflow => outflow(Rate, os:system_time(millisecond))}.

-spec with_current_rates(tuple()) -> tuple().
%% Both functions only compute a new state, which the queue never gets.
with_current_rates(Lane) ->
    case erlang:function_exported(rabbit_variable_queue, update_rates, 1) of
        true ->
            rabbit_variable_queue:update_rates(Lane);
        false ->
            {_, Updated} = rabbit_variable_queue:ram_duration(Lane),
            Updated
    end.

-spec at_hibernation(rabbit_hot_backup_compat:queue()) -> own().
%% From the statistics that a queue publishes before it hibernates. Their rates omit the last
%% messages, and so prove nothing. Raises an exception if the node collects no statistics.
at_hibernation({VHost, Name}) ->
    Resource = {resource, VHost, queue, Name},
    [{_, _, _, Messages, _}] = ets:lookup(queue_coarse_metrics, Resource),
    [{_, Properties, _}] = ets:lookup(queue_metrics, Resource),
    #{idle_since := _, backing_queue_status := Status} = maps:from_list(Properties),
    #{arrivals => sum_of(next_seq_id, Status), messages => Messages}.

-spec sum_of(atom(), [tuple()]) -> number().
%% A release that lacks the key must not seem to report zero.
sum_of(Key, Status) ->
    [_ | _] = Values = proplists:get_all_values(Key, Status),
    lists:sum(Values).

-spec outflow(Rate :: number(), Time :: integer()) -> non_neg_integer().
%% The time at which the decaying rate passes one message a second. Unlike the rate, it stays the
%% same while no message leaves.
outflow(Rate, _) when Rate < ?SMALLEST_RATE -> 0;
outflow(Rate, Time) -> max(1, Time + round(?HALF_LIFE * math:log2(Rate))).

%% ------------------------------------------------------------------
%% What this node's AMQP 0-9-1 channels have counted, including those that are closed

-spec of_channels(counter(), timeout()) -> totals().
%% Raises an exception if the node has no such totals. RabbitMQ keeps them itself from 4.0.
of_channels(Counter, Timeout) ->
    case {ets:info(queue_delivery_metrics, size), Counter} of
        {undefined, _} -> of_management(Counter, Timeout);
        {_, published} -> add_rows(Counter, queue_exchange_metrics, #{});
        {_, consumed} -> add_rows(Counter, queue_delivery_metrics, #{})
    end.

-spec of_management(counter(), timeout()) -> totals().
%% The management agent's totals lag by seconds. So this adds the channels' present counts, and
%% subtracts the part of them that the agent's collector has already seen.
of_management(Counter, Timeout) ->
    {OfChannels, OfQueues} = management_tables(Counter),
    Collector = whereis(rabbit_mgmt_metrics_collector:name(OfChannels)),
    Read = fun(State) ->
                   [Seen] = lists:filter(fun is_map/1, tuple_to_list(State)),
                   Subtract = fun(Key, Values, Sums) -> add(Key, -value(Counter, Values), Sums) end,
                   Totals = maps:fold(Subtract, collected(Counter, OfQueues), Seen),
                   add_rows(Counter, OfChannels, Totals)
           end,
    rabbit_hot_backup_guard:read_state(Collector, Read, Timeout).

-spec management_tables(counter()) -> {OfChannels :: atom(), OfQueues :: atom()}.
management_tables(published) -> {channel_queue_exchange_metrics, queue_stats_publish};
management_tables(consumed) -> {channel_queue_metrics, queue_stats_deliver_stats}.

-spec collected(counter(), Table :: atom()) -> totals().
%% A queue has a series for each sampling interval, all with the same total.
collected(Counter, Table) ->
    ets:foldl(fun({{Queue, _Interval}, Series}, Totals) ->
                      Totals#{queue_of(Queue) => value(Counter, exometer_slide:last(Series))}
              end, #{}, Table).

-spec add_rows(counter(), Table :: atom(), totals()) -> totals().
add_rows(Counter, Table, Totals) ->
    ets:foldl(fun(Row, Sums) ->
                      add(element(1, Row), value(Counter, erlang:delete_element(1, Row)), Sums)
              end, Totals, Table).

-spec add(Key :: tuple(), integer(), totals()) -> totals().
add(Key, Amount, Totals) ->
    maps:update_with(queue_of(Key), fun(Total) -> Total + Amount end, Amount, Totals).

-spec queue_of(Key :: tuple()) -> rabbit_hot_backup_compat:queue().
queue_of({resource, VHost, queue, Name}) -> {VHost, Name};
queue_of({Channel, Key}) when is_pid(Channel) -> queue_of(Key);
queue_of({Queue, _Exchange}) -> queue_of(Queue).

-spec value(counter(), Values :: tuple()) -> integer().
value(published, Values) ->
    element(1, Values);
value(consumed, {_Get, GetNoAck, _Deliver, DeliverNoAck, _Redeliver, Ack, _, _}) ->
    GetNoAck + DeliverNoAck + Ack.
