%% The undo writer: appends what the undo taps send to the spool (docs/internals/protocol.md, "Undo
%% log"). No queue ever waits for it.
%%
%% It syncs only at a shutdown. So files that are freed soon never reach the disk, and the broker's
%% own syncs do not wait for ours.
-module(rabbit_hot_backup_undo_writer).

-behaviour(rabbit_hot_backup_log_writer).

-export([runs/1, rotate/1]).
-export([new/2, open/3, handle/2, problem/1, has_runs/1, finish/1]).

-type run() :: rabbit_hot_backup_undo_tap:run().
-type batch() :: rabbit_hot_backup_undo_sink:batch().
-type place() :: {Offset :: non_neg_integer(), Size :: pos_integer()}.

-record(tapped, {run :: run(), inventory :: binary(), has_batches = false :: boolean()}).

-record(state, {channel :: rabbit_hot_backup_log_sink:sink(),
                sink :: rabbit_hot_backup_undo_sink:sink(),
                %% The number of the current files, the size of their batches, and the shared
                %% messages among those.
                number = 0 :: non_neg_integer(),
                size = 0 :: non_neg_integer(),
                shared = #{} :: #{Id :: binary() => place()},
                %% The records that are not written yet, and the size and source of the batches.
                marks = [] :: iolist(),
                batches = [] :: iolist(),
                buffered = 0 :: non_neg_integer(),
                sources = [] :: [batch()],
                queues = #{} :: #{pid() => #tapped{}},
                %% The discard windows of the queues that the shutdown has stopped.
                windows = [] :: [{rabbit_hot_backup_compat:queue(), Saved :: term()}],
                problem = none :: binary() | none}).

-define(CHANNEL, rabbit_hot_backup_log_sink).
-define(FILES, rabbit_hot_backup_spool_files).
-define(SINK, rabbit_hot_backup_undo_sink).

%% Each file has its own copy of a shared message.
-define(FILE_SIZE, (64 bsl 20)).
-define(BUFFER_SIZE, (1 bsl 20)).
%% In milliseconds.
-define(FLUSH_DELAY, 50).
-define(RETRY_DELAY, 30000).

%% Record types, and the states of a run.
-define(MARK, 1).
-define(START, 2).
-define(DISCARD, 4).
-define(OPEN, 0).
-define(EXITED, 1).
-define(STOPPED, 2).

-spec runs(timeout()) -> [{pid(), run(), HasBatches :: boolean()}].
runs(Timeout) ->
    gen_server:call(?MODULE, runs, Timeout).

-spec rotate(timeout()) -> ok | {error, binary()}.
%% Completes the current files, so that the program can read them.
rotate(Timeout) ->
    gen_server:call(?MODULE, rotate, Timeout).

%% ------------------------------------------------------------------

-spec new(rabbit_hot_backup_log_sink:sink(), IsContinuous :: boolean()) -> #state{}.
new(Channel, IsContinuous) ->
    Sink = ?SINK:new(Channel),
    ok = case IsContinuous andalso ?FILES:attempt(fun() -> ?FILES:read(undo_log, "windows") end) of
             {ok, [_ | _] = Windows} -> ?SINK:offer_windows(Windows);
             _ -> ok
         end,
    #state{channel = Channel, sink = Sink}.

-spec open(Started :: integer(), IsContinuous :: boolean(), #state{}) -> #state{}.
open(Started, IsContinuous, State) ->
    Last = lists:max([0 | [Number || {Number, _} <- ?FILES:numbered(undo_log, ".marks")]]),
    add_record(<<?START, Started:64, (bit(IsContinuous))>>, next_files(State#state{number = Last})).

-spec problem(#state{}) -> binary() | none.
problem(#state{problem = Problem}) ->
    Problem.

-spec has_runs(#state{}) -> boolean().
has_runs(#state{queues = Queues}) ->
    map_size(Queues) > 0.

-spec finish(#state{}) -> boolean().
%% Batches need no sync, because an inventory reveals a lost one.
finish(State) ->
    #state{problem = Problem, windows = Windows} = flush(State),
    IsSynced = fun({_, Path}) -> ?FILES:sync(Path) =:= ok end,
    Problem =:= none
        andalso lists:all(IsSynced, ?FILES:numbered(undo_log, ".marks"))
        andalso ?FILES:write(undo_log, "windows", term_to_binary(Windows)) =:= ok.

-spec handle(term(), #state{}) -> #state{}.
handle({batch, Queue, Batch}, #state{channel = Channel, buffered = Buffered} = State) ->
    case ?CHANNEL:room(Channel) > Buffered of
        true ->
            flush_if_full(add_batch(Batch, note_batch(Queue, State)));
        false ->
            ok = ?CHANNEL:count_dropped(Channel, map_get(messages, Batch)),
            ok = ?SINK:release(State#state.sink, Batch),
            State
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
handle({discard, Record}, State) ->
    add_record([?DISCARD, Record], State);
handle({stopped, Queue}, State) ->
    end_run(?STOPPED, Queue, State);
handle({'DOWN', _, _, Queue, _}, State) ->
    end_run(?EXITED, Queue, keep_window(Queue, State));
handle(flush, #state{size = Size} = State) when Size >= ?FILE_SIZE ->
    next_files(flush(State));
handle(flush, State) ->
    flush(State);
handle({call, From, runs}, #state{queues = Queues} = State) ->
    Runs = [{Queue, Run, HasBatches}
            || {Queue, #tapped{run = Run, has_batches = HasBatches}} <- maps:to_list(Queues)],
    ok = gen_server:reply(From, Runs),
    State;
handle({call, From, rotate}, State) ->
    Next = next_files(flush(State)),
    ok = gen_server:reply(From, case problem(Next) of none -> ok; Problem -> {error, Problem} end),
    Next;
handle(retry, _) ->
    exit(shutdown);
handle(end_closing, #state{sink = Sink} = State) ->
    ok = ?SINK:end_closing(Sink),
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

-spec note_batch(pid(), #state{}) -> #state{}.
note_batch(Queue, #state{queues = Queues} = State) ->
    Tapped = map_get(Queue, Queues),
    State#state{queues = Queues#{Queue := Tapped#tapped{has_batches = true}}}.

-spec flush_if_full(#state{}) -> #state{}.
flush_if_full(#state{buffered = Buffered} = State) when Buffered >= ?BUFFER_SIZE ->
    handle(flush, State);
flush_if_full(State) ->
    State.

%% ------------------------------------------------------------------
%% Records

-spec end_run(?EXITED | ?STOPPED, Queue :: term(), #state{}) -> #state{}.
end_run(Ending, Queue, #state{queues = Queues} = State) ->
    case maps:take(Queue, Queues) of
        {#tapped{run = Run} = Tapped, Others} ->
            ok = rabbit_hot_backup_undo_tap:set_held_bytes(State#state.sink, Run, 0),
            add_mark(Ending, Tapped, State#state{queues = Others});
        error ->
            State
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

-spec add_batch(batch(), #state{}) -> #state{}.
add_batch(#{header := Header, entries := Entries, references := References} = Batch, State) ->
    ok = ensure_flush(State),
    #state{size = Offset, shared = Shared, sources = Sources} = Next =
        lists:foldl(fun({_, Id}, Before) -> add_shared(Id, Before) end, State, References),
    Referring = [reference(Head, map_get(Id, Shared), Offset) || {Head, Id} <- References],
    add_to_batches([Header, Entries | Referring], Next#state{sources = [Batch | Sources]}).

-spec reference(rabbit_hot_backup_undo_sink:entry_head(), place(), From :: non_neg_integer()) ->
          binary().
reference(Head, {Offset, Size}, From) ->
    <<Head/binary, 16:32, (From - Offset):64, Size:64>>.

-spec add_shared(Id :: binary(), #state{}) -> #state{}.
%% Its header is that of a batch without a run or keys. The body is not copied.
add_shared(Id, #state{shared = Shared} = State) when is_map_key(Id, Shared) ->
    State;
add_shared(Id, #state{sink = Sink, size = Offset, shared = Shared} = State) ->
    Term = erlang:term_to_iovec(?SINK:shared_message(Sink, Id)),
    #state{size = End} = Next = add_to_batches([<<0:256>> | Term], State),
    Next#state{shared = Shared#{Id => {Offset, End - Offset}}}.

-spec add_to_batches(Body :: iodata(), #state{}) -> #state{}.
add_to_batches(Body, #state{batches = Batches, size = Size, buffered = Buffered} = State) ->
    {Record, Bytes} = ?FILES:record(Body),
    State#state{batches = [Batches, Record], size = Size + Bytes, buffered = Buffered + Bytes}.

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
flush(#state{channel = Channel, sink = Sink, sources = Sources} = State) ->
    Written = append(".batches", State#state.batches, State),
    ok = case Written of
             #state{problem = none} -> ?CHANNEL:written(Channel, State#state.buffered);
             _ -> ?CHANNEL:count_dropped(Channel, lists:sum([N || #{messages := N} <- Sources]))
         end,
    lists:foreach(fun(Batch) -> ?SINK:release(Sink, Batch) end, Sources),
    Next = append(".marks", State#state.marks, Written),
    Next#state{marks = [], batches = [], buffered = 0, sources = []}.

-spec next_files(#state{}) -> #state{}.
%% The new file of marks tells the program that all files with a lower number are complete.
next_files(#state{number = Number} = State) ->
    append(".marks", <<>>, State#state{number = Number + 1, size = 0, shared = #{}}).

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
