%% Copies backups to the directory that the setting `copy_to` names, and applies retention there.
%%
%% Requests are asynchronous, so that a hung network cannot block the next backup. One copy runs at
%% a time. Requests that arrive meanwhile are coalesced into one further run, because a run copies
%% every backup that has not been copied yet. With a frequent schedule, the copy and its retention
%% each have a rest (rabbit_hot_backup_upkeep).
-module(rabbit_hot_backup_copies).

-behaviour(gen_server).

-export([start_link/0, copy/1, leave_to/1, await/0, is_busy/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-type stuck() :: rabbit_hot_backup_os_process:os_process() | none.
%% A probe of the directory that has not returned.

-type result() :: ok | {error, rabbit_hot_backup_protocol:error()}.

-record(run, {directory :: binary(), backup :: binary(), prunes :: boolean()}).

-record(state, {copying = none :: pid() | resting | none,
                began = 0 :: integer(),  % in milliseconds of the monotonic clock
                prune_at = rabbit_hot_backup_time:now_ms() :: integer(),
                again = none :: binary() | none,  % the newest backup that is waiting
                stuck = none :: stuck(),
                %% The callers of await/0 that wait for the current run, and for the next one.
                waiting = [] :: [gen_server:from()],
                waiting_next = [] :: [gen_server:from()],
                last = ok :: result()}).

%% How long the directory may take to answer, in milliseconds.
-define(GLANCE, 10000).
%% Timeouts: for another writer's lock on the destination, and for retention there.
-define(PATIENCE, 3600000).
-define(REMOVE, 600000).
%% How long the verification of a copy may take.
-define(VERIFY, 24 * 3600000).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec copy(Backup :: binary()) -> ok.
%% Requests the copy of a new backup, asynchronously.
copy(Backup) ->
    gen_server:cast(?MODULE, {copy, Backup}).

-spec leave_to(node()) -> ok.
%% Leaves the new backup's copy, and reporting its age, to a node that shares this repository.
leave_to(Node) ->
    gen_server:cast(?MODULE, {leave_to, Node}).

-spec await() -> result().
%% Waits for the run that serves the latest request, including its verification and retention.
%% Returns `ok` if that request needed no copy.
await() ->
    gen_server:call(?MODULE, await, infinity).

-spec is_busy() -> boolean().
is_busy() ->
    gen_server:call(?MODULE, is_busy).

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #state{}}.
init([]) ->
    process_flag(trap_exit, true),
    {ok, #state{}}.

-spec handle_call(await | is_busy, gen_server:from(), #state{}) ->
          {reply, result() | boolean(), #state{}} | {noreply, #state{}}.
handle_call(await, From, #state{again = Again} = State) when Again =/= none ->
    {noreply, State#state{waiting_next = [From | State#state.waiting_next]}};
handle_call(await, From, #state{copying = Copying} = State) when is_pid(Copying) ->
    {noreply, State#state{waiting = [From | State#state.waiting]}};
handle_call(await, _, #state{last = Result} = State) ->
    {reply, Result, State};
handle_call(is_busy, _, #state{copying = Copying, again = Again} = State) ->
    {reply, is_pid(Copying) orelse Again =/= none, State}.

-spec handle_cast({copy, binary()} | {leave_to, node()}, #state{}) -> {noreply, #state{}}.
handle_cast({leave_to, Node}, State) ->
    ok = rabbit_hot_backup_last_copy:left_to(Node),
    ok = rabbit_hot_backup_monitor:copy_recorded(),
    {noreply, State#state{last = ok}};
handle_cast({copy, Backup}, #state{copying = none, stuck = Stuck} = State) ->
    case rabbit_hot_backup_settings:copy_to() of
        none ->
            {noreply, answer(ok, State)};
        Directory ->
            ok = rabbit_hot_backup_last_copy:take_over(Directory),
            ok = rabbit_hot_backup_monitor:copy_recorded(),
            Started = State#state{again = none, began = rabbit_hot_backup_time:now_ms()},
            Run = #run{directory = Directory, backup = Backup, prunes = is_prune_due(Started)},
            Copying = proc_lib:spawn_link(fun() -> exit({shutdown, run(Run, Stuck)}) end),
            {noreply, Started#state{copying = Copying}}
    end;
handle_cast({copy, Backup}, State) ->
    {noreply, State#state{again = Backup}}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({'EXIT', Copying, Reason}, #state{copying = Copying, began = Began} = State) ->
    {Result, Stuck} = run_ended(Reason),
    Worked = rabbit_hot_backup_time:now_ms() - Began,
    HasPeers = nodes() =/= [] andalso rabbit_hot_backup_settings:schedule_scope() =:= cluster,
    _ = erlang:send_after(rabbit_hot_backup_upkeep:copy_rest(Worked, HasPeers), self(), rested),
    %% A retention that has failed stays due, or the next copy would clear its failure.
    PruneAt = case Result =:= ok andalso is_prune_due(State) of
                  true -> Began + Worked + rabbit_hot_backup_upkeep:rest(Worked);
                  false -> State#state.prune_at
              end,
    {noreply, answer(Result, State#state{copying = resting, stuck = Stuck, prune_at = PruneAt})};
handle_info(rested, #state{copying = resting, again = Again} = State) ->
    Idle = State#state{copying = none, again = none,
                       waiting = State#state.waiting_next, waiting_next = []},
    case Again of
        none -> {noreply, Idle};
        Backup -> handle_cast({copy, Backup}, Idle)
    end;
handle_info(_, State) ->
    {noreply, State}.

-spec is_prune_due(#state{}) -> boolean().
is_prune_due(#state{began = Began, prune_at = PruneAt}) ->
    Began >= PruneAt orelse not rabbit_hot_backup_settings:is_frequent().

-spec run_ended(ExitReason :: term()) -> {result(), stuck()}.
run_ended({shutdown, {Result, Stuck}}) ->
    {Result, Stuck};
run_ended(Crash) ->
    Error = rabbit_hot_backup_protocol:error(failed, "the copy was interrupted: ~ts",
                                             [rabbit_hot_backup_reason:describe(Crash)]),
    {failed(Error, none), none}.

-spec answer(result(), #state{}) -> #state{}.
answer(Result, #state{waiting = Waiting} = State) ->
    lists:foreach(fun(From) -> gen_server:reply(From, Result) end, lists:reverse(Waiting)),
    State#state{waiting = [], last = Result}.

%% ------------------------------------------------------------------

-spec run(#run{}, stuck()) -> {result(), stuck()}.
run(#run{directory = Directory} = Run, Stuck) ->
    case glance(Directory, Stuck) of
        none ->
            ok = rabbit_hot_backup_jobs:subscribe(),
            case copy_making_room(Run) of
                ok -> {ok, none};
                {error, Error, Job} -> {failed(Error, Job), none}
            end;
        Left ->
            Error = rabbit_hot_backup_protocol:error(
                      stalled, "~ts, the copy destination, is not responding", [Directory],
                      "Check its disk or network. Missed copies are made after the next backup."),
            {failed(Error, none), Left}
    end.

-spec failed(rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none) ->
          {error, rabbit_hot_backup_protocol:error()}.
failed(Error, Job) ->
    ok = rabbit_hot_backup_last_copy:assessed(unknown),
    ok = rabbit_hot_backup_notifier:ended(copy, none, [Error]),
    ok = rabbit_hot_backup_monitor:failed(copy, Error, Job),
    {error, Error}.

-spec glance(Directory :: binary(), stuck()) -> stuck().
%% Probes the destination, one process at a time: one that hangs on a dead server cannot be killed.
glance(Directory, none) ->
    case rabbit_hot_backup_catalogue:assess(Directory, ?GLANCE) of
        {late, Process} ->
            %% Object storage has its own timeouts, after which the copy names the cause.
            case filename:pathtype(Directory) of
                absolute -> Process;
                _ -> none
            end;
        {ok, Assessment} ->
            ok = rabbit_hot_backup_identity_change:note_copies(Assessment),
            none;
        {error, _} ->
            none
    end;
glance(Directory, Stuck) ->
    case rabbit_hot_backup_os_process:wait(Stuck, 0) of
        gone -> glance(Directory, none);
        running -> Stuck
    end.

-spec copy_making_room(#run{}) ->
          ok | {error, rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none}.
%% Where space is lacking, the retention comes first, and the copy gets a second try.
copy_making_room(#run{directory = Directory} = Run) ->
    case run_job(Run) of
        {error, Error, _} = Failed ->
            case rabbit_hot_backup_disk_full:is_cause_of(Error) andalso prune(Directory) of
                {ok, [_ | _]} -> run_job(Run);
                _ -> Failed
            end;
        ok ->
            ok
    end.

-spec run_job(#run{}) ->
          ok | {error, rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none}.
run_job(#run{directory = Directory} = Run) ->
    %% Where there was a repository, an empty directory is a disk that is not mounted.
    Known = rabbit_hot_backup_repositories:known(Directory),
    Arguments = ["copy", "--newer", "--to", Directory,
                 "--repository", rabbit_hot_backup_settings:repository(),
                 ["--retry-lock=", integer_to_list(?PATIENCE div 1000)]]
        ++ ["--existing" || Known =/= none],
    Order = #{kind => copy, repository => Directory, actor => rabbit_hot_backup_jobs:scheduler()},
    case rabbit_hot_backup_task:start(Order, Arguments) of
        {ok, Id} ->
            receive
                {job_ended, #{id := Id} = Job} -> job_ended(Job, Run, Known)
            end;
        {error, Error} ->
            {error, Error, none}
    end.

-spec job_ended(rabbit_hot_backup_jobs:job(), #run{}, Known :: {ok, binary()} | none) ->
          ok | {error, rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none}.
job_ended(#{id := Id} = Job, #run{directory = Directory, backup = Backup} = Run, Known) ->
    case Job of
        #{state := done, result := #{<<"to_id">> := There, <<"copied">> := Copied}} ->
            ok = remember(Directory, There, Known),
            verify_and_prune(to_verify(Copied, Backup), Run);
        #{error := Error, result := #{<<"to_id">> := There, <<"copied">> := [_ | _] = Copied}} ->
            %% An old backup that fails in every run must not stop the retention of the copies.
            ok = remember(Directory, There, Known),
            case lists:member(Backup, Copied)
                andalso verify_and_prune(to_verify(Copied, Backup), Run) of
                {error, _, _} = Failed -> Failed;
                _ -> {error, Error, Id}
            end;
        #{error := Error} ->
            {error, Error, Id};
        #{} ->
            {error, rabbit_hot_backup_protocol:error(cancelled, "the copy was cancelled"), Id}
    end.

-spec remember(Directory :: binary(), Id :: binary(), Known :: {ok, binary()} | none) -> ok.
remember(_, Id, {ok, Id}) ->
    ok;
remember(Directory, Id, _) ->
    case rabbit_hot_backup_repositories:remember_copies(Directory, Id) of
        ok ->
            ok;
        {error, Error} ->
            rabbit_hot_backup_compat:log(
              warning, "the node will not detect if ~ts is not mounted: ~ts",
              [Directory, rabbit_hot_backup_protocol:format_error(Error)])
    end.

-spec to_verify(Copied :: [binary()], Newest :: binary()) -> [binary()].
%% If nothing was copied, an earlier run took the newest backup along, and its copy may be corrupt.
to_verify([], Newest) ->
    to_verify([Newest], Newest);
to_verify(Copied, _) ->
    case rabbit_hot_backup_settings:verify_after_backup() of
        true -> Copied;
        false -> []
    end.

-spec verify_and_prune(Copied :: [binary()], #run{}) ->
          ok | {error, rabbit_hot_backup_protocol:error(), none}.
%% As in the repository, nothing is removed unless the new copies are intact. The verification is no
%% job, because a scheduled backup would wait for that.
verify_and_prune([Backup | Others], #run{directory = Directory} = Run) ->
    Arguments = ["verify", Backup, "--repository", Directory
                 | rabbit_hot_backup_settings:verify_new_options(Directory)],
    case rabbit_hot_backup_program:run(Arguments, ?VERIFY) of
        {ok, _} ->
            ok = rabbit_hot_backup_monitor:copy_checked(true),
            verify_and_prune(Others, Run);
        {error, #{code := damaged}} ->
            ok = rabbit_hot_backup_monitor:copy_checked(false),
            Error = rabbit_hot_backup_protocol:error(
                      damaged, "the copy of backup ~ts in ~ts is corrupt", [Backup, Directory],
                      "Run `rabbitmq-hot-backup verify --all` on that repository, and check its "
                      "storage."),
            {error, Error, none};
        {error, Error} ->
            {error, Error, none}
    end;
verify_and_prune([], #run{directory = Directory, backup = Newest, prunes = Prunes}) ->
    Assessment = rabbit_hot_backup_catalogue:assess(Directory, ?GLANCE),
    ok = rabbit_hot_backup_last_copy:assessed(Assessment),
    ok = rabbit_hot_backup_last_copy:copied(Directory, Newest),
    ok = rabbit_hot_backup_monitor:copy_recorded(),
    case Prunes andalso prune(Directory) of
        false -> ok;
        {ok, _} -> ok;
        {error, Error} -> {error, Error, none}
    end.

-spec prune(Directory :: binary()) ->
          {ok, Removed :: [binary()]} | {error, rabbit_hot_backup_protocol:error()}.
prune(Directory) ->
    Retention = rabbit_hot_backup_settings:copy_retention(),
    case rabbit_hot_backup_settings:retention_options(Retention) of
        [] ->
            {ok, []};
        Rules ->
            Arguments = ["prune", "--repository", Directory,
                         ["--retry-lock=", integer_to_list(?PATIENCE div 1000)]
                         | rabbit_hot_backup_catalogue:own_backups() ++ Rules],
            case sync_and_prune(Directory, Arguments) of
                {ok, Objects} -> {ok, [Id || #{<<"removed">> := Ids} <- Objects, Id <- Ids]};
                {error, Error} -> {error, Error}
            end
    end.

-spec sync_and_prune(Directory :: binary(), PruneArguments :: [iodata()]) ->
          {ok, [rabbit_hot_backup_program:object()]} | {error, rabbit_hot_backup_protocol:error()}.
%% A backup may have been protected or tagged during the copy and its verification, which can take
%% hours.
sync_and_prune(Directory, PruneArguments) ->
    Sync = ["copy", "--annotations-only", "--to", Directory,
            "--repository", rabbit_hot_backup_settings:repository()],
    case rabbit_hot_backup_program:run(Sync, ?REMOVE) of
        {ok, _} -> rabbit_hot_backup_program:run(PruneArguments, ?PATIENCE + ?REMOVE);
        {error, Error} -> {error, Error}
    end.
