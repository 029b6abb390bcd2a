%% What the plugin does and has done: one job of a sort at a time, and a bounded history.
%%
%% A job belongs to the process that does it, its session: that of an engine, or a task. The session
%% is watched: when it ends before the job did, the job has failed.
-module(rabbit_hot_backup_jobs).

-behaviour(gen_server).

-export([start_link/0]).

%% For callers that want a job done.
-export([request/3, fail/2, current/0, running/0, running_in/1, history/0, find/1, subscribe/0]).

%% For the session that does it.
-export([begin_job/2, published/0, progress/3, end_job/4, cancelled_for/2]).

-export([wishes/1, scheduler/0, level/1, repeated/3]).

-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-export_type([id/0, kind/0, job/0, state/0, outcome/0, actor/0, order/0, part/0, wishes/0, node_progress/0,
              published/0, slot/0]).

-type id() :: pos_integer().
%% Rises with every job of this life of the plugin.

-type kind() :: backup | verify | drill | restore | copy | setup.

-type slot() :: backup | check | restore | copy | {setup, id()}.
%% What may run beside each other. A check never keeps a backup from being made. A setup only
%% starts other jobs and waits for them, so any number can run.

-type actor() :: #{user := binary(), address => binary()}.
%% The user who asked for a job.

-type wishes() :: #{max_pause => pos_integer(), rate_limit => non_neg_integer(),
                    compression => zstd | none, secrets => true, transient => boolean(),
                    manual => true}.
%% What a backup has in place of the node's own settings, and whether a person asked for it.

-type part() :: #{cluster_backup := binary(), coordinator := node(), max_pause => pos_integer(),
                  rate_limit => non_neg_integer(), compression => zstd | none,
                  secrets => true, transient => boolean(), manual => true}.
%% The cluster backup that a backup belongs to, and the wishes of who ordered that.

-type node_progress() :: #{node := binary(), phase := binary(), done := non_neg_integer(),
                           total := non_neg_integer()}.
%% How far one node of a cluster backup is, in bytes.

-type order() :: #{kind := kind(), repository := binary(), actor => actor(), backup => binary(),
                   part => part(), wishes => wishes(), job => id()}.
%% `repository`: of a copy, where it goes. `backup`: the one that is checked or restored. `part`: what it is a part of. `job`: one that was
%% requested.

-type published() :: #{backup := binary(), manifest_xxh3_128 := binary()}.
%% A backup of this node, or its part in one of the cluster, and the digest of its manifest.

-type state() :: requested | running | done | failed | cancelled.
%% `requested`: the program was asked and has not begun yet.

-type outcome() :: #{outcome := done | failed | cancelled,
                     backup => binary(),
                     bytes => non_neg_integer(),
                     result => map(),
                     findings => [map()],
                     error => rabbit_hot_backup_protocol:error()}.

-type job() :: #{id := id(),
                 kind := kind(),
                 actor => actor(),
                 state := state(),
                 repository := binary(),
                 session := pid(),
                 requested := integer(),          % Unix times in milliseconds
                 started => integer(),
                 finished => integer(),
                 phase => binary(),
                 progress => {Done :: non_neg_integer(), Total :: non_neg_integer()},  % bytes
                 speed => non_neg_integer(),      % bytes a second
                 remaining => non_neg_integer(),  % seconds
                 pace => rabbit_hot_backup_eta:pace(),
                 backup => binary(),
                 part => part(),
                 wishes => wishes(),
                 nodes => [node_progress()],  % rabbit_hot_backup:job/1
                 cancelled_for => rabbit_hot_backup_protocol:error(),  % while it runs
                 bytes => non_neg_integer(),
                 result => map(),                 % the program's summary, of tasks
                 notices => [rabbit_hot_backup_notices:notice()],  % of a backup
                 finding_count => non_neg_integer(),
                 findings => [map()],             % what else the program had to say, of tasks
                 error => rabbit_hot_backup_protocol:error()}.

-define(HISTORY, 100).
%% What the schedule did well goes first as long as there is more of it than this: a failure is not
%% lost among a backup each minute.
-define(ROUTINE, 50).
%% Then its failures: a schedule that fails every few seconds does not push out what users did.
-define(SCHEDULED_FAILURES, 25).

%% So many backups the node remembers. The next one builds upon the newest in its repository, and
%% several repositories may take turns.
-define(PUBLISHED, 1000).

-record(jobs, {next = 1 :: id(),
               current = #{} :: #{slot() => {job(), Monitor :: reference()}},
               finished = [] :: [job()],  % newest first, without their findings
               findings = #{} :: #{id() => [map()]},
               published = [] :: [published()],  % newest first
               digest = rabbit_hot_backup_log_throttle:new()
                   :: rabbit_hot_backup_log_throttle:digest(),
               subscribers = #{} :: #{pid() => Monitor :: reference()}}).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec request(Session :: pid(), order(), Milliseconds :: pos_integer()) ->
          {ok, id()} | {error, rabbit_hot_backup_protocol:error()}.
%% Takes the slot for a backup that the session is going to be asked for. A job that has not begun
%% when the time is up has failed.
request(Session, Order, Milliseconds) ->
    gen_server:call(?MODULE, {request, Session, Order, Milliseconds}).

-spec fail(id(), rabbit_hot_backup_protocol:error()) -> ok.
%% The session did not accept what was requested.
fail(Id, Error) ->
    gen_server:call(?MODULE, {fail, Id, Error}).

-spec begin_job(Session :: pid(), order()) ->
          {ok, id()} | {error, rabbit_hot_backup_protocol:error()}.
%% Takes the slot, or begins the job that was requested from this session under the number `job`.
begin_job(Session, Order) ->
    gen_server:call(?MODULE, {begin_job, Session, Order}).

-spec published() -> [published()].
%% The backups that were made of this node since the plugin was started, the newest first. Nothing
%% of it is on a disk: a node that was set back, copied or restored does not know what was made of
%% another time line, even where its files look the same.
published() ->
    gen_server:call(?MODULE, published).

-spec progress(Session :: pid(), id(), #{phase := binary(),
                                         progress := {non_neg_integer(), non_neg_integer()}}) -> ok.
progress(Session, Id, Progress) ->
    gen_server:cast(?MODULE, {progress, Session, Id, Progress}).

-spec end_job(Session :: pid(), id(), state(), map()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
%% Also ends a job that was requested and could not begin. `published` is what the node is to
%% remember of a backup.
end_job(Session, Id, State, Details) ->
    gen_server:call(?MODULE, {end_job, Session, Id, State, Details}).

-spec cancelled_for(id(), rabbit_hot_backup_protocol:error()) -> ok.
%% The program is told to cancel the job because of an error. The job then counts as failed, not
%% cancelled, unless a user asked for it.
cancelled_for(Id, Error) ->
    gen_server:cast(?MODULE, {cancelled_for, Id, Error}).

-spec wishes(Options :: map()) -> wishes().
%% The options of a backup that override the node's settings.
wishes(Options) ->
    maps:with([max_pause, rate_limit, compression, secrets, transient, manual], Options).

-spec scheduler() -> actor().
%% The user of jobs that the schedule begins.
scheduler() ->
    #{user => <<"schedule">>}.

-spec level(actor() | none) -> logger:level().
%% Of a line that says that all went as it should. There may be a scheduled backup each minute.
level(Actor) ->
    case Actor =:= scheduler() of
        true -> debug;
        false -> info
    end.

-spec repeated(Event :: term(), io:format(), [term()]) -> ok.
%% A line for something that happens again and again: the first time, and then one an hour.
repeated(Event, Format, Arguments) ->
    gen_server:cast(?MODULE, {repeated, Event, io_lib:format(Format, Arguments)}).

-spec current() -> job() | none.
%% The backup that is being made.
current() ->
    case [Job || #{kind := backup} = Job <- running()] of
        [Job] -> Job;
        [] -> none
    end.

-spec running() -> [job()].
running() ->
    gen_server:call(?MODULE, running).

-spec history() -> [job()].
%% The finished jobs, the newest first. Of findings only their number: there may be a thousand.
history() ->
    gen_server:call(?MODULE, history).

-spec find(id()) -> {ok, job()} | error.
%% One that runs, or of the history, with its findings.
find(Id) ->
    gen_server:call(?MODULE, {find, Id}).

-spec running_in(slot()) -> {ok, job()} | none.
%% The job that is in the way of another one of its slot.
running_in(Slot) ->
    case [Job || Job <- running(), slot(Job) =:= Slot] of
        [Job] -> {ok, Job};
        [] -> none
    end.

-spec subscribe() -> ok.
%% From now on the caller gets `{job_began, Job}` and `{job_ended, Job}` for each job. One that could
%% not begin only ends.
subscribe() ->
    gen_server:call(?MODULE, subscribe).

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #jobs{}}.
init([]) ->
    {ok, #jobs{}}.

-spec handle_call(term(), gen_server:from(), #jobs{}) -> {reply, term(), #jobs{}}.
handle_call({request, Session, Order, Milliseconds}, _, Jobs) ->
    case take(Session, Order, Jobs) of
        {ok, Id, Requested} ->
            _ = erlang:start_timer(Milliseconds, self(), {begins, Id}),
            {reply, {ok, Id}, Requested};
        {error, Error} ->
            {reply, {error, Error}, Jobs}
    end;
handle_call({begin_job, Session, #{job := Id}}, _, Jobs) ->
    begin_requested(Session, Id, Jobs);
handle_call({begin_job, Session, Order}, _, Jobs) ->
    case take(Session, Order, Jobs) of
        {ok, Id, Taken} -> {reply, {ok, Id}, started(Id, Taken)};
        {error, Error} -> {reply, {error, Error}, Jobs}
    end;
handle_call({fail, Id, Error}, _, Jobs) ->
    case current(Id, Jobs) of
        {ok, _} -> {reply, ok, finish(Id, failed, #{error => Error}, Jobs)};
        error -> {reply, ok, Jobs}
    end;
handle_call({end_job, Session, Id, State, Details}, _, Jobs) ->
    case current(Id, Jobs) of
        {ok, #{session := Session}} -> {reply, ok, finish(Id, State, Details, Jobs)};
        _ -> {reply, {error, not_yours()}, Jobs}
    end;
handle_call(published, _, #jobs{published = Published} = Jobs) ->
    {reply, Published, Jobs};
handle_call(running, _, Jobs) ->
    {reply, running(Jobs), Jobs};
handle_call(history, _, #jobs{finished = Finished} = Jobs) ->
    {reply, Finished, Jobs};
handle_call({find, Id}, _, #jobs{finished = Finished, findings = Findings} = Jobs) ->
    case find(Id, running(Jobs) ++ Finished) of
        {ok, Job} -> {reply, {ok, Job#{findings => maps:get(Id, Findings, [])}}, Jobs};
        error -> {reply, error, Jobs}
    end;
handle_call(subscribe, {Pid, _}, #jobs{subscribers = Subscribers} = Jobs) ->
    Known = case Subscribers of
                #{Pid := _} -> Subscribers;
                #{} -> Subscribers#{Pid => erlang:monitor(process, Pid)}
            end,
    {reply, ok, Jobs#jobs{subscribers = Known}}.

-spec handle_cast({progress, pid(), id(), map()}
                  | {repeated, term(), iodata()}
                  | {cancelled_for, id(), rabbit_hot_backup_protocol:error()}, #jobs{}) ->
          {noreply, #jobs{}}.
handle_cast({repeated, Event, Text}, Jobs) ->
    {noreply, tell_repeated(Event, Text, Jobs)};
handle_cast({cancelled_for, _, #{code := cancelled}}, Jobs) ->
    {noreply, Jobs};
handle_cast({cancelled_for, Id, Error}, Jobs) ->
    case current(Id, Jobs) of
        {ok, Job} -> {noreply, put_job(Job#{cancelled_for => Error}, Jobs)};
        error -> {noreply, Jobs}
    end;
handle_cast({progress, Session, Id, Progress}, Jobs) ->
    case current(Id, Jobs) of
        {ok, #{session := Session} = Job} ->
            ok = tell_waiting(Job, Progress),
            Now = erlang:monotonic_time(millisecond),
            {noreply, put_job(rabbit_hot_backup_eta:progressed(Job, Progress, Now), Jobs)};
        _ -> {noreply, Jobs}
    end.

-spec handle_info(term(), #jobs{}) -> {noreply, #jobs{}}.
handle_info({'DOWN', Monitor, process, _, Reason},
            #jobs{current = Current, subscribers = Subscribers} = Jobs) ->
    Ended = [Id || {#{id := Id}, Watch} <- maps:values(Current), Watch =:= Monitor],
    Left = maps:filter(fun(_, Watch) -> Watch =/= Monitor end, Subscribers),
    {noreply, lists:foldl(fun(Id, Known) ->
                                  finish(Id, failed, #{error => session_error(Reason)}, Known)
                          end, Jobs#jobs{subscribers = Left}, Ended)};
handle_info({timeout, _, {begins, Id}}, Jobs) ->
    case current(Id, Jobs) of
        {ok, #{state := requested}} ->
            Error = rabbit_hot_backup_protocol:error(
                      stalled, "the backup process did not start the requested backup", [],
                      "Check the process, and see the output of the broker's service for its last "
                      "messages."),
            {noreply, finish(Id, failed, #{error => Error}, Jobs)};
        _ ->
            {noreply, Jobs}
    end;
handle_info(_, Jobs) ->
    {noreply, Jobs}.

%% ------------------------------------------------------------------

-spec slot(#{kind := kind(), id := id(), atom() => term()}) -> slot().
slot(#{kind := backup}) -> backup;
slot(#{kind := verify}) -> check;
slot(#{kind := drill}) -> check;
slot(#{kind := restore}) -> restore;
slot(#{kind := copy}) -> copy;
slot(#{kind := setup, id := Id}) -> {setup, Id}.

-spec running(#jobs{}) -> [job()].
running(#jobs{current = Current}) ->
    [Job || {Job, _} <- maps:values(Current)].

-spec find(id(), [job()]) -> {ok, job()} | error.
find(Id, Jobs) ->
    case [Job || #{id := Known} = Job <- Jobs, Known =:= Id] of
        [Job] -> {ok, Job};
        [] -> error
    end.

-spec current(id(), #jobs{}) -> {ok, job()} | error.
current(Id, Jobs) ->
    find(Id, running(Jobs)).

-spec put_job(job(), #jobs{}) -> #jobs{}.
put_job(Job, #jobs{current = Current} = Jobs) ->
    {_, Monitor} = maps:get(slot(Job), Current),
    Jobs#jobs{current = Current#{slot(Job) := {Job, Monitor}}}.

-spec take(pid(), order(), #jobs{}) ->
          {ok, id(), #jobs{}} | {error, rabbit_hot_backup_protocol:error()}.
take(Session, #{kind := Kind} = Order, #jobs{next = Id, current = Current} = Jobs) ->
    Slot = slot(#{kind => Kind, id => Id}),
    case Current of
        #{Slot := {Job, _}} ->
            {error, busy(Job)};
        #{} ->
            Known = maps:with([kind, repository, actor, backup, part, wishes], Order),
            Job = Known#{id => Id, state => requested, session => Session,
                         requested => os:system_time(millisecond)},
            Taken = Current#{Slot => {Job, erlang:monitor(process, Session)}},
            {ok, Id, Jobs#jobs{next = Id + 1, current = Taken}}
    end.

-spec started(id(), #jobs{}) -> #jobs{}.
started(Id, Jobs) ->
    {ok, #{kind := Kind} = Job} = current(Id, Jobs),
    _ = [rabbit_hot_backup_compat:set_backup_level(level_of(Job)) || Kind =:= backup],
    rabbit_hot_backup_compat:log(level_of(Job), "job ~b: ~ts started", [Id, describe(Job)]),
    Running = Job#{state := running, started => os:system_time(millisecond)},
    ok = tell({job_began, Running}, Jobs),
    put_job(Running, Jobs).

-spec tell_waiting(job(), #{phase := binary(), atom() => term()}) -> ok.
%% A job that waits, which may be for an hour, says so once, and when it goes on.
tell_waiting(#{id := Id} = Job, #{phase := Phase}) ->
    case {is_waiting(maps:get(phase, Job, <<>>)), is_waiting(Phase)} of
        {false, true} -> rabbit_hot_backup_compat:log(info, "job ~b: ~ts", [Id, Phase]);
        {true, false} -> rabbit_hot_backup_compat:log(info, "job ~b resumed", [Id]);
        _ -> ok
    end.

-spec is_waiting(Phase :: binary()) -> boolean().
is_waiting(<<"waiting for the other nodes">>) -> false;  % as every cluster backup does
is_waiting(<<"waiting", _/binary>>) -> true;
is_waiting(_) -> false.

-spec tell({job_began | job_ended, job()}, #jobs{}) -> ok.
tell(Message, #jobs{subscribers = Subscribers}) ->
    lists:foreach(fun(Pid) -> Pid ! Message end, maps:keys(Subscribers)).

-spec describe(job()) -> iodata().
describe(#{kind := backup, repository := Repository}) -> ["backup to ", Repository];
describe(#{kind := verify, backup := Backup}) -> ["verification of ", Backup];
describe(#{kind := drill, backup := Backup}) -> ["restore drill of ", Backup];
describe(#{kind := restore, backup := Backup}) -> ["restore of ", Backup];
describe(#{kind := copy, repository := Repository}) -> ["copy to ", Repository];
describe(#{kind := setup}) -> "setup".

-spec begin_requested(pid(), id(), #jobs{}) ->
          {reply, {ok, id()} | {error, rabbit_hot_backup_protocol:error()}, #jobs{}}.
begin_requested(Session, Id, Jobs) ->
    case current(Id, Jobs) of
        {ok, #{session := Session, state := requested}} -> {reply, {ok, Id}, started(Id, Jobs)};
        _ -> {reply, {error, not_yours()}, Jobs}
    end.

-spec finish(id(), state(), map(), #jobs{}) -> #jobs{}.
finish(Id, Outcome, Details, #jobs{current = Current, finished = Known, findings = All,
                                  published = Published} = Jobs) ->
    {ok, #{kind := Kind} = Job} = current(Id, Jobs),
    {State, Told} = told(Outcome, maps:with([backup, bytes, result, notices, error], Details), Job),
    {{_, Monitor}, Others} = maps:take(slot(Job), Current),
    erlang:demonitor(Monitor, [flush]),
    Findings = maps:get(findings, Details, []),
    Ended = maps:merge(maps:remove(cancelled_for, Job), Told#{state => State, finished => os:system_time(millisecond),
                                  finding_count => length(Findings)}),
    report(Ended),
    %% A scheduled round says so once, at its end.
    _ = [rabbit_hot_backup_catalogue:changed_on_all() || Kind =:= drill orelse not is_routine(Ended)],
    ok = tell({job_ended, Ended}, Jobs),
    Finished = kept([Ended | Known]),
    Kept = [Kept || #{id := Kept} <- Finished],
    New = [Backup || #{published := Backup} <- [Details]],
    digested(Ended, Jobs#jobs{current = Others, finished = Finished,
                              digest = log_warnings(Ended, Jobs#jobs.digest),
                              published = lists:sublist(New ++ Published, ?PUBLISHED),
                              findings = maps:with(Kept, All#{Id => Findings})}).

-spec log_warnings(job(), Digest) -> Digest when Digest :: rabbit_hot_backup_log_throttle:digest().
%% A job without an actor belongs to the CLI, which prints its warnings itself.
log_warnings(#{notices := Notices, actor := _} = Job, Digest) ->
    rabbit_hot_backup_notices:log(whole(Job), Notices, is_routine(Job), Digest);
log_warnings(_, Digest) ->
    Digest.

-spec kept([job()]) -> [job()].
%% When there are too many, what the schedule did and went well is the first to go.
kept(Jobs) when length(Jobs) =< ?HISTORY ->
    Jobs;
kept(Jobs) ->
    Routine = [Id || #{id := Id} = Job <- Jobs, is_routine(Job)],
    Failures = [Id || #{id := Id, state := failed, actor := Actor} <- Jobs, Actor =:= scheduler()],
    Dropped = if
                  length(Routine) > ?ROUTINE -> lists:last(Routine);
                  length(Failures) > ?SCHEDULED_FAILURES -> lists:last(Failures);
                  true -> map_get(id, lists:last(Jobs))
              end,
    [Job || #{id := Id} = Job <- Jobs, Id =/= Dropped].

-spec is_routine(job()) -> boolean().
is_routine(#{state := done, actor := Actor}) -> Actor =:= scheduler();
is_routine(_) -> false.

-spec digested(job(), #jobs{}) -> #jobs{}.
%% What the schedule did, in one line an hour. After a failure it is told at once that all is well.
digested(#{kind := backup, state := done} = Job, Jobs) ->
    case is_routine(Job) of
        true -> tell_repeated(backup, ["scheduled backup ", whole(Job), " completed"], Jobs);
        false -> Jobs
    end;
digested(#{kind := drill, state := done} = Job, Jobs) ->
    case is_routine(Job) of
        true -> tell_repeated(drill, ["scheduled ", describe(Job), " completed"], Jobs);
        false -> Jobs
    end;
digested(#{kind := Kind, state := failed}, #jobs{digest = Digest} = Jobs) when Kind =/= copy ->
    Jobs#jobs{digest = rabbit_hot_backup_log_throttle:forget(backup, Digest)};
digested(_, Jobs) ->
    Jobs.

-spec whole(job()) -> binary().
%% Of a part, the backup that it belongs to.
whole(#{part := #{cluster_backup := Backup}}) -> Backup;
whole(#{backup := Backup}) -> Backup.

-spec tell_repeated(Event :: term(), iodata(), #jobs{}) -> #jobs{}.
tell_repeated(Event, Text, #jobs{digest = Digest} = Jobs) ->
    case rabbit_hot_backup_log_throttle:add(Event, erlang:monotonic_time(millisecond), Digest) of
        {tell, 0, Next} ->
            rabbit_hot_backup_compat:log(info, "~ts", [Text]),
            Jobs#jobs{digest = Next};
        {tell, Others, Next} ->
            rabbit_hot_backup_compat:log(info, "~ts (repeated ~b times since the last such message)",
                                         [Text, Others]),
            Jobs#jobs{digest = Next};
        {quiet, Next} ->
            Jobs#jobs{digest = Next}
    end.

-spec level_of(job()) -> logger:level().
level_of(Job) ->
    level(maps:get(actor, Job, none)).

-spec told(state(), map(), job()) -> {state(), map()}.
told(cancelled, Details, #{cancelled_for := Error}) -> {failed, Details#{error => Error}};
told(State, Details, _) -> {State, Details}.

-spec report(job()) -> ok.
report(#{id := Id, kind := backup, state := done, backup := Backup} = Job) ->
    rabbit_hot_backup_compat:log(level_of(Job), "job ~b: backup ~ts completed", [Id, Backup]);
report(#{id := Id, state := done} = Job) ->
    rabbit_hot_backup_compat:log(level_of(Job), "job ~b: ~ts completed", [Id, describe(Job)]);
report(#{id := Id, state := State} = Job) ->
    Reason = case Job of
                 #{error := Error} -> rabbit_hot_backup_protocol:format_error(Error);
                 _ -> <<"no reason was given.">>
             end,
    Level = case State of
                cancelled -> info;
                _ -> error
            end,
    rabbit_hot_backup_compat:log(Level, "job ~b: ~ts: ~ts", [Id, State, Reason]).

-spec busy(job()) -> rabbit_hot_backup_protocol:error().
busy(#{id := Id, kind := Kind, requested := Requested}) ->
    Since = calendar:system_time_to_rfc3339(Requested, [{unit, millisecond}, {offset, "Z"}]),
    rabbit_hot_backup_protocol:error(
      busy, "another ~ts is running (started at ~ts, job ~b)", [name(Kind), Since, Id],
      "Wait until it has finished, or cancel it.").

-spec name(kind()) -> iodata().
name(backup) -> "backup";
name(verify) -> "verification";
name(drill) -> "restore drill";
name(restore) -> "restore";
name(copy) -> "copy".

-spec not_yours() -> rabbit_hot_backup_protocol:error().
not_yours() ->
    rabbit_hot_backup_protocol:error(mismatch, "the job does not belong to this session").

-spec session_error(term()) -> rabbit_hot_backup_protocol:error().
session_error({shutdown, #{code := _} = Error}) ->
    Error;
session_error(Reason) when Reason =:= shutdown; Reason =:= normal ->
    rabbit_hot_backup_protocol:error(failed, "the plugin was stopped");
session_error(Reason) ->
    rabbit_hot_backup_protocol:error(failed, "the session ended: ~ts",
                                     [rabbit_hot_backup_reason:describe(Reason)]).
