%% Records how the jobs have gone since the plugin was started, for rabbit_hot_backup_status.
%%
%% The record is in a table, so that readers never wait. This process also has the repository looked
%% at when the node has booted, when a job or a scheduled round has ended, and every few minutes.
-module(rabbit_hot_backup_monitor).

-behaviour(gen_server).

-export([start_link/1]).

%% Telling.
-export([failed/2, failed/3, done/1, planned/1, copy_checked/1, copy_recorded/0, round_ended/0]).

%% Asking.
-export([metrics/0, last_failure/1, sync/0]).

-export([init/1, handle_continue/2, handle_call/3, handle_cast/2, handle_info/2]).

-export_type([step/0, failure/0, metrics/0, histogram/0]).

-type step() :: backup | verify | drill | restore | prune | copy | hook | space
              | {skipped, backup | drill}.

-type job() :: backup | verify | drill | restore | prune | copy.

-type reason() :: rabbit_hot_backup_protocol:error_code() | hook | space | skipped.

-type failure() :: #{id => rabbit_hot_backup_jobs:id(),
                     job := job(),
                     reason := reason(),
                     time := integer(),  % Unix time in milliseconds
                     error := rabbit_hot_backup_protocol:error()}.
%% `id`: of the job that failed, if it was one.

-type histogram() :: {[{Bound :: number() | infinity, Count :: non_neg_integer()}],
                      Count :: non_neg_integer(), Sum :: number()}.
%% The counts are cumulative, as Prometheus wants them.

-type metrics() :: #{done := #{job() => non_neg_integer()},
                     failures := #{{job(), reason()} => pos_integer()},
                     unresolved := #{job() => failure()},
                     pauses := histogram(),
                     unmeasured := [binary()],
                     running := #{rabbit_hot_backup_jobs:kind() => non_neg_integer()},
                     planned := #{backup | drill => rabbit_hot_backup_cron:seconds()},
                     changes := rabbit_hot_backup_identity_change:changes(),
                     logged := rabbit_hot_backup_log_throttle:digest(),
                     clock_offset => integer(),  % at the start of the last backup
                     copy_check => {Time :: float(), IsGood :: boolean()},
                     last_copy => rabbit_hot_backup_last_copy:state(),
                     last_drill => #{backup := binary(), time := integer(),
                                     state := done | failed}}.
%% `unresolved`: the last failures of jobs that nothing of their sort has followed that went well.
%% `changes`: other identities and timelines that were not acknowledged then. `copy_check`: the last
%% verification of a copy. `unmeasured`: new backups whose pause is not in `pauses` yet.

%% How often the repository is looked at, and whether Prometheus is there, in milliseconds.
-define(LOOK, 300000).
-define(REGISTER, 15000).
-define(BOOTING, 1000).
%% Object storage that was listed less than so many seconds ago is not listed again for that.
-define(RECENT, 90).
%% A backup that went into another repository is never found in the list.
-define(UNMEASURED, 100).
%% The bounds of the pauses, in seconds.
-define(BOUNDS, [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, infinity]).

-spec start_link(Collector :: module()) -> {ok, pid()} | ignore | {error, term()}.
%% The collector gives the metrics to Prometheus. It is registered there as soon as Prometheus runs.
start_link(Collector) ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, Collector, []).

-spec failed(step(), rabbit_hot_backup_protocol:error()) -> ok.
%% Logs and counts a failure that is not the end of a job: the ends of jobs are known here.
failed(Step, Error) ->
    failed(Step, Error, none).

-spec failed(step(), rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none) -> ok.
%% The same, of a job that is told of by who began it.
failed(Step, Error, Id) ->
    %% Jobs and hooks log their own ends.
    _ = [rabbit_hot_backup_compat:log(error, "~ts: ~ts", [failure_title(Step),
                                                          rabbit_hot_backup_protocol:format_error(Error)])
         || Id =:= none, Step =/= hook],
    gen_server:cast(?MODULE, {failed, Step, Error, Id}).

-spec failure_title(step()) -> iodata().
failure_title(space) -> failure_title(backup);
failure_title({skipped, Job}) -> failure_title(Job);
failure_title(Job) -> ["the scheduled ", atom_to_list(Job), " failed"].

-spec done(job()) -> ok.
done(Job) ->
    gen_server:cast(?MODULE, {done, Job}).

-spec planned(#{backup | drill => rabbit_hot_backup_cron:seconds()}) -> ok.
%% When something is due next.
planned(Planned) ->
    gen_server:cast(?MODULE, {planned, Planned}).

-spec copy_checked(IsGood :: boolean()) -> ok.
copy_checked(IsGood) ->
    gen_server:cast(?MODULE, {copy_checked, IsGood}).

-spec copy_recorded() -> ok.
%% rabbit_hot_backup_last_copy has changed.
copy_recorded() ->
    gen_server:cast(?MODULE, copy_recorded).

-spec round_ended() -> ok.
round_ended() ->
    gen_server:cast(?MODULE, round_ended).

-spec sync() -> ok.
%% Returns when metrics/0 reflects everything that was reported before.
sync() ->
    gen_server:call(?MODULE, sync, infinity).

-spec metrics() -> {ok, metrics()} | none.
%% None while the plugin starts or stops.
metrics() ->
    try ets:lookup(?MODULE, metrics) of
        [{metrics, Metrics}] -> {ok, Metrics};
        [] -> none
    catch
        error:badarg -> none
    end.

-spec last_failure({ok, metrics()} | none) -> failure() | none.
%% The latest that is not resolved.
last_failure({ok, #{unresolved := Unresolved}}) ->
    Times = [{Time, Failure} || #{time := Time} = Failure <- maps:values(Unresolved)],
    case lists:reverse(lists:keysort(1, Times)) of
        [{_, Failure} | _] -> Failure;
        [] -> none
    end;
last_failure(none) ->
    none.

%% ------------------------------------------------------------------

-spec init(module()) -> {ok, metrics(), {continue, {start, module()}}}.
init(Collector) ->
    ?MODULE = ets:new(?MODULE, [named_table, protected, {read_concurrency, true}]),
    ok = rabbit_hot_backup_jobs:subscribe(),
    ok = rabbit_hot_backup_clock_steps:start(),
    Metrics = #{done => #{}, failures => #{}, unresolved => #{}, running => #{}, planned => #{},
                pauses => {[{Bound, 0} || Bound <- ?BOUNDS], 0, 0},
                unmeasured => [], changes => #{identity => [], timeline => []},
                logged => rabbit_hot_backup_log_throttle:new()},
    {ok, publish(Metrics), {continue, {start, Collector}}}.

-spec handle_continue({start, module()}, metrics()) -> {noreply, metrics()}.
handle_continue({start, Collector}, Metrics) ->
    self() ! {register, Collector},
    self() ! look,
    {noreply, Metrics}.

-spec handle_call(sync, gen_server:from(), metrics()) -> {reply, ok, metrics()}.
handle_call(sync, _, Metrics) ->
    {reply, ok, Metrics}.

-spec handle_cast(term(), metrics()) -> {noreply, metrics()}.
handle_cast({failed, Step, Error, Id}, Metrics) ->
    {Job, Reason} = reason(Step, Error),
    {noreply, publish(with_failure(Job, Reason, Error, Id, Metrics))};
handle_cast({done, Job}, Metrics) ->
    {noreply, publish(with_done(Job, Metrics))};
handle_cast({copy_checked, IsGood}, Metrics) ->
    {noreply, publish(Metrics#{copy_check => {os:system_time(millisecond) / 1000, IsGood}})};
handle_cast(copy_recorded, Metrics) ->
    %% It is no cast, because the monitor of another release would exit on an unknown one.
    Message = {copied_by_peer, node(), rabbit_hot_backup_last_copy:news()},
    lists:foreach(fun(Node) -> erlang:send({?MODULE, Node}, Message, [nosuspend, noconnect]) end,
                  nodes()),
    {noreply, publish(with_last_copy(Metrics))};
handle_cast(round_ended, Metrics) ->
    {noreply, publish(with_repository(Metrics))};
handle_cast({planned, Planned}, Metrics) ->
    {noreply, publish(Metrics#{planned := Planned})}.

-spec handle_info(term(), metrics()) -> {noreply, metrics()}.
handle_info({job_began, Job}, Metrics) ->
    {noreply, publish(with_start(Job, with_running(Job, 1, Metrics)))};
handle_info({copied_by_peer, Node, News}, Metrics) ->
    ok = rabbit_hot_backup_last_copy:heard(Node, News),
    {noreply, Metrics};
handle_info({job_ended, Job}, Metrics) ->
    Known = case Job of
                #{started := _} -> with_running(Job, -1, Metrics);
                #{} -> Metrics
            end,
    Counted = with_drill(Job, with_outcome(Job, Known)),
    %% A frequent schedule says by round_ended/0 when a look is affordable.
    case maps:get(actor, Job, none) =:= rabbit_hot_backup_jobs:scheduler()
        andalso lists:member(map_get(kind, Job), [backup, verify, copy])
        andalso rabbit_hot_backup_settings:is_frequent() of
        true -> {noreply, publish(Counted)};
        false -> {noreply, publish(with_repository(Counted))}
    end;
handle_info({register, Collector}, Metrics) ->
    ok = Collector:register(),
    _ = erlang:send_after(?REGISTER, self(), {register, Collector}),
    {noreply, Metrics};
handle_info(look, Metrics) ->
    Pause = case rabbit_hot_backup_compat:is_booted() of
                true -> ?LOOK;
                false -> ?BOOTING
            end,
    _ = erlang:send_after(Pause, self(), look),
    ok = rabbit_hot_backup_identity:refresh(),
    ok = rabbit_hot_backup_catalogue:expire(?RECENT),
    Current = publish(with_repository(publish(with_last_copy(Metrics)))),
    _ = [rabbit_hot_backup_recovery:review() || rabbit_hot_backup_compat:is_booted()],
    %% For the time when a member is down.
    _ = [rabbit_hot_backup_catalogue:facts_of_peers() || rabbit_hot_backup_compat:is_booted()],
    {noreply, Current};
handle_info(_, Metrics) ->
    {noreply, Metrics}.

-spec publish(metrics()) -> metrics().
publish(Metrics) ->
    true = ets:insert(?MODULE, {metrics, Metrics}),
    Metrics.

%% ------------------------------------------------------------------
%% Jobs

-spec with_running(rabbit_hot_backup_jobs:job(), 1 | -1, metrics()) -> metrics().
with_running(#{kind := Kind}, Change, #{running := Running} = Metrics) ->
    Metrics#{running := Running#{Kind => maps:get(Kind, Running, 0) + Change}}.

-spec with_start(rabbit_hot_backup_jobs:job(), metrics()) -> metrics().
with_start(#{kind := backup} = Job, Metrics) ->
    case Job of
        #{part := #{cluster_backup := Id}} -> ok = rabbit_hot_backup_cluster_id:seen(Id);
        #{} -> ok
    end,
    Metrics#{clock_offset => rabbit_hot_backup_time:clock_offset()};
with_start(_, Metrics) ->
    Metrics.

-spec with_outcome(rabbit_hot_backup_jobs:job(), metrics()) -> metrics().
with_outcome(#{kind := setup}, Metrics) ->
    %% The jobs that it started are counted, and their next success resolves a failure.
    Metrics;
with_outcome(#{kind := Kind, state := done} = Job, Metrics) ->
    Done = with_backup(Job, with_done(Kind, Metrics)),
    case is_less_than_scheduled(Job) of
        true -> Done#{unresolved := map_get(unresolved, Metrics)};
        false -> Done
    end;
with_outcome(#{kind := Kind, state := State} = Job, Metrics) ->
    case is_told_by_run(Job) of
        true -> Metrics;
        false -> with_ended(Kind, State, Job, Metrics)
    end.

-spec is_less_than_scheduled(rabbit_hot_backup_jobs:job()) -> boolean().
%% A backup of this member alone does not show that those of the cluster work again.
is_less_than_scheduled(#{kind := backup} = Job) when not is_map_key(part, Job) ->
    rabbit_hot_backup_settings:schedules_cluster()
        andalso length(rabbit_hot_backup_compat:members()) > 1;
is_less_than_scheduled(_) ->
    false.

-spec with_drill(rabbit_hot_backup_jobs:job(), metrics()) -> metrics().
%% Retention may soon delete the backup, and with it the record of its drill.
with_drill(#{kind := drill, result := #{<<"backup">> := Backup}, finished := Time, state := State}, Metrics)
  when State =:= done; State =:= failed ->
    Metrics#{last_drill => #{backup => Backup, time => Time, state => State}};
with_drill(_, Metrics) ->
    Metrics.

-spec is_told_by_run(rabbit_hot_backup_jobs:job()) -> boolean().
%% What becomes of the schedule's jobs is told by the run, on the node that it is on.
is_told_by_run(#{part := #{coordinator := Coordinator}}) when Coordinator =/= node() -> false;
is_told_by_run(#{actor := Actor}) -> Actor =:= rabbit_hot_backup_jobs:scheduler();
is_told_by_run(_) -> false.

-spec with_ended(job(), failed | cancelled, rabbit_hot_backup_jobs:job(), metrics()) -> metrics().
with_ended(Kind, cancelled, _, Metrics) ->
    counted(Kind, cancelled, Metrics);
with_ended(Kind, failed, #{id := Id, error := #{code := Code} = Error}, Metrics) ->
    with_failure(Kind, Code, Error, Id, Metrics).

-spec with_done(job(), metrics()) -> metrics().
with_done(Job, #{done := Done, unresolved := Unresolved} = Metrics) ->
    Metrics#{done := Done#{Job => maps:get(Job, Done, 0) + 1},
             unresolved := maps:remove(Job, Unresolved)}.

-spec with_failure(job(), reason(), rabbit_hot_backup_protocol:error(),
                   rabbit_hot_backup_jobs:id() | none, metrics()) -> metrics().
with_failure(Job, cancelled, _, _, Metrics) ->
    %% A user asked for it.
    counted(Job, cancelled, Metrics);
with_failure(Job, Reason, Error, Id, #{unresolved := Unresolved} = Metrics) ->
    Known = #{job => Job, reason => Reason, time => os:system_time(millisecond), error => Error},
    Failure = case Id of
                  none -> Known;
                  _ -> Known#{id => Id}
              end,
    ok = rabbit_hot_backup_unseen:failed(Failure),
    counted(Job, Reason, Metrics#{unresolved := Unresolved#{Job => Failure}}).

-spec counted(job(), reason(), metrics()) -> metrics().
counted(Job, Reason, #{failures := Failures} = Metrics) ->
    Key = {Job, Reason},
    Metrics#{failures := Failures#{Key => maps:get(Key, Failures, 0) + 1}}.

-spec reason(step(), rabbit_hot_backup_protocol:error()) -> {job(), reason()}.
reason(hook, _) -> {backup, hook};
reason(space, _) -> {backup, space};
reason({skipped, Job}, _) -> {Job, skipped};
reason(Job, #{code := Code}) -> {Job, Code}.

-spec with_backup(rabbit_hot_backup_jobs:job(), metrics()) -> metrics().
with_backup(#{kind := backup, backup := Id}, #{unmeasured := Ids} = Metrics) ->
    Offset = maps:get(clock_offset, Metrics, rabbit_hot_backup_time:clock_offset()),
    ok = rabbit_hot_backup_clock_steps:backup_made(Id, Offset),
    Metrics#{unmeasured := lists:sublist([Id | Ids], ?UNMEASURED)};
with_backup(_, Metrics) ->
    Metrics.

-spec with_pauses(rabbit_hot_backup_catalogue:summary(), metrics()) -> metrics().
with_pauses(Summary, #{unmeasured := Ids, pauses := Histogram} = Metrics) ->
    Found = maps:with(Ids, maps:get(<<"pauses">>, Summary, #{})),
    Metrics#{unmeasured := Ids -- maps:keys(Found),
             pauses := lists:foldl(fun with_pause/2, Histogram, maps:values(Found))}.

-spec with_pause(Microseconds :: non_neg_integer(), histogram()) -> histogram().
with_pause(Microseconds, {Buckets, Count, Sum}) ->
    Pause = Microseconds / 1000000,
    %% A number is less than an atom.
    Filled = [{Bound, In + case Pause =< Bound of true -> 1; false -> 0 end} || {Bound, In} <- Buckets],
    {Filled, Count + 1, Sum + Pause}.

%% ------------------------------------------------------------------
%% The repository

-spec with_last_copy(metrics()) -> metrics().
with_last_copy(Metrics) ->
    case rabbit_hot_backup_compat:is_booted() of
        true -> Metrics#{last_copy => rabbit_hot_backup_last_copy:read()};
        false -> Metrics
    end.

-spec with_repository(metrics()) -> metrics().
with_repository(Metrics) ->
    case rabbit_hot_backup_compat:is_booted()
        andalso rabbit_hot_backup_catalogue:readable_summary() of
        {ok, #{<<"assessment">> := Assessment, <<"highest_of_cluster">> := Highest} = Summary} ->
            Changes = rabbit_hot_backup_identity_change:pending(Assessment),
            ok = rabbit_hot_backup_cluster_id:seen(Highest),
            maps:fold(fun log_change/3, with_pauses(Summary, Metrics#{changes := Changes}),
                      Changes);
        _ ->
            Metrics
    end.

-spec log_change(identity | timeline, [rabbit_hot_backup_identity_change:other()], metrics()) -> metrics().
%% The log has it at once, and then every hour.
log_change(_, [], Metrics) ->
    Metrics;
log_change(Kind, Others, #{logged := Logged} = Metrics) ->
    Event = [map_get(Kind, Other) || Other <- Others],
    case rabbit_hot_backup_log_throttle:add(Event, erlang:monotonic_time(millisecond), Logged) of
        {tell, _, Next} ->
            rabbit_hot_backup_compat:log(warning, "~ts",
                                         [rabbit_hot_backup_identity_change:describe(Kind, Others)]),
            Metrics#{logged := Next};
        {quiet, Next} ->
            Metrics#{logged := Next}
    end.
