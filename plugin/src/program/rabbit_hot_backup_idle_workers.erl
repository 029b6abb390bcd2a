%% Keeps workers between their requests: docs/internals/protocol.md, "Workers".
%%
%% A lane is a kind of work in one location. Its workers are interchangeable, and a request that
%% finds none idle starts another. So no request waits for another one.
-module(rabbit_hot_backup_idle_workers).

-behaviour(gen_server).

-export([start_link/0, take/1, keep/2, killed/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-export_type([lane/0, use/0]).

-type lane() :: atom() | {atom() | {list, atom()}, Location :: binary()}.

-type use() :: {lane(), Settings :: binary()}.
%% A worker serves only with the executable and the variables that it was started with.

-type worker() :: {Relay :: pid(), port(), rabbit_hot_backup_os_process:os_process()}.

-record(idle, {use :: use(), worker :: worker(), watch :: reference(), timer :: reference()}).

-record(state, {idle = #{} :: #{lane() => #idle{}},
                stuck = #{} :: #{lane() => rabbit_hot_backup_os_process:os_process()}}).

%% In milliseconds. With a frequent schedule, even an unchanged broker has upkeep every 15 minutes.
-define(FREQUENT_IDLE_TIME, 20 * 60000).
%% An open page asks for the list every five seconds.
-define(LIST_IDLE_TIME, 7000).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec take(use()) -> {ok, worker()} | none | stuck.
%% The worker then belongs to the caller. `stuck`: one that was killed has not exited, as on a
%% mount that hangs, and another would hang too.
take(Use) ->
    case call({take, Use}, none) of
        {ok, {Relay, _, _} = Worker} ->
            case rabbit_hot_backup_shared_port:take_over(Relay) of
                ok -> {ok, Worker};
                gone -> none
            end;
        Other ->
            Other
    end.

-spec keep(use() | none, worker()) -> kept | refused.
%% Without a frequent schedule, an idle broker has no workers.
keep(none, _) ->
    refused;
keep({Lane, _} = Use, Worker) ->
    case {rabbit_hot_backup_settings:is_frequent(), Lane} of
        {true, _} -> call({keep, Use, Worker, ?FREQUENT_IDLE_TIME}, refused);
        {false, {{list, _}, _}} -> call({keep, Use, Worker, ?LIST_IDLE_TIME}, refused);
        {false, _} -> refused
    end.

-spec killed(use() | none, rabbit_hot_backup_os_process:os_process()) -> ok.
killed(none, _) -> ok;
killed({Lane, _}, Process) -> gen_server:cast(?MODULE, {killed, Lane, Process}).

-spec call(term(), WhileStopped :: none | refused) -> term().
call(Request, WhileStopped) ->
    try gen_server:call(?MODULE, Request, infinity) catch exit:_ -> WhileStopped end.

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #state{}}.
init([]) ->
    process_flag(trap_exit, true),
    {ok, #state{}}.

-spec handle_call({take, use()} | {keep, use(), worker(), pos_integer()}, gen_server:from(),
                  #state{}) -> {reply, term(), #state{}}.
handle_call({take, {Lane, _} = Use}, _, #state{idle = Idle, stuck = Killed} = State) ->
    IsRunning = fun(_, Process) -> rabbit_hot_backup_os_process:wait(Process, 0) =:= running end,
    Stuck = maps:filter(IsRunning, Killed),
    case Idle of
        _ when is_map_key(Lane, Stuck) ->
            {reply, stuck, State#state{stuck = Stuck}};
        #{Lane := #idle{use = Use, worker = Worker}} ->
            {reply, {ok, Worker}, forget(Lane, State#state{stuck = Stuck})};
        #{} ->
            {reply, none, close(Lane, State#state{stuck = Stuck})}
    end;
handle_call({keep, {Lane, _} = Use, {Relay, _, Process} = Worker, Time}, _,
            #state{idle = Idle} = State) ->
    case not is_map_key(Lane, Idle) andalso rabbit_hot_backup_programs:watch(Process) of
        {ok, Watch} ->
            _ = rabbit_hot_backup_shared_port:take_over(Relay),
            Timer = erlang:start_timer(Time, self(), Lane),
            Kept = #idle{use = Use, worker = Worker, watch = Watch, timer = Timer},
            {reply, kept, State#state{idle = Idle#{Lane => Kept}}};
        _ ->
            {reply, refused, State}
    end.

-spec handle_cast({killed, lane(), rabbit_hot_backup_os_process:os_process()}, #state{}) ->
          {noreply, #state{}}.
handle_cast({killed, Lane, Process}, #state{stuck = Stuck} = State) ->
    {noreply, State#state{stuck = Stuck#{Lane => Process}}}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({timeout, Timer, Lane}, #state{idle = Idle} = State) ->
    case Idle of
        #{Lane := #idle{timer = Timer}} -> {noreply, close(Lane, State)};
        #{} -> {noreply, State}
    end;
handle_info({Port, _}, #state{idle = Idle} = State) when is_port(Port) ->
    %% An idle worker prints nothing, so it has exited or is broken.
    Lanes = [Lane || {Lane, #idle{worker = {_, Its, _}}} <- maps:to_list(Idle), Its =:= Port],
    {noreply, lists:foldl(fun close/2, State, Lanes)};
handle_info(_, State) ->
    {noreply, State}.

-spec close(lane(), #state{}) -> #state{}.
%% The worker exits at the end of its input.
close(Lane, #state{idle = Idle} = State) ->
    case Idle of
        #{Lane := #idle{worker = {Relay, Port, _}}} ->
            ok = rabbit_hot_backup_shared_port:close(Relay, Port),
            forget(Lane, State);
        #{} ->
            State
    end.

-spec forget(lane(), #state{}) -> #state{}.
forget(Lane, #state{idle = Idle} = State) ->
    {#idle{watch = Watch, timer = Timer}, Others} = maps:take(Lane, Idle),
    _ = erlang:cancel_timer(Timer),
    ok = rabbit_hot_backup_programs:forget(Watch),
    State#state{idle = Others}.
