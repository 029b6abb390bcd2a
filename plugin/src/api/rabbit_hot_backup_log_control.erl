%% Turns the message log and the undo log on and off as the settings and the standby's state
%% require, and logs their problems. Their processes start before the plugin's and end after them,
%% so they are not children of the plugin's supervisor: this process restarts them.
-module(rabbit_hot_backup_log_control).

-behaviour(gen_server).

-export([boot/0, keep_spools/1, cleanup/0, start_link/0, refresh/0, stored_in/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-type problem() :: binary() | {exception, Reason :: term()} | none.
-type log() :: rabbit_hot_backup_spool_files:spool().
-type state() :: #{log() => Logged :: problem()}.

-define(LOGS, [message_log, undo_log]).

%% In milliseconds.
-define(INTERVAL, 1000).

-spec boot() -> ok.
%% The boot step: other nodes and dead letters reach a queue before plugins start. RabbitMQ also
%% runs it when the plugin is enabled later. It deletes nothing, because other nodes may have newer
%% settings.
boot() ->
    for_each_log(fun boot/1).

-spec boot(log()) -> ok.
boot(Log) ->
    IsBoot = rabbit_hot_backup_log_compat:is_before_recovery(),
    ok = case IsBoot of
             true -> rabbit_hot_backup_log:forget(module(Log));
             false -> ok
         end,
    Applies = IsBoot andalso rabbit_hot_backup_runtime_settings:applies(),
    case Applies andalso settings(Log, saved()) of
        #{} = Settings -> configure(Log, Settings);
        _ -> ok
    end.

-spec saved() -> rabbit_hot_backup_parameter:parameter().
saved() ->
    case rabbit_hot_backup_runtime_settings:load() of
        [{_, Parameter} | _] -> Parameter;
        [] -> #{}
    end.

-spec keep_spools(boolean()) -> ok.
%% Tells cleanup/0 whether the spools have messages that no backup has.
keep_spools(Keeps) ->
    persistent_term:put(?MODULE, Keeps).

-spec cleanup() -> ok.
%% Runs when the plugin is disabled, but not at a shutdown.
cleanup() ->
    Keeps = persistent_term:get(?MODULE, false),
    _ = persistent_term:erase(?MODULE),
    ok = for_each_log(fun(Log) ->
                              case Keeps andalso status(Log) =/= off of
                                  true -> rabbit_hot_backup_log:suspend(module(Log));
                                  false -> configure(Log, off)
                              end
                      end),
    rabbit_hot_backup_memory:close(jobs).

-spec for_each_log(fun((log()) -> term())) -> ok.
for_each_log(Step) ->
    lists:foreach(fun(Log) -> log(Log, guarded(fun() -> Step(Log) end), none) end, ?LOGS).

-spec stored_in(Repository :: binary()) -> #{log() => true}.
%% The logs that are stored in this repository. A backup to any other must not consume a spool.
stored_in(Repository) ->
    Parts = fun(Place) -> [Part || Part <- filename:split(Place), Part =/= <<".">>] end,
    case Parts(Repository) =:= Parts(rabbit_hot_backup_settings:repository()) of
        true -> maps:from_list([{Log, true} || Log <- ?LOGS, status(Log) =/= off]);
        false -> #{}
    end.

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    case rabbit_hot_backup_runtime_settings:applies() of
        true -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []);
        false -> ignore
    end.

-spec refresh() -> ok.
%% Waits up to five seconds until the current settings apply.
refresh() ->
    try gen_server:call(?MODULE, refresh) catch exit:_ -> ok end.

-spec init([]) -> {ok, state()}.
init([]) ->
    self() ! check,
    _ = rabbit_hot_backup_memory:open(jobs),
    {ok, maps:from_list([{Log, none} || Log <- ?LOGS])}.

-spec handle_call(refresh, gen_server:from(), state()) -> {reply, ok, state()}.
handle_call(refresh, _, Logged) ->
    {reply, ok, maps:map(fun check/2, Logged)}.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_, Logged) ->
    {noreply, Logged}.

-spec handle_info(term(), state()) -> {noreply, state()}.
handle_info(check, Logged) ->
    _ = erlang:send_after(?INTERVAL, self(), check),
    ok = rabbit_hot_backup_memory:update_limit(),
    {noreply, maps:map(fun check/2, Logged)};
handle_info({check_taps, Log}, Logged) ->
    _ = guarded(fun() -> (module(Log)):check_taps() end),
    {noreply, Logged};
handle_info(_, Logged) ->
    {noreply, Logged}.

-spec check(log(), Logged :: problem()) -> problem().
check(Log, Logged) ->
    Before = rabbit_hot_backup_log:taps(module(Log)),
    Apply = fun() -> configure(Log, settings(Log, rabbit_hot_backup_parameter:read())) end,
    Failure = guarded(Apply),
    %% A declaration that was in progress has missed both the decorator and the list of queues.
    _ = case rabbit_hot_backup_log:taps(module(Log)) of
            Before -> ok;
            _ -> erlang:send_after(?INTERVAL, self(), {check_taps, Log})
        end,
    Problem = case Failure of
                  none -> problem(status(Log));
                  _ -> Failure
              end,
    ok = log(Log, Problem, Logged),
    Problem.

-spec problem(Status :: map() | off) -> problem().
problem(#{problem := none, dropping := true}) ->
    <<"it drops messages, because the spool is full, its disk is slow or low on space, or the "
      "node is low on memory">>;
problem(#{problem := none, gap := Gap}) when Gap =/= none ->
    <<"it was interrupted">>;
problem(#{problem := Reported}) ->
    Reported;
problem(off) ->
    none.

-spec module(log()) -> module().
module(message_log) -> rabbit_hot_backup_message_log;
module(undo_log) -> rabbit_hot_backup_undo_log.

-spec configure(log(), map() | off | invalid) -> ok.
configure(_, invalid) -> ok;
configure(Log, Settings) -> rabbit_hot_backup_log:configure(module(Log), Settings).

-spec status(log()) -> map() | off.
status(Log) ->
    rabbit_hot_backup_log:status(module(Log)).

-spec settings(log(), rabbit_hot_backup_parameter:parameter()) -> map() | off | invalid.
%% A promoted standby appears to be `waiting` while its state cannot be read, as during a boot.
settings(Log, Parameter) ->
    Settings = case Log of
                   message_log -> rabbit_hot_backup_settings:message_log(Parameter);
                   undo_log -> rabbit_hot_backup_settings:undo_log(Parameter)
               end,
    IsStandby = case Settings =/= off andalso rabbit_hot_backup_standby_state:summary() of
                    #{state := waiting} -> not rabbit_hot_backup_spool_files:exists(Log);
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

-spec log(log(), problem(), Logged :: problem()) -> ok.
log(_, Problem, Logged) when Problem =:= none; Problem =:= Logged ->
    ok;
%% Reasons contain pids, so one persistent failure has many.
log(_, {exception, _}, {exception, _}) ->
    ok;
log(Log, {exception, Reason}, _) ->
    log(Log, rabbit_hot_backup_reason:describe(Reason), none);
log(message_log, Problem, _) ->
    rabbit_hot_backup_compat:log(error, "messages are not being logged: ~ts", [Problem]);
log(undo_log, Problem, _) ->
    rabbit_hot_backup_compat:log(error, "the undo log is incomplete: ~ts", [Problem]).
