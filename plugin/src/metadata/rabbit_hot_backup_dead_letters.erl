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
-type ra_server() :: {atom(), node()}.
-type held() :: {ok, rabbit_hot_backup_holder:held()} | {error, rabbit_hot_backup_protocol:error()}.

-record(search, {workers :: [pid()],
                 %% In milliseconds of the monotonic clock: the start, and when the last round
                 %% begins.
                 began :: integer(),
                 ends :: integer(),
                 sources = [] :: [pid() | ra_server()],
                 %% For each worker, the queues of this node to which its node dead-letters.
                 targets = [] :: [[target()]]}).

%% In milliseconds: a search with and without `insist`, and how long slow queues may prolong it.
%% Metadata changes may be waiting meanwhile.
-define(SEARCH, 100).
-define(SHORT_SEARCH, 10).
-define(LIMIT, 400).
%% Sources are flushed only to avoid duplicates, which is not worth a long round.
-define(MOST_FLUSHED_SOURCES, 10).
%% The logs of further quorum queues are measured after the pause, to keep it short.
-define(MOST_WATCHED, 100).
%% After so many rounds, each further one waits for a millisecond.
-define(MOST_IMMEDIATE_ROUNDS, 10).

-spec new() -> ok.
new() ->
    ?MODULE = ets:new(?MODULE, [named_table, public]),
    true = ets:insert(?MODULE, {settled, {0, 0}}),
    ok.

-spec remember(QuorumSources :: [{ra_server(), Applied :: integer()}], [target()]) -> ok.
%% Stores the sources and targets that the flush found; `Applied` is -1 if unknown. A source may be
%% deleted before the pause, but its targets still count.
remember(Sources, Targets) ->
    true = ets:insert(?MODULE, [{sources, Sources}, {targets, Targets}]),
    ok.

-spec recall(settled | sources | targets) -> term().
recall(Key) ->
    ets:lookup_element(?MODULE, Key, 2).

-spec offer(Insist :: boolean()) -> offer() | none.
%% This node's offer to validate dead letters, or `none` if it cannot.
offer(Insist) ->
    rabbit_hot_backup_guard:protect(fun() -> make_offer(Insist) end, none).

-spec make_offer(Insist :: boolean()) -> offer() | none.
make_offer(Insist) ->
    case can_validate() of
        true ->
            {_, _} = Counters = rabbit_hot_backup_dead_letter_compat:counters(),
            %% No further attempt helps a source without a leader.
            HasLeaders = not lists:any(fun is_leaderless/1, recall(sources)),
            #{worker => self(),
              insist => Insist andalso HasLeaders,
              settled => Counters =:= recall(settled)};
        false ->
            none
    end.

-spec can_validate() -> boolean().
%% Quorum queues can be followed only if Ra reports their log positions.
can_validate() ->
    QuorumTargets = quorum_queues([Server || {_, _, Server} <- recall(targets)]),
    HasQuorumQueues = recall(sources) =/= [] orelse QuorumTargets =/= [],
    rabbit_hot_backup_features:is_available(dead_letters, node())
        andalso (not HasQuorumQueues orelse rabbit_hot_backup_compat:has(ra, key_metrics, 1)).

-spec is_leaderless({ra_server(), Applied :: integer()}) -> boolean().
is_leaderless({Server, Applied}) ->
    Applied =:= -1 andalso rabbit_hot_backup_dead_letter_compat:log_position(Server) =:= unknown.

-spec agree([Armed :: map()]) -> #{validation => [offer()]}.
%% The fields to add to every node's appointment. A node that cannot validate makes no offer.
agree(Armed) ->
    Offers = [Offer || #{dead_letters := #{} = Offer} <- Armed],
    case length(Offers) =:= length(Armed) of
        true -> #{validation => Offers};
        false -> #{}
    end.

-spec hold(Holder :: pid(), rabbit_hot_backup_holder:appointment(),
           rabbit_hot_backup_holder:unchanged()) -> held().
hold(Holder, #{validation := Offers} = Appointment, Unchanged) ->
    Priority = process_flag(priority, high),
    Insist = is_unanimous(insist, Offers),
    Moment = case is_unanimous(settled, Offers) of
                 true -> settled;
                 false -> search([Worker || #{worker := Worker} <- Offers], Insist)
             end,
    Held = case Moment of
               settled -> validate(Holder, Appointment, Unchanged, Insist);
               busy when Insist -> {ok, rabbit_hot_backup_holder:not_held(unsettled)};
               _ -> validate(Holder, immediately(Appointment), Unchanged, Insist)
           end,
    _ = process_flag(priority, Priority),
    Held;
hold(Holder, Appointment, Unchanged) ->
    rabbit_hot_backup_holder:hold(Holder, Appointment, Unchanged).

-spec immediately(rabbit_hot_backup_holder:appointment()) -> rabbit_hot_backup_holder:appointment().
%% The last vote has synchronized the nodes.
immediately(#{send_time := Milliseconds} = Appointment) ->
    timer:sleep(Milliseconds),
    Appointment#{at => rabbit_hot_backup_overlap:now_us()};
immediately(Alone) ->
    Alone.

%% ------------------------------------------------------------------
%% The search for a moment without new dead letters

-spec search(Workers :: [pid()], Insist :: boolean()) -> quiet | busy.
search(Workers, Insist) ->
    Began = now_ms(),
    Duration = case Insist of
                   true -> ?SEARCH;
                   false -> ?SHORT_SEARCH
               end,
    Search = #search{workers = Workers, began = Began, ends = Began + Duration},
    try
        %% Listed again, because the metadata cannot change from now until the pause.
        [{Sources, Targets}] = in_parallel(fun(_) -> involved() end, [node()], Began),
        Local = [lists:filter(fun is_local/1, Theirs) || Theirs <- exchange(Targets, Search)],
        %% The listing does not count towards the duration.
        rounds(1, Search#search{sources = Sources, targets = Local, ends = now_ms() + Duration})
    catch
        _:_ -> abandon(Search)
    end.

-spec is_local(target()) -> boolean().
is_local({_, _, Server}) ->
    rabbit_hot_backup_queue_compat:is_local(Server).

-spec abandon(#search{}) -> busy.
%% Ends the others' search too, and waits for them, so that the nodes can still pause together.
abandon(#search{workers = Workers, began = Began}) ->
    ok = send_to_all(Workers, {?MODULE, self(), failed}),
    ok = send_to_all(Workers, {abandoned, self(), failed}),
    lists:foreach(fun(Worker) ->
                          receive
                              {abandoned, Worker, _} -> ok
                          after time_left(Began + ?LIMIT) ->
                                  ok
                          end
                  end, Workers),
    busy.

-spec involved() -> {Sources :: [pid() | ra_server()], [target()]}.
involved() ->
    Queues = rabbit_hot_backup_queue_compat:local(),
    Sources = [Server || #{server := Server, dead_letters := {_, _}} <- Queues],
    Known = maps:from_list(recall(sources)),
    QuorumSources = [{Server, maps:get(Server, Known, -1)} || Server <- quorum_queues(Sources)],
    Targets = lists:usort(recall(targets) ++ rabbit_hot_backup_dead_letter_compat:targets(Queues)),
    ok = remember(QuorumSources, Targets),
    {Sources, Targets}.

-spec rounds(pos_integer(), #search{}) -> quiet | busy.
%% All nodes get the same votes, and so decide alike.
rounds(Number, #search{sources = Sources, began = Began, ends = Ends} = Search) ->
    Counters = rabbit_hot_backup_dead_letter_compat:counters(),
    HasFlushed = settle(Counters =/= recall(settled), Search),
    %% An unapplied entry may be a dead letter, which would waste the pause. A busy queue always has
    %% some, so they count only in the first half of the search.
    IsSecondHalf = 2 * now_ms() > Began + Ends,
    IsQuiet = (IsSecondHalf orelse are_quorum_queues_idle(Sources))
        andalso rabbit_hot_backup_dead_letter_compat:counters() =:= Counters,
    Votes = exchange(#{quiet => IsQuiet, has_time => now_ms() < Ends}, Search),
    true = ets:insert(?MODULE, {settled, Counters}),
    case {is_unanimous(quiet, Votes), is_unanimous(has_time, Votes)} of
        {true, _} ->
            quiet;
        {false, false} ->
            busy;
        {false, true} when HasFlushed, Number < ?MOST_IMMEDIATE_ROUNDS ->
            rounds(Number + 1, Search);
        {false, true} ->
            timer:sleep(1),
            rounds(Number + 1, Search)
    end.

-spec are_quorum_queues_idle(Sources :: [pid() | ra_server()]) -> boolean().
are_quorum_queues_idle(Sources) ->
    Watched = lists:sublist(quorum_queues(Sources), ?MOST_WATCHED),
    lists:all(fun rabbit_hot_backup_dead_letter_compat:is_idle/1, Watched).

-spec settle(HasSent :: boolean(), #search{}) -> HasFlushed :: boolean().
%% Follows the counted dead letters: source, connection between the nodes, delegate, target, store.
settle(HasSent, #search{began = Began} = Search) ->
    Sources = case HasSent of
                  true -> await_sources(Search);
                  false -> []
              end,
    Targets = targets_of_senders(HasSent, Search),
    VHosts = lists:usort([VHost || {<<"classic">>, VHost, _} <- Targets]),
    ok = drain_delegates(VHosts, Search),
    Unflushed = lists:usort(sources_to_flush(Sources) ++ targets_to_flush(Targets)),
    _ = in_parallel(fun flush/1, Unflushed, Began),
    SyncStores = fun(VHost) -> rabbit_hot_backup_classic_compat:sync_stores(VHost, infinity) end,
    _ = in_parallel(SyncStores, VHosts, Began),
    Unflushed =/= [].

-spec await_sources(#search{}) -> Busy :: [pid()].
%% A classic queue counts a dead letter before it sends it. Once it has answered, it has done both.
await_sources(#search{sources = Sources, began = Began}) ->
    Busy = [Queue || Queue <- Sources, is_pid(Queue), needs_flush(<<"classic">>, Queue)],
    _ = in_parallel(fun rabbit_hot_backup_activity:count/1, Busy, Began),
    Busy.

-spec targets_of_senders(HasSent :: boolean(), #search{}) -> [target()].
%% The local targets of the nodes that have sent dead letters.
targets_of_senders(HasSent, #search{targets = Targets} = Search) ->
    ByWorker = lists:zip(exchange(HasSent, Search), Targets),
    lists:umerge([Theirs || {true, Theirs} <- ByWorker]).

-spec drain_delegates(VHostsOfClassicTargets :: [binary()], #search{}) -> ok.
%% Only messages from other nodes to classic queues pass through delegates.
drain_delegates([], _) ->
    ok;
drain_delegates(_, #search{workers = [Worker]}) when Worker =:= self() ->
    ok;
drain_delegates(_, #search{began = Began}) ->
    Awake = [Delegate || Delegate <- rabbit_hot_backup_dead_letter_compat:delegates(),
                         not rabbit_hot_backup_classic_compat:is_hibernating(Delegate)],
    Drain = fun(Delegate) -> rabbit_hot_backup_guard:drain(Delegate, infinity) end,
    _ = in_parallel(Drain, Awake, Began),
    ok.

-spec sources_to_flush(Busy :: [pid()]) -> [{Type :: binary(), pid()}].
sources_to_flush(Busy) when length(Busy) =< ?MOST_FLUSHED_SOURCES ->
    [{<<"classic">>, Queue} || Queue <- Busy];
sources_to_flush(_) ->
    [].

-spec targets_to_flush([target()]) -> [{Type :: binary(), pid() | ra_server()}].
targets_to_flush(Targets) ->
    [{Type, Server} || {Type, _, Server} <- Targets, needs_flush(Type, Server)].

-spec needs_flush(Type :: binary(), pid() | ra_server()) -> boolean().
needs_flush(<<"classic">>, Queue) -> not rabbit_hot_backup_activity:is_flushed(Queue);
needs_flush(<<"quorum">>, Server) -> not rabbit_hot_backup_dead_letter_compat:is_idle(Server);
needs_flush(<<"stream">>, _) -> true;
needs_flush(_, _) -> false.

-spec flush({Type :: binary(), pid() | ra_server()}) -> term().
flush({<<"classic">>, Queue}) -> rabbit_hot_backup_activity:flush(Queue);
flush({_, Server}) -> rabbit_hot_backup_dead_letter_compat:await_replicated(Server).

-spec exchange(Value, #search{}) -> [Value].
%% Each worker's value. A message arrives after all that its node has sent earlier.
exchange(Value, #search{workers = Workers, began = Began}) ->
    ok = send_to_all(Workers, {?MODULE, self(), {ok, Value}}),
    [value_of(Worker, Began) || Worker <- Workers].

-spec value_of(Worker :: pid(), Began :: integer()) -> term().
value_of(Worker, Began) ->
    receive
        {?MODULE, Worker, {ok, Value}} -> Value;
        {?MODULE, Worker, failed} -> exit(abandoned)
    after time_left(Began) ->
            exit(timeout)
    end.

-spec send_to_all(Workers :: [pid()], Message :: tuple()) -> ok.
send_to_all(Workers, Message) ->
    lists:foreach(fun(Worker) -> erlang:send(Worker, Message, [noconnect]) end, Workers).

%% ------------------------------------------------------------------
%% The check

-spec validate(pid(), rabbit_hot_backup_holder:appointment(), rabbit_hot_backup_holder:unchanged(),
               Insist :: boolean()) -> held().
validate(Holder, Appointment, Unchanged, Insist) ->
    Worker = self(),
    Watched = lists:sublist(recall(sources), ?MOST_WATCHED),
    Observe = fun() ->
                      Counters = rabbit_hot_backup_dead_letter_compat:counters(),
                      Worker ! {observed, Counters, grown_logs(Watched)},
                      Unchanged()
              end,
    case rabbit_hot_backup_holder:hold(Holder, Appointment, Observe) of
        {ok, #{outcome := held} = Held} ->
            case rabbit_hot_backup_guard:protect(fun() -> observed_at_risk(Watched) end, unknown) of
                AtRisk when AtRisk =/= 0, Insist -> {ok, Held#{outcome := unsettled}};
                unknown -> {ok, Held};
                AtRisk -> {ok, Held#{dead_letters_at_risk => AtRisk}}
            end;
        Other ->
            Other
    end.

-spec observed_at_risk(Watched :: [{ra_server(), integer()}]) -> integer().
%% Completes the observation of the pause with the logs that were not watched.
observed_at_risk(Watched) ->
    Others = grown_logs(lists:nthtail(length(Watched), recall(sources))),
    receive
        {observed, Counters, Logs} -> at_risk(Counters, Logs ++ Others)
    end.

-spec grown_logs([{Server, Applied :: integer()}]) ->
          [{Server, {integer(), Last :: integer()} | unknown}].
grown_logs(Sources) ->
    lists:filtermap(fun({Server, Applied}) ->
                            case rabbit_hot_backup_dead_letter_compat:log_position(Server) of
                                {Applied, Applied} -> false;
                                Position -> {true, {Server, Position}}
                            end
                    end, Sources).

-spec at_risk(DuringPause :: counters(), GrownLogs :: [tuple()]) -> integer().
%% A quorum queue logs a removal before it dead-letters, so its counter is final only once it has
%% applied all entries that the backup has.
at_risk({Classic, Quorum}, []) ->
    {SettledClassic, SettledQuorum} = recall(settled),
    (Classic - SettledClassic) + (Quorum - SettledQuorum);
at_risk({Classic, _}, Logs) ->
    Await = fun({Server, {_, Last}}) ->
                    rabbit_hot_backup_dead_letter_compat:await_applied(Server, Last)
            end,
    _ = in_parallel(Await, Logs, now_ms()),
    {_, Quorum} = rabbit_hot_backup_dead_letter_compat:counters(),
    at_risk({Classic, Quorum}, []).

%% ------------------------------------------------------------------

-spec in_parallel(fun((Subject) -> Result), [Subject], Began :: integer()) -> [Result].
%% Raises an exception if one fails or is late.
in_parallel(Fun, Subjects, Began) ->
    Ask = fun(Subject, _) -> #{result => Fun(Subject)} end,
    Answers = rabbit_hot_backup_inventory:ask_all(Ask, Subjects, time_left(Began)),
    [map_get(result, Answer) || {_, Answer} <- Answers].

-spec quorum_queues([pid() | ra_server()]) -> [ra_server()].
quorum_queues(Servers) ->
    lists:filter(fun is_tuple/1, Servers).

-spec is_unanimous(atom(), [map()]) -> boolean().
is_unanimous(Key, Votes) ->
    lists:all(fun(Vote) -> map_get(Key, Vote) end, Votes).

-spec time_left(Began :: integer()) -> pos_integer().
time_left(Began) ->
    max(1, Began + ?LIMIT - now_ms()).
