%% Begins what is due: scheduled backups and restore drills, and the verification of backups that
%% users asked for.
%%
%% It looks at the clock and at the settings every few seconds, for both may be set, the settings on
%% another node, too. One backup and one drill run at a time: what is due while the one before it
%% still goes on is left out, and that counts as a failure. A backup that was missed while the node
%% was down is made once, when the node has booted.
%%
%% A frequent schedule, one below a minute, differs: a backup that is due begins as soon as the one
%% before it has been copied and has had its rest (rabbit_hot_backup_upkeep). Only each whole minute
%% of a run counts as a failure.
%%
%% A round that was due and has failed may be retried (rabbit_hot_backup_retry).
%%
%% A backup also starts when the spool of the message log or the undo log is half full, with or
%% without a schedule.
%%
%% Nothing is due on a standby until it is promoted.
%%
%% Nothing is remembered here over a restart: what was done is in the repository.
-module(rabbit_hot_backup_schedule).

-behaviour(gen_server).

-export([start_link/0, status/0, run_now/0, is_busy/0]).
%% Called by the coordinator of a round.
-export([await_part/1, copy_again/1]).
%% Called by the program.
-export([start_round/0, round_result/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).
-import(rabbit_hot_backup_time, [now_ms/0]).

-export_type([status/0]).

-type kind() :: backup | drill.

-type run() :: kind() | part.
%% `part`: what is left to do for this node's part of a backup that another node's schedule had made.

-type status() :: #{time_zone := rabbit_hot_backup_cron:zone(),
                    suspended := boolean(),
                    backup := line(),
                    drill := line()}.

-type line() :: #{schedule := binary() | null,
                  next := rabbit_hot_backup_cron:seconds() | null,
                  running := boolean(),
                  last := #{finished := rabbit_hot_backup_cron:seconds(),
                            outcome := done | failed} | null}.
%% `last`: the last run by schedule since the plugin was started.

-record(state, {plans = #{} :: #{kind() => {schedule(), rabbit_hot_backup_plan:plan()}},
                %% Settings that are not taken, which the log has.
                problems :: [rabbit_hot_backup_parameter:problem()],
                runs = #{} :: #{run() => pid()},
                last = #{} :: #{run() => map()},
                booted = false :: boolean(),
                rounds = rabbit_hot_backup_rounds:new() :: rabbit_hot_backup_rounds:rounds(),
                %% The rounds that `runs` execute, and the other members in this node's.
                round_ids = #{} :: #{backup | part => rabbit_hot_backup_rounds:id()},
                members = [] :: [node()],
                notices = rabbit_hot_backup_round_notices:new() ::
                    rabbit_hot_backup_round_notices:notices(),
                retry = none :: retry(),
                %% A timer, while the round for a missed backup waits and a user can start it.
                offer = none :: reference() | none,
                %% The newest that nothing has been done for yet; none or one.
                parts = [] :: [{Backup :: binary(), Coordinator :: node()}],
                %% Backups that are to be verified; the oldest first.
                unverified = [] :: [{binary(), rabbit_hot_backup_jobs:actor()}],
                %% Those of a frequent schedule, which the next run verifies before its own.
                backlog = [] :: [binary()],
                %% The last coordinator, and whether it has its parts in this node's repository.
                sharing = unknown :: {node(), boolean()} | unknown,
                %% In milliseconds of the monotonic clock: when the upkeep has rested, and when the
                %% backup that runs is reported as too slow.
                upkeep_at = now_ms() :: integer(),
                too_slow_at = now_ms() :: integer(),
                %% A frequent schedule rests after a long backup, and waits for a round's copies.
                rested_at = now_ms() :: integer(),
                awaited = none :: {rabbit_hot_backup_rounds:id(), Until :: integer()} | none,
                %% When a half-full spool starts a backup.
                spool_due_at = none :: integer() | none,
                %% No backup starts for a log's gap before this time.
                gap_due_at = now_ms() :: integer()}).

-type retry() :: {if_failed, rabbit_hot_backup_rounds:id(), Retries :: non_neg_integer()}
               | {at, Timer :: reference(), rabbit_hot_backup_retry:task(),
                  Retries :: pos_integer()}
               | none.
%% The round that is retried if it fails, or the retry that waits for its time.

-type schedule() :: {Text :: binary(), TimeZone :: rabbit_hot_backup_cron:zone()}.

%% How often the clock and the settings are looked at, in milliseconds; and whether the node has
%% booted.
-define(LOOK, 5000).
-define(BOOTING, 1000).
%% The same while a backup is overdue, and how long it may be before that is a failure.
-define(OVERDUE, 200).
-define(TOO_SLOW, 60000).
-define(LONGEST_BACKLOG, 1000).
%% After how long a spool that is still half full starts another backup.
-define(SPOOL_RETRY, 60000).
%% The same for the gaps of a log.
-define(GAP_RETRY, 300000).
%% How long runs may take to end when the plugin is stopped, all of them together.
-define(END, 10000).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec status() -> status().
status() ->
    gen_server:call(?MODULE, status).

-spec run_now() -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% Does now what is done by schedule, hooks and retention included.
run_now() ->
    case start_round() of
        {ok, _} -> ok;
        {error, Error} -> {error, Error}
    end.

-spec start_round() -> {ok, Id :: binary()} | {error, rabbit_hot_backup_protocol:error()}.
%% The same, for a caller that wants the result.
start_round() ->
    gen_server:call(?MODULE, start_round).

-spec round_result(Id :: binary()) -> rabbit_hot_backup_rounds:result() | running | unknown.
%% `unknown`: the plugin has restarted since.
round_result(Id) ->
    gen_server:call(?MODULE, {round_result, Id}, infinity).

-spec await_part(Backup :: binary()) -> [rabbit_hot_backup_rounds:failure()].
%% Waits until this node has verified, copied and pruned its part of a scheduled backup.
await_part(Backup) ->
    ok = rabbit_hot_backup_round_end:await_job(Backup),
    case gen_server:call(?MODULE, {await_round, {part, Backup}}, infinity) of
        #{failures := Failures} -> Failures;
        unknown -> [rabbit_hot_backup_round_end:no_result(node())]
    end.

-spec copy_again(Backup :: binary()) -> [rabbit_hot_backup_rounds:failure()].
%% Repeats this node's copy of a round, and waits for it.
copy_again(Backup) ->
    ok = rabbit_hot_backup_copies:copy(Backup),
    rabbit_hot_backup_round_end:await(#{backup => Backup, failures => []}, [], ?MODULE).

-spec is_busy() -> boolean().
%% Whether any step of a round is running here. It asks in the order in which they hand over.
is_busy() ->
    rabbit_hot_backup_jobs:running_in(backup) =/= none
        orelse gen_server:call(?MODULE, is_busy)
        orelse rabbit_hot_backup_copies:is_busy().

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #state{}}.
init([]) ->
    process_flag(trap_exit, true),
    ok = rabbit_hot_backup_jobs:subscribe(),
    State = plan(#state{problems = rabbit_hot_backup_settings:problems()}),
    ok = tell(State),
    self() ! look,
    {ok, State}.

-spec handle_call(term(), gen_server:from(), #state{}) ->
          {reply, term(), #state{}} | {noreply, #state{}}.
handle_call(status, _, Known) ->
    State = plan(Known),
    {reply, #{time_zone => rabbit_hot_backup_settings:time_zone(),
              suspended => rabbit_hot_backup_standby_state:is_standby(),
              backup => line(backup, State),
              drill => line(drill, State)}, State};
handle_call(is_busy, _, #state{runs = Runs} = State) ->
    {reply, is_map_key(backup, Runs) orelse is_map_key(part, Runs), State};
handle_call({round_result, Id}, _, #state{rounds = Rounds} = State) ->
    {reply, rabbit_hot_backup_rounds:result(Id, Rounds), State};
handle_call({await_round, Id}, From, #state{rounds = Rounds} = State) ->
    {noreply, State#state{rounds = rabbit_hot_backup_rounds:subscribe(Id, From, Rounds)}};
handle_call(start_round, _, #state{offer = Timer, runs = #{backup := Run}} = State)
  when Timer =/= none ->
    Run ! {is_requested, true},
    {reply, {ok, maps:get(backup, State#state.round_ids)}, State#state{offer = none}};
handle_call(start_round, _, #state{runs = #{backup := _}} = State) ->
    {reply, {error, rabbit_hot_backup_protocol:error(
                      busy, "a scheduled backup is already running", [],
                      "Wait until it has finished.")}, State};
handle_call(start_round, _, State) ->
    ok = rabbit_hot_backup_copies:demand_upkeep(),
    Started = start(backup, backup, State#state{upkeep_at = now_ms()}),
    {reply, {ok, maps:get(backup, Started#state.round_ids)}, Started}.

-spec line(kind(), #state{}) -> line().
line(Kind, #state{plans = Plans, runs = Runs, last = Last}) ->
    {Text, Next} = case Plans of
                       #{Kind := {{Known, _}, Plan}} -> {Known, rabbit_hot_backup_plan:next(Plan)};
                       #{} -> {null, null}
                   end,
    #{schedule => Text, next => Next, running => maps:is_key(Kind, Runs),
      last => maps:get(Kind, Last, null)}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info(look, State) ->
    Next = look(State),
    _ = erlang:send_after(pause(Next), self(), look),
    {noreply, Next};
handle_info({'EXIT', Pid, Reason}, #state{runs = Runs} = State) ->
    case lists:keyfind(Pid, 2, maps:to_list(Runs)) of
        {Kind, _} -> {noreply, follow(ended(Kind, Reason, State))};
        false -> {noreply, waiter_ended(Pid, Reason, State)}
    end;
handle_info({timeout, Timer, retry}, #state{retry = {at, Timer, Task, _}} = State) ->
    {noreply, retry(Task, plan(State))};
handle_info({offer_round, Milliseconds}, State) ->
    {noreply, State#state{offer = erlang:start_timer(Milliseconds, self(), offer)}};
handle_info({timeout, Timer, offer}, #state{offer = Timer, runs = #{backup := Run}} = State) ->
    Run ! {is_requested, false},
    {noreply, State#state{offer = none}};
handle_info({members, Nodes}, State) ->
    {noreply, State#state{members = Nodes}};
handle_info({unverified, Backup}, #state{unverified = Unverified} = State) ->
    Later = {Backup, #{user => <<"schedule (later)">>}},
    {noreply, verify(State#state{unverified = Unverified ++ [Later]})};
handle_info({backlog, Backups}, State) ->
    {noreply, with_backlog(Backups, State)};
handle_info({sharing, Coordinator, IsShared}, State) ->
    {noreply, State#state{sharing = {Coordinator, IsShared}}};
handle_info({upkeep, Milliseconds}, State) ->
    {noreply, State#state{upkeep_at = now_ms() + rabbit_hot_backup_upkeep:rest(Milliseconds)}};
handle_info({job_ended, Job}, #state{unverified = Unverified} = State) ->
    Known = with_part(to_follow(Job), rest_after(Job, State)),
    {noreply, follow(verify(Known#state{unverified = Unverified ++ to_verify(Job)}))};
handle_info(_, State) ->
    {noreply, State}.

-spec terminate(term(), #state{}) -> ok.
terminate(_, #state{runs = Runs}) ->
    lists:foreach(fun(Run) -> exit(Run, shutdown) end, maps:values(Runs)),
    Deadline = erlang:monotonic_time(millisecond) + ?END,
    lists:foreach(fun(Run) ->
                          receive {'EXIT', Run, _} -> ok
                          after max(0, Deadline - erlang:monotonic_time(millisecond)) ->
                                  exit(Run, kill)
                          end
                  end, maps:values(Runs)).

%% ------------------------------------------------------------------
%% What is due

-spec plan(#state{}) -> #state{}.
%% By the settings as they are now. What has been planned by the same ones stays.
plan(State) ->
    Zone = rabbit_hot_backup_settings:time_zone(),
    lists:foldl(fun(Kind, Known) -> plan(Kind, Zone, schedule(Kind), Known) end, State, [backup, drill]).

-spec schedule(kind()) -> {ok, binary(), rabbit_hot_backup_cron:schedule()} | none.
schedule(Kind) ->
    case rabbit_hot_backup_standby_state:is_standby() of
        true -> none;
        false -> rabbit_hot_backup_settings:schedule(Kind)
    end.

-spec plan(kind(), rabbit_hot_backup_cron:zone(), {ok, binary(), rabbit_hot_backup_cron:schedule()} | none,
           #state{}) -> #state{}.
plan(Kind, _, none, #state{plans = Plans} = State) ->
    State#state{plans = maps:remove(Kind, Plans)};
plan(Kind, Zone, {ok, Text, Schedule}, #state{plans = Plans} = State) ->
    case Plans of
        #{Kind := {{Text, Zone}, _}} ->
            State;
        #{} ->
            Plan = rabbit_hot_backup_plan:new(Schedule, rabbit_hot_backup_cron:offset(Zone), now_s()),
            State#state{plans = Plans#{Kind => {{Text, Zone}, Plan}}}
    end.

-spec tell_problems(#state{}) -> #state{}.
%% Each of them once.
tell_problems(#state{problems = Known} = State) ->
    Problems = rabbit_hot_backup_settings:problems(),
    ok = rabbit_hot_backup_settings:log_problems(Problems -- Known),
    State#state{problems = Problems}.

-spec look(#state{}) -> #state{}.
look(#state{booted = false} = State) ->
    case rabbit_hot_backup_compat:is_booted() of
        true -> look(catch_up(plan(State#state{booted = true})));
        false -> State
    end;
look(Known) ->
    Now = now_s(),
    #state{plans = Plans} = State = plan(tell_problems(Known)),
    Next = maps:fold(fun(Kind, Plan, Looked) -> look(Kind, Plan, Now, Looked) end, State, Plans),
    ok = tell(Next),
    case spool_need(Next) of
        none -> Next#state{spool_due_at = none};
        Need -> drain_spool(Need, Next)
    end.

-spec spool_need(#state{}) -> half_full | gap | none.
spool_need(#state{gap_due_at = GapDue}) ->
    Logs = [rabbit_hot_backup_message_log:status(), rabbit_hot_backup_undo_log:status()],
    HasGap = [Log || #{gap := ended, problem := none} = Log <- Logs] =/= [],
    case {Logs, HasGap andalso now_ms() >= GapDue} of
        {[#{spool_bytes := Bytes, max_spool := Limit}, _], _} when 2 * Bytes >= Limit -> half_full;
        {[_, #{needs_backup := true}], _} -> half_full;
        {_, true} -> gap;
        _ -> none
    end.

-spec drain_spool(half_full | gap, #state{}) -> #state{}.
%% The spools of a cluster fill at the same time and one backup drains them all, so the nodes take turns.
drain_spool(Need, #state{spool_due_at = none} = State) ->
    EarlierNodes = length([Node || Node <- nodes(), Node < node()]),
    drain_spool(Need, State#state{spool_due_at = now_ms() + ?LOOK * EarlierNodes});
drain_spool(Need, #state{spool_due_at = Due, runs = Runs} = State) ->
    case now_ms() >= Due andalso not is_map_key(backup, Runs) andalso rabbit_hot_backup_jobs:running_in(backup) of
        none when Need =:= half_full ->
            rabbit_hot_backup_compat:log(info, "starting a backup: the spool is half full", []),
            start(backup, backup, State#state{spool_due_at = now_ms() + ?SPOOL_RETRY});
        none ->
            rabbit_hot_backup_compat:log(info, "starting a backup: a log has a gap", []),
            start(backup, backup, State#state{gap_due_at = now_ms() + ?GAP_RETRY});
        _ ->
            State
    end.

-spec look(kind(), {schedule(), rabbit_hot_backup_plan:plan()}, rabbit_hot_backup_cron:seconds(),
           #state{}) -> #state{}.
look(Kind, {Schedule, Plan}, Now, #state{plans = Plans, runs = Runs} = State) ->
    {What, Next} = rabbit_hot_backup_plan:look(Now, Plan),
    Planned = State#state{plans = Plans#{Kind := {Schedule, Next}}},
    IsFrequent = Kind =:= backup andalso rabbit_hot_backup_settings:is_frequent(),
    IsResting = IsFrequent andalso is_resting(State),
    case {What, Runs} of
        {wait, _} ->
            Planned;
        {due, #{Kind := _}} when IsFrequent ->
            overdue(State);
        {due, _} when IsResting ->
            State;
        {due, #{Kind := _}} ->
            ok = rabbit_hot_backup_monitor:failed({skipped, Kind}, skipped(Kind)),
            Planned;
        {due, _} ->
            start(Kind, case Kind of backup -> due; drill -> drill end, Planned)
    end.

-spec rest_after(rabbit_hot_backup_jobs:job(), #state{}) -> #state{}.
rest_after(#{kind := backup, state := done, started := Started, finished := Finished}, State) ->
    Rest = rabbit_hot_backup_upkeep:rest_after_backup(Finished - Started),
    State#state{rested_at = now_ms() + Rest};
rest_after(_, State) ->
    State.

-spec is_resting(#state{}) -> boolean().
is_resting(#state{rested_at = Rested, awaited = none}) -> now_ms() < Rested;
is_resting(#state{rested_at = Rested, awaited = {_, Until}}) -> now_ms() < max(Rested, Until).

-spec overdue(#state{}) -> #state{}.
%% The plan stays as it is, so the backup stays due.
overdue(#state{too_slow_at = TooSlow} = State) ->
    case now_ms() >= TooSlow of
        true ->
            ok = rabbit_hot_backup_monitor:failed({skipped, backup}, skipped(backup)),
            State#state{too_slow_at = now_ms() + ?TOO_SLOW};
        false ->
            State
    end.

-spec skipped(kind()) -> rabbit_hot_backup_protocol:error().
skipped(Kind) ->
    Name = case Kind of
               backup -> "backup";
               drill -> "restore drill"
           end,
    rabbit_hot_backup_protocol:error(
      busy, "a scheduled ~ts was skipped: the previous one is still running", [Name],
      "Check what the running job is waiting for, or schedule it less often.").

-spec catch_up(#state{}) -> #state{}.
%% What somebody ordered before the node had booted is the backup that was missed.
catch_up(#state{runs = #{backup := _}} = State) ->
    State;
catch_up(#state{plans = #{backup := {_, Plan}}} = State) ->
    IsMissed = fun(Newest) -> rabbit_hot_backup_plan:is_missed(Newest, now_s(), Plan) end,
    case rabbit_hot_backup_settings:is_frequent() of
        true -> State;
        false -> start(backup, {missed, IsMissed}, State)
    end;
catch_up(State) ->
    State.

-spec start(run(), rabbit_hot_backup_round:order(), #state{}) -> #state{}.
start(drill, Order, #state{runs = Runs} = State) ->
    State#state{runs = Runs#{drill => rabbit_hot_backup_run:start_link(Order, #{})}};
start(Kind, Order, #state{runs = Runs, backlog = Backlog, sharing = Sharing} = State) ->
    Upkeep = now_ms() >= State#state.upkeep_at orelse not rabbit_hot_backup_settings:is_frequent(),
    Run = rabbit_hot_backup_run:start_link(
            Order, #{backlog => Backlog, sharing => Sharing, upkeep => Upkeep}),
    Started = State#state{runs = Runs#{Kind => Run}, backlog = []},
    case Kind of
        backup ->
            Id = rabbit_hot_backup_rounds:new_id(),
            Started#state{too_slow_at = now_ms() + ?TOO_SLOW,
                          members = [],
                          offer = none,
                          retry = watch(Order, Id, State#state.retry),
                          round_ids = maps:put(backup, Id, State#state.round_ids),
                          rounds = rabbit_hot_backup_rounds:open(Id, State#state.rounds)};
        part ->
            {part, Backup, _} = Order,
            Started#state{round_ids = maps:put(part, {part, Backup}, State#state.round_ids),
                          retry = none}
    end.

-spec ended(run(), Reason :: term(), #state{}) -> #state{}.
ended(Kind, {shutdown, nothing}, #state{runs = Runs} = State) ->
    steps_ended(Kind, nothing, State#state{runs = maps:remove(Kind, Runs)});
ended(Kind, {shutdown, #{failures := Failures} = Steps}, #state{runs = Runs} = State) ->
    Outcome = case Failures of
                  [] -> done;
                  _ -> failed
              end,
    Last = maps:put(Kind, #{finished => now_s(), outcome => Outcome}, State#state.last),
    steps_ended(Kind, Steps, State#state{runs = maps:remove(Kind, Runs), last = Last});
ended(Kind, Crash, State) ->
    Error = rabbit_hot_backup_protocol:error(
              failed, "the scheduled run failed: ~ts", [rabbit_hot_backup_reason:describe(Crash)]),
    ok = rabbit_hot_backup_monitor:failed(step(Kind), Error),
    Failure = #{node => node(), step => step(Kind), error => Error},
    ended(Kind, {shutdown, #{backup => none, failures => [Failure]}}, State).

-spec steps_ended(run(), rabbit_hot_backup_rounds:result() | nothing, #state{}) -> #state{}.
steps_ended(drill, nothing, State) ->
    State;
steps_ended(drill, #{failures := Failures}, State) ->
    ok = rabbit_hot_backup_notifier:ended(drill, none, [Error || #{error := Error} <- Failures]),
    State;
steps_ended(part, nothing, State) ->
    %% The repository is shared, but the copy may still be this node's.
    steps_ended(part, #{backup => none, failures => []}, State);
steps_ended(part, Steps, #state{round_ids = #{part := Id}} = State) ->
    conclude(Id, Steps, [], State);
steps_ended(backup, nothing, #state{round_ids = #{backup := Id}, rounds = Rounds} = State) ->
    State#state{rounds = rabbit_hot_backup_rounds:discard(Id, Rounds), retry = none};
steps_ended(backup, Steps, #state{round_ids = #{backup := Id}, members = Members} = State) ->
    IsFrequent = rabbit_hot_backup_settings:is_frequent(),
    Decision = rabbit_hot_backup_round_notices:steps_ended(Id, Steps, IsFrequent,
                                                           State#state.notices),
    conclude(Id, Steps, Members, notify(Decision, Steps, State)).

-spec conclude(rabbit_hot_backup_rounds:id(), rabbit_hot_backup_rounds:result(), [node()],
               #state{}) -> #state{}.
conclude(Id, #{backup := Backup} = Steps, Members, #state{rounds = Rounds} = State) ->
    Wait = fun() -> rabbit_hot_backup_round_end:await(Steps, Members, ?MODULE) end,
    State#state{rounds = rabbit_hot_backup_rounds:conclude(Id, Backup, Wait, Rounds),
                awaited = {Id, now_ms() + rabbit_hot_backup_upkeep:patience_with_copies()}}.

-spec waiter_ended(pid(), Reason :: term(), #state{}) -> #state{}.
waiter_ended(Pid, Reason, #state{rounds = Rounds, notices = Notices} = State) ->
    case rabbit_hot_backup_rounds:waiter_ended(Pid, Reason, Rounds) of
        {Id, Result, Closed} ->
            Decision = rabbit_hot_backup_round_notices:round_ended(Id, Result, Notices),
            Ended = stop_awaiting(Id, State#state{rounds = Closed}),
            plan_retry(Id, Result, notify(Decision, Result, Ended));
        unknown ->
            State
    end.

-spec stop_awaiting(rabbit_hot_backup_rounds:id(), #state{}) -> #state{}.
stop_awaiting(Id, #state{awaited = {Id, _}} = State) -> State#state{awaited = none};
stop_awaiting(_, State) -> State.

-spec notify({notify | quiet, rabbit_hot_backup_round_notices:notices()},
             rabbit_hot_backup_rounds:result(), #state{}) -> #state{}.
notify({notify, Notices}, Result, State) ->
    ok = rabbit_hot_backup_round_end:notify(Result),
    State#state{notices = Notices};
notify({quiet, Notices}, _, State) ->
    State#state{notices = Notices}.

-spec step(run()) -> rabbit_hot_backup_monitor:step().
step(part) -> verify;
step(Kind) -> Kind.

-spec pause(#state{}) -> pos_integer().
pause(#state{booted = false}) ->
    ?BOOTING;
pause(#state{plans = Plans}) ->
    Now = os:system_time(millisecond),
    lists:min([?LOOK | [max(?OVERDUE, rabbit_hot_backup_plan:next(Plan) * 1000 - Now)
                        || {_, Plan} <- maps:values(Plans)]]).

-spec tell(#state{}) -> ok.
tell(#state{plans = Plans}) ->
    rabbit_hot_backup_monitor:planned(
      maps:map(fun(_, {_, Plan}) -> rabbit_hot_backup_plan:next(Plan) end, Plans)).

-spec now_s() -> rabbit_hot_backup_cron:seconds().
now_s() ->
    os:system_time(second).

%% ------------------------------------------------------------------
%% Retries

-spec watch(rabbit_hot_backup_round:order(), rabbit_hot_backup_rounds:id(), retry()) -> retry().
%% A round that was not due is retried only if it has taken the place of one that was.
watch(backup, _, none) -> none;
watch(backup, Id, {if_failed, _, Retries}) -> {if_failed, Id, Retries};
watch(backup, Id, {at, _, _, Retries}) -> {if_failed, Id, Retries};
watch(_DueOrMissed, Id, _) -> {if_failed, Id, 0}.

-spec plan_retry(rabbit_hot_backup_rounds:id(), rabbit_hot_backup_rounds:result(), #state{}) ->
          #state{}.
plan_retry(Id, Result, #state{retry = {if_failed, Id, Retries}, plans = Plans} = State) ->
    UntilNextRound = case Plans of
                         #{backup := {_, Plan}} -> rabbit_hot_backup_plan:next(Plan) - now_s();
                         #{} -> 0
                     end,
    case rabbit_hot_backup_retry:plan(Result, Retries, UntilNextRound) of
        {Task, Seconds} ->
            rabbit_hot_backup_compat:log(info, "the scheduled round is retried in ~b s", [Seconds]),
            Timer = erlang:start_timer(timer:seconds(Seconds), self(), retry),
            State#state{retry = {at, Timer, Task, Retries + 1}};
        none ->
            State#state{retry = none}
    end;
plan_retry(_, _, State) ->
    State.

-spec retry(rabbit_hot_backup_retry:task(), #state{}) -> #state{}.
%% No round is running here, because its start would have replaced the retry.
retry(_, #state{plans = Plans} = State) when not is_map_key(backup, Plans) ->
    State#state{retry = none};
retry(backup, State) ->
    start(backup, backup, State);
retry({copy, Nodes, #{backup := Backup, failures := Others}}, #state{rounds = Rounds} = State) ->
    Id = rabbit_hot_backup_rounds:new_id(),
    Wait = fun() -> rabbit_hot_backup_round_end:repeat_copies(Backup, Nodes, ?MODULE) ++ Others end,
    State#state{rounds = rabbit_hot_backup_rounds:conclude(Id, Backup, Wait, Rounds),
                notices = rabbit_hot_backup_round_notices:await(Id, State#state.notices),
                retry = watch(backup, Id, State#state.retry)}.

%% ------------------------------------------------------------------
%% Backups that were not made by this node's schedule

-spec to_follow(rabbit_hot_backup_jobs:job()) -> [{Backup :: binary(), Coordinator :: node()}].
%% The backup that this job made a part of for another node's schedule; none or one.
to_follow(#{kind := backup, state := done, backup := Backup, actor := Actor,
            part := #{coordinator := Coordinator}}) when Coordinator =/= node() ->
    [{Backup, Coordinator} || Actor =:= rabbit_hot_backup_jobs:scheduler()];
to_follow(_) ->
    [].

-spec with_part([{Backup :: binary(), Coordinator :: node()}], #state{}) -> #state{}.
with_part([], State) ->
    State;
with_part([{Backup, _}] = Part, #state{parts = [], rounds = Rounds} = State) ->
    State#state{parts = Part, rounds = rabbit_hot_backup_rounds:open({part, Backup}, Rounds)};
with_part([{Newer, _}] = Part, #state{parts = [{Skipped, _}], rounds = Rounds} = State) ->
    %% The newer part's copy takes the skipped one along, so they share a result.
    Wait = fun() -> await_part(Newer) end,
    Concluded = rabbit_hot_backup_rounds:conclude({part, Skipped}, Skipped, Wait, Rounds),
    Next = with_part(Part, State#state{parts = [], rounds = Concluded}),
    case rabbit_hot_backup_settings:is_frequent() of
        true -> with_backlog([Skipped], Next);
        false -> Next
    end.

-spec with_backlog([Backup :: binary()], #state{}) -> #state{}.
%% IDs sort by age.
with_backlog(Backups, #state{backlog = Backlog} = State) ->
    All = lists:usort(Backups ++ Backlog),
    State#state{backlog = lists:nthtail(max(0, length(All) - ?LONGEST_BACKLOG), All)}.

-spec follow(#state{}) -> #state{}.
%% One after the other.
follow(#state{parts = [{Backup, Coordinator} | Others], runs = Runs} = State)
  when not is_map_key(part, Runs) ->
    start(part, {part, Backup, Coordinator}, State#state{parts = Others});
follow(State) ->
    State.

-spec to_verify(rabbit_hot_backup_jobs:job()) -> [{binary(), rabbit_hot_backup_jobs:actor()}].
%% The backup to verify after a job; none or one. A scheduled backup is verified by its run. One
%% from the command line has no actor, and may not be readable for RabbitMQ.
to_verify(#{kind := backup, state := done, backup := Backup, actor := Actor,
            repository := Repository}) ->
    case Repository =:= rabbit_hot_backup_settings:repository()
        andalso Actor =/= rabbit_hot_backup_jobs:scheduler()
        andalso rabbit_hot_backup_settings:verify_after_backup() of
        true -> [{Backup, Actor}];
        false -> []
    end;
to_verify(_) ->
    [].

-spec verify(#state{}) -> #state{}.
%% One after the other, whenever no other check is running. Each is a job, which tells how it ended.
verify(#state{unverified = []} = State) ->
    State;
verify(#state{unverified = [{Backup, Actor} | Others]} = State) ->
    case rabbit_hot_backup_jobs:running_in(check) of
        {ok, _} ->
            State;
        none ->
            case rabbit_hot_backup:start_verification(Backup, Actor) of
                %% Another check began just now: its end is told here, too.
                {error, #{code := busy}} -> State;
                _ -> State#state{unverified = Others}
            end
    end.
