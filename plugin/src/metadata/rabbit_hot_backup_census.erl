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
    Counters = rabbit_hot_backup_guard:protect(fun rabbit_hot_backup_dead_letter_compat:counters/0,
                                               unknown),
    Queues = rabbit_hot_backup_queue_compat:local(),
    MayHaveDeadLetters = Counters =/= {0, 0},
    Targets = case Flush andalso MayHaveDeadLetters of
                  true -> dead_letter_targets(Queues);
                  false -> []
              end,
    Answers = lists:append([survey(Group, Flush, Timeout) || Group <- in_order(Queues, Targets)]),
    Stores = case Flush of
                 true ->
                     ok = rabbit_hot_backup_dead_letters:remember(quorum_sources(Answers), Targets),
                     flush_all_stores(Queues, Timeout);
                 false ->
                     []
             end,
    Items = [#{dead_lettered => total(Counters)}] ++ Stores ++ lists:map(fun item/1, Answers),
    rabbit_hot_backup_metadata:write_all(Items, rabbit_hot_backup_metadata:sink(HandOver)).

-spec total(rabbit_hot_backup_dead_letter_compat:counters() | unknown) -> non_neg_integer().
total({Classic, Quorum}) -> Classic + Quorum;
total(unknown) -> 0.

-spec dead_letter_targets([queue()]) -> [rabbit_hot_backup_dead_letter_compat:target()].
dead_letter_targets(Queues) ->
    Find = fun() -> rabbit_hot_backup_dead_letter_compat:targets(Queues) end,
    rabbit_hot_backup_guard:protect(Find, []).

-spec quorum_sources([{queue(), map()}]) -> [{{atom(), node()}, Applied :: integer()}].
%% The quorum queues that dead-letter at most once.
quorum_sources(Answers) ->
    [{Server, maps:get(arrivals, Known, -1)}
     || {#{server := Server, dead_letters := Route}, Known} <- Answers,
        is_tuple(Server), Route =/= none].

-spec item({queue(), map()}) -> map().
item({#{name := {VHost, Name}, server := Server, dead_letters := Route}, Known}) ->
    Known#{vhost => VHost, name => Name, classic => is_pid(Server), dead_letters => Route =/= none}.

-spec flush_all_stores([queue()], pos_integer()) -> [#{unflushed_store := VHost :: binary()}].
%% Flushes the message stores of the classic queues, and returns an item for each failure.
flush_all_stores(Queues, Timeout) ->
    VHosts = [VHost || #{name := {VHost, _}, server := Server} <- Queues, is_pid(Server)],
    Answers = rabbit_hot_backup_inventory:ask_all(fun flush_stores/2, lists:usort(VHosts), Timeout),
    [#{unflushed_store => VHost} || {VHost, #{state := _}} <- Answers].

-spec in_order([queue()], [rabbit_hot_backup_dead_letter_compat:target()]) -> [[queue()]].
%% Quorum queues come first, so that they do not delay the pause. The sources of dead letters and
%% then their targets come last, which leaves the fewest at risk where they cannot be validated.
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
            hibernating(Server, rabbit_hot_backup_activity:watched_count(Server),
                        rabbit_hot_backup_statistics:at_hibernation(Name));
        false ->
            awake
    end.

-spec hibernating(pid(), Watched :: {ok, map()} | unknown, Statistics :: tuple() | unknown) ->
          map() | empty.
%% A watched count is exact, but statistics that contradict it show that the watch was removed.
hibernating(_, _, {0, _, _}) ->
    empty;
hibernating(_, {ok, #{messages := 0}}, unknown) ->
    empty;
hibernating(Server, {ok, Count}, unknown) ->
    rabbit_hot_backup_activity:with_run(Server, Count);
hibernating(Server, {ok, #{messages := All, persistent := Persistent} = Count},
            {All, Persistent, _}) ->
    rabbit_hot_backup_activity:with_run(Server, Count);
hibernating(Server, _, {Messages, Persistent, Since}) ->
    %% The same `process` twice proves that the queue did not wake up in between.
    #{process => erlang:phash2({Server, Since}), arrivals => 0, messages => Messages,
      persistent => Persistent};
hibernating(_, unknown, unknown) ->
    #{}.

-spec ask(queue(), Flush :: boolean()) -> map().
ask(#{server := Queue}, Flush) when is_pid(Queue) ->
    try
        Count = case Flush of
                    true -> rabbit_hot_backup_activity:flush(Queue);
                    false -> rabbit_hot_backup_activity:count(Queue)
                end,
        rabbit_hot_backup_activity:with_run(Queue, Count)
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
