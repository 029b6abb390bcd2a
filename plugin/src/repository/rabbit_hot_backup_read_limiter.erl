%% Read limiter: lets one process at a time read backups. A read costs a core and some memory for a
%% second: ten open browser pages must not trigger ten reads at once.
%%
%% Dry runs of restores can take a minute, so they queue at a second server and delay no page.
%% Health checks have a third one, so that no page delays them.
%%
%% The server only waits for the current reader, so its mailbox is the queue.
-module(rabbit_hot_backup_read_limiter).

-behaviour(gen_server).

-export([start_link/0, start_link/1, pass/1, pass_plan/1, pass_health/1]).
-export([init/1, handle_call/3, handle_cast/2]).

%% How long somebody waits, in milliseconds. An answer that was sent by then may come a little later.
-define(PATIENCE, 30000).
-define(DELAY, 5000).
-define(PLANS, rabbit_hot_backup_plan_limiter).
-define(HEALTH, rabbit_hot_backup_health_limiter).

-type server() :: ?MODULE | ?PLANS | ?HEALTH.

-spec start_link() -> {ok, pid()} | {error, term()}.
start_link() ->
    start_link(?MODULE).

-spec start_link(server()) -> {ok, pid()} | ignore | {error, term()}.
start_link(Name) ->
    gen_server:start_link({local, Name}, ?MODULE, [], []).

-spec pass(fun(() -> Result)) -> Result | {error, rabbit_hot_backup_protocol:error()}.
%% Has the caller do it when its turn comes. Error stalled: that would take too long.
pass(Look) ->
    pass(?MODULE, erlang:monotonic_time(millisecond) + ?PATIENCE, ?PATIENCE + ?DELAY, Look).

-spec pass_plan(fun(() -> Result)) -> Result | {error, rabbit_hot_backup_protocol:error()}.
%% Waits without a deadline, so that a script which sends many at once gets all its answers.
pass_plan(Plan) ->
    pass(?PLANS, infinity, infinity, Plan).

-spec pass_health(fun(() -> Result)) -> Result | {error, rabbit_hot_backup_protocol:error()}.
pass_health(Check) ->
    pass(?HEALTH, erlang:monotonic_time(millisecond) + ?PATIENCE, ?PATIENCE + ?DELAY, Check).

-spec pass(server(), Until :: integer() | infinity, timeout(), fun(() -> Result)) ->
          Result | {error, rabbit_hot_backup_protocol:error()}.
pass(Server, Until, Timeout, Look) ->
    try gen_server:call(Server, {enter, Until}, Timeout) of
        {Turnstile, Watch} ->
            try Look()
            after Turnstile ! {leave, Watch}
            end
    catch
        exit:{_, {gen_server, call, [Server | _]}} ->
            {error, rabbit_hot_backup_protocol:error(
                      stalled, "too many concurrent requests are reading backups", [],
                      "Try again in a moment.")}
    end.

%% ------------------------------------------------------------------

-spec init([]) -> {ok, []}.
init([]) ->
    {ok, []}.

-spec handle_call({enter, Until :: integer() | infinity}, gen_server:from(), []) -> {noreply, []}.
handle_call({enter, Until}, {Pid, _} = From, []) ->
    _ = [let_in(Pid, From) || erlang:monotonic_time(millisecond) < Until],
    {noreply, []}.

-spec let_in(pid(), gen_server:from()) -> ok.
%% Returns when the place is free again. One that is gone by now leaves at once.
let_in(Pid, From) ->
    Watch = erlang:monitor(process, Pid),
    gen_server:reply(From, {self(), Watch}),
    receive
        {leave, Watch} ->
            erlang:demonitor(Watch, [flush]),
            ok;
        {'DOWN', Watch, process, _, _} ->
            ok
    end.

-spec handle_cast(term(), []) -> {noreply, []}.
handle_cast(_, []) ->
    {noreply, []}.
