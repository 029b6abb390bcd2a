%% One conversation with an engine: docs/internals/protocol.md from the plugin's side.
%%
%% What the engine sends arrives at the holder, which hands it on. The session is always ready to
%% hear: the writer sends for it, and workers do what takes long. Requests of the engine are taken one
%% after the other and answered in that order. A stream flows as fast as the engine acknowledges it.
%% One clock (patience/1) ends the session when it is the engine's turn and the engine is silent.
%%
%% The session knows nothing of backups. The module that answers the engine does, and the supervisor
%% passes it in: its callbacks are below.
%%
%% When a session ends, its program and the run that feeds its stream end with it. Who keeps a job or
%% a checkpoint for the engine watches the session. The exit reason is `{shutdown, Error}`, with the
%% error that the job's history shows.
-module(rabbit_hot_backup_session).

-behaviour(gen_server).

%% For an engine that attaches from outside.
-export([attach/1]).

%% For the rest of the plugin.
-export([start_link/2, request/4, cancel/2]).

-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-export_type([options/0, context/0, plan/0, read/0]).

-type options() :: #{target := rabbit_hot_backup_carrier:target(),
                     manager => pid()}.
%% The manager hears `{session_up, Session, Info}` after the hellos, and
%% `{session_ends, Session, Reason}`: a monitor may come too late for the reason. The session ends
%% with its manager.

-type held() :: #{job := term(), part := term(), checkpoint := term()}.
%% What the engine holds, `undefined` where it holds none. The session only looks at whether there is
%% a job or a checkpoint: the engine may be silent for longer or shorter then.

-type context() :: #{session := pid(), holder := pid(),
                     job := term(), part := term(), checkpoint := term()}.
%% The engine that asks, and what it holds.

-type read() :: fun((rabbit_hot_backup_stream:hand_over()) -> ok | {error, term()}).
%% Reads a source from its beginning to its end, in a process of its own.

-type plan() :: {now, rabbit_hot_backup_requests:answer()}
              | {later, fun(() -> rabbit_hot_backup_requests:answer())}
              | {stream, rabbit_hot_backup_protocol:stream_id(), read()}
              | {end_checkpoint, fun(() -> rabbit_hot_backup_requests:answer())}.
%% `later`: a worker finds the answer, because that may take a while.

%% What is said of the node in the hello. It may take a while.
-callback info() -> rabbit_hot_backup_protocol:details().

%% What is to be done for a request.
-callback plan(atom() | {unknown, binary()}, rabbit_hot_backup_protocol:details(), context()) ->
    plan().

%% The request has failed, or was given up.
-callback not_done(atom() | {unknown, binary()}, context()) -> ok.

%% The engine has told how far it is.
-callback progressed(rabbit_hot_backup_protocol:details(), context()) -> ok.

%% The error that the engine gets when a source could not be read.
-callback unreadable(Reason :: term()) -> rabbit_hot_backup_protocol:error().

%% Each side gives the other this long for its hello.
-define(GREETING, 10000).
%% An engine of another release may read our hello before the connection is closed.
-define(PARTING, 2000).
%% A program that is idle is asked this often whether it lives, and may take that long to answer.
-define(PING_EVERY, 10000).
-define(PING_ANSWER, 30000).
%% An engine that works for a job may be deep in a sync of its disk; it reports progress now and
%% then.
-define(JOB_SILENCE, 10 * 60 * 1000).
%% Messages that have arrived and are not looked at. An engine acknowledges what it got, at the
%% most.
-define(MOST_UNREAD, 1000).

%% A process that works for the session: the run that feeds the stream, for one.
-record(run, {pid :: pid(), monitor :: reference()}).

-type phase() ::
        greeting
      | {greeted, #run{}, rabbit_hot_backup_protocol:version(),
         rabbit_hot_backup_protocol:details()}
      | open
      | {parting, rabbit_hot_backup_protocol:error()}.
%% `greeted`: the engine has said hello; the process finds out what there is to say of the node.

-record(state, {operations :: module(),
                carrier :: rabbit_hot_backup_carrier:carrier(),
                holder :: pid(),
                writer :: rabbit_hot_backup_writer:writer(),
                manager :: {pid(), reference()} | undefined,
                phase = greeting :: phase(),
                %% Requests of the engine.
                requests = rabbit_hot_backup_requests:new() ::
                    rabbit_hot_backup_requests:requests(),
                %% Requests of ours.
                last_id = 0 :: rabbit_hot_backup_protocol:id(),
                asked = #{} :: #{rabbit_hot_backup_protocol:id() =>
                                     {Operation :: atom(), gen_server:from() | nobody,
                                      Timer :: reference()}},
                held = #{job => undefined, part => undefined, checkpoint => undefined} :: held(),
                stream :: rabbit_hot_backup_stream:stream() | undefined,
                run :: #run{} | undefined,
                clock = rabbit_hot_backup_clock:new() :: rabbit_hot_backup_clock:clock()}).

%% ------------------------------------------------------------------

-spec attach(pid()) -> {ok, pid()} | {error, rabbit_hot_backup_protocol:error()}.
%% Called by RPC from an engine that has connected as a hidden node. The pid is its own; the answer
%% is the session's holder, which it is to talk to.
attach(Pid) when is_pid(Pid) ->
    try rabbit_hot_backup_child_sup:start_child(rabbit_hot_backup_session_sup,
                                                 [#{target => {distribution, Pid}}]) of
        {ok, Session} -> {ok, gen_server:call(Session, holder, infinity)};
        {error, Error} -> {error, Error}
    catch
        exit:{Reason, _} when Reason =:= noproc; Reason =:= shutdown ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "the plugin rabbitmq_hot_backup is not running on ~ts", [node()],
                      "Run `rabbitmq-plugins enable rabbitmq_hot_backup`.")}
    end.

-spec start_link(Operations :: module(), options()) -> {ok, pid()} | ignore | {error, term()}.
start_link(Operations, Options) ->
    gen_server:start_link(?MODULE, {Operations, Options}, []).

-spec request(pid(), atom(), rabbit_hot_backup_protocol:details(), pos_integer()) ->
          {ok, rabbit_hot_backup_protocol:details()} | {error, rabbit_hot_backup_protocol:error()}.
%% Asks the engine and waits for its answer. An engine that does not answer in time loses its
%% session.
request(Session, Operation, Arguments, Milliseconds) ->
    try
        gen_server:call(Session, {request, Operation, Arguments, Milliseconds}, infinity)
    catch
        exit:{{shutdown, #{code := _} = Error}, _} -> {error, Error};
        exit:{_, _} -> {error, rabbit_hot_backup_protocol:error(failed, "the session has ended")}
    end.

-spec cancel(pid(), Job :: pos_integer()) -> ok.
%% Asks the engine to give up a job.
cancel(Session, Job) ->
    gen_server:cast(Session, {cancel, Job}).

%% ------------------------------------------------------------------

-spec init({module(), options()}) ->
          {ok, #state{}} | {stop, {shutdown, rabbit_hot_backup_protocol:error()}}.
init({Operations, #{target := Target} = Options}) ->
    process_flag(trap_exit, true),
    case rabbit_hot_backup_holder:start_link(Target) of
        {ok, Holder, Carrier} ->
            Manager = case Options of
                          #{manager := Pid} -> {Pid, erlang:monitor(process, Pid)};
                          _ -> undefined
                      end,
            {ok, watch(#state{operations = Operations, carrier = Carrier, holder = Holder,
                              writer = rabbit_hot_backup_writer:start_link(Carrier),
                              manager = Manager})};
        {error, Error} ->
            {stop, {shutdown, Error}}
    end.

-spec handle_call(term(), gen_server:from(), #state{}) ->
          {noreply, #state{}} | {reply, term(), #state{}} | {stop, term(), #state{}}.
handle_call({request, Operation, Arguments, Milliseconds}, From, #state{phase = open} = State) ->
    noreply(fun() -> ask(Operation, Arguments, Milliseconds, From, State) end, State);
handle_call({request, _, _, _}, _, State) ->
    {reply, {error, rabbit_hot_backup_protocol:error(failed, "the backup process is not ready yet")},
     State};
handle_call({hand_over, Run, What}, From, #state{run = #run{pid = Run}} = State) ->
    noreply(fun() -> feed(What, From, State) end, State);
handle_call({hand_over, _, _}, _, State) ->
    {reply, {error, ended}, State};
handle_call(holder, _, #state{holder = Holder} = State) ->
    {reply, Holder, State}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}} | {stop, term(), #state{}}.
handle_cast({cancel, Job}, State) ->
    noreply(fun() -> send({notice, cancel, #{job => Job}}, State) end, State).

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, term(), #state{}}.
handle_info({carried, Message}, State) ->
    noreply(fun() -> hear(Message, State) end, State);
handle_info({timeout, Timer, What}, State) when is_reference(Timer) ->
    noreply(fun() -> timeout(What, Timer, State) end, State);
handle_info({'DOWN', Monitor, process, _, _}, #state{manager = {_, Monitor}} = State) ->
    {stop, shutdown, State};
handle_info({'DOWN', Monitor, process, _, Reason},
            #state{phase = {greeted, #run{monitor = Monitor}, _, _}} = State) ->
    noreply(fun() -> greet(Reason, State) end, State);
handle_info({'DOWN', Monitor, process, _, Reason}, #state{run = #run{monitor = Monitor}} = State) ->
    noreply(fun() -> ran(Reason, State) end, State);
handle_info({'DOWN', Monitor, process, _, Reason}, #state{requests = Requests} = State) ->
    case rabbit_hot_backup_requests:finished(Monitor, Reason, Requests) of
        {Request, Answer, Others} ->
            noreply(fun() -> work(answer(Request, Answer, State#state{requests = Others})) end,
                    State);
        unknown ->
            {noreply, State}
    end;
handle_info({'EXIT', Holder, Reason}, #state{holder = Holder} = State) ->
    Error = rabbit_hot_backup_protocol:error(
              failed, "the connection to the backup process was lost: ~ts",
              [rabbit_hot_backup_reason:describe(Reason)]),
    {stop, {shutdown, Error}, State};
handle_info({'EXIT', Pid, Reason}, State) when is_pid(Pid) ->
    %% The writer; gen_server looks after the supervisor.
    {stop, Reason, State};
handle_info(_, State) ->
    {noreply, State}.

-spec terminate(term(), #state{}) -> ok.
%% A program that misbehaved is killed. One that may go gets time to clean up.
terminate(Reason, #state{carrier = Carrier} = State) ->
    ok = tell_manager({session_ends, self(), Reason}, State),
    _ = stop_run(State),
    _ = [exit(Pid, kill) || {greeted, #run{pid = Pid}, _, _} <- [State#state.phase]],
    ok = rabbit_hot_backup_requests:stop(State#state.requests),
    How = case Reason of
              {shutdown, #{code := _}} -> kill;
              _ -> leave
          end,
    rabbit_hot_backup_carrier:close(Carrier, How).

-spec noreply(fun(() -> #state{}), #state{}) -> {noreply, #state{}} | {stop, term(), #state{}}.
%% Every step of the session goes through here: whatever finds that the session cannot go on
%% throws its error.
noreply(Step, State) ->
    try
        {noreply, watch(Step())}
    catch
        throw:{end_session, #{code := _} = Error} -> {stop, {shutdown, Error}, State}
    end.

-spec end_session(rabbit_hot_backup_protocol:error()) -> no_return().
end_session(Error) ->
    throw({end_session, Error}).

-spec end_session(rabbit_hot_backup_protocol:error_code(), io:format(), [term()]) -> no_return().
end_session(Code, Format, Arguments) ->
    end_session(rabbit_hot_backup_protocol:error(Code, Format, Arguments)).

-spec send(rabbit_hot_backup_protocol:message(), #state{}) -> #state{}.
send(Message, #state{writer = Writer} = State) ->
    case rabbit_hot_backup_writer:send(Writer, Message) of
        ok -> State;
        {error, flooded} ->
            end_session(failed, "the backup process sends requests but does not read the replies", [])
    end.

-spec timeout(term(), reference(), #state{}) -> #state{}.
timeout(clock, Timer, #state{clock = Clock} = State) ->
    case rabbit_hot_backup_clock:ring(Timer, Clock) of
        {ok, Going} -> State#state{clock = Going};
        {silent, Mode, Limit, Stopped} -> silent(Mode, Limit, State#state{clock = Stopped})
    end;
timeout(request, Timer, #state{requests = Requests} = State) ->
    case rabbit_hot_backup_requests:expired(Timer, Requests) of
        {Request, Others} -> work(not_done(Request, State#state{requests = Others}));
        unknown -> State
    end;
timeout({asked, Id}, Timer, State) ->
    unanswered(Id, Timer, State).

%% ------------------------------------------------------------------
%% Hearing

-spec hear(term(), #state{}) -> #state{}.
hear(Received, #state{carrier = Carrier} = State) ->
    case rabbit_hot_backup_carrier:received(Received, Carrier) of
        {messages, Messages, Next} ->
            not_flooded(),
            lists:foldl(fun message/2, State#state{carrier = Next}, Messages);
        {closed, Error} ->
            case State#state.phase of
                {parting, Reason} -> end_session(Reason);
                _ -> end_session(Error)
            end;
        {broken, Error} ->
            end_session(Error);
        ignored ->
            State
    end.

-spec not_flooded() -> ok.
%% What comes from elsewhere may queue up here too and is no fault of the engine. The holder does
%% nothing but hand on, so what the engine sends too much is here and not there.
not_flooded() ->
    {message_queue_len, Length} = process_info(self(), message_queue_len),
    case Length > ?MOST_UNREAD andalso unread() > ?MOST_UNREAD of
        true -> end_session(failed, "the backup process sends data faster than the plugin can read it", []);
        false -> ok
    end.

-spec unread() -> non_neg_integer().
unread() ->
    {messages, Messages} = process_info(self(), messages),
    length([carried || {carried, _} <- Messages]).

-spec message(rabbit_hot_backup_protocol:incoming(), #state{}) -> #state{}.
message({hello, Version, Info}, #state{phase = greeting, operations = Operations} = State) ->
    {Pid, Monitor} = spawn_monitor(fun() -> exit({info, Operations:info()}) end),
    State#state{phase = {greeted, #run{pid = Pid, monitor = Monitor}, Version, Info}};
message(_, #state{phase = {parting, _}} = State) ->
    State;
message(Message, #state{phase = Phase}) when Phase =/= open; element(1, Message) =:= hello ->
    end_session(failed, "the backup process sent an unexpected ~ts message",
                [element(1, Message)]);
message({ack, Stream, Sequence}, State) ->
    acknowledged(Stream, Sequence, State);
message({request, Id, Milliseconds, Operation, Arguments}, State) ->
    case rabbit_hot_backup_requests:take(Id, Milliseconds, Operation, Arguments,
                                         State#state.requests) of
        {ok, Requests} -> work(alive(State#state{requests = Requests}));
        {error, Error} -> end_session(Error)
    end;
message({reply, Id, Outcome, Details}, State) ->
    answered(Id, Outcome, Details, alive(State));
message({notice, progress, Details}, #state{operations = Operations} = State) ->
    ok = Operations:progressed(Details, context(State)),
    alive(State);
message({notice, _, _}, State) ->
    alive(State).

-spec greet({info, rabbit_hot_backup_protocol:details()} | term(), #state{}) -> #state{}.
greet({info, Ours}, #state{phase = {greeted, _, Version, Theirs}} = State) ->
    Greeted = send({hello, rabbit_hot_backup_release:numbers(), Ours}, State),
    case rabbit_hot_backup_protocol:check_release(Version, Theirs) of
        ok ->
            tell_manager({session_up, self(), Theirs}, State),
            heard(Greeted#state{phase = open});
        {error, Error} ->
            Greeted#state{phase = {parting, Error}}
    end;
greet(Reason, _) ->
    end_session(failed, "the plugin could not describe its node: ~ts",
                [rabbit_hot_backup_reason:describe(Reason)]).

-spec tell_manager({session_up | session_ends, pid(), term()}, #state{}) -> ok.
tell_manager(Message, #state{manager = {Manager, _}}) ->
    Manager ! Message,
    ok;
tell_manager(_, #state{manager = undefined}) ->
    ok.

%% ------------------------------------------------------------------
%% Requests of ours

-spec ask(atom(), rabbit_hot_backup_protocol:details(), pos_integer(),
          gen_server:from() | nobody, #state{}) -> #state{}.
ask(Operation, Arguments, Milliseconds, From, #state{last_id = Last, asked = Asked} = State) ->
    Id = Last + 1,
    Timer = erlang:start_timer(Milliseconds, self(), {asked, Id}),
    send({request, Id, Milliseconds, Operation, Arguments},
         State#state{last_id = Id, asked = Asked#{Id => {Operation, From, Timer}}}).

-spec answered(rabbit_hot_backup_protocol:id(), ok | error, map(), #state{}) -> #state{}.
%% An answer that came too late finds nobody.
answered(Id, Outcome, Details, #state{asked = Asked} = State) ->
    case maps:take(Id, Asked) of
        {{_, From, Timer}, Others} ->
            _ = erlang:cancel_timer(Timer),
            tell(From, {Outcome, Details}),
            State#state{asked = Others};
        error ->
            State
    end.

-spec unanswered(rabbit_hot_backup_protocol:id(), reference(), #state{}) -> #state{}.
%% While a job runs the engine may be busy; whether it still gets on is for patience/1 to judge.
unanswered(Id, Timer, #state{asked = Asked, held = #{job := Job}} = State) ->
    case Asked of
        #{Id := {Operation, From, Timer}} ->
            Error = rabbit_hot_backup_protocol:error(
                      stalled, "the backup process did not reply to a ~ts request in time", [Operation],
                      "Check the process and the repository's disk."),
            tell(From, {error, Error}),
            case Job of
                undefined -> end_session(Error);
                _ -> State#state{asked = maps:remove(Id, Asked)}
            end;
        _ ->
            State
    end.

-spec tell(gen_server:from() | nobody, term()) -> ok.
tell(nobody, _) -> ok;
tell(From, Answer) -> gen_server:reply(From, Answer).

%% ------------------------------------------------------------------
%% Requests of the engine

-spec work(#state{}) -> #state{}.
%% The next request, if none is in hand.
work(#state{requests = Requests} = State) ->
    case rabbit_hot_backup_requests:next(Requests) of
        {none, Others} -> State#state{requests = Others};
        {Request, Others} -> work(operate(Request, State#state{requests = Others}))
    end.

-spec operate(rabbit_hot_backup_requests:request(), #state{}) -> #state{}.
operate(#{operation := Operation, arguments := Arguments} = Request,
        #state{operations = Operations} = State) ->
    case Operations:plan(Operation, Arguments, context(State)) of
        {later, Fun} -> start_work(Fun, Request, State);
        {now, Answer} -> answer(Request, Answer, State);
        {stream, Stream, Read} -> start_stream(Stream, Read, Request, State);
        {end_checkpoint, Fun} ->
            Error = rabbit_hot_backup_protocol:error(
                      cancelled, "the checkpoint was ended before the stream was complete"),
            start_work(Fun, Request, end_stream(Error, State))
    end.

-spec context(#state{}) -> context().
context(#state{holder = Holder, held = Held}) ->
    Held#{session => self(), holder => Holder}.

-spec start_work(fun(() -> rabbit_hot_backup_requests:answer()),
                 rabbit_hot_backup_requests:request(), #state{}) -> #state{}.
start_work(Fun, Request, #state{requests = Requests} = State) ->
    State#state{requests = rabbit_hot_backup_requests:start(Fun, Request, Requests)}.

-spec answer(rabbit_hot_backup_requests:request(), rabbit_hot_backup_requests:answer(),
             #state{}) -> #state{}.
answer(#{id := Id}, {ok, Result, Changes}, #state{held = Held} = State) ->
    send({reply, Id, ok, Result}, heard(State#state{held = maps:merge(Held, Changes)}));
answer(#{id := Id} = Request, {error, Error}, State) ->
    send({reply, Id, error, Error}, not_done(Request, State)).

-spec not_done(rabbit_hot_backup_requests:request(), #state{}) -> #state{}.
not_done(#{operation := Operation}, #state{operations = Operations} = State) ->
    ok = Operations:not_done(Operation, context(State)),
    heard(State).

%% ------------------------------------------------------------------
%% The stream

-spec start_stream(rabbit_hot_backup_protocol:stream_id(), read(),
                   rabbit_hot_backup_requests:request(), #state{}) -> #state{}.
start_stream(Id, Read, Request, #state{stream = Stream} = State) ->
    case Stream =:= undefined orelse rabbit_hot_backup_stream:is_ended(Stream) of
        true ->
            start_run(Id, Read, answer(Request, {ok, #{}, #{}}, stop_run(State)));
        false ->
            answer(Request, {error, rabbit_hot_backup_protocol:error(
                                      busy, "a stream of this session is still in progress")}, State)
    end.

-spec start_run(rabbit_hot_backup_protocol:stream_id(), read(), #state{}) -> #state{}.
start_run(Id, Read, State) ->
    Session = self(),
    {Pid, Monitor} = spawn_monitor(fun() -> exit({read, Read(hand_over(self(), Session))}) end),
    State#state{stream = rabbit_hot_backup_stream:new(Id),
                run = #run{pid = Pid, monitor = Monitor}}.

-spec hand_over(Run :: pid(), Session :: pid()) -> rabbit_hot_backup_stream:hand_over().
%% A source is read as fast as the engine acknowledges: the call returns when the payload has left.
%% It always returns, with an error once the session is gone. Another process may call for the run.
hand_over(Run, Session) ->
    fun(What) ->
            try
                gen_server:call(Session, {hand_over, Run, What}, infinity)
            catch
                exit:_ -> {error, session_ended}
            end
    end.

-spec feed(rabbit_hot_backup_stream:delivery(), gen_server:from(), #state{}) -> #state{}.
feed({payload, Payload, Items}, From, #state{stream = Stream} = State) ->
    flow(State#state{stream = rabbit_hot_backup_stream:add(Payload, Items, From, Stream)});
feed(complete, From, #state{stream = Stream} = State) ->
    tell(From, ok),
    complete(flow(State#state{stream = rabbit_hot_backup_stream:finish(Stream)})).

-spec flow(#state{}) -> #state{}.
%% Sends what the window allows; whose payload has left may bring the next one.
flow(#state{stream = Stream} = State) ->
    {Messages, Left, Flushed} = rabbit_hot_backup_stream:flush(Stream),
    Sent = lists:foldl(fun send/2, State#state{stream = Flushed}, Messages),
    lists:foreach(fun(From) -> tell(From, ok) end, Left),
    Sent.

-spec acknowledged(rabbit_hot_backup_protocol:stream_id(), rabbit_hot_backup_protocol:sequence(),
                   #state{}) -> #state{}.
%% An acknowledgement of a stream that is over means nothing any more.
acknowledged(Id, Sequence, #state{stream = Stream} = State) when Stream =/= undefined ->
    case rabbit_hot_backup_stream:id(Stream) of
        Id ->
            Before = rabbit_hot_backup_stream:outstanding(Stream),
            case rabbit_hot_backup_stream:acknowledge(Sequence, Stream) of
                {ok, Acknowledged} ->
                    Flowing = flow(State#state{stream = Acknowledged}),
                    case rabbit_hot_backup_stream:outstanding(Acknowledged) < Before of
                        true -> heard(complete(Flowing));
                        false -> Flowing
                    end;
                {error, Error} ->
                    end_session(Error)
            end;
        _ ->
            State
    end;
acknowledged(_, _, State) ->
    State.

-spec complete(#state{}) -> #state{}.
complete(#state{stream = Stream} = State) ->
    case rabbit_hot_backup_stream:is_complete(Stream) of
        true -> State#state{stream = undefined};
        false -> State
    end.

-spec ran(term(), #state{}) -> #state{}.
%% The run's process is over. When it gave everything, the last delivery says so: it comes from
%% another process and need not be here yet, so the run stays known by its pid.
ran({read, ok}, State) ->
    State;
ran(Ended, #state{operations = Operations} = State) ->
    Reason = case Ended of
                 {read, {error, Told}} -> Told;
                 _ -> Ended
             end,
    end_stream(Operations:unreadable(Reason), State#state{run = undefined}).

-spec end_stream(rabbit_hot_backup_protocol:error(), #state{}) -> #state{}.
%% Tells the engine, unless it has got everything.
end_stream(Error, #state{stream = Stream} = State) when Stream =/= undefined ->
    Stopped = stop_run(State),
    case rabbit_hot_backup_stream:is_ended(Stream) of
        true -> Stopped;
        false -> send({stream_abort, rabbit_hot_backup_stream:id(Stream), Error}, Stopped)
    end;
end_stream(_, State) ->
    stop_run(State).

-spec stop_run(#state{}) -> #state{}.
%% The process that the run has in a call of ours gets an answer, which makes it give up.
stop_run(#state{stream = Stream, run = Run} = State) ->
    case Run of
        #run{pid = Pid, monitor = Monitor} ->
            erlang:demonitor(Monitor, [flush]),
            exit(Pid, kill);
        undefined -> true
    end,
    _ = [tell(From, {error, ended})
         || Stream =/= undefined, From <- rabbit_hot_backup_stream:waiting(Stream)],
    State#state{stream = undefined, run = undefined}.

%% ------------------------------------------------------------------
%% The clock

-spec watch(#state{}) -> #state{}.
watch(#state{clock = Clock} = State) ->
    {Mode, Limit} = patience(State),
    State#state{clock = rabbit_hot_backup_clock:set(Mode, Limit, Clock)}.

-spec patience(#state{}) -> {Mode :: atom(), rabbit_hot_backup_clock:limit()}.
%% What the engine may be silent about now, and how long. It is its turn whenever we do nothing
%% that it waits for.
patience(#state{phase = greeting}) -> {greeting, ?GREETING};
patience(#state{phase = {greeted, _, _, _}}) -> {greeted, ?GREETING};
patience(#state{phase = {parting, _}}) -> {parting, ?PARTING};
patience(#state{requests = Requests} = State) ->
    case rabbit_hot_backup_requests:is_busy(Requests) of
        true -> {working, infinity};
        false -> patience_with(State)
    end.

-spec patience_with(#state{}) -> {Mode :: atom(), rabbit_hot_backup_clock:limit()}.
patience_with(#state{stream = Stream, run = Run}) when Stream =/= undefined ->
    case rabbit_hot_backup_stream:outstanding(Stream) of
        0 when Run =/= undefined -> {working, infinity};
        _ -> {streaming, rabbit_hot_backup_settings:stall_timeout()}
    end;
patience_with(#state{held = #{checkpoint := Checkpoint}}) when Checkpoint =/= undefined ->
    {holding, rabbit_hot_backup_settings:stall_timeout()};
patience_with(#state{held = #{job := Job}}) when Job =/= undefined -> {job, ?JOB_SILENCE};
patience_with(#state{asked = Asked}) when map_size(Asked) > 0 -> {asking, infinity};
patience_with(#state{manager = undefined}) -> {attached, infinity};
patience_with(_) -> {idle, ?PING_EVERY}.

-spec heard(#state{}) -> #state{}.
heard(#state{clock = Clock} = State) ->
    State#state{clock = rabbit_hot_backup_clock:heard(Clock)}.

-spec alive(#state{}) -> #state{}.
%% The engine has sent something. While data is on its way only acknowledgements count.
alive(#state{clock = Clock} = State) ->
    case rabbit_hot_backup_clock:mode(Clock) of
        streaming -> State;
        _ -> heard(State)
    end.

-spec silent(atom(), pos_integer(), #state{}) -> #state{}.
silent(idle, _, State) ->
    ask(ping, #{}, ?PING_ANSWER, nobody, State);
silent(parting, _, #state{phase = {parting, Error}}) ->
    end_session(Error);
silent(greeting, Milliseconds, _) ->
    end_session(rabbit_hot_backup_protocol:error(
                  failed, "the backup process did not complete the handshake within ~b s",
                  [Milliseconds div 1000],
                  "Check that the setting `executable` of rabbitmq_hot_backup names the program "
                  "rabbitmq-hot-backup."));
silent(greeted, Milliseconds, _) ->
    end_session(rabbit_hot_backup_protocol:error(
                  failed, "the plugin could not describe its node within ~b s",
                  [Milliseconds div 1000],
                  "Check that RabbitMQ's metadata store is responding on this node."));
silent(streaming, Milliseconds, _) ->
    stalled("nothing was acknowledged for ~b s", Milliseconds);
silent(_, Milliseconds, _) ->
    stalled("the backup process has not responded for ~b s", Milliseconds).

-spec stalled(string(), pos_integer()) -> no_return().
stalled(Format, Milliseconds) ->
    end_session(rabbit_hot_backup_protocol:error(
                  stalled, Format, [Milliseconds div 1000],
                  "Check the process and the repository's disk.")).
