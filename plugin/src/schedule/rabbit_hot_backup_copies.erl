%% Copies backups to the destination that the setting `copy_to` names, and applies retention there.
%%
%% Requests are asynchronous, so that a hung network cannot stop the backups. One copy runs at
%% a time. Requests that arrive meanwhile are coalesced into one further run, because a run copies
%% every backup that has not been copied yet.
%%
%% With a frequent schedule, a run only appends (rabbit_hot_backup_quick_copy), or else copies the
%% newest backup. Everything else is upkeep, which runs beside it every few minutes.
-module(rabbit_hot_backup_copies).

-behaviour(gen_server).

-export([start_link/0, copy/1, leave_to/1, demand_upkeep/0, await/0, is_busy/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).
-import(rabbit_hot_backup_time, [now_ms/0]).

-type result() :: rabbit_hot_backup_full_copy:result().
-type stuck() :: rabbit_hot_backup_full_copy:stuck().
-type chain() :: rabbit_hot_backup_quick_copy:chain() | none.

-type ending() :: {all | newest | quick, result() | {declined, Backup :: binary()}, stuck(),
                   chain()}.
%% How a run has copied, and what it leaves.

-record(state, {copying = none :: pid() | none,
                again = none :: binary() | none,  % the newest backup that is waiting
                stuck = none :: stuck(),
                chain = none :: chain(),
                upkeep = none :: pid() | none,
                upkeep_at = now_ms() :: integer(),  % in milliseconds of the monotonic clock
                copies_to_upkeep = 0 :: integer(),
                upkeep_result = ok :: result(),
                is_upkeep_demanded = false :: boolean(),
                %% The callers of await/0 that wait for the current run, and for the next one.
                waiting = [] :: [gen_server:from()],
                waiting_next = [] :: [gen_server:from()],
                last = ok :: result()}).

%% The time from one upkeep to the next, and after one that has failed. Appends wait while it
%% deletes, so it must not have much to delete.
-define(UPKEEP_INTERVAL, 5 * 60000).
-define(UPKEEP_RETRY, 60000).
%% An unchanged broker takes 15 minutes for so many copies.
-define(COPIES_PER_UPKEEP, 3).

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

-spec demand_upkeep() -> ok.
%% The next run on each member includes verification and retention, whatever the schedule.
demand_upkeep() ->
    _ = spawn(fun() -> gen_server:abcast(nodes(), ?MODULE, demand_upkeep) end),
    gen_server:cast(?MODULE, demand_upkeep).

-spec await() -> result().
%% Waits for the run that serves the latest request. Returns `ok` if that request needed no copy.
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
handle_call(is_busy, _, #state{copying = Copying, again = Again, upkeep = Upkeep} = State) ->
    {reply, is_pid(Copying) orelse is_pid(Upkeep) orelse Again =/= none, State}.

-spec handle_cast({copy, binary()} | {leave_to, node()} | demand_upkeep, #state{}) ->
          {noreply, #state{}}.
handle_cast({leave_to, Node}, State) ->
    ok = rabbit_hot_backup_last_copy:left_to(Node),
    ok = rabbit_hot_backup_monitor:copy_recorded(),
    {noreply, State#state{last = ok, chain = none}};
handle_cast(demand_upkeep, State) ->
    {noreply, State#state{is_upkeep_demanded = true}};
handle_cast({copy, Backup}, State) ->
    {noreply, serve(State#state{again = Backup})}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({'EXIT', Copying, Reason}, #state{copying = Copying} = State) ->
    {noreply, serve(run_ended(ending(Reason), State#state{copying = none}))};
handle_info({'EXIT', Upkeep, Reason}, #state{upkeep = Upkeep} = State) ->
    {_, Result, _, _} = ending(Reason),
    {noreply, serve(upkeep_ended(Result, State#state{upkeep = none}))};
handle_info(_, State) ->
    {noreply, State}.

-spec serve(#state{}) -> #state{}.
%% Only one run of `copy` at a time, because it is a job.
serve(#state{copying = Copying, again = Backup} = State) when is_pid(Copying); Backup =:= none ->
    State;
serve(#state{again = Backup, upkeep = Upkeep} = State) ->
    Directory = rabbit_hot_backup_settings:copy_to(),
    Served = State#state{again = none, waiting = State#state.waiting_next, waiting_next = []},
    case Directory =/= none andalso method(Directory, State) of
        false ->
            answer(ok, Served#state{chain = none});
        Method when Method =:= quick; Upkeep =:= none ->
            ok = rabbit_hot_backup_last_copy:take_over(Directory),
            ok = rabbit_hot_backup_monitor:copy_recorded(),
            Order = #{directory => Directory, backup => Backup, scope => all,
                      unchanged => unchanged(State#state.chain)},
            Run = fun() -> exit({shutdown, run(Method, Order, State)}) end,
            Served#state{copying = proc_lib:spawn_link(Run), is_upkeep_demanded = false};
        _ ->
            State
    end.

-spec method(Directory :: binary(), #state{}) -> all | newest | quick.
method(Directory, #state{chain = Chain, is_upkeep_demanded = IsDemanded}) ->
    case {rabbit_hot_backup_settings:is_frequent() andalso not IsDemanded, Chain} of
        {false, _} -> all;
        {true, #{directory := Directory}} -> quick;
        {true, _} -> newest
    end.

-spec unchanged(chain()) -> [binary()].
unchanged(#{unchanged := Backups}) -> Backups;
unchanged(none) -> [].

-spec run(all | newest | quick, rabbit_hot_backup_full_copy:order(), #state{}) -> ending().
run(quick, #{backup := Backup}, #state{chain = Chain}) ->
    case rabbit_hot_backup_quick_copy:run(Backup, Chain) of
        {ok, Extended} -> {quick, ok, none, Extended};
        declined -> {quick, {declined, Backup}, none, none}
    end;
run(Scope, #{directory := Directory, backup := Backup} = Order, #state{stuck = Stuck}) ->
    {Result, Left} = rabbit_hot_backup_full_copy:run(Order#{scope := Scope}, Stuck),
    case Result =:= ok andalso rabbit_hot_backup_settings:is_frequent() of
        true -> {Scope, ok, Left, rabbit_hot_backup_quick_copy:start_chain(Directory, Backup)};
        false -> {Scope, Result, Left, none}
    end.

-spec ending(ExitReason :: term()) -> ending().
ending({shutdown, {_, _, _, _} = Ending}) ->
    Ending;
ending(Crash) ->
    Error = rabbit_hot_backup_protocol:error(failed, "the copy was interrupted: ~ts",
                                             [rabbit_hot_backup_reason:describe(Crash)]),
    {all, rabbit_hot_backup_full_copy:failed(Error, none), none, none}.

-spec run_ended(ending(), #state{}) -> #state{}.
run_ended({quick, {declined, Backup}, _, _}, #state{again = Again} = State) ->
    %% An atom sorts before any binary.
    State#state{chain = none, again = max(Backup, Again), waiting = [],
                waiting_next = State#state.waiting_next ++ State#state.waiting};
run_ended({quick, ok, _, Chain}, #state{upkeep_result = Result} = State) ->
    %% An append must not hide that the verification or the retention fails.
    _ = [rabbit_hot_backup_monitor:done(copy) || Result =:= ok],
    Left = case Chain of
               #{parent := Backup, covered := Backup} -> State#state.copies_to_upkeep - 1;
               #{} -> State#state.copies_to_upkeep
           end,
    answer(Result, start_due_upkeep(State#state{chain = Chain, copies_to_upkeep = Left}));
run_ended({newest, Result, Stuck, Chain}, State) ->
    Ended = State#state{stuck = Stuck, chain = Chain, upkeep_at = now_ms(), copies_to_upkeep = 0},
    answer(Result, start_due_upkeep(Ended));
run_ended({all, Result, Stuck, Chain}, State) ->
    answer(Result, upkeep_ended(Result, State#state{stuck = Stuck, chain = Chain})).

-spec start_due_upkeep(#state{}) -> #state{}.
%% It starts just after a copy, so that it has the newest backup to verify, and no other to copy.
start_due_upkeep(#state{upkeep = none, chain = #{parent := Backup, covered := Backup} = Chain,
                        upkeep_at = Due, copies_to_upkeep = Left} = State) ->
    case now_ms() >= Due andalso Left =< 0 of
        true ->
            Order = (maps:with([directory, unchanged], Chain))#{backup => Backup, scope => upkeep},
            Run = fun() ->
                          {Result, Stuck} = rabbit_hot_backup_full_copy:run(Order, none),
                          exit({shutdown, {all, Result, Stuck, none}})
                  end,
            State#state{upkeep = proc_lib:spawn_link(Run), chain = Chain#{unchanged := []}};
        false ->
            State
    end;
start_due_upkeep(State) ->
    State.

-spec upkeep_ended(result(), #state{}) -> #state{}.
upkeep_ended({error, #{code := damaged}} = Corrupt, State) ->
    %% An append to a corrupt copy would count as current.
    State#state{upkeep_result = Corrupt, is_upkeep_demanded = true};
upkeep_ended(Result, State) ->
    {Interval, Copies} = case Result of
                             ok -> {?UPKEEP_INTERVAL, ?COPIES_PER_UPKEEP};
                             {error, _} -> {?UPKEEP_RETRY, 0}
                         end,
    %% Tests shorten it.
    Wait = application:get_env(rabbitmq_hot_backup, copy_upkeep_interval, Interval),
    State#state{upkeep_result = Result, upkeep_at = now_ms() + Wait, copies_to_upkeep = Copies}.

-spec answer(result(), #state{}) -> #state{}.
answer(Result, #state{waiting = Waiting} = State) ->
    lists:foreach(fun(From) -> gen_server:reply(From, Result) end, lists:reverse(Waiting)),
    State#state{waiting = [], last = Result}.
