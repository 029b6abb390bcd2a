%% Keeps the program running that the broker starts as its port, and tells how it is.
%%
%% Nothing that the program does reaches the broker: a program that is missing, that dies or that
%% hangs costs a warning in the log and a later attempt, after a pause that doubles from a second
%% to a minute as long as attempts fail. The session ends a program that does not keep to the
%% protocol.
-module(rabbit_hot_backup_port).

-behaviour(gen_server).

-export([start_link/0, session/0, renew/0, status/0]).
-export([init/1, handle_continue/2, handle_call/3, handle_cast/2, handle_info/2]).

-export_type([status/0]).

-type status() :: #{state := disabled | starting | up | waiting,
                    executable := binary(),
                    failures := non_neg_integer(),
                    session => pid(),
                    program => rabbit_hot_backup_protocol:details(),
                    error => rabbit_hot_backup_protocol:error()}.
%% `program` is what the program said of itself; `error` why the last one is gone, as long as none
%% is up; `failures` counts since the last one that lived long enough.

-type settings() :: {Revision :: integer(), [rabbit_hot_backup_store:variable()]}.

-define(FIRST_PAUSE, 1000).
-define(LONGEST_PAUSE, 60000).
%% A program that has lived this long is a good one: what happens to it later is a new story.
-define(LONG_ENOUGH, 60000).

-record(state, {state :: disabled | starting | up | waiting,
                session :: {pid(), Monitor :: reference()} | undefined,
                %% What the monitor tells as `noproc` if the session ended before it was watched.
                reason = noproc :: term(),
                program = #{} :: rabbit_hot_backup_protocol:details(),
                %% The settings that the program was started with.
                settings :: settings() | undefined,
                up_since = 0 :: integer(),
                failures = 0 :: non_neg_integer(),
                pause = ?FIRST_PAUSE :: pos_integer(),
                timer :: reference() | undefined,
                error :: rabbit_hot_backup_protocol:error() | undefined,
                %% The failure that the log knows of already.
                logged :: rabbit_hot_backup_protocol:error() | undefined,
                %% Who waits for a session.
                callers = [] :: [gen_server:from()]}).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec session() -> {ok, pid()} | {error, rabbit_hot_backup_protocol:error()}.
%% A session with a program that has said hello. During a pause between attempts a new one is made
%% at once: the caller may just have repaired what was wrong.
session() ->
    gen_server:call(?MODULE, {session, settings()}, infinity).

-spec renew() -> ok.
%% Replaces the program if its key or storage settings are outdated. No backup may be running.
renew() ->
    gen_server:call(?MODULE, {renew, settings()}, infinity).

-spec settings() -> settings().
settings() ->
    {rabbit_hot_backup_local_settings:revision(), rabbit_hot_backup_store:variables()}.

-spec status() -> status().
%% While this server restarts, the rest of the plugin's status must still be reported.
status() ->
    try
        gen_server:call(?MODULE, status)
    catch
        exit:{noproc, _} ->
            #{state => waiting, failures => 0,
              executable => rabbit_hot_backup_compat:path(rabbit_hot_backup_settings:executable()),
              error => rabbit_hot_backup_protocol:error(
                         failed, "the backup process is not running", [],
                         "See the broker's log.")}
    end.

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #state{}, {continue, start}}.
init([]) ->
    {ok, #state{state = waiting}, {continue, start}}.

-spec handle_continue(start, #state{}) -> {noreply, #state{}}.
handle_continue(start, State) ->
    case application:get_env(rabbitmq_hot_backup, port) of
        {ok, false} -> {noreply, State#state{state = disabled}};
        _ -> {noreply, start(State)}
    end.

-spec handle_call({session | renew, settings()} | status, gen_server:from(), #state{}) ->
          {reply, term(), #state{}} | {noreply, #state{}}.
handle_call({renew, Current}, _, #state{session = {Session, Monitor}, settings = Used} = State)
  when Used =/= Current ->
    true = erlang:demonitor(Monitor, [flush]),
    _ = supervisor:terminate_child(rabbit_hot_backup_session_sup, Session),
    {reply, ok, start(State#state{session = undefined})};
handle_call({renew, _}, _, State) ->
    {reply, ok, State};
handle_call({session, Current}, _, #state{session = {_, _}, settings = Used} = State)
  when Used =/= Current ->
    Error = rabbit_hot_backup_protocol:error(
              busy, "a backup is still running with the previous settings", [],
              "Try again when it has ended."),
    {reply, {error, Error}, State};
handle_call({session, _}, _, #state{state = up, session = {Session, _}} = State) ->
    {reply, {ok, Session}, State};
handle_call({session, _}, _, #state{state = disabled} = State) ->
    Error = rabbit_hot_backup_protocol:error(
              failed, "the backup process is disabled on this node", [],
              "Set `port` of rabbitmq_hot_backup to true, or run rabbitmq-hot-backup create."),
    {reply, {error, Error}, State};
handle_call({session, _}, From, #state{state = starting, callers = Callers} = State) ->
    {noreply, State#state{callers = [From | Callers]}};
handle_call({session, _}, From, #state{state = waiting, callers = Callers} = State) ->
    {noreply, start(State#state{callers = [From | Callers]})};
handle_call(status, _, State) ->
    {reply, report(State), State}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({timeout, Timer, start}, #state{timer = Timer} = State) ->
    {noreply, start(State)};
handle_info({session_up, Session, Info}, #state{session = {Session, _}} = State) ->
    {noreply, up(Info, State)};
handle_info({session_ends, Session, Reason}, #state{session = {Session, _}} = State) ->
    {noreply, State#state{reason = Reason}};
handle_info({'DOWN', Monitor, process, _, noproc}, #state{session = {_, Monitor}} = State) ->
    {noreply, down(State#state.reason, State#state{session = undefined})};
handle_info({'DOWN', Monitor, process, _, Reason}, #state{session = {_, Monitor}} = State) ->
    {noreply, down(Reason, State#state{session = undefined})};
handle_info(_, State) ->
    {noreply, State}.

%% ------------------------------------------------------------------

-spec start(#state{}) -> #state{}.
start(#state{timer = Timer} = State) ->
    _ = [erlang:cancel_timer(Timer) || Timer =/= undefined],
    Settings = settings(),
    Options = #{target => {stdio, rabbit_hot_backup_settings:executable()}, manager => self()},
    case rabbit_hot_backup_child_sup:start_child(rabbit_hot_backup_session_sup, [Options]) of
        {ok, Session} ->
            State#state{state = starting, timer = undefined, reason = noproc, settings = Settings,
                        session = {Session, erlang:monitor(process, Session)}};
        {error, Error} ->
            failed(Error, State)
    end.

-spec up(rabbit_hot_backup_protocol:details(), #state{}) -> #state{}.
up(Info, #state{session = {Session, _}, callers = Callers, failures = Failures} = State) ->
    _ = [rabbit_hot_backup_compat:log(info, "the backup process is running again (earlier failures: ~b)",
                                      [Failures]) || Failures > 0],
    lists:foreach(fun(From) -> gen_server:reply(From, {ok, Session}) end, Callers),
    State#state{state = up, program = Info, callers = [], error = undefined,
                up_since = erlang:monotonic_time(millisecond)}.

-spec down(term(), #state{}) -> #state{}.
down(Reason, #state{state = Was, up_since = Since} = State) ->
    Lived = erlang:monotonic_time(millisecond) - Since,
    case Was =:= up andalso Lived >= ?LONG_ENOUGH of
        true ->
            failed(error_of(Reason),
                   State#state{failures = 0, pause = ?FIRST_PAUSE, logged = undefined});
        false ->
            failed(error_of(Reason), State)
    end.

-spec failed(rabbit_hot_backup_protocol:error(), #state{}) -> #state{}.
%% One failure that repeats itself is one warning.
failed(Error, #state{pause = Pause, failures = Failures, callers = Callers} = State) ->
    _ = [rabbit_hot_backup_compat:log(
           warning, "~ts Retrying until it starts.",
           [rabbit_hot_backup_protocol:format_error(Error)]) || Error =/= State#state.logged],
    lists:foreach(fun(From) -> gen_server:reply(From, {error, Error}) end, Callers),
    State#state{state = waiting, error = Error, logged = Error, program = #{}, callers = [],
                failures = Failures + 1, pause = min(2 * Pause, ?LONGEST_PAUSE),
                timer = erlang:start_timer(Pause, self(), start)}.

-spec error_of(term()) -> rabbit_hot_backup_protocol:error().
error_of({shutdown, #{code := _} = Error}) ->
    Error;
error_of(Reason) ->
    rabbit_hot_backup_protocol:error(failed, "the session with the backup process ended: ~ts",
                                     [rabbit_hot_backup_reason:describe(Reason)]).

-spec report(#state{}) -> status().
report(#state{state = Name, session = Session, program = Program, failures = Failures,
              error = Error}) ->
    Always = #{state => Name,
               executable => rabbit_hot_backup_compat:path(rabbit_hot_backup_settings:executable()),
               failures => Failures},
    Sometimes = [{session, element(1, Session)} || Session =/= undefined]
        ++ [{program, Program} || Name =:= up]
        ++ [{error, Error} || Error =/= undefined],
    maps:merge(Always, maps:from_list(Sometimes)).
