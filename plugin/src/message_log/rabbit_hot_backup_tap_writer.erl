%% The tap writer: appends what the taps send to the spool's tap files (docs/internals/protocol.md,
%% "Message log"). No queue ever waits for it.
-module(rabbit_hot_backup_tap_writer).

-behaviour(gen_server).

-export([allow/1, retain/1, seal/2, announce_delivery/0]).
-export([init/1, handle_continue/2, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-record(state, {file = none :: file:fd() | none,
                number = 0 :: non_neg_integer(),
                size = 0 :: non_neg_integer(),
                %% The size when the last sync began, and the monitor of one that is running.
                synced = 0 :: non_neg_integer(),
                syncing = none :: reference() | none,
                %% Bytes that the spool may still grow by.
                room = 0 :: integer(),
                batch = [] :: iolist(),
                pending = 0 :: non_neg_integer(),
                %% Each with the number of the last file that has its mark.
                runs = #{} :: #{pid() => {rabbit_hot_backup_tap:run(), non_neg_integer()}},
                deliveries = #{} :: #{pid() => reference()},
                problem = none :: binary() | none}).

-define(FILES, rabbit_hot_backup_spool_files).

-define(FILE_SIZE, (64 bsl 20)).
-define(BATCH_SIZE, (1 bsl 20)).
%% In milliseconds.
-define(BATCH_DELAY, 20).
-define(SYNC_INTERVAL, 1000).

-spec allow(Bytes :: integer()) -> ok.
%% Sets how much the spool may grow. The first call also tells the writer that the spool exists.
allow(Bytes) ->
    gen_server:cast(?MODULE, {room, Bytes}).

-spec retain(IsSelected :: fun((rabbit_hot_backup_compat:queue()) -> boolean())) -> ok.
%% Stops the runs of the queues that are not selected.
retain(IsSelected) ->
    gen_server:cast(?MODULE, {retain, IsSelected}).

-spec seal(Queues :: [pid()], timeout()) -> ok.
%% Marks the runs of these queues from their counters, and starts a new file.
seal(Queues, Timeout) ->
    gen_server:call(?MODULE, {seal, Queues}, Timeout).

-spec announce_delivery() -> ok.
%% Records on every node that the caller's messages are restored ones.
announce_delivery() ->
    abcast = gen_server:abcast(?MODULE, {delivery, self()}),
    ok.

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #state{}, {continue, {integer(), boolean()}}}.
init([]) ->
    process_flag(trap_exit, true),
    _ = process_flag(message_queue_data, off_heap),
    %% In words: room for a batch, which garbage collections would otherwise copy repeatedly.
    _ = process_flag(min_heap_size, 1 bsl 16),
    _ = process_flag(min_bin_vheap_size, 1 bsl 19),
    _ = monitor(process, rabbit_sup),
    ok = rabbit_hot_backup_tap:new_sink(),
    ok = rabbit_hot_backup_log_health:new(?MODULE),
    IsBoot = rabbit_hot_backup_log_compat:is_before_recovery(),
    {ok, #state{}, {continue, {os:system_time(microsecond), IsBoot}}}.

-spec handle_continue({Started :: integer(), IsBoot :: boolean()}, #state{}) ->
          {noreply, #state{}} | {stop, shutdown, #state{}}.
handle_continue({Started, IsBoot}, State) ->
    receive
        {'$gen_cast', {room, Room}} ->
            Continuous = bit(IsBoot andalso ?FILES:was_stopped_cleanly(message_log)),
            Files = ?FILES:numbered(message_log, ".tap"),
            Last = lists:max([0 | [Number || {Number, _} <- Files]]),
            Opened = open(Last + 1, State#state{room = Room}),
            handle_info(tick, add(<<3, Started:64, Continuous>>, Opened));
        {'EXIT', _, _} ->
            {stop, shutdown, State}
    end.

-spec handle_call({seal, [pid()]}, gen_server:from(), #state{}) -> {noreply, #state{}}.
%% The marks go through the mailbox, behind the messages that they count.
handle_call({seal, Queues}, From, #state{runs = Runs} = State) ->
    self() ! {seal, From, [{Queue, Run, rabbit_hot_backup_tap:counters(Run)}
                           || Queue <- Queues, #{Queue := {Run, _}} <- [Runs]]},
    {noreply, State}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast({room, Room}, State) ->
    {noreply, State#state{room = Room - iolist_size(State#state.batch)}};
handle_cast({retain, IsSelected}, #state{runs = Runs} = State) ->
    _ = [rabbit_hot_backup_tap:stop(Queue)
         || {Queue, {#{queue := Name}, _}} <- maps:to_list(Runs), not IsSelected(Name)],
    {noreply, State};
handle_cast({delivery, Pid}, #state{deliveries = Known} = State) ->
    {noreply, add_delivery(Pid, State#state{deliveries = Known#{Pid => monitor(process, Pid)}})};
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, shutdown, #state{}}.
handle_info({'DOWN', _, _, {rabbit_sup, _}, _}, State) -> {stop, shutdown, State};
handle_info(Message, State) -> {noreply, handle(Message, State)}.

-spec terminate(term(), #state{}) -> ok.
terminate(Reason, #state{file = File} = State) ->
    IsNodeStopping = Reason =:= shutdown andalso whereis(rabbit_sup) =:= undefined,
    case IsNodeStopping andalso File =/= none of
        true -> finish(State);
        false -> ok
    end.

-spec finish(#state{}) -> ok.
%% The supervisor limits the wait for the last queue.
finish(#state{runs = Runs} = State) ->
    receive
        Message -> finish(handle(Message, State))
    after case map_size(Runs) of 0 -> 0; _ -> infinity end ->
            case close(add(<<4, (os:system_time(microsecond)):64>>, State)) of
                #state{problem = none} -> ?FILES:record_clean_stop(message_log);
                _ -> ok
            end
    end.

-spec handle(term(), #state{}) -> #state{}.
handle({message, _, _, _, Bytes}, #state{room = Room} = State) when Room =< 0 ->
    ok = rabbit_hot_backup_tap:written(Bytes),
    State;
handle({message, Queue, {Number, Time, EmptyAt}, Term, Bytes} = Message,
       #state{runs = Runs, number = File, pending = Pending} = State) ->
    case Runs of
        _ when Pending >= ?BATCH_SIZE ->
            handle(Message, handle(flush, State));
        #{Queue := {#{id := Id}, File}} ->
            add([<<1, Id:64, Number:64, Time:64, EmptyAt:64>> | Term],
                State#state{pending = Pending + Bytes});
        #{Queue := {Run, _}} ->
            Marked = State#state{runs = Runs#{Queue := {Run, File}}},
            handle(Message, add_mark(Run, {Number - 1, Time, EmptyAt}, Marked))
    end;
handle({mark, Queue, #{stopped := true} = Run, Mark}, State) ->
    add_mark(Run, Mark, handle({lost, Queue}, State));
handle({mark, Queue, Run, Mark}, #state{runs = Runs} = State) ->
    _ = is_map_key(Queue, Runs) orelse monitor(process, Queue),
    add_mark(Run, Mark, State#state{runs = Runs#{Queue => {Run, State#state.number}}});
handle({lost, Queue}, #state{runs = Runs} = State) ->
    State#state{runs = maps:remove(Queue, Runs)};
handle({'DOWN', _, _, Queue, _}, #state{runs = Runs} = State) when is_map_key(Queue, Runs) ->
    {{Run, _}, Others} = maps:take(Queue, Runs),
    add_mark(Run#{ended => true}, rabbit_hot_backup_tap:counters(Run), State#state{runs = Others});
handle({'DOWN', Monitor, _, _, _}, #state{syncing = Monitor} = State) ->
    State#state{syncing = none};
handle({'DOWN', _, _, Pid, _}, #state{deliveries = Known} = State) ->
    State#state{deliveries = maps:remove(Pid, Known)};
handle({seal, From, Marks}, #state{runs = Runs} = State) ->
    Current = [{Run, Mark} || {Queue, #{id := Id}, Mark} <- Marks,
                              #{Queue := {Run, _}} <- [Runs], map_get(id, Run) =:= Id],
    AddMark = fun({Run, Mark}, Marked) -> add_mark(Run, Mark, Marked) end,
    Next = rotate(lists:foldl(AddMark, State, Current)),
    gen_server:reply(From, ok),
    Next;
handle(flush, #state{size = Size, file = File} = State) when Size >= ?FILE_SIZE, File =/= none ->
    rotate(State);
handle(flush, State) ->
    flush(State);
handle(tick, #state{problem = Problem} = State) ->
    _ = erlang:send_after(?SYNC_INTERVAL, self(), tick),
    ok = rabbit_hot_backup_log_health:report(?MODULE, #{problem => Problem}),
    case State of
        #state{file = none} -> rotate(State);
        #state{syncing = none, size = Size} when State#state.synced < Size -> start_sync(State);
        _ -> State
    end;
handle(_, State) ->
    State.

%% ------------------------------------------------------------------
%% Records

-spec add_mark(rabbit_hot_backup_tap:run(), rabbit_hot_backup_tap:mark(), #state{}) -> #state{}.
add_mark(Run, {Count, Time, EmptyAt}, State) ->
    #{id := Id, opened := Opened, queue := {VHost, Name}} = Run,
    Flags = << <<(bit(maps:get(Flag, Run, false))):1>>
               || Flag <- [stopped, rejects, ended, fresh] >>,
    Marked = add(<<2, Id:64, Count:64, Time:64, EmptyAt:64, Opened:64, 0:4, Flags/bits,
                   (byte_size(VHost)):16, VHost/binary, Name/binary>>, State),
    case Run of
        #{inventory := Inventory} -> add([<<6, Id:64>>, Inventory], Marked);
        #{} -> Marked
    end.

-spec add_delivery(pid(), #state{}) -> #state{}.
add_delivery(Pid, State) ->
    add([<<5, (os:system_time(microsecond)):64>>, term_to_binary(Pid)], State).

-spec add(Body :: iodata(), #state{}) -> #state{}.
add(Body, #state{batch = Batch, room = Room} = State) ->
    _ = Batch =:= [] andalso erlang:send_after(?BATCH_DELAY, self(), flush),
    {Record, Bytes} = ?FILES:record(Body),
    State#state{batch = [Batch, Record], room = Room - Bytes}.

-spec bit(boolean()) -> 0 | 1.
bit(true) -> 1;
bit(false) -> 0.

%% ------------------------------------------------------------------
%% Files

-spec path(non_neg_integer()) -> binary().
path(Number) ->
    ?FILES:numbered_path(message_log, Number, ".tap").

-spec flush(#state{}) -> #state{}.
flush(#state{file = File, batch = Batch, size = Size} = State) ->
    Result = File =/= none andalso Batch =/= [] andalso file:write(File, Batch),
    ok = rabbit_hot_backup_tap:written(State#state.pending),
    checked(Result, State#state{batch = [], pending = 0, size = Size + iolist_size(Batch)}).

-spec start_sync(#state{}) -> #state{}.
%% In another process, so that a slow disk does not fill the taps' buffer. close/1 sees any error.
start_sync(#state{number = Number, size = Size} = State) ->
    {_, Monitor} = spawn_monitor(?FILES, sync, [path(Number)]),
    State#state{syncing = Monitor, synced = Size}.

-spec rotate(#state{}) -> #state{}.
%% A skipped number tells the reader that records were lost.
rotate(#state{number = Number, deliveries = Deliveries} = State) ->
    #state{problem = Problem} = Closed = close(State),
    Opened = open(Number + 1 + bit(Problem =/= none), Closed),
    lists:foldl(fun add_delivery/2, Opened, maps:keys(Deliveries)).

-spec close(#state{}) -> #state{}.
close(State) ->
    case flush(State) of
        #state{file = none} = Failed ->
            Failed;
        #state{file = File} = Flushed ->
            Result = file:datasync(File),
            _ = file:close(File),
            checked(Result, Flushed#state{file = none})
    end.

-spec open(pos_integer(), #state{}) -> #state{}.
open(Number, State) ->
    Next = State#state{number = Number, size = 0, synced = 0},
    case file:open(path(Number), [append, raw, binary]) of
        {ok, File} -> Next#state{file = File, problem = none};
        Error -> checked(Error, Next)
    end.

-spec checked(ok | false | {error, term()}, #state{}) -> #state{}.
%% After a failed write the file may end in half a record, so the next tick starts another.
checked(Result, State) when is_atom(Result) ->
    State;
checked({error, Reason}, #state{file = File} = State) ->
    _ = File =:= none orelse file:close(File),
    State#state{file = none, problem = ?FILES:problem("write to", Reason)}.
