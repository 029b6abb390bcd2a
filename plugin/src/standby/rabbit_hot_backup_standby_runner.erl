%% Runs the follower where `hot_backup.standby.repository` is set, and watches the standby's state.
%% It also keeps queues with `x-expires` alive, which must not depend on a follower.
%%
%% The program reconnects and waits for the lock by itself. It exits when following stops or ends,
%% and is started again only while the state asks for it.
-module(rabbit_hot_backup_standby_runner).

-behaviour(gen_server).

-export([start_link/0, status/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-export_type([status/0]).

-type error() :: rabbit_hot_backup_protocol:error().

-type status() :: #{follower := node() | null, error := error() | none, alarms := [binary()],
                    atom() => term()}.
%% A rabbit_hot_backup_standby_state:summary(), with the node through which a follower has the lock,
%% the last failure of a follower that has not recovered since, and the cluster's resource alarms.

%% In milliseconds: how often the state is read on a standby and on any other broker, and the
%% bounds of the backoff.
-define(LOOK, 1000).
-define(IDLE, 5000).
-define(FIRST_BACKOFF, 1000).
-define(LAST_BACKOFF, 60000).

-record(state, {phase = none :: rabbit_hot_backup_standby_state:phase() | none,
                program :: rabbit_hot_backup_program:program() | undefined,
                %% What the program printed as its error, before it exits.
                exit_error :: error() | undefined,
                %% The process that renews the leases, and when it started.
                renewal = {none, 0} :: {pid() | none, integer()},
                backoff = ?FIRST_BACKOFF :: pos_integer(),
                not_before :: integer()}).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec status() -> status() | none.
%% The standby's status, or `none` if the broker has never been a standby.
status() ->
    case rabbit_hot_backup_standby_state:summary() of
        none ->
            none;
        #{failure := Failure, state := Phase} = Summary ->
            Error = case last_error() of
                        _ when Phase =:= promoted; Phase =:= stopped ->
                            none;
                        none when Failure =/= <<>> ->
                            rabbit_hot_backup_protocol:error(failed, "~ts", [Failure]);
                        Own ->
                            Own
                    end,
            Status = maps:remove(failure, Summary),
            Status#{follower => rabbit_hot_backup_standby:follower(),
                    error => Error,
                    alarms => rabbit_hot_backup_delivery_compat:blocking_alarms()}
    end.

-spec last_error() -> error() | none.
last_error() ->
    try
        ets:lookup_element(?MODULE, error, 2)
    catch
        error:badarg -> none
    end.

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #state{}}.
init([]) ->
    process_flag(trap_exit, true),
    ?MODULE = ets:new(?MODULE, [named_table, protected]),
    %% Before the node accepts clients.
    _ = try
            rabbit_hot_backup_standby_state:is_standby()
                andalso rabbit_hot_backup_standby_activity:observe()
        catch
            _:_ -> false
        end,
    self() ! look,
    {ok, #state{not_before = rabbit_hot_backup_time:now_ms()}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {noreply, #state{}}.
handle_call(_, _, State) ->
    {noreply, State}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info(look, State) ->
    IsBooted = rabbit_hot_backup_compat:is_booted(),
    Next = case IsBooted of
               true -> run(renew_leases(look(State)));
               false -> State
           end,
    Pause = case IsBooted andalso lists:member(Next#state.phase, [none, promoted]) of
                true -> ?IDLE;
                false -> ?LOOK
            end,
    _ = erlang:send_after(Pause, self(), look),
    {noreply, Next};
handle_info(_, #state{program = undefined} = State) ->
    {noreply, State};
handle_info(Message, #state{program = Program} = State) ->
    {noreply, case rabbit_hot_backup_program:received(Message, Program) of
                  {printed, Object, Next} -> printed(Object, State#state{program = Next});
                  {more, Next} -> State#state{program = Next};
                  {exited, Code} -> exited(Code, look(State));
                  {broken, Error} ->
                      ok = rabbit_hot_backup_program:kill(Program),
                      failed(Error, State);
                  ignored -> State
              end}.

-spec terminate(term(), #state{}) -> ok.
%% The counters end with the node. rabbit_hot_backup_programs ends the program.
terminate(_, #state{phase = Phase}) ->
    ok = watch_clients(Phase),
    _ = [rabbit_hot_backup_standby_activity:forget_probes() || Phase =:= following],
    ok.

-spec look(#state{}) -> #state{}.
look(#state{phase = Before} = State) ->
    Summary = rabbit_hot_backup_standby_state:summary(),
    Phase = case Summary of
                #{state := Known} -> Known;
                none -> none
            end,
    ok = watch_clients(Phase),
    case Phase of
        Before ->
            State;
        _ ->
            ok = log_change(Before, Summary),
            ok = rabbit_hot_backup_standby_state:seal(),
            _ = [rabbit_hot_backup_queue_watch:stop() || Phase =:= none],
            true = ets:delete(?MODULE, error),
            State#state{phase = Phase, backoff = ?FIRST_BACKOFF,
                        not_before = rabbit_hot_backup_time:now_ms()}
    end.

-spec watch_clients(rabbit_hot_backup_standby_state:phase() | none) -> ok.
watch_clients(Phase) when Phase =:= following; Phase =:= stopped ->
    ok = rabbit_hot_backup_standby_activity:observe(),
    rabbit_hot_backup_standby_activity:save();
watch_clients(promoted) ->
    rabbit_hot_backup_standby_activity:unwatch();
watch_clients(_) ->
    ok.

-spec renew_leases(#state{}) -> #state{}.
renew_leases(#state{phase = Phase, renewal = {Running, Last}} = State)
  when Phase =:= following; Phase =:= stopped ->
    Now = os:system_time(millisecond),
    case is_pid(Running) andalso is_process_alive(Running) of
        true ->
            State;
        false ->
            Renewer = spawn_link(rabbit_hot_backup_consumer_compat, renew_leases, [Last, Now]),
            State#state{renewal = {Renewer, Now}}
    end;
renew_leases(State) ->
    State.

-spec log_change(Before :: rabbit_hot_backup_standby_state:phase() | none,
                 rabbit_hot_backup_standby_state:summary() | none) -> ok.
log_change(_, #{state := following, source := Source}) ->
    rabbit_hot_backup_compat:log(info,
                                 "this broker is a standby of ~ts; its backup schedule is off",
                                 [Source]);
log_change(_, #{state := stopped, reason := Reason}) ->
    rabbit_hot_backup_compat:log(error,
                                 "the standby has stopped following: ~ts. Promote it, or run "
                                 "`rabbitmq-hot-backup standby resume`.", [Reason]);
log_change(Before, #{state := promoted}) when Before =/= none ->
    rabbit_hot_backup_compat:log(info, "the standby was promoted", []);
log_change(_, _) ->
    ok.

-spec run(#state{}) -> #state{}.
run(#state{program = undefined, phase = Phase, not_before = NotBefore} = State)
  when Phase =:= waiting; Phase =:= following ->
    case rabbit_hot_backup_time:now_ms() >= NotBefore
        andalso rabbit_hot_backup_settings:standby() of
        {ok, Options} ->
            Own = [["--own-repository=", Location]
                   || Location <- [rabbit_hot_backup_settings:repository(),
                                   rabbit_hot_backup_settings:copy_to()],
                      Location =/= none],
            case rabbit_hot_backup_program:start(
                   ["standby", ["--into=", atom_to_binary(node())] | Options ++ Own]) of
                {ok, Program} -> State#state{program = Program, exit_error = undefined};
                {error, Error} -> failed(Error, State)
            end;
        {invalid, Name, Must} ->
            failed(rabbit_hot_backup_protocol:error(
                     usage, "~ts in this node's configuration must be ~ts", [Name, Must],
                     "Correct it, and restart the node."), State);
        _ ->
            State
    end;
run(State) ->
    State.

-spec printed(rabbit_hot_backup_program:object(), #state{}) -> #state{}.
printed(#{<<"message_type">> := Type}, State) when Type =:= <<"round">>; Type =:= <<"recovered">> ->
    _ = [rabbit_hot_backup_compat:log(info, "the standby's follower is running again", [])
         || [_] <- [ets:take(?MODULE, error)]],
    State#state{backoff = ?FIRST_BACKOFF};
printed(#{<<"message_type">> := <<"retry">>, <<"waiting">> := true}, State) ->
    true = ets:delete(?MODULE, error),
    State;
printed(#{<<"message_type">> := <<"retry">>, <<"message">> := _} = Object, State) ->
    ok = report(rabbit_hot_backup_program:error_of(Object#{<<"exit_code">> => 1})),
    State;
printed(#{<<"message_type">> := <<"error">>} = Object, State) ->
    State#state{exit_error = rabbit_hot_backup_program:error_of(Object)};
printed(_, State) ->
    State.

-spec exited(Code :: non_neg_integer(), #state{}) -> #state{}.
%% A stop is logged as a change of the state. 130: the program was interrupted.
exited(Code, #state{phase = Phase} = State)
  when Phase =/= waiting, Phase =/= following; Code =:= 0; Code =:= 130 ->
    State#state{program = undefined};
exited(Code, #state{exit_error = undefined} = State) ->
    failed(rabbit_hot_backup_program:exited(Code), State);
exited(_, #state{exit_error = Error} = State) ->
    failed(Error, State).

-spec failed(error(), #state{}) -> #state{}.
failed(Error, #state{backoff = Backoff} = State) ->
    ok = report(Error),
    State#state{program = undefined, not_before = rabbit_hot_backup_time:now_ms() + Backoff,
                backoff = min(2 * Backoff, ?LAST_BACKOFF)}.

-spec report(error()) -> ok.
%% Logs an error unless it repeats the last one.
report(Error) ->
    _ = [rabbit_hot_backup_compat:log(error, "the standby's follower failed and will retry: ~ts",
                                      [rabbit_hot_backup_protocol:format_error(Error)])
         || Error =/= last_error()],
    true = ets:insert(?MODULE, {error, Error}),
    ok.
