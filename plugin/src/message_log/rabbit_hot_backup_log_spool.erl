%% The process that tends a log's spool: it creates the spool, links each of Ra's write-ahead logs
%% (WALs) before Ra deletes it, and reports the spool's health. The callback module has the limits,
%% and gives the process its name. Its functions may throw as those of the spool's files do.
-module(rabbit_hot_backup_log_spool).

-behaviour(gen_server).

-export([ensure_started/3, configure/2, call/3]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-type log() :: rabbit_hot_backup_spool_files:spool().

-callback new(Settings :: map()) -> State :: term().
%% Runs once the spool exists, which was created at `Started`.
-callback open(Started :: integer(), State) -> State.
%% Enforces the limits. It runs twice a second, at a rollover, and around each call and cast.
-callback tend(State) -> {rabbit_hot_backup_log_health:report(), State}.
%% The spool could not be opened or tended.
-callback fail(Problem :: binary(), State) -> State.
%% Gets casts, such as {configure, Settings}, and other messages.
-callback handle(Message :: term(), State) -> State.
-callback answer(Request :: term(), State) -> {Reply :: term(), State}.

-optional_callbacks([answer/2]).

-record(state, {log :: log(),
                module :: module(),
                is_open = false :: boolean(),
                next_wal = [] :: [binary()],
                spool :: term()}).

-define(FILES, rabbit_hot_backup_spool_files).
-define(LINKS, rabbit_hot_backup_raft_links).

%% How often it checks for a rollover, in milliseconds, and tends the spool, in polls.
-define(POLL, 100).
-define(SCAN, 5).
%% In milliseconds.
-define(CONFIGURE_TIMEOUT, 2000).
-define(SHUTDOWN, 1000).

-spec ensure_started(log(), module(), Settings :: map()) -> ok.
ensure_started(Log, Module, Settings) ->
    case whereis(Module) of
        undefined ->
            Argument = {Log, Module, Settings},
            rabbit_hot_backup_log_compat:start_child(Module, ?MODULE, Argument, ?SHUTDOWN);
        _ ->
            ok
    end.

-spec configure(module(), Settings :: map()) -> ok.
%% Waits a moment until they apply. A stalled process applies them later.
configure(Module, Settings) ->
    ok = gen_server:cast(Module, {configure, Settings}),
    Wait = fun() -> rabbit_hot_backup_guard:ping(whereis(Module), ?CONFIGURE_TIMEOUT) end,
    rabbit_hot_backup_guard:protect(Wait, ok).

-spec call(module(), Request :: term(), timeout()) -> Reply :: term() | {error, binary()}.
call(Module, Request, Timeout) ->
    try
        gen_server:call(Module, Request, Timeout)
    catch
        exit:_ -> {error, <<"the spool does not respond">>}
    end.

%% ------------------------------------------------------------------

-spec init({log(), module(), Settings :: map()}) -> {ok, #state{}}.
init({Log, Module, Settings}) ->
    process_flag(trap_exit, true),
    _ = monitor(process, rabbit_sup),
    ok = rabbit_hot_backup_log_health:new(Module),
    self() ! {poll, 0},
    {ok, #state{log = Log, module = Module, spool = Module:new(Settings)}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(Request, _, #state{module = Module} = State) ->
    Scanned = scan(State),
    Answer = fun() ->
                     #state{spool = Spool} = Opened = open(Scanned),
                     {Reply, Next} = Module:answer(Request, Spool),
                     {Reply, Opened#state{spool = Next}}
             end,
    case ?FILES:attempt(Answer) of
        {ok, {Reply, Answered}} -> {reply, Reply, scan(Answered)};
        Error -> {reply, Error, Scanned}
    end.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(Request, State) ->
    {noreply, scan(handle(Request, State))}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, shutdown, #state{}}.
handle_info({poll, Count}, #state{next_wal = Next} = State) ->
    _ = erlang:send_after(?POLL, self(), {poll, Count + 1}),
    HasRolledOver = ?FILES:total_bytes(Next) > 0,
    case HasRolledOver orelse Count rem ?SCAN =:= 0 of
        true -> {noreply, scan(State)};
        false -> {noreply, State}
    end;
handle_info({'DOWN', _, _, {rabbit_sup, _}, _}, State) ->
    {stop, shutdown, State};
handle_info({'EXIT', _, _} = Exit, State) ->
    {noreply, scan(handle(Exit, State))};
handle_info(Message, State) ->
    {noreply, handle(Message, State)}.

-spec terminate(term(), #state{}) -> term().
terminate(_, #state{log = Log}) ->
    ?FILES:exists(Log) andalso ?FILES:attempt(fun() -> ?LINKS:link_wals(Log) end).

-spec handle(term(), #state{}) -> #state{}.
handle(Message, #state{module = Module, spool = Spool} = State) ->
    State#state{spool = Module:handle(Message, Spool)}.

-spec scan(#state{}) -> #state{}.
scan(#state{module = Module, spool = Spool} = State) ->
    case ?FILES:attempt(fun() -> tend(open(State)) end) of
        {ok, Next} ->
            Next;
        {error, Problem} ->
            ok = rabbit_hot_backup_log_health:report(Module, #{problem => Problem}),
            State#state{spool = Module:fail(Problem, Spool)}
    end.

-spec open(#state{}) -> #state{}.
open(#state{is_open = false, log = Log, module = Module, spool = Spool} = State) ->
    State#state{is_open = true, spool = Module:open(?FILES:open(Log), Spool)};
open(#state{log = Log} = State) ->
    %% If someone has deleted the spool, the log starts again, with a new writer.
    case ?FILES:exists(Log) of
        true -> State;
        false -> exit({shutdown, spool_deleted})
    end.

-spec tend(#state{}) -> #state{}.
%% The limits apply, and classic queues are covered, even if nothing can be linked.
tend(#state{log = Log, module = Module, spool = Spool} = State) ->
    Linked = ?FILES:attempt(fun() -> ?LINKS:link_wals(Log) end),
    {Health, Tended} = Module:tend(Spool),
    {NextWal, Report} = case Linked of
                            {ok, Successor} -> {Successor, Health};
                            {error, Problem} -> {[], Health#{problem := Problem}}
                        end,
    ok = rabbit_hot_backup_log_health:report(Module, Report),
    State#state{next_wal = NextWal, spool = Tended}.
