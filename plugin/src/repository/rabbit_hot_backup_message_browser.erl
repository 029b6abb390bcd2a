%% Message browser: reads pages of the queues of backups.
%%
%% The caller reads a page with one run of `messages --page`, which leaves nothing behind. This
%% server is for the queues for which that does not suffice: those that need a booted broker, or
%% take long to open. It keeps one `messages --serve`, which stops after some idle minutes or when
%% another backup needs it. That is not a job and holds no lock, so no backup waits for it.
-module(rabbit_hot_backup_message_browser).

-behaviour(gen_server).

-export([start_link/0, look/2, close/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-export_type([question/0, answer/0]).

-type question() :: #{queue := binary(), from => pos_integer(), count => pos_integer(),
                      atom() => term()}.
%% `queue` is `VHOST/NAME`. The other keys are those of the message filter.

-type answer() :: {ok, Page :: rabbit_hot_backup_program:object()} | later
                | {error, rabbit_hot_backup_protocol:error()}.
%% `later`: the page is not ready yet; repeat the same request to get it.

-type place() :: {Repository :: binary(), Backup :: binary()}.
-type wish() :: {place(), question()}.

%% In milliseconds: how long a request waits for its page; the reader's idle timeout; how long after
%% its last request a busy reader is safe from preemption by another backup; and its shutdown
%% timeout.
-define(WAIT, 3000).
-define(IDLE, 5 * 60000).
-define(TURN, 10000).
-define(CLEAN_UP, 10000).
%% How long a single run may take, of which a search takes up to ten seconds.
-define(SINGLE_RUN, 20000).

-record(reader, {program :: rabbit_hot_backup_program:program(),
                  place :: place(),
                  asked = none :: question() | none,
                  %% The idle timer, restarted by each request.
                  idle :: reference(),
                  %% The queues requested from this reader.
                  queues = [] :: ordsets:ordset(binary())}).

-record(state, {reader = none :: #reader{} | none,
                waiting = [] :: [{Timer :: reference(), gen_server:from(), wish()}],
                %% The last answer that arrived while no request was waiting.
                unclaimed = none :: {wish(), answer()} | none}).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec look(Backup :: binary(), question()) -> answer().
look(Backup, #{queue := Queue} = Question) ->
    Place = {rabbit_hot_backup_settings:repository(), Backup},
    Wish = {Place, Question},
    case gen_server:call(?MODULE, {keeps, Place, Queue}, infinity)
         orelse rabbit_hot_backup_read_limiter:pass(fun() -> run_once(Wish) end) of
        {ok, Page} -> {ok, Page};
        {error, Error} -> {error, Error};
        _NeedsServer -> gen_server:call(?MODULE, {look, Wish}, infinity)
    end.

-spec run_once(wish()) -> {ok, rabbit_hot_backup_program:object()} | needs_boot | too_slow
                        | {error, rabbit_hot_backup_protocol:error()}.
run_once({{Repository, Backup}, Question}) ->
    Json = iolist_to_binary(rabbit_hot_backup_compat:encode_json(Question)),
    Arguments = ["messages", Backup, "--repository", Repository, "--page"
                 | rabbit_hot_backup_program:private([Json])],
    case rabbit_hot_backup_program:run_all(Arguments, ?SINGLE_RUN, ?SINGLE_RUN) of
        {ok, Objects} ->
            case [Object || #{<<"message_type">> := <<"page">>} = Object <- Objects] of
                [Page] -> {ok, maps:remove(<<"message_type">>, Page)};
                [] -> needs_boot
            end;
        {error, Error, _} -> {error, Error};
        {late, _} -> too_slow
    end.

-spec close() -> ok.
%% Stops the reader now, which frees its memory and any sandbox.
close() ->
    gen_server:call(?MODULE, close, infinity).

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #state{}}.
init([]) ->
    process_flag(trap_exit, true),
    {ok, #state{}}.

-spec handle_call({keeps, place(), Queue :: binary()} | {look, wish()} | close, gen_server:from(),
                  #state{}) ->
          {reply, boolean() | answer() | ok, #state{}} | {noreply, #state{}}.
handle_call({keeps, Place, Queue}, _, #state{reader = #reader{place = Place} = Reader} = State) ->
    {reply, ordsets:is_element(Queue, Reader#reader.queues), State};
handle_call({keeps, _, _}, _, State) ->
    {reply, false, State};
handle_call({look, Wish}, _, #state{unclaimed = {Wish, Answer}} = State) ->
    {reply, Answer, State#state{unclaimed = none}};
handle_call({look, {Place, _} = Wish}, From, #state{reader = Reader, waiting = Waiting} = State) ->
    Timer = erlang:start_timer(?WAIT, self(), waited),
    {noreply, advance(State#state{reader = used(Place, Reader),
                                  waiting = Waiting ++ [{Timer, From, Wish}]})};
handle_call(close, _, State) ->
    {reply, ok, stop(State)}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({timeout, Timer, waited}, #state{waiting = Waiting} = State) ->
    _ = [gen_server:reply(From, later) || {Its, From, _} <- Waiting, Its =:= Timer],
    {noreply, State#state{waiting = lists:keydelete(Timer, 1, Waiting)}};
handle_info({timeout, Timer, idle}, #state{reader = #reader{idle = Timer}} = State) ->
    {noreply, stop(State#state{unclaimed = none})};
handle_info(Message, #state{reader = #reader{program = Program}} = State) ->
    {noreply, advance(heard(rabbit_hot_backup_program:received(Message, Program), State))};
handle_info(_, State) ->
    {noreply, State}.

-spec terminate(term(), #state{}) -> #state{}.
terminate(_, State) ->
    stop(State).

%% ------------------------------------------------------------------

-spec used(place(), Reader) -> Reader when Reader :: #reader{} | none.
used(Place, #reader{place = Place, idle = Idle} = Reader) ->
    _ = erlang:cancel_timer(Idle),
    Reader#reader{idle = erlang:start_timer(?IDLE, self(), idle)};
used(_, Reader) ->
    Reader.

-spec advance(#state{}) -> #state{}.
%% Takes the next step for the oldest waiting request.
advance(#state{waiting = []} = State) ->
    State;
advance(#state{reader = Reader, waiting = [{_, _, {Place, Question} = Wish} | _]} = State) ->
    case Reader of
        none ->
            advance(start(Wish, State));
        #reader{place = Place, asked = none, program = Program} ->
            ok = rabbit_hot_backup_program:tell(Program, Question),
            Queues = ordsets:add_element(maps:get(queue, Question), Reader#reader.queues),
            State#state{reader = Reader#reader{asked = Question, queues = Queues}};
        #reader{place = Place} ->
            State;
        #reader{asked = Asked, idle = Idle} ->
            case erlang:read_timer(Idle) of
                Left when Asked =/= none, is_integer(Left), ?IDLE - Left < ?TURN -> State;
                _ -> advance(stop(State))
            end
    end.

-spec start(wish(), #state{}) -> #state{}.
start({{Repository, Backup} = Place, _} = Wish, State) ->
    Arguments = ["messages", Backup, "--serve", "--repository", Repository],
    case rabbit_hot_backup_program:start(Arguments) of
        {ok, Program} ->
            State#state{reader = #reader{program = Program, place = Place,
                                           idle = erlang:start_timer(?IDLE, self(), idle)}};
        {error, Error} ->
            reply(Wish, {error, Error}, State)
    end.

-spec stop(#state{}) -> #state{}.
stop(#state{reader = none} = State) ->
    State;
stop(#state{reader = #reader{program = Program}} = State) ->
    ok = rabbit_hot_backup_program:interrupt(Program),
    ok = rabbit_hot_backup_program:leave(Program, ?CLEAN_UP),
    State#state{reader = none}.

-spec heard(tuple() | ignored, #state{}) -> #state{}.
heard({printed, #{<<"message_type">> := Type} = Object, Program}, Before) ->
    State = heard({more, Program}, Before),
    case Type of
        <<"page">> -> answered({ok, maps:remove(<<"message_type">>, Object)}, State);
        <<"refusal">> -> answered({error, rabbit_hot_backup_program:error_of(Object)}, State);
        <<"error">> -> heard({broken, rabbit_hot_backup_program:error_of(Object)}, State);
        _ -> State
    end;
heard({more, Program}, #state{reader = Reader} = State) ->
    State#state{reader = Reader#reader{program = Program}};
heard({broken, Error}, State) ->
    stop(answered({error, Error}, State));
heard({exited, Code}, State) ->
    (answered({error, rabbit_hot_backup_program:exited(Code)}, State))#state{reader = none};
heard(ignored, State) ->
    State.

-spec answered(answer(), #state{}) -> #state{}.
answered(_, #state{reader = #reader{asked = none}} = State) ->
    State;
answered(Answer, #state{reader = #reader{place = Place, asked = Question} = Reader} = State) ->
    reply({Place, Question}, Answer, State#state{reader = Reader#reader{asked = none}}).

-spec reply(wish(), answer(), #state{}) -> #state{}.
reply(Wish, Answer, #state{waiting = Waiting} = State) ->
    case lists:partition(fun({_, _, Its}) -> Its =:= Wish end, Waiting) of
        {[], _} ->
            State#state{unclaimed = {Wish, Answer}};
        {Served, Others} ->
            _ = [gen_server:reply(From, Answer) || {_, From, _} <- Served],
            State#state{waiting = Others}
    end.
