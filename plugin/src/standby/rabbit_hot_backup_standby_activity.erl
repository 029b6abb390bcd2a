%% Client activity on a standby: RabbitMQ's global counters of all protocols, against a baseline.
%% The plugin's own deliveries bypass the protocols, so they are not counted.
%%
%% The baseline is a persistent term: it outlives the plugin, and is valid for one boot of the node,
%% as the counters are. Activity that was noticed must outlive the node, too, so it is saved in a
%% file beside the data directory. That file also marks the node as a standby's, which a user who may
%% write global parameters cannot do.
-module(rabbit_hot_backup_standby_activity).

-export([of_cluster/0, watch/1, save/0, is_watched/0, unwatch/0]).
%% Called on each node of the cluster.
-export([of_node/0, watch_node/1]).

-type counts() :: #{published | delivered | consumers => non_neg_integer()}.
-type error() :: rabbit_hot_backup_protocol:error().

%% How long a node may take to answer, in milliseconds.
-define(ANSWER, 30000).

-spec of_cluster() -> {ok, #{activity := binary(), boots := binary()}} | {error, error()}.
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
                   boots => base64:encode(erlang:md5([Boot || {Boot, _} <- Answers]))}};
        {error, Error} ->
            {error, Error}
    end.

-spec watch(Reset :: boolean()) -> ok | {error, error()}.
%% Marks all nodes as a standby's. Only a reset needs all of them.
watch(false) ->
    _ = on_all(watch_node, [[]]),
    ok;
watch(true) ->
    %% A consumer that is still attached goes on counting. Without any, the gauge is reset too:
    %% RabbitMQ does not always lower it.
    Keys = [published, delivered] ++ [consumers || not rabbit_hot_backup_compat:has_consumers()],
    case on_all(watch_node, [Keys]) of
        {ok, _} -> ok;
        {error, Error} -> {error, Error}
    end.

-spec on_all(Function :: atom(), Arguments :: [term()]) -> {ok, [term()]} | {error, error()}.
on_all(Function, Arguments) ->
    Nodes = rabbit_hot_backup_compat:members(),
    Answers = erpc:multicall(Nodes, ?MODULE, Function, Arguments, ?ANSWER),
    case [{Node, Answer} || {Node, Answer} <- lists:zip(Nodes, Answers), element(1, Answer) =/= ok] of
        [] ->
            {ok, [Answer || {ok, Answer} <- Answers]};
        [{Node, {_, Reason}} | _] ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "cannot determine whether clients have used the standby's node ~ts: ~ts",
                      [Node, explain(Reason)],
                      "Start that node with the plugin rabbitmq_hot_backup, or remove it from the "
                      "cluster. `standby promote --as-is` works without it.")}
    end.

-spec explain(term()) -> unicode:chardata().
explain({erpc, _}) -> "it is not responding";
explain({exception, undef, _}) -> "it lacks this version of the plugin, or RabbitMQ is older than 3.10";
explain({exception, {badmatch, false}, _}) -> "RabbitMQ is not running on it";
explain(Reason) -> rabbit_hot_backup_reason:describe(Reason).

-spec of_node() -> {Boot :: binary(), counts()}.
of_node() ->
    true = rabbit_hot_backup_compat:is_booted(),
    {rabbit_hot_backup_compat:boot(), maps:merge(saved(), counts())}.

-spec watch_node(Reset :: [atom()]) -> ok.
watch_node([]) ->
    _ = is_watched() orelse store(#{}),
    ok;
watch_node(Reset) ->
    true = rabbit_hot_backup_compat:is_booted(),
    exclusively(
      fun() ->
              Baseline = maps:filter(fun({Key, _}, _) -> lists:member(Key, Reset) end,
                                     rabbit_hot_backup_compat:client_counters()),
              persistent_term:put(?MODULE, {rabbit_hot_backup_compat:boot(), Baseline}),
              ok = store(#{})
      end).

-spec save() -> ok.
%% Saves the first messages that clients have published or consumed on this node.
save() ->
    exclusively(fun() ->
                        Counts = maps:remove(consumers, counts()),
                        _ = Counts =/= #{} andalso saved() =:= #{} andalso store(Counts),
                        ok
                end).

-spec is_watched() -> boolean().
is_watched() ->
    filelib:is_regular(file()).

-spec unwatch() -> ok.
unwatch() ->
    _ = file:delete(file()),
    ok.

-spec counts() -> counts().
%% Only those above zero. A counter below its baseline belongs to a plugin that was started anew.
counts() ->
    Boot = rabbit_hot_backup_compat:boot(),
    Baseline = case persistent_term:get(?MODULE, none) of
                   {Boot, Counters} -> Counters;
                   _ -> #{}
               end,
    maps:fold(fun({Key, _} = Counter, Value, Counts) ->
                      Count = case Value - maps:get(Counter, Baseline, 0) of
                                  Less when Less < 0, Key =/= consumers -> Value;
                                  Difference -> Difference
                              end,
                      case Count > 0 of
                          true -> Counts#{Key => maps:get(Key, Counts, 0) + Count};
                          false -> Counts
                      end
              end, #{}, rabbit_hot_backup_compat:client_counters()).

-spec exclusively(fun(() -> ok)) -> ok.
exclusively(Fun) ->
    ok = global:trans({?MODULE, self()}, Fun, [node()]).

-spec saved() -> counts().
saved() ->
    case file:consult(file()) of
        {ok, [#{} = Counts]} -> Counts;
        _ -> #{}
    end.

-spec store(counts()) -> ok | {error, term()}.
store(Counts) ->
    file:write_file(file(), io_lib:format("~p.~n", [Counts]), [raw, sync]).

-spec file() -> binary().
file() ->
    <<(rabbit_hot_backup_compat:data_dir())/binary, "-backup_standby">>.
