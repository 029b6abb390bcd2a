%% Starts the plugin's processes, and restarts them when they exit.
%%
%% Their supervisor gives up after several failures within a minute, as when the machine is
%% temporarily out of file descriptors, processes or ports. The keeper then retries with exponential
%% backoff from a second to a minute, and needs none of those resources to do so.
-module(rabbit_hot_backup_keeper).

-behaviour(gen_server).

-export([start_link/0, tried/0]).

-export([init/1, handle_continue/2, handle_call/3, handle_cast/2, handle_info/2]).

-define(FIRST_PAUSE, 1000).
-define(LONGEST_PAUSE, 60000).
%% The backoff is reset once the processes have run for this long.
-define(LONG_ENOUGH, 120000).

-record(state, {monitor :: reference() | undefined,  % of their supervisor
                up_since = 0 :: integer(),
                pause = ?FIRST_PAUSE :: pos_integer()}).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec tried() -> ok.
%% Waits for the first start attempt. A failure is not an error: the start is retried, and must not
%% fail the node's boot.
tried() ->
    gen_server:call(?MODULE, tried, infinity).

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #state{}, {continue, start}}.
init([]) ->
    {ok, #state{}, {continue, start}}.

-spec handle_continue(start, #state{}) -> {noreply, #state{}}.
handle_continue(start, State) ->
    {noreply, start(State)}.

-spec handle_call(tried, gen_server:from(), #state{}) -> {reply, ok, #state{}}.
handle_call(tried, _, State) ->
    {reply, ok, State}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info(start, State) ->
    {noreply, start(State)};
handle_info({'DOWN', Monitor, process, _, _}, #state{monitor = Monitor} = State) ->
    {noreply, ended(State)};
handle_info(_, State) ->
    {noreply, State}.

-spec start(#state{}) -> #state{}.
start(State) ->
    case rabbit_hot_backup_root_sup:start_plugin() of
        {ok, Supervisor} ->
            Failures = rabbit_hot_backup_uptime:up(),
            _ = [rabbit_hot_backup_compat:log(
                   info, "the plugin's processes are running again (earlier failures: ~b)",
                   [Failures])
                 || Failures > 0],
            State#state{monitor = erlang:monitor(process, Supervisor),
                        up_since = erlang:monotonic_time(millisecond)};
        {error, _} ->
            failed("could not be started", State)
    end.

-spec ended(#state{}) -> #state{}.
ended(#state{up_since = Since} = State) ->
    Pause = case erlang:monotonic_time(millisecond) - Since >= ?LONG_ENOUGH of
                true -> ?FIRST_PAUSE;
                false -> State#state.pause
            end,
    failed("failed repeatedly and were stopped",
           State#state{monitor = undefined, pause = Pause}).

-spec failed(How :: string(), #state{}) -> #state{}.
failed(How, #state{pause = Pause} = State) ->
    ok = rabbit_hot_backup_uptime:failed(),
    %% Usually the monitor does it, which may never have run.
    ok = rabbit_hot_backup_prometheus:register(),
    rabbit_hot_backup_compat:log(
      error, "the plugin's processes ~ts; see the preceding log lines. No backups are created "
             "until they are running. Retrying in ~b s.",
      [How, Pause div 1000]),
    _ = erlang:send_after(Pause, self(), start),
    State#state{pause = min(2 * Pause, ?LONGEST_PAUSE)}.
