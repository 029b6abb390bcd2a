%% Turns the message log on and off as the settings and the standby's state require, and logs its
%% problems. The log's processes start before the plugin's and end after them, so they are not
%% children of the plugin's supervisor: this process restarts them.
-module(rabbit_hot_backup_log_control).

-behaviour(gen_server).

-export([boot/0, cleanup/0, start_link/0, refresh/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-type problem() :: binary() | {exception, Reason :: term()} | none.

%% In milliseconds.
-define(INTERVAL, 1000).

-spec boot() -> ok.
%% The boot step: other nodes and dead letters reach a queue before plugins start. RabbitMQ also runs
%% it when the plugin is enabled later. It deletes nothing, because other nodes may have newer settings.
boot() ->
    Start = fun() ->
                    [rabbit_hot_backup_message_log:configure(Settings)
                     || rabbit_hot_backup_approval:applies(), rabbit_hot_backup_log_compat:is_before_recovery(),
                        {_, Parameter} <- [hd(rabbit_hot_backup_approval:load() ++ [{0, #{}}])],
                        #{} = Settings <- [settings(Parameter)]]
            end,
    log(guarded(Start), none).

-spec cleanup() -> ok.
%% Runs when the plugin is disabled, but not at a shutdown.
cleanup() ->
    log(guarded(fun() -> rabbit_hot_backup_message_log:configure(off) end), none).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    case rabbit_hot_backup_approval:applies() of
        true -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []);
        false -> ignore
    end.

-spec refresh() -> ok.
%% Waits up to five seconds until the current settings apply.
refresh() ->
    try gen_server:call(?MODULE, refresh) catch exit:_ -> ok end.

-spec init([]) -> {ok, problem()}.
init([]) ->
    self() ! check,
    {ok, none}.

-spec handle_call(refresh, gen_server:from(), problem()) -> {reply, ok, problem()}.
handle_call(refresh, _, Logged) ->
    {reply, ok, check(Logged)}.

-spec handle_cast(term(), problem()) -> {noreply, problem()}.
handle_cast(_, Logged) ->
    {noreply, Logged}.

-spec handle_info(term(), problem()) -> {noreply, problem()}.
handle_info(check, Logged) ->
    _ = erlang:send_after(?INTERVAL, self(), check),
    {noreply, check(Logged)};
handle_info(check_taps, Logged) ->
    _ = guarded(fun rabbit_hot_backup_message_log:check_taps/0),
    {noreply, Logged};
handle_info(_, Logged) ->
    {noreply, Logged}.

-spec check(Logged :: problem()) -> problem().
check(Logged) ->
    Before = taps(),
    Failure = guarded(fun() ->
                              [rabbit_hot_backup_message_log:configure(Settings)
                               || Settings <- [settings(rabbit_hot_backup_parameter:read())], Settings =/= invalid]
                      end),
    %% A declaration that was in progress has missed both the decorator and the list of queues.
    _ = taps() =:= Before orelse erlang:send_after(?INTERVAL, self(), check_taps),
    Problem = case {Failure, rabbit_hot_backup_message_log:status()} of
                  {none, #{problem := none, dropping := true}} ->
                      <<"the spool is full, or its disk is slow or low on space">>;
                  {none, #{problem := Reported}} -> Reported;
                  _ -> Failure
              end,
    ok = log(Problem, Logged),
    Problem.

-spec taps() -> term().
%% Changes whenever taps are installed in existing queues.
taps() ->
    [{Pattern, whereis(rabbit_hot_backup_tap_writer)} || #{pattern := Pattern} <- [rabbit_hot_backup_message_log:status()]].

-spec settings(rabbit_hot_backup_parameter:parameter()) -> rabbit_hot_backup_settings:message_log() | invalid.
%% A promoted standby appears to be `waiting` while its state cannot be read, as during a boot.
settings(Parameter) ->
    Settings = rabbit_hot_backup_settings:message_log(Parameter),
    IsStandby = case Settings =/= off andalso rabbit_hot_backup_standby_state:summary() of
                    #{state := waiting} -> not rabbit_hot_backup_spool_files:exists();
                    #{state := Phase} -> Phase =/= promoted;
                    _ -> false
                end,
    case IsStandby of
        true -> off;
        false -> Settings
    end.

-spec guarded(fun(() -> term())) -> problem().
%% An exception in a boot step would stop the broker.
guarded(Fun) ->
    try Fun() of
        _ -> none
    catch
        _:Reason -> {exception, Reason}
    end.

-spec log(problem(), Logged :: problem()) -> ok.
log(Problem, Logged) when Problem =:= none; Problem =:= Logged -> ok;
%% Reasons contain pids, so one persistent failure has many.
log({exception, _}, {exception, _}) -> ok;
log({exception, Reason}, _) -> log(rabbit_hot_backup_reason:describe(Reason), none);
log(Problem, _) -> rabbit_hot_backup_compat:log(error, "messages are not being logged: ~ts", [Problem]).
