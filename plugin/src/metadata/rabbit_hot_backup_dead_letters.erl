%% Dead letter validation: pauses when every at-most-once dead letter is *settled*, that is, in its
%% target's files, and checks that during the pause. docs/internals/consistency.md, "Dead letters".
%%
%% It runs in the worker of the request `stop`. The program decides how often to try.
-module(rabbit_hot_backup_dead_letters).

-export([new/0, remember/2, offer/1, agree/1, hold/3]).
-import(rabbit_hot_backup_time, [now_ms/0]).

-export_type([offer/0]).

-type offer() :: #{worker := pid(), insist := boolean(), settled := boolean()}.
%% `insist`: a pause is discarded unless it is validated.

-type counters() :: rabbit_hot_backup_dead_letter_compat:counters().
-type target() :: rabbit_hot_backup_dead_letter_compat:target().
-type held() :: {ok, rabbit_hot_backup_holder:held()} | {error, rabbit_hot_backup_protocol:error()}.

-record(search, {workers :: [pid()],
                 %% In milliseconds of the monotonic clock: the start, and when the last round begins.
                 began :: integer(),
                 ends :: integer(),
                 sources = [] :: [pid() | {atom(), node()}],
                 %% For each worker, the queues of this node to which its node dead-letters.
                 targets = [] :: [[target()]]}).

-define(COMPAT, rabbit_hot_backup_dead_letter_compat).

%% In milliseconds: a search with and without `insist`, and how long slow queues may prolong it.
%% Metadata changes may be waiting meanwhile.
-define(SEARCH, 100).
-define(SHORT_SEARCH, 10).
-define(LIMIT, 400).
%% Sources are flushed only to avoid duplicates, which is not worth a long round.
-define(MOST_FLUSHED_SOURCES, 10).
%% The logs of further quorum queues are measured after the pause, to keep it short.
-define(MOST_WATCHED, 100).

-spec new() -> ok.
new() ->
    true = ets:insert(ets:new(?MODULE, [named_table, public]), {settled, {0, 0}}),
    ok.

-spec remember(QuorumSources :: [{{atom(), node()}, Applied :: integer()}], [target()]) -> ok.
%% Stores the sources and targets that the flush found; `Applied` is -1 if unknown. A source may be deleted
%% before the pause, but its targets still count.
remember(Sources, Targets) ->
    true = ets:insert(?MODULE, [{sources, Sources}, {targets, Targets}]),
    ok.

-spec recall(settled | sources | targets) -> term().
recall(Key) ->
    ets:lookup_element(?MODULE, Key, 2).

-spec offer(Insist :: boolean()) -> offer() | none.
%% This node's offer to validate dead letters, or `none` if it cannot.
offer(Insist) ->
    Offer = fun() ->
                    true = rabbit_hot_backup_features:require(dead_letters, node()),
                    true = recall(sources) ++ [Server || {_, _, {_, _} = Server} <- recall(targets)] =:= []
                        orelse rabbit_hot_backup_compat:has(ra, key_metrics, 1),
                    {_, _} = Counters = ?COMPAT:counters(),
                    %% No further attempt helps a source without a leader.
                    Leaderless = [Server || {Server, -1} <- recall(sources), ?COMPAT:log_position(Server) =:= unknown],
                    #{worker => self(), insist => Insist andalso Leaderless =:= [], settled => Counters =:= recall(settled)}
            end,
    rabbit_hot_backup_guard:protect(Offer, none).

-spec agree([Armed :: map()]) -> #{validation => [offer()]}.
%% The fields to add to every node's appointment. A node with an older plugin or program makes no offer.
agree(Armed) ->
    Offers = [Offer || #{dead_letters := #{} = Offer} <- Armed],
    maps:from_list([{validation, Offers} || length(Offers) =:= length(Armed)]).

-spec hold(Holder :: pid(), rabbit_hot_backup_holder:appointment(), rabbit_hot_backup_holder:unchanged()) -> held().
hold(Holder, #{validation := Offers} = Appointment, Unchanged) ->
    Priority = process_flag(priority, high),
    Insist = is_unanimous(insist, Offers),
    Pause = fun(Agreed) -> validate(Holder, Agreed, Unchanged, Insist) end,
    Held = case is_unanimous(settled, Offers) orelse search([Worker || #{worker := Worker} <- Offers], Insist) of
               true -> Pause(Appointment);
               busy when Insist -> {ok, rabbit_hot_backup_holder:not_held(unsettled)};
               _ -> Pause(immediately(Appointment))
           end,
    _ = process_flag(priority, Priority),
    Held;
hold(Holder, Appointment, Unchanged) ->
    rabbit_hot_backup_holder:hold(Holder, Appointment, Unchanged).

-spec immediately(rabbit_hot_backup_holder:appointment()) -> rabbit_hot_backup_holder:appointment().
%% The last vote has synchronized the nodes.
immediately(#{send_time := Milliseconds} = Appointment) ->
    receive after Milliseconds -> Appointment#{at => rabbit_hot_backup_overlap:now_us()} end;
immediately(Alone) ->
    Alone.

%% ------------------------------------------------------------------
%% The search for a moment without new dead letters

-spec search(Workers :: [pid()], Insist :: boolean()) -> quiet | busy.
search(Workers, Insist) ->
    Began = now_ms(),
    Search = #search{workers = Workers, began = Began, ends = Began + if Insist -> ?SEARCH; true -> ?SHORT_SEARCH end},
    try
        %% Listed again, because the metadata cannot change from now until the pause.
        [{Sources, Targets}] = in_parallel(fun(_) -> involved() end, [node()], Began),
        Local = [[Target || {_, _, Server} = Target <- Theirs, rabbit_hot_backup_queue_compat:is_local(Server)]
                 || Theirs <- exchange(Targets, Search)],
        rounds(1, Search#search{sources = Sources, targets = Local, ends = Search#search.ends + now_ms() - Began})
    catch
        _:_ -> abandon(Search)
    end.

-spec abandon(#search{}) -> busy.
%% Ends the others' search too, and waits for them, so that the nodes can still pause together.
abandon(#search{workers = Workers, began = Began}) ->
    _ = [erlang:send(Worker, {Tag, self(), failed}, [noconnect]) || Worker <- Workers, Tag <- [?MODULE, abandoned]],
    _ = [receive {abandoned, Worker, _} -> ok after time_left(Began + ?LIMIT) -> ok end || Worker <- Workers],
    busy.

-spec involved() -> {Sources :: [pid() | {atom(), node()}], [target()]}.
involved() ->
    Queues = rabbit_hot_backup_queue_compat:local(),
    Sources = [Server || #{server := Server, dead_letters := {_, _}} <- Queues],
    Known = maps:from_list(recall(sources)),
    ok = remember([{Server, maps:get(Server, Known, -1)} || {_, _} = Server <- Sources],
                  lists:usort(recall(targets) ++ ?COMPAT:targets(Queues))),
    {Sources, recall(targets)}.

-spec rounds(pos_integer(), #search{}) -> quiet | busy.
%% All nodes get the same votes, and so decide alike.
rounds(Number, #search{sources = Sources, began = Began, ends = Ends} = Search) ->
    Counters = ?COMPAT:counters(),
    HasFlushed = settle(Counters =/= recall(settled), Search),
    %% An unapplied entry may be a dead letter, which would waste the pause. A busy queue always has some.
    IsIdle = 2 * now_ms() > Began + Ends
        orelse lists:all(fun ?COMPAT:is_idle/1, lists:sublist([Server || {_, _} = Server <- Sources], ?MOST_WATCHED)),
    Votes = exchange(#{quiet => IsIdle andalso ?COMPAT:counters() =:= Counters, has_time => now_ms() < Ends}, Search),
    true = ets:insert(?MODULE, {settled, Counters}),
    case {is_unanimous(quiet, Votes), is_unanimous(has_time, Votes)} of
        {true, _} -> quiet;
        {false, false} -> busy;
        {false, true} when HasFlushed, Number < 10 -> rounds(Number + 1, Search);
        {false, true} -> receive after 1 -> rounds(Number + 1, Search) end
    end.

-spec settle(HasSent :: boolean(), #search{}) -> HasFlushed :: boolean().
%% Follows the counted dead letters: source, connection between the nodes, delegate, target, store.
settle(HasSent, #search{sources = Sources, began = Began, workers = Workers} = Search) ->
    Busy = [Queue || HasSent, Queue <- Sources, is_pid(Queue), not rabbit_hot_backup_activity:is_flushed(Queue)],
    _ = in_parallel(fun rabbit_hot_backup_activity:count/1, Busy, Began),
    Targets = lists:umerge([Theirs || {true, Theirs} <- lists:zip(exchange(HasSent, Search), Search#search.targets)]),
    VHosts = lists:usort([VHost || {<<"classic">>, VHost, _} <- Targets]),
    _ = in_parallel(fun(Delegate) -> rabbit_hot_backup_guard:drain(Delegate, infinity) end,
                    [Delegate || VHosts =/= [], Workers =/= [self()], Delegate <- ?COMPAT:delegates(),
                                 not rabbit_hot_backup_classic_compat:is_hibernating(Delegate)], Began),
    Steps = [{fun rabbit_hot_backup_activity:flush/1, Queue} || length(Busy) =< ?MOST_FLUSHED_SOURCES, Queue <- Busy]
        ++ lists:flatmap(fun flush_step/1, Targets),
    _ = in_parallel(fun({Flush, Server}) -> Flush(Server) end, lists:usort(Steps), Began),
    _ = in_parallel(fun(VHost) -> rabbit_hot_backup_classic_compat:sync_stores(VHost, infinity) end, VHosts, Began),
    Steps =/= [].

-spec flush_step(target()) -> [{function(), Server :: term()}].
flush_step({<<"classic">>, _, Queue}) ->
    [{fun rabbit_hot_backup_activity:flush/1, Queue} || not rabbit_hot_backup_activity:is_flushed(Queue)];
flush_step({Type, _, Server}) ->
    [{fun ?COMPAT:await_replicated/1, Server}
     || Type =:= <<"stream">> orelse (Type =:= <<"quorum">> andalso not ?COMPAT:is_idle(Server))].

-spec exchange(Value, #search{}) -> [Value].
%% Each worker's value. A message arrives after all that its node has sent earlier.
exchange(Value, #search{workers = Workers, began = Began}) ->
    _ = [erlang:send(Worker, {?MODULE, self(), {ok, Value}}, [noconnect]) || Worker <- Workers],
    [receive {?MODULE, Worker, Answer} -> {ok, Theirs} = Answer, Theirs after time_left(Began) -> exit(timeout) end
     || Worker <- Workers].

%% ------------------------------------------------------------------
%% The check

-spec validate(pid(), rabbit_hot_backup_holder:appointment(), rabbit_hot_backup_holder:unchanged(), Insist :: boolean()) -> held().
validate(Holder, Appointment, Unchanged, Insist) ->
    Worker = self(),
    Watched = lists:sublist(recall(sources), ?MOST_WATCHED),
    Observe = fun() -> Worker ! {observed, ?COMPAT:counters(), grown_logs(Watched)}, Unchanged() end,
    case rabbit_hot_backup_holder:hold(Holder, Appointment, Observe) of
        {ok, #{outcome := held} = Held} ->
            Count = fun() ->
                            Others = grown_logs(lists:nthtail(length(Watched), recall(sources))),
                            receive {observed, Counters, Logs} -> at_risk(Counters, Logs ++ Others) end
                    end,
            case rabbit_hot_backup_guard:protect(Count, unknown) of
                AtRisk when AtRisk =/= 0, Insist -> {ok, Held#{outcome := unsettled}};
                unknown -> {ok, Held};
                AtRisk -> {ok, Held#{dead_letters_at_risk => AtRisk}}
            end;
        Other ->
            Other
    end.

-spec grown_logs([{Server, Applied :: integer()}]) -> [{Server, {integer(), Last :: integer()} | unknown}].
grown_logs(Sources) ->
    [{Server, Position} || {Server, Applied} <- Sources, Position <- [?COMPAT:log_position(Server)],
                           Position =/= {Applied, Applied}].

-spec at_risk(DuringPause :: counters(), GrownLogs :: [tuple()]) -> integer().
%% A quorum queue logs a removal before it dead-letters, so its counter is final only once it has
%% applied all entries that the backup has.
at_risk({Classic, Quorum}, []) ->
    Classic + Quorum - lists:sum(tuple_to_list(recall(settled)));
at_risk({Classic, _}, Logs) ->
    _ = in_parallel(fun({Server, {_, Last}}) -> ?COMPAT:await_applied(Server, Last) end, Logs, now_ms()),
    {_, Quorum} = ?COMPAT:counters(),
    at_risk({Classic, Quorum}, []).

%% ------------------------------------------------------------------

-spec in_parallel(fun((Subject) -> Result), [Subject], Began :: integer()) -> [Result].
%% Raises an exception if one fails or is late.
in_parallel(Fun, Subjects, Began) ->
    Answers = rabbit_hot_backup_inventory:ask_all(fun(Subject, _) -> #{result => Fun(Subject)} end, Subjects, time_left(Began)),
    [map_get(result, Answer) || {_, Answer} <- Answers].

-spec is_unanimous(atom(), [map()]) -> boolean().
is_unanimous(Key, Votes) ->
    lists:all(fun(Vote) -> map_get(Key, Vote) end, Votes).

-spec time_left(Began :: integer()) -> pos_integer().
time_left(Began) ->
    max(1, Began + ?LIMIT - now_ms()).
