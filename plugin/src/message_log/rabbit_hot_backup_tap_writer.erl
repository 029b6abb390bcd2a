%% The tap writer: appends what the taps send to the spool's tap files (docs/internals/protocol.md,
%% "Message log"). No queue ever waits for it.
-module(rabbit_hot_backup_tap_writer).

-behaviour(rabbit_hot_backup_log_writer).

-export([retain/1, seal/2, announce_delivery/0]).
-export([new/2, open/3, handle/2, problem/1, has_runs/1, finish/1]).

-record(state, {sink :: rabbit_hot_backup_log_sink:sink(),
                file = none :: file:fd() | none,
                number = 0 :: non_neg_integer(),
                size = 0 :: non_neg_integer(),
                %% The size when the last sync began, and the monitor of one that is running.
                synced = 0 :: non_neg_integer(),
                syncing = none :: reference() | none,
                %% The records that are not written yet, their size, the messages among them, and
                %% the memory that is reserved for those.
                batch = [] :: iolist(),
                batch_size = 0 :: non_neg_integer(),
                messages = 0 :: non_neg_integer(),
                pending = 0 :: non_neg_integer(),
                %% Each with the number of the last file that has its mark.
                runs = #{} :: #{pid() => {rabbit_hot_backup_tap:run(), non_neg_integer()}},
                deliveries = #{} :: #{pid() => reference()},
                problem = none :: binary() | none}).

-define(FILES, rabbit_hot_backup_spool_files).
-define(SINK, rabbit_hot_backup_log_sink).

-define(FILE_SIZE, (64 bsl 20)).
-define(BATCH_SIZE, (1 bsl 20)).
%% In milliseconds.
-define(BATCH_DELAY, 20).

%% Record types.
-define(MESSAGE, 1).
-define(MARK, 2).
-define(START, 3).
-define(STOP, 4).
-define(DELIVERY, 5).
-define(INVENTORY, 6).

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

-spec new(rabbit_hot_backup_log_sink:sink(), IsContinuous :: boolean()) -> #state{}.
new(Sink, _) ->
    ok = rabbit_hot_backup_tap:new_sink(Sink),
    #state{sink = Sink}.

-spec open(Started :: integer(), IsContinuous :: boolean(), #state{}) -> #state{}.
open(Started, IsContinuous, State) ->
    Last = lists:max([0 | [Number || {Number, _} <- ?FILES:numbered(message_log, ".tap")]]),
    add(<<?START, Started:64, (bit(IsContinuous))>>, open_file(Last + 1, State)).

-spec problem(#state{}) -> binary() | none.
problem(#state{problem = Problem}) ->
    Problem.

-spec has_runs(#state{}) -> boolean().
has_runs(#state{runs = Runs}) ->
    map_size(Runs) > 0.

-spec finish(#state{}) -> boolean().
finish(State) ->
    problem(close(add(<<?STOP, (os:system_time(microsecond)):64>>, State))) =:= none.

-spec handle(term(), #state{}) -> #state{}.
handle({message, _, _, _, _} = Message, #state{pending = Pending} = State)
  when Pending >= ?BATCH_SIZE ->
    handle(Message, handle(flush, State));
handle({message, Queue, Mark, Term, Bytes}, #state{sink = Sink, messages = Messages} = State) ->
    case ?SINK:room(Sink) > State#state.batch_size of
        true ->
            Counted = State#state{pending = State#state.pending + Bytes, messages = Messages + 1},
            add_message(Queue, Mark, Term, Counted);
        false ->
            ok = ?SINK:count_dropped(Sink, 1),
            ok = rabbit_hot_backup_memory:add(?SINK:account(Sink), -Bytes),
            State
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
handle({retain, IsSelected}, #state{runs = Runs} = State) ->
    _ = [rabbit_hot_backup_tap:stop(Queue)
         || {Queue, {#{queue := Name}, _}} <- maps:to_list(Runs), not IsSelected(Name)],
    State;
handle({delivery, Pid}, #state{deliveries = Known} = State) ->
    add_delivery(Pid, State#state{deliveries = Known#{Pid => monitor(process, Pid)}});
%% The marks go through the mailbox, behind the messages that they count.
handle({call, From, {seal, Queues}}, #state{runs = Runs} = State) ->
    self() ! {seal, From, [{Queue, Run, rabbit_hot_backup_tap:counters(Run)}
                           || Queue <- Queues, #{Queue := {Run, _}} <- [Runs]]},
    State;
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
handle(tick, #state{file = none} = State) ->
    rotate(State);
handle(tick, #state{syncing = none, size = Size, synced = Synced} = State) when Synced < Size ->
    start_sync(State);
handle(_, State) ->
    State.

%% ------------------------------------------------------------------
%% Records

-spec add_message(pid(), rabbit_hot_backup_tap:mark(), Term :: iodata(), #state{}) -> #state{}.
%% A mark precedes the first message of a run in each file.
add_message(Queue, {Number, Time, EmptyAt} = Mark, Term, #state{number = File} = State) ->
    case State#state.runs of
        #{Queue := {#{id := Id}, File}} ->
            add([<<?MESSAGE, Id:64, Number:64, Time:64, EmptyAt:64>> | Term], State);
        #{Queue := {Run, _}} = Runs ->
            Marked = State#state{runs = Runs#{Queue := {Run, File}}},
            add_message(Queue, Mark, Term, add_mark(Run, {Number - 1, Time, EmptyAt}, Marked))
    end.

-spec add_mark(rabbit_hot_backup_tap:run(), rabbit_hot_backup_tap:mark(), #state{}) -> #state{}.
add_mark(Run, {Count, Time, EmptyAt}, State) ->
    #{id := Id, opened := Opened, queue := {VHost, Name}} = Run,
    Flags = << <<(bit(maps:get(Flag, Run, false))):1>>
               || Flag <- [stopped, rejects, ended, fresh] >>,
    Marked = add(<<?MARK, Id:64, Count:64, Time:64, EmptyAt:64, Opened:64, 0:4, Flags/bits,
                   (byte_size(VHost)):16, VHost/binary, Name/binary>>, State),
    case Run of
        #{inventory := Inventory} -> add([<<?INVENTORY, Id:64>>, Inventory], Marked);
        #{} -> Marked
    end.

-spec add_delivery(pid(), #state{}) -> #state{}.
add_delivery(Pid, State) ->
    add([<<?DELIVERY, (os:system_time(microsecond)):64>>, term_to_binary(Pid)], State).

-spec add_untapped(#state{}) -> #state{}.
%% The program takes a queue without a run for one without messages, unless it finds this record.
add_untapped(State) ->
    case rabbit_hot_backup_features:is_available(message_tap, node()) of
        true -> State;
        false -> add(<<7>>, State)
    end.

-spec add(Body :: iodata(), #state{}) -> #state{}.
add(Body, #state{batch = Batch, batch_size = Size} = State) ->
    _ = Batch =:= [] andalso erlang:send_after(?BATCH_DELAY, self(), flush),
    {Record, Bytes} = ?FILES:record(Body),
    State#state{batch = [Batch, Record], batch_size = Size + Bytes}.

-spec bit(boolean()) -> 0 | 1.
bit(true) -> 1;
bit(false) -> 0.

%% ------------------------------------------------------------------
%% Files

-spec path(non_neg_integer()) -> binary().
path(Number) ->
    ?FILES:numbered_path(message_log, Number, ".tap").

-spec flush(#state{}) -> #state{}.
flush(#state{sink = Sink, file = File, batch = Batch, batch_size = Bytes, size = Size} = State) ->
    Result = File =/= none andalso Batch =/= [] andalso file:write(File, Batch),
    ok = case Result of
             ok -> ?SINK:written(Sink, Bytes);
             _ -> ?SINK:count_dropped(Sink, State#state.messages)
         end,
    ok = rabbit_hot_backup_memory:add(?SINK:account(Sink), -State#state.pending),
    checked(Result, State#state{batch = [], batch_size = 0, messages = 0, pending = 0,
                                size = Size + Bytes}).

-spec start_sync(#state{}) -> #state{}.
%% In another process, so that a slow disk does not fill the taps' buffer. close/1 sees any error.
start_sync(#state{number = Number, size = Size} = State) ->
    {_, Monitor} = spawn_monitor(?FILES, sync, [path(Number)]),
    State#state{syncing = Monitor, synced = Size}.

-spec rotate(#state{}) -> #state{}.
%% A skipped number tells the reader that records were lost.
rotate(#state{number = Number, deliveries = Deliveries} = State) ->
    #state{problem = Problem} = Closed = close(State),
    Opened = open_file(Number + 1 + bit(Problem =/= none), Closed),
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

-spec open_file(pos_integer(), #state{}) -> #state{}.
open_file(Number, State) ->
    Next = State#state{number = Number, size = 0, synced = 0},
    case file:open(path(Number), [append, raw, binary]) of
        {ok, File} -> add_untapped(Next#state{file = File, problem = none});
        Error -> checked(Error, Next)
    end.

-spec checked(ok | false | {error, term()}, #state{}) -> #state{}.
%% After a failed write the file may end in half a record, so the next tick starts another.
checked(Result, State) when is_atom(Result) ->
    State;
checked({error, Reason}, #state{file = File} = State) ->
    _ = File =:= none orelse file:close(File),
    State#state{file = none, problem = ?FILES:problem("write to", Reason)}.
