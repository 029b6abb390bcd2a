%% The undo writer: appends what the undo taps send to the spool (docs/internals/protocol.md, "Undo
%% log"). No queue ever waits for it.
%%
%% It syncs only at a shutdown. So files that are freed soon never reach the disk, and the broker's
%% own syncs do not wait for ours.
-module(rabbit_hot_backup_undo_writer).

-behaviour(gen_server).

-export([allow/1, runs/1, rotate/1, begin_closing/0]).
-export([init/1, handle_continue/2, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-type run() :: rabbit_hot_backup_undo_tap:run().

-record(tapped, {run :: run(), inventory :: binary(), has_batches = false :: boolean()}).

-record(state, {sink :: rabbit_hot_backup_undo_sink:sink(),
                %% The number of the current files, and the size of their batches.
                number = 0 :: non_neg_integer(),
                size = 0 :: non_neg_integer(),
                %% Bytes that the spool may still grow by.
                room = 0 :: integer(),
                marks = [] :: iolist(),
                batches = [] :: iolist(),
                pending = 0 :: non_neg_integer(),
                queues = #{} :: #{pid() => #tapped{}},
                %% The discard windows of the queues that the shutdown has stopped.
                windows = [] :: [{rabbit_hot_backup_compat:queue(), Saved :: term()}],
                problem = none :: binary() | none}).

-define(FILES, rabbit_hot_backup_spool_files).
-define(SINK, rabbit_hot_backup_undo_sink).

-define(FILE_SIZE, (16 bsl 20)).
-define(BUFFER_SIZE, (1 bsl 20)).
%% A quarter of the memory below the watermark may wait for the writer, within these bounds.
-define(LEAST_CAPACITY, (8 bsl 20)).
-define(MOST_CAPACITY, (256 bsl 20)).
%% In milliseconds.
-define(FLUSH_DELAY, 50).
-define(TICK, 1000).
-define(RETRY_DELAY, 30000).
-define(LONGEST_CLOSING, 120000).

%% Record types, and the states of a run.
-define(MARK, 1).
-define(START, 2).
-define(DISCARD, 4).
-define(OPEN, 0).
-define(EXITED, 1).
-define(STOPPED, 2).

-spec allow(Bytes :: integer()) -> ok.
%% Sets how much the spool may grow. The first call also tells the writer that the spool exists.
%% It sends a total, which stays true however late the writer reads it.
allow(Bytes) ->
    Written = rabbit_hot_backup_guard:protect(fun() -> ?SINK:total_written(?SINK:current()) end, 0),
    gen_server:cast(?MODULE, {ceiling, Written + Bytes}).

-spec runs(timeout()) -> [{pid(), run(), HasBatches :: boolean()}].
runs(Timeout) ->
    gen_server:call(?MODULE, runs, Timeout).

-spec rotate(timeout()) -> ok | {error, binary()}.
%% Completes the current files, so that the program can read them.
rotate(Timeout) ->
    gen_server:call(?MODULE, rotate, Timeout).

-spec begin_closing() -> ok.
%% Announces a shutdown to the taps. That expires if no shutdown follows.
begin_closing() ->
    Sink = ?SINK:current(),
    _ = erlang:send_after(?LONGEST_CLOSING, ?SINK:writer(Sink), end_closing),
    ?SINK:set_closing(Sink, true).

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #state{}, {continue, {integer(), boolean()}}}.
init([]) ->
    process_flag(trap_exit, true),
    _ = process_flag(message_queue_data, off_heap),
    _ = monitor(process, rabbit_sup),
    Sink = ?SINK:new(),
    ok = ?SINK:set_capacity(Sink, capacity()),
    ok = rabbit_hot_backup_log_health:new(?MODULE),
    IsBoot = rabbit_hot_backup_log_compat:is_before_recovery(),
    _ = ?FILES:attempt(fun() -> offer_windows(IsBoot) end),
    {ok, #state{sink = Sink}, {continue, {os:system_time(microsecond), IsBoot}}}.

-spec offer_windows(IsBoot :: boolean()) -> ok.
offer_windows(IsBoot) ->
    IsContinuous = IsBoot andalso ?FILES:was_stopped_cleanly(undo_log),
    case IsContinuous andalso ?FILES:read(undo_log, "windows") of
        [_ | _] = Windows -> ?SINK:offer_windows(Windows);
        _ -> ok
    end.

-spec handle_continue({Started :: integer(), IsBoot :: boolean()}, #state{}) ->
          {noreply, #state{}} | {stop, shutdown, #state{}}.
handle_continue({Started, IsBoot}, State) ->
    receive
        {'$gen_cast', {ceiling, Room}} ->
            IsContinuous = IsBoot andalso ?FILES:was_stopped_cleanly(undo_log),
            Last = lists:max([0 | [Number || {Number, _} <- ?FILES:numbered(undo_log, ".marks")]]),
            Opened = next_files(State#state{room = Room, number = Last}),
            handle_info(tick, add_record(<<?START, Started:64, (bit(IsContinuous))>>, Opened));
        {'EXIT', _, _} ->
            {stop, shutdown, State}
    end.

-spec handle_call(runs | rotate, gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(runs, _, #state{queues = Queues} = State) ->
    Runs = [{Queue, Run, HasBatches}
            || {Queue, #tapped{run = Run, has_batches = HasBatches}} <- maps:to_list(Queues)],
    {reply, Runs, State};
handle_call(rotate, _, State) ->
    case next_files(flush(State)) of
        #state{problem = none} = Next -> {reply, ok, Next};
        #state{problem = Problem} = Failed -> {reply, {error, Problem}, Failed}
    end.

-spec handle_cast({ceiling, integer()}, #state{}) -> {noreply, #state{}}.
handle_cast({ceiling, Total}, #state{sink = Sink, pending = Pending} = State) ->
    {noreply, State#state{room = Total - ?SINK:total_written(Sink) - Pending}}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, shutdown, #state{}}.
handle_info({'DOWN', _, _, {rabbit_sup, _}, _}, State) -> {stop, shutdown, State};
handle_info(retry, State) -> {stop, shutdown, State};
handle_info(Message, State) -> {noreply, handle(Message, State)}.

-spec terminate(term(), #state{}) -> term().
terminate(_, #state{number = 0}) ->
    ok;
terminate(Reason, State) ->
    IsNodeStopping = Reason =:= shutdown andalso whereis(rabbit_sup) =:= undefined,
    case IsNodeStopping of
        true -> finish(State);
        false -> flush(State)
    end.

-spec finish(#state{}) -> ok.
%% The supervisor limits the wait for the last queue.
finish(#state{queues = Queues} = State) ->
    Timeout = case map_size(Queues) of 0 -> 0; _ -> infinity end,
    receive
        Message -> finish(handle(Message, State))
    after Timeout ->
            record_stop(flush(State))
    end.

-spec record_stop(#state{}) -> ok.
%% Batches need no sync for that, because an inventory reveals a lost one.
record_stop(#state{problem = Problem, windows = Windows}) ->
    IsSynced = fun({_, Path}) -> ?FILES:sync(Path) =:= ok end,
    case Problem =:= none andalso lists:all(IsSynced, ?FILES:numbered(undo_log, ".marks")) of
        true ->
            ok = ?FILES:write(undo_log, "windows", term_to_binary(Windows)),
            ?FILES:record_clean_stop(undo_log);
        false ->
            ok
    end.

-spec handle(term(), #state{}) -> #state{}.
handle({batch, _, _, Bytes}, #state{room = Room, sink = Sink} = State) when Room =< 0 ->
    ok = ?SINK:dropped(Sink, Bytes),
    State;
handle({batch, Queue, Body, Bytes}, #state{queues = Queues} = State) ->
    Tapped = map_get(Queue, Queues),
    Noted = State#state{queues = Queues#{Queue := Tapped#tapped{has_batches = true}}},
    case add_batch(Body, Bytes, Noted) of
        #state{pending = Pending} = Full when Pending >= ?BUFFER_SIZE -> handle(flush, Full);
        Next -> Next
    end;
handle({mark, Queue, Run, Inventory}, #state{queues = Queues} = State) ->
    Tapped = case Queues of
                 #{Queue := Known} ->
                     Known#tapped{run = Run, inventory = Inventory};
                 #{} ->
                     _ = monitor(process, Queue),
                     #tapped{run = Run, inventory = Inventory}
             end,
    add_mark(?OPEN, Tapped, State#state{queues = Queues#{Queue => Tapped}});
handle({discard, Record}, #state{sink = Sink} = State) ->
    ok = ?SINK:dropped(Sink, byte_size(Record)),
    add_record([?DISCARD, Record], State);
handle({stopped, Queue}, State) ->
    end_run(?STOPPED, Queue, State);
handle({'DOWN', _, _, Queue, _}, State) ->
    end_run(?EXITED, Queue, keep_window(Queue, State));
handle(flush, #state{size = Size} = State) when Size >= ?FILE_SIZE ->
    next_files(flush(State));
handle(flush, State) ->
    flush(State);
handle(tick, #state{sink = Sink, problem = Problem} = State) ->
    _ = erlang:send_after(?TICK, self(), tick),
    ok = ?SINK:set_capacity(Sink, capacity()),
    Health = #{problem => Problem, dropping => ?SINK:is_full(Sink)},
    ok = rabbit_hot_backup_log_health:report(?MODULE, Health),
    State;
handle(end_closing, #state{sink = Sink} = State) ->
    ok = ?SINK:set_closing(Sink, false),
    State#state{windows = []};
handle(_, State) ->
    State.

-spec keep_window(Exited :: term(), #state{}) -> #state{}.
keep_window(Queue, #state{sink = Sink, queues = Queues, windows = Windows} = State) ->
    case ?SINK:is_closing(Sink) andalso maps:find(Queue, Queues) of
        {ok, #tapped{run = #{queue := Name, window := Saved}}} when Saved =/= none ->
            State#state{windows = [{Name, Saved} | Windows]};
        _ ->
            State
    end.

-spec capacity() -> pos_integer().
capacity() ->
    Headroom = rabbit_hot_backup_guard:protect(fun rabbit_hot_backup_compat:memory_headroom/0, 0),
    max(?LEAST_CAPACITY, min(?MOST_CAPACITY, Headroom div 4)).

%% ------------------------------------------------------------------
%% Records

-spec end_run(?EXITED | ?STOPPED, Queue :: term(), #state{}) -> #state{}.
end_run(Ending, Queue, #state{queues = Queues} = State) ->
    case maps:take(Queue, Queues) of
        {Tapped, Others} -> add_mark(Ending, Tapped, State#state{queues = Others});
        error -> State
    end.

-spec add_mark(?OPEN | ?EXITED | ?STOPPED, #tapped{}, #state{}) -> #state{}.
add_mark(RunState, #tapped{run = Run, inventory = Inventory}, State) ->
    #{id := Id, opened := Opened, queue := {VHost, Name}, fresh := IsFresh, first := First} = Run,
    Time = os:system_time(microsecond),
    Flags = bit(IsFresh) + 2 * bit(maps:get(expires, Run, false)),
    Header = <<?MARK, Time:64, Id:64, Opened:64, Flags, RunState>>,
    Strings = [[<<(byte_size(String)):32>>, String]
               || String <- [VHost, Name, First, maps:get(declaration, Run, <<>>)]],
    add_record([Header, Strings, Inventory], State).

-spec add_record(Body :: iodata(), #state{}) -> #state{}.
add_record(Body, #state{marks = Marks} = State) ->
    ok = ensure_flush(State),
    {Record, _} = ?FILES:record(Body),
    State#state{marks = [Marks, Record]}.

-spec add_batch(Body :: iodata(), Pending :: pos_integer(), #state{}) -> #state{}.
add_batch(Body, Pending, #state{batches = Batches, size = Size, room = Room} = State) ->
    ok = ensure_flush(State),
    {Record, Bytes} = ?FILES:record(Body),
    State#state{batches = [Batches, Record], size = Size + Bytes, room = Room - Pending,
                pending = State#state.pending + Pending}.

-spec bit(boolean()) -> 0 | 1.
bit(true) -> 1;
bit(false) -> 0.

%% ------------------------------------------------------------------
%% Files

-spec ensure_flush(#state{}) -> ok.
ensure_flush(#state{marks = [], batches = []}) ->
    _ = erlang:send_after(?FLUSH_DELAY, self(), flush),
    ok;
ensure_flush(_) ->
    ok.

-spec flush(#state{}) -> #state{}.
flush(#state{marks = Marks, batches = Batches} = State) ->
    Next = append(".marks", Marks, append(".batches", Batches, State)),
    ok = ?SINK:written(State#state.sink, State#state.pending),
    Next#state{marks = [], batches = [], pending = 0}.

-spec next_files(#state{}) -> #state{}.
%% The new file of marks tells the program that all files with a lower number are complete.
next_files(#state{number = Number} = State) ->
    append(".marks", <<>>, State#state{number = Number + 1, size = 0}).

-spec append(Suffix :: string(), iodata(), #state{}) -> #state{}.
%% After a failure nothing more is written. The log starts again later, which records the gap.
append(_, Records, #state{problem = Problem} = State) when Records =:= []; Problem =/= none ->
    State;
append(Suffix, Records, #state{number = Number} = State) ->
    case file:write_file(?FILES:numbered_path(undo_log, Number, Suffix), Records, [append, raw]) of
        ok ->
            State;
        {error, Reason} ->
            _ = erlang:send_after(?RETRY_DELAY, self(), retry),
            State#state{problem = ?FILES:problem("write to", Reason)}
    end.
