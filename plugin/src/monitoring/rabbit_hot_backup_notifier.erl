%% Reports the outcomes of scheduled runs to `notify.url`, through the program.
%%
%% No run waits for it. One request is in progress at a time, and at most two outcomes wait: the
%% newest failure, and the newest success after it. The URL is never part of this server's state or
%% messages, which a crash report would print.
-module(rabbit_hot_backup_notifier).

-behaviour(gen_server).

-export([start_link/0, ended/3, failure/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-type error() :: rabbit_hot_backup_protocol:error().
-type event() :: #{outcome := done | failed, atom() => term()}.
-type failure() :: #{time := UnixMilliseconds :: integer(), error := error()}.

%% For all attempts of one request, in seconds.
-define(TIMEOUT, 45).
%% A frequent schedule repeats an outcome only after this time, in milliseconds.
-define(REPETITION, 55000).

-record(state, {sender = none :: pid() | none,
                waiting = [] :: [event()],
                reported = <<>> :: binary(),  % the last state that was delivered
                %% Of the events that were accepted since the outcome last changed.
                recent = #{} :: #{{Kind :: atom(), done | failed} => MonotonicTime :: integer()},
                failure = none :: failure() | none,
                logged = rabbit_hot_backup_log_throttle:new() ::
                    rabbit_hot_backup_log_throttle:digest()}).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec ended(Kind :: atom(), Backup :: binary() | none, [error()]) -> ok.
%% Only the coordinator reports a cluster backup. A successful drill or copy is not reported,
%% because a heartbeat service would take it for a backup.
ended(Kind, Backup, Errors) when Kind =:= backup;
                                 Kind =:= drill, Errors =/= [];
                                 Kind =:= copy, Errors =/= [] ->
    {Outcome, Error} =
        case Errors of
            [] ->
                {done, null};
            [First | _] ->
                {failed,
                 unicode:characters_to_binary(rabbit_hot_backup_protocol:format_error(First))}
        end,
    Time = calendar:system_time_to_rfc3339(os:system_time(second), [{offset, "Z"}]),
    gen_server:cast(?MODULE, #{kind => Kind, outcome => Outcome, error => Error, node => node(),
                               backup => case Backup of none -> null; _ -> Backup end,
                               time => list_to_binary(Time)});
ended(_, _, _) ->
    ok.

-spec failure() -> failure() | none.
%% The failure of the last request, if any. Called by `check`.
failure() ->
    gen_server:call(?MODULE, failure).

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #state{}}.
init([]) ->
    process_flag(trap_exit, true),
    {ok, #state{}}.

-spec handle_call(failure, gen_server:from(), #state{}) -> {reply, failure() | none, #state{}}.
handle_call(failure, _, State) ->
    {reply, State#state.failure, State}.

-spec handle_cast(event(), #state{}) -> {noreply, #state{}}.
handle_cast(#{kind := Kind, outcome := Outcome} = Event, #state{waiting = Waiting} = State) ->
    case rabbit_hot_backup_settings:notification() =:= none orelse is_repetition(Event, State) of
        true ->
            {noreply, State};
        false ->
            Kept = [Failed || Outcome =:= done, #{outcome := failed} = Failed <- Waiting],
            Same = maps:filter(fun({_, Earlier}, _) -> Earlier =:= Outcome end, State#state.recent),
            Recent = Same#{{Kind, Outcome} => rabbit_hot_backup_time:now_ms()},
            {noreply, send_next(State#state{waiting = Kept ++ [Event], recent = Recent})}
    end.

-spec is_repetition(event(), #state{}) -> boolean().
is_repetition(#{kind := Kind, outcome := Outcome}, #state{recent = Recent}) ->
    case Recent of
        #{{Kind, Outcome} := Time} ->
            rabbit_hot_backup_time:now_ms() - Time < ?REPETITION
                andalso rabbit_hot_backup_settings:is_frequent();
        #{} ->
            false
    end.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({'EXIT', Sender, Result}, #state{sender = Sender} = State) ->
    {noreply, send_next(sent(Result, State#state{sender = none}))};
handle_info(_, State) ->
    {noreply, State}.

-spec send_next(#state{}) -> #state{}.
send_next(#state{sender = none, waiting = [Event | Later]} = State) ->
    Sender = spawn_link(erlang, apply, [fun send/2, [Event, State#state.reported]]),
    State#state{sender = Sender, waiting = Later};
send_next(State) ->
    State.

-spec send(event(), Reported :: binary()) -> no_return().
%% An exception is dropped, because it may contain the URL.
send(Event, Reported) ->
    exit(rabbit_hot_backup_guard:protect(fun() -> notify(Event, Reported) end, crashed)).

-spec notify(event(), Reported :: binary()) -> Result :: term().
notify(Event, Reported) ->
    Protection = rabbit_hot_backup_protection:report(),
    Settings = rabbit_hot_backup_settings:notification(),
    Request = Settings#{event => Event, previous => Reported, protection => Protection},
    rabbit_hot_backup_program:request("notify", Request, ?TIMEOUT * 1000).

-spec sent(Result :: term(), #state{}) -> #state{}.
sent({ok, #{<<"sent">> := <<>>}}, State) ->
    State;
sent({ok, #{<<"sent">> := Reported}}, State) ->
    State#state{failure = none, reported = Reported};
sent({error, #{message := Message} = Error}, #state{logged = Logged} = State) ->
    Failed = State#state{failure = #{time => os:system_time(millisecond), error => Error}},
    case rabbit_hot_backup_log_throttle:add(Message, erlang:monotonic_time(millisecond), Logged) of
        {tell, _, Next} ->
            rabbit_hot_backup_compat:log(warning,
                                         "a notification failed (logged once an hour): ~ts",
                                         [rabbit_hot_backup_protocol:format_error(Error)]),
            Failed#state{logged = Next};
        {quiet, Next} ->
            Failed#state{logged = Next}
    end;
sent(timeout, State) ->
    Error = rabbit_hot_backup_protocol:error(stalled, "no answer within ~b seconds", [?TIMEOUT]),
    sent({error, Error}, State);
sent(_, State) ->
    Error = rabbit_hot_backup_protocol:error(failed, "the request could not be started"),
    sent({error, Error}, State).
