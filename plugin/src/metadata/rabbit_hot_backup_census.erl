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
    ok = rabbit_hot_backup_activity:forget_dead(),
    Counters = rabbit_hot_backup_guard:protect(fun rabbit_hot_backup_dead_letter_compat:counters/0, unknown),
    DeadLettered = #{dead_lettered => lists:sum([Classic + Quorum || {Classic, Quorum} <- [Counters]])},
    Queues = rabbit_hot_backup_queue_compat:local(),
    Sources = [Queue || Flush, Counters =/= {0, 0}, Queue <- Queues],
    Targets = rabbit_hot_backup_guard:protect(fun() -> rabbit_hot_backup_dead_letter_compat:targets(Sources) end, []),
    Answers = [Answer || Group <- in_order(Queues, Targets), Answer <- survey(Group, Flush, Timeout)],
    Applied = [{Server, maps:get(arrivals, Known, -1)} || {#{server := {_, _} = Server, dead_letters := {_, _}}, Known} <- Answers],
    _ = Flush andalso rabbit_hot_backup_dead_letters:remember(Applied, Targets),
    Items = [Known#{vhost => VHost, name => Name, classic => is_pid(Server), dead_letters => Route =/= none}
             || {#{name := {VHost, Name}, server := Server, dead_letters := Route}, Known} <- Answers],
    VHosts = lists:usort([VHost || Flush, #{name := {VHost, _}, server := Server} <- Queues,
                                   is_pid(Server)]),
    Stores = [#{unflushed_store => VHost}
              || {VHost, #{state := _}}
                     <- rabbit_hot_backup_inventory:ask_all(fun flush_stores/2, VHosts, Timeout)],
    rabbit_hot_backup_metadata:write_all([DeadLettered | Stores ++ Items],
                                         rabbit_hot_backup_metadata:sink(HandOver)).

-spec in_order([queue()], [rabbit_hot_backup_dead_letter_compat:target()]) -> [[queue()]].
%% Quorum queues come first, so that they do not delay the pause. The sources of dead letters and then
%% their targets come last, which leaves the fewest at risk where they cannot be validated.
in_order(Queues, Targets) ->
    IsTarget = maps:from_list([{Server, true} || {_, _, Server} <- Targets]),
    Turn = fun(#{server := {_, _}}) -> quorum;
              (#{server := Server}) when is_map_key(Server, IsTarget) -> target;
              (#{dead_letters := none}) -> other;
              (_) -> source
           end,
    [[Queue || Queue <- Queues, Turn(Queue) =:= Each] || Each <- [quorum, other, source, target]].

-spec survey([queue()], boolean(), pos_integer()) -> [{queue(), map()}].
survey(Queues, Flush, Timeout) ->
    States = [{Queue, peek(Queue)} || Queue <- Queues],
    Asked = rabbit_hot_backup_inventory:ask_all(fun(Queue, _) -> ask(Queue, Flush) end,
                                                [Queue || {Queue, awake} <- States], Timeout),
    [Answer || {_, #{}} = Answer <- Asked ++ States].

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
    try
        if Flush -> rabbit_hot_backup_activity:flush(Queue); true -> rabbit_hot_backup_activity:count(Queue) end
    catch
        %% A queue of an unknown kind or release is not flushed: it might exit on the message.
        error:_ -> #{state => <<"no_answer">>}
    end;
ask(#{server := Server}, Flush) ->
    %% After the pause, the count must not be older than any entry that the backup has.
    rabbit_hot_backup_queue_compat:leader_count(Server, not Flush).

-spec flush_stores(binary(), pos_integer()) -> #{}.
flush_stores(VHost, _) ->
    ok = rabbit_hot_backup_classic_compat:sync_stores(VHost, infinity),
    #{}.
