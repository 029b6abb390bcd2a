%% Census: asks the durable queues of this node for their own message counts, and optionally flushes
%% the classic ones. docs/internals/protocol.md, `census_stream`.
%%
%% A hibernating queue is not woken: it flushed, and published its statistics, before it hibernated.
-module(rabbit_hot_backup_census).

-export([run/3]).

-type queue() :: rabbit_hot_backup_queue_compat:local().

-spec run(Flush :: boolean(), Timeout :: pos_integer(), rabbit_hot_backup_stream:hand_over()) ->
          ok | {error, term()}.
run(Flush, Timeout, HandOver) ->
    DeadLettered = #{dead_lettered => rabbit_hot_backup_classic_compat:dead_lettered()},
    Queues = rabbit_hot_backup_queue_compat:local(),
    %% Sources first, so that this flush cannot remove a dead letter from the files of its source
    %% before its target has written it. Quorum queues too, so that they do not delay the pause.
    IsEarly = fun(#{dead_letters := IsSource, server := Server}) -> IsSource orelse is_tuple(Server) end,
    {Early, Late} = lists:partition(IsEarly, Queues),
    Items = [Item || Group <- [Early, Late], Item <- survey(Group, Flush, Timeout)],
    VHosts = lists:usort([VHost || Flush, #{name := {VHost, _}, server := Server} <- Queues,
                                   is_pid(Server)]),
    Stores = [#{unflushed_store => VHost}
              || {VHost, #{state := _}}
                     <- rabbit_hot_backup_inventory:ask_all(fun flush_stores/2, VHosts, Timeout)],
    rabbit_hot_backup_metadata:write_all([DeadLettered | Stores ++ Items],
                                         rabbit_hot_backup_metadata:sink(HandOver)).

-spec survey([queue()], boolean(), pos_integer()) -> [map()].
survey(Queues, Flush, Timeout) ->
    States = [{Queue, peek(Queue)} || Queue <- Queues],
    Asked = rabbit_hot_backup_inventory:ask_all(fun(Queue, _) -> ask(Queue, Flush) end,
                                                [Queue || {Queue, awake} <- States], Timeout),
    [Known#{vhost => VHost, name => Name, classic => is_pid(Server)}
     || {#{name := {VHost, Name}, server := Server}, #{} = Known} <- Asked ++ States].

-spec peek(queue()) -> map() | awake | empty.
peek(#{name := Name, server := Server}) ->
    case is_pid(Server) andalso rabbit_hot_backup_classic_compat:is_hibernating(Server) of
        true ->
            case rabbit_hot_backup_statistics:at_hibernation(Name) of
                unknown ->
                    #{};
                {0, _, _} ->
                    empty;
                {Messages, Persistent, Since} ->
                    %% The same `process` twice proves that the queue did not wake up in between.
                    #{process => erlang:phash2({Server, Since}), arrivals => 0,
                      messages => Messages, persistent => Persistent}
            end;
        false ->
            awake
    end.

-spec ask(queue(), Flush :: boolean()) -> map().
ask(#{server := Queue}, Flush) when is_pid(Queue) ->
    try rabbit_hot_backup_classic_compat:count(Queue, infinity) of
        Count ->
            _ = [ok = rabbit_hot_backup_classic_compat:sync(Queue, infinity) || Flush],
            Count
    catch
        %% A queue of an unknown kind might exit on the flush message.
        error:unknown_state -> #{state => <<"no_answer">>}
    end;
ask(#{server := Server}, Flush) ->
    %% After the pause, the count must not be older than any entry that the backup has.
    rabbit_hot_backup_queue_compat:leader_count(Server, not Flush).

-spec flush_stores(binary(), pos_integer()) -> #{}.
flush_stores(VHost, _) ->
    ok = rabbit_hot_backup_classic_compat:sync_stores(VHost, infinity),
    #{}.
