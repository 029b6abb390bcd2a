%% Client activity on a standby: RabbitMQ's global counters of all protocols, against a baseline.
%% The plugin's own deliveries bypass the protocols, so they are not counted. Neither are
%% monitoring probes: clients that have used only transient queues, or the state's `probe_queues`.
%%
%% The baseline is a persistent term: it outlives the plugin, and is valid for one boot of the node,
%% as the counters are. Activity that was noticed must outlive the node, too, so it is saved in a
%% file beside the data directory. That file also marks the node as a standby's, which a user who
%% may write global parameters cannot do.
-module(rabbit_hot_backup_standby_activity).

-export([of_cluster/0, watch/1, observe/0, save/0, forget_probes/0, unwatch/0]).
%% Called on each node of the cluster.
-export([of_node/0, watch_node/1]).

-type counts() :: #{published | delivered | consumers => non_neg_integer(),
                    queues => rabbit_hot_backup_queue_watch:queues()}.
-type error() :: rabbit_hot_backup_protocol:error().

%% How long a node may take to answer, in milliseconds.
-define(ANSWER, 30000).

-spec of_cluster() ->
          {ok, #{activity := binary(), boots := binary(), queues := [map()]}} | {error, error()}.
%% Client activity on all nodes. `queues` lists the affected queues; it is empty if they are
%% unknown.
of_cluster() ->
    case on_all(of_node, []) of
        {ok, Answers} ->
            Total = fun(Key) -> lists:sum([maps:get(Key, Counts, 0) || {_, Counts} <- Answers]) end,
            Clauses = [io_lib:format(Format, [Count, [$s || Count > 1]])
                       || {Key, Format} <- [{published, "published ~b message~s"},
                                            {delivered, "consumed ~b message~s"},
                                            {consumers, "attached ~b consumer~s"}],
                          Count <- [Total(Key)], Count > 0],
            {ok, #{activity => iolist_to_binary([["clients " || Clauses =/= []],
                                                 lists:join(" and ", Clauses)]),
                   queues => [#{vhost => VHost, name => Name}
                              || [_ | _] = Used <- [queues([Counts || {_, Counts} <- Answers])],
                                 {VHost, Name} <- Used],
                   boots => base64:encode(erlang:md5([Boot || {Boot, _} <- Answers]))}};
        {error, Error} ->
            {error, Error}
    end.

-spec watch(Reset :: boolean()) -> ok | {error, error()}.
%% Marks all nodes as standby nodes. Only a reset requires all of them to respond.
watch(false) ->
    _ = on_all(watch_node, [[]]),
    ok;
watch(true) ->
    %% A consumer that is still attached goes on counting. Without any, the gauge is reset too:
    %% RabbitMQ does not always lower it.
    Keys = [published, delivered]
        ++ [consumers || rabbit_hot_backup_consumer_compat:consumed_queues() =:= []],
    case on_all(watch_node, [Keys]) of
        {ok, _} -> ok;
        {error, Error} -> {error, Error}
    end.

-spec on_all(Function :: atom(), Arguments :: [term()]) -> {ok, [term()]} | {error, error()}.
on_all(Function, Arguments) ->
    Nodes = rabbit_hot_backup_compat:members(),
    Answers = rabbit_hot_backup_release:multicall(Nodes, ?MODULE, Function, Arguments, ?ANSWER),
    case [{Node, Answer}
          || {Node, Answer} <- lists:zip(Nodes, Answers), element(1, Answer) =/= ok] of
        [] ->
            {ok, [Answer || {ok, Answer} <- Answers]};
        [{_, {error, {exception, {turned_off, Why}, _}}} | _] ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "~ts", [Why],
                      "Upgrade the plugin. `standby promote --as-is` still works.")};
        [{Node, {_, Reason}} | _] ->
            {error, rabbit_hot_backup_protocol:error(
                      failed,
                      "cannot determine whether clients have used the standby's node ~ts: ~ts",
                      [Node, explain(Reason)],
                      "Start that node with the plugin rabbitmq_hot_backup, or remove it from the "
                      "cluster. `standby promote --as-is` works without it.")}
    end.

-spec explain(term()) -> unicode:chardata().
explain({erpc, _}) -> "it is not responding";
explain({exception, undef, _}) ->
    "it lacks this version of the plugin, or RabbitMQ is older than 3.10";
explain({exception, {badmatch, false}, _}) -> "RabbitMQ is not running on it";
explain(Reason) -> rabbit_hot_backup_reason:describe(Reason).

-spec of_node() -> {Boot :: binary(), counts()}.
%% Following and every removal depend on this answer, so the standby's feature check is here.
of_node() ->
    true = rabbit_hot_backup_compat:is_booted(),
    true = rabbit_hot_backup_features:require(standby, node()),
    {rabbit_hot_backup_compat:boot(), without_probes(merge(saved(), counts()))}.

-spec watch_node(Reset :: [atom()]) -> ok.
watch_node([]) ->
    _ = filelib:is_regular(rabbit_hot_backup_standby_state:marker()) orelse store(#{}),
    ok;
watch_node(Reset) ->
    true = rabbit_hot_backup_compat:is_booted(),
    exclusively(
      fun() ->
              _ = rabbit_hot_backup_queue_watch:restart(
                    rabbit_hot_backup_consumer_compat:consumed_queues()),
              ok = set_baseline(Reset),
              ok = store(#{})
      end).

-spec set_baseline(Keys :: [atom()]) -> ok.
set_baseline(Keys) ->
    Current = maps:filter(fun({Key, _}, _) -> lists:member(Key, Keys) end,
                          rabbit_hot_backup_compat:client_counters()),
    persistent_term:put(?MODULE, {rabbit_hot_backup_compat:boot(), Current}).

-spec baseline() -> map().
baseline() ->
    Boot = rabbit_hot_backup_compat:boot(),
    case persistent_term:get(?MODULE, none) of
        {Boot, Counters} -> Counters;
        _ -> #{}
    end.

-spec observe() -> ok.
%% Starts the queue watch, unless it runs or has already missed messages.
observe() ->
    _ = rabbit_hot_backup_consumer_compat:client_calls() =/= []
        andalso rabbit_hot_backup_queue_watch:queues() =:= unknown
        andalso not has_messages(counts())
        andalso rabbit_hot_backup_queue_watch:restart(
                  rabbit_hot_backup_consumer_compat:consumed_queues()),
    ok.

-spec save() -> ok.
%% Saves the first messages that clients have published or consumed on this node, and in which
%% queues.
save() ->
    exclusively(fun() ->
                        Saved = saved(),
                        Counts = maps:remove(consumers, without_probes(merge(Saved, counts()))),
                        _ = has_messages(Counts) andalso queues([Counts]) =/= queues([Saved])
                            andalso store(Counts),
                        ok
                end).

-spec forget_probes() -> ok.
%% Discounts probe traffic before the queue watch ends, because the next watch cannot attribute it.
forget_probes() ->
    Counts = counts(),
    _ = [set_baseline([published, delivered, consumers])
         || Counts =/= #{}, without_probes(Counts) =:= #{}],
    ok.

-spec unwatch() -> ok.
unwatch() ->
    _ = rabbit_hot_backup_queue_watch:stop(),
    _ = file:delete(rabbit_hot_backup_standby_state:marker()),
    ok.

-spec counts() -> counts().
%% Only those above zero. A counter below its baseline belongs to a plugin that was started anew.
counts() ->
    Baseline = baseline(),
    Increases = [{Key, Labels, Count}
                 || {{Key, Labels} = Counter, Value}
                        <- maps:to_list(rabbit_hot_backup_compat:client_counters()),
                    Count <- [case Value - maps:get(Counter, Baseline, 0) of
                                  Less when Less < 0, Key =/= consumers -> Value;
                                  Difference -> Difference
                              end],
                    Count > 0],
    Queues = case lists:any(fun({_, Labels, _}) -> is_stream_protocol(Labels) end, Increases) of
                 true -> unknown;
                 false -> rabbit_hot_backup_queue_watch:queues()
             end,
    lists:foldl(fun({Key, _, Count}, Counts) ->
                        Counts#{Key => maps:get(Key, Counts, 0) + Count, queues => Queues}
                end,
                #{}, Increases).

-spec is_stream_protocol(Labels :: map() | list()) -> boolean().
is_stream_protocol(#{} = Labels) -> is_stream_protocol(maps:to_list(Labels));
is_stream_protocol(Labels) -> lists:member({protocol, stream}, Labels).

-spec has_messages(counts()) -> boolean().
has_messages(Counts) ->
    is_map_key(published, Counts) orelse is_map_key(delivered, Counts).

-spec merge(Earlier :: counts(), counts()) -> counts().
merge(Earlier, Counts) ->
    (maps:merge(Earlier, Counts))#{queues => queues([Earlier, Counts])}.

-spec queues([counts()]) -> rabbit_hot_backup_queue_watch:queues().
queues(All) ->
    Lists = [maps:get(queues, Counts, unknown) || Counts <- All, Counts =/= #{}],
    case lists:member(unknown, Lists) of
        true -> unknown;
        false -> ordsets:union(Lists)
    end.

-spec without_probes(counts()) -> counts().
without_probes(Counts) ->
    Queues = queues([Counts]),
    case is_list(Queues) andalso Queues -- rabbit_hot_backup_standby_state:probe_queues() of
        [] -> #{};
        _ -> Counts
    end.

-spec exclusively(fun(() -> ok)) -> ok.
exclusively(Fun) ->
    ok = global:trans({?MODULE, self()}, Fun, [node()]).

-spec saved() -> counts().
saved() ->
    case file:consult(rabbit_hot_backup_standby_state:marker()) of
        {ok, [#{} = Counts]} -> Counts;
        _ -> #{}
    end.

-spec store(counts()) -> ok | {error, term()}.
store(Counts) ->
    rabbit_hot_backup_term_file:write(rabbit_hot_backup_standby_state:marker(), [Counts]).
