%% The undo tap: a debug function (sys:install/2) in the process of a classic queue. A run is the
%% life of one tap. docs/internals/protocol.md, "Undo log".
%%
%% The tap holds a reference to each new message, and forgets it when the message leaves the queue.
%% So a message that is consumed promptly is never copied. The tap spools what it holds:
%%
%% - when a message has stayed in the queue for a moment, delivered or not;
%% - when the queue has a backlog, or the taps hold as much as the node's memory limit allows;
%% - before a purge or a deletion, together with an inventory of the queue;
%% - when the queue has discarded it during a window (rabbit_hot_backup_discard_window);
%% - after each change while the node shuts down, because no event announces the queue's exit.
%%
%% The tap never waits. If the writer is behind, messages are dropped and counted.
-module(rabbit_hot_backup_undo_tap).

-export([install/3, ensure/2, ask_all/3, has_changed/1, needs_flush/1, unsent_discards/1]).
-export([set_held_bytes/3]).
%% Called in the queue's process.
-export([event/3]).

-export_type([run/0]).

-type queue() :: rabbit_hot_backup_compat:queue().
-type contents() :: rabbit_hot_backup_classic_compat:contents().

-type run() :: #{id := non_neg_integer(), queue := queue(), opened := integer(),
                 fresh := boolean(), first := binary(), changed := atomics:atomics_ref(),
                 declaration => binary(), expires => boolean(),
                 window => rabbit_hot_backup_discard_window:saved()}.
%% `fresh`: the tap preceded the first delivery. `first`: each priority's first sequence number.

-type request() :: inventory | flush | discards | stop.

-record(discards, {limits :: rabbit_hot_backup_discard_compat:limits(),
                   window = none :: rabbit_hot_backup_discard_window:window(),
                   buffer :: rabbit_hot_backup_discard_buffer:buffer()}).

-record(tap, {sink :: rabbit_hot_backup_undo_sink:sink(),
              run :: run(),
              record :: tuple(),
              %% A request's event has no state, so these are from the event before it.
              contents :: contents(),
              depth :: non_neg_integer(),
              %% The request that the queue is handling, if its outcome matters.
              handling = none :: {delivery, Message :: term()} | deletion | policy | none,
              %% Whether a policy is being applied, a window is open, or discards are buffered.
              is_watching = false :: boolean(),
              discards :: #discards{},
              held = [] :: [rabbit_hot_backup_undo_sink:message()],
              held_count = 0 :: non_neg_integer(),
              held_bytes = 0 :: non_neg_integer(),
              %% Of the messages that were still in the queue at the last check.
              checked_bytes = 0 :: non_neg_integer(),
              reminder = none :: reference() | none,
              has_changed = false :: boolean(),
              inventories = 0 :: non_neg_integer()}).

-type state() :: #tap{} | {new, rabbit_hot_backup_undo_sink:sink(), queue(), IsFresh :: boolean()}.

-define(BUFFER, rabbit_hot_backup_discard_buffer).
-define(COMPAT, rabbit_hot_backup_classic_compat).
-define(SINK, rabbit_hot_backup_undo_sink).
-define(WINDOW, rabbit_hot_backup_discard_window).

%% The run's first flag: the spool is current, lacks a change, or lacks only an inventory that was
%% too long to take.
-define(CURRENT, 0).
-define(CHANGED, 1).
-define(OMITTED, 2).

%% The run's other flags: 0, or a unique number while discards are buffered; and the bytes of the
%% held and the buffered messages.
-define(UNSENT, 2).
-define(HELD_BYTES, 3).

%% In milliseconds. The reminder comes before the queue can hibernate.
-define(WAIT, 400).
%% Behind a backlog on disk, messages are spooled in small batches. If they were held longer, they
%% would cause full garbage collections of the queue.
-define(BACKLOG_BYTES, (32 bsl 10)).
%% Otherwise the tap checks what it holds after this many new bytes, and spools too many messages.
-define(CHECK_BYTES, (256 bsl 10)).
-define(MOST_HELD, 2048).

-spec install(pid(), queue(), IsFresh :: boolean()) -> ok.
%% Installs a tap asynchronously, and keeps an existing one. The request shows it the first state.
install(Queue, Name, IsFresh) ->
    Nobody = rabbit_hot_backup_tap:nobody(),
    Tap = {?MODULE, fun ?MODULE:event/3, {new, ?SINK:current(), Name, IsFresh}},
    ok = rabbit_hot_backup_guard:install_tap(Queue, Tap, Nobody),
    rabbit_hot_backup_tap:request(Queue, {?MODULE, open}, Nobody).

-spec ensure({pid(), queue()}, timeout()) -> #{}.
%% Installs a tap, and waits until its run has opened. The calling process must be disposable.
ensure({Queue, Name}, _) ->
    ok = install(Queue, Name, false),
    ask(inventory, Queue).

-spec ask_all(request(), [pid()], Timeout :: pos_integer()) -> ok.
%% Waits until the taps have handled the request, or the time is up.
ask_all(Request, Queues, Timeout) ->
    Ask = fun(Queue, _) -> ask(Request, Queue) end,
    _ = rabbit_hot_backup_inventory:ask_all(Ask, Queues, Timeout),
    ok.

-spec ask(request(), pid()) -> #{}.
ask(Request, Queue) ->
    Monitor = monitor(process, Queue),
    ok = rabbit_hot_backup_tap:request(Queue, {?MODULE, Request}, self()),
    receive
        {{?MODULE, Request}, _} -> #{};
        {'DOWN', Monitor, _, _, _} -> #{}
    end.

-spec has_changed(run()) -> boolean().
%% Whether the queue has changed since its last inventory, or holds messages. Wakes no queue.
has_changed(#{changed := Flag}) ->
    atomics:get(Flag, 1) =:= ?CHANGED.

-spec needs_flush(run()) -> boolean().
%% Whether the spool lacks messages of the queue, or its current contents. Wakes no queue.
needs_flush(#{changed := Flag}) ->
    atomics:get(Flag, 1) =/= ?CURRENT.

-spec unsent_discards(run()) -> integer() | none.
%% Identifies the discards that the tap has yet to send. Wakes no queue.
unsent_discards(#{changed := Flags}) ->
    case atomics:get(Flags, ?UNSENT) of
        0 -> none;
        Id -> Id
    end.

-spec set_held_bytes(rabbit_hot_backup_undo_sink:sink(), run(), non_neg_integer()) -> ok.
%% The run has the figure, so that the writer can release it when the queue has exited.
set_held_bytes(Sink, #{changed := Flags}, Bytes) ->
    case atomics:exchange(Flags, ?HELD_BYTES, Bytes) of
        Bytes -> ok;
        Before -> ?SINK:hold(Sink, Bytes - Before)
    end.

%% ------------------------------------------------------------------
%% In the queue's process

-spec event(state(), Event :: term(), term()) -> state() | done.
%% OTP removes a debug function that raises an exception or returns `done`.
event(#tap{is_watching = IsWatching} = Tap, Event, _) ->
    try
        case IsWatching of
            false -> handle(Event, Tap);
            true -> watch(Event, Tap)
        end
    catch
        _:_ -> stop(Tap)
    end;
event(New, {noreply, State}, _) ->
    open(?COMPAT:contents(State), State, New);
event(New, {out, _, _, State}, _) ->
    open(?COMPAT:contents(State), State, New);
event({new, Sink, Name, _}, {in, {'$gen_call', _, purge}}, _) ->
    {new, Sink, Name, false};
event({new, Sink, Name, _}, {in, {'$gen_cast', Cast}}, _) when element(1, Cast) =:= deliver ->
    {new, Sink, Name, false};
event(New, _, _) ->
    New.

-spec open(contents(), QueueState :: tuple(), state()) -> state().
open([], _, New) ->
    New;
open(Contents, State, {new, Sink, Name, IsFresh}) ->
    Run = #{id => rabbit_hot_backup_tap:new_run_id(), queue => Name,
            opened => os:system_time(microsecond), fresh => IsFresh,
            first => ?COMPAT:next_sequences(Contents), changed => atomics:new(3, [])},
    {Depth, _, _} = ?COMPAT:sizes(Contents),
    Discards = #discards{limits = rabbit_hot_backup_discard_compat:limits(State),
                         buffer = ?BUFFER:new()},
    Tap = #tap{sink = Sink, run = Run, contents = Contents, depth = Depth, discards = Discards,
               record = rabbit_hot_backup_log_compat:record(State)},
    Resumed = case ?SINK:take_window(Name) of
                  Saved when IsFresh -> note_discard(?WINDOW:resume(Saved, State), Tap);
                  _ -> Tap
              end,
    take_inventory(backlog, Resumed).

-spec stop(#tap{}) -> done.
stop(#tap{sink = Sink}) ->
    ok = ?SINK:send_stop(Sink),
    done.

-spec handle(Event :: term(), #tap{}) -> #tap{} | done.
handle({in, {'$gen_cast', Cast}}, Tap) when element(1, Cast) =:= deliver ->
    {_, Message} = rabbit_hot_backup_log_compat:delivery(Cast),
    Tap#tap{handling = {delivery, Message}};
handle({noreply, State}, Tap) ->
    observe(State, Tap);
handle({out, {ok, _}, _, _}, #tap{handling = deletion} = Tap) ->
    Tap;
handle({out, _, _, State}, Tap) ->
    observe(State, Tap);
handle({in, {'$gen_call', {_, {?MODULE, Request}}, _}}, Tap) ->
    answer(Request, Tap);
handle({in, {'$gen_call', _, purge}}, Tap) ->
    flush(purge, Tap);
handle({in, {'$gen_call', _, {delete, _, _, _}}}, Tap) ->
    prepare_deletion(false, Tap);
handle({in, {maybe_expire, _}}, Tap) ->
    prepare_deletion(true, Tap);
handle({in, {'$gen_cast', Cast}}, Tap)
  when Cast =:= policy_changed; element(1, Cast) =:= policy_changed ->
    Tap#tap{handling = policy, is_watching = true};
handle(_, Tap) ->
    Tap.

-spec prepare_deletion(IsExpiry :: boolean(), #tap{}) -> #tap{}.
%% The queue may be too new for any backup to have its definition.
prepare_deletion(IsExpiry, #tap{run = Run, record = Record} = Tap) ->
    Declaration = rabbit_hot_backup_log_compat:declaration(Record),
    Flushed = flush(deletion, Tap#tap{run = Run#{declaration => Declaration, expires => IsExpiry}}),
    Flushed#tap{run = Run, handling = deletion}.

-spec answer(request() | open | reminder, #tap{}) -> #tap{} | done.
answer(open, Tap) -> Tap;
answer(inventory, Tap) -> take_inventory(backlog, forget_departed(Tap));
answer(flush, Tap) -> flush(whole_backlog, Tap);
answer(discards, Tap) -> send_discards(Tap);
answer(reminder, Tap) ->
    spool_waiting(send_discards(forget_departed(Tap#tap{reminder = none})));
answer(stop, Tap) -> stop(send_discards(Tap)).

-spec observe(QueueState :: tuple(), #tap{}) -> #tap{}.
%% Takes the state after a request. If that was a deletion, the queue has refused it.
observe(State, #tap{handling = deletion} = Tap) ->
    observe(State, take_inventory(backlog, Tap#tap{handling = none}));
observe(State, #tap{contents = Before, depth = DepthBefore, handling = Handled} = Tap) ->
    [_ | _] = Contents = ?COMPAT:contents(State),
    {Depth, Ready, OnlyOnDisk} = ?COMPAT:sizes(Contents),
    Seen = Tap#tap{contents = Contents, depth = Depth, handling = none},
    Next = case Handled of
               {delivery, Message} ->
                   note_change(hold(?COMPAT:added(Before, Contents), Message, Seen));
               policy when Tap#tap.is_watching ->
                   note_change(Seen);
               _ when Depth =/= DepthBefore ->
                   note_change(Seen);
               _ ->
                   Seen
           end,
    MayBeRequeued = Ready =:= Depth andalso Depth > 0,
    ensure_reminder(bound(OnlyOnDisk > 0, note_requeue(MayBeRequeued, Before, Next))).

-spec note_requeue(MayBeRequeued :: boolean(), Before :: contents(), #tap{}) -> #tap{}.
%% During a shutdown, a long inventory after each acknowledgement would delay the queue. It is taken
%% once more when the consumers hold nothing.
note_requeue(MayBeRequeued, Before, #tap{sink = Sink} = Tap) ->
    case MayBeRequeued andalso ?SINK:is_closing(Sink) andalso ?COMPAT:sizes(Before) of
        {Depth, Ready, _} when Depth > Ready -> flush(whole_backlog, Tap);
        _ -> Tap
    end.

-spec hold(rabbit_hot_backup_classic_compat:key() | none, Message :: term(), #tap{}) -> #tap{}.
%% A message has no key if it was rejected, or delivered without the need for an acknowledgement.
hold(none, _, Tap) ->
    Tap;
hold(Key, Message, #tap{held = Held, held_count = Count, held_bytes = Bytes} = Tap) ->
    {_, _, Size, _} = New = ?SINK:message(Key, Message),
    Holding = count_bytes(Tap#tap{held = [New | Held], held_count = Count + 1,
                                  held_bytes = Bytes + Size}),
    case ?SINK:may_hold(Tap#tap.sink) of
        true -> Holding;
        false -> spool_all(forget_departed(Holding))
    end.

-spec count_bytes(#tap{}) -> #tap{}.
count_bytes(#tap{sink = Sink, run = Run, held_bytes = Bytes, discards = Discards} = Tap) ->
    ok = set_held_bytes(Sink, Run, Bytes + ?BUFFER:bytes(Discards#discards.buffer)),
    Tap.

-spec note_change(#tap{}) -> #tap{}.
%% A shutdown closes the sink and then reads the flags, so one side always notices the other.
note_change(#tap{has_changed = true} = Tap) ->
    Tap;
note_change(#tap{run = #{changed := Flag}, sink = Sink} = Tap) ->
    ok = atomics:put(Flag, 1, ?CHANGED),
    case ?SINK:is_closing(Sink) of
        true -> flush(backlog, Tap);
        false -> Tap#tap{has_changed = true}
    end.

-spec bound(HasBacklog :: boolean(), #tap{}) -> #tap{}.
%% Keeps the tap's memory in proportion to the queue's. The held messages at least double between
%% two checks, or a check halves them, so the cost for each message is constant.
bound(_, #tap{held = []} = Tap) ->
    Tap;
bound(_, #tap{depth = 0, is_watching = false} = Tap) ->
    cancel_reminder(set_held([], Tap));
bound(true, #tap{held_bytes = Bytes} = Tap) when Bytes > ?BACKLOG_BYTES ->
    spool_all(forget_departed(Tap));
bound(_, #tap{held_count = Count, held_bytes = Bytes, checked_bytes = Checked, depth = Depth} = Tap)
  when Bytes > 2 * Checked + ?CHECK_BYTES; Count > 2 * Depth ->
    case forget_departed(Tap) of
        #tap{held_count = Left} = Pruned when Left > ?MOST_HELD -> spool_all(Pruned);
        Pruned -> Pruned
    end;
bound(_, Tap) ->
    Tap.

-spec ensure_reminder(#tap{}) -> #tap{}.
ensure_reminder(#tap{held = []} = Tap) -> Tap;
ensure_reminder(Tap) -> remind(Tap).

-spec remind(#tap{}) -> #tap{}.
remind(#tap{reminder = none, sink = Sink} = Tap) ->
    Timer = rabbit_hot_backup_guard:remind_tap(?WAIT, {?MODULE, reminder}, ?SINK:writer(Sink)),
    Tap#tap{reminder = Timer};
remind(Tap) ->
    Tap.

-spec cancel_reminder(#tap{}) -> #tap{}.
%% That costs less than waking the queue. One that was already sent does no harm.
cancel_reminder(#tap{reminder = none} = Tap) ->
    Tap;
cancel_reminder(#tap{reminder = Timer} = Tap) ->
    ok = erlang:cancel_timer(Timer, [{async, true}, {info, false}]),
    Tap#tap{reminder = none}.

-spec forget_departed(#tap{}) -> #tap{}.
forget_departed(#tap{held = Held, contents = Contents} = Tap) ->
    MayHold = ?COMPAT:may_hold(Contents),
    set_held([Message || {Key, _, _, _} = Message <- Held, MayHold(Key)], keep_discarded(Tap)).

-spec set_held([rabbit_hot_backup_undo_sink:message()], #tap{}) -> #tap{}.
set_held(Held, Tap) ->
    Bytes = lists:sum([Size || {_, _, Size, _} <- Held]),
    count_bytes(Tap#tap{held = Held, held_count = length(Held), held_bytes = Bytes,
                        checked_bytes = Bytes}).

-spec spool_waiting(#tap{}) -> #tap{}.
spool_waiting(#tap{held = Held} = Tap) ->
    Now = os:system_time(microsecond),
    IsRecent = fun({_, Arrived, _, _}) -> abs(Now - Arrived) < 1000 * ?WAIT end,
    {Recent, Waiting} = lists:splitwith(IsRecent, Held),
    spool(Waiting, set_held(Recent, Tap)).

-spec spool_all(#tap{}) -> #tap{}.
spool_all(#tap{held = Held} = Tap) ->
    spool(Held, set_held([], Tap)).

-spec spool([rabbit_hot_backup_undo_sink:message()], #tap{}) -> #tap{}.
%% The tap has released them, so that they do not count twice.
spool(Messages, #tap{run = #{id := Id}, sink = Sink} = Tap) ->
    ok = ?SINK:send_messages(Sink, Id, Messages),
    Tap.

-spec flush(rabbit_hot_backup_classic_compat:inventory_kind(), #tap{}) -> #tap{}.
flush(Kind, Tap) ->
    take_inventory(Kind, spool_all(forget_departed(Tap))).

-spec take_inventory(rabbit_hot_backup_classic_compat:inventory_kind(), #tap{}) -> #tap{}.
%% Discards go first: a compaction frees what an inventory lacks, unless a record names it.
take_inventory(Kind, #tap{run = #{changed := Flag} = Run, inventories = Taken} = Unsent) ->
    #tap{contents = Contents, discards = #discards{window = Window}} = Tap = send_discards(Unsent),
    ok = ?SINK:send_mark(Tap#tap.sink, Run#{window => ?WINDOW:save(Contents, Window)},
                         ?COMPAT:inventory(Kind, Taken + 1, Contents)),
    case Tap#tap.held of
        [] ->
            ok = atomics:put(Flag, 1, case ?COMPAT:omits_lanes(Kind, Contents) of
                                          true -> ?OMITTED;
                                          false -> ?CURRENT
                                      end),
            Tap#tap{inventories = Taken + 1, has_changed = false};
        _ ->
            Tap#tap{inventories = Taken + 1}
    end.

%% ------------------------------------------------------------------
%% Discards

-spec watch(Event :: term(), #tap{}) -> #tap{} | done.
watch({in, Message} = Event, #tap{discards = #discards{window = Window} = Discards} = Tap) ->
    Prepared = ?WINDOW:before_step(rabbit_hot_backup_discard_compat:step(Message), Window),
    handle(Event, Tap#tap{discards = Discards#discards{window = Prepared}});
watch(Event, #tap{handling = deletion} = Tap) ->
    handle(Event, Tap);
watch({noreply, State}, Tap) ->
    end_step(State, Tap);
watch({out, _, _, State}, Tap) ->
    end_step(State, Tap);
watch(_, Tap) ->
    Tap.

-spec end_step(QueueState :: tuple(), #tap{}) -> #tap{}.
end_step(State, #tap{contents = Before, sink = Sink} = Tap) ->
    #tap{discards = #discards{window = Window}} = Changed = apply_policy(State, Tap),
    Seen = observe(State, note_discard(?WINDOW:after_step(Before, State, Window), Changed)),
    case ?BUFFER:is_full(Seen#tap.discards#discards.buffer) orelse not ?SINK:may_hold(Sink) of
        true -> send_discards(Seen);
        false -> Seen
    end.

-spec apply_policy(QueueState :: tuple(), #tap{}) -> #tap{}.
apply_policy(State, #tap{handling = policy, discards = Discards} = Tap) ->
    #discards{limits = Limits, window = Window} = Discards,
    Tap#tap{discards = Discards#discards{limits = rabbit_hot_backup_discard_compat:limits(State),
                                         window = ?WINDOW:change(Limits, State, Window)}};
apply_policy(_, Tap) ->
    Tap.

-spec note_discard({rabbit_hot_backup_discard_window:discard() | none,
                    rabbit_hot_backup_discard_window:window()}, #tap{}) -> #tap{}.
note_discard({none, Window}, #tap{discards = #discards{buffer = Buffer}} = Tap) ->
    set_discards(Window, Buffer, Tap);
note_discard({Discard, Window}, #tap{run = #{changed := Flags}, discards = Discards} = Tap) ->
    _ = atomics:compare_exchange(Flags, ?UNSENT, 0, erlang:unique_integer([positive])),
    remind(set_discards(Window, ?BUFFER:add(Discard, Discards#discards.buffer), Tap)).

-spec keep_discarded(#tap{}) -> #tap{}.
keep_discarded(#tap{is_watching = false} = Tap) ->
    Tap;
keep_discarded(#tap{held = Held, discards = #discards{window = Window, buffer = Buffer}} = Tap) ->
    set_discards(Window, ?BUFFER:keep_discarded(Held, Buffer), Tap).

-spec send_discards(#tap{}) -> #tap{}.
send_discards(#tap{sink = Sink, run = #{id := Id, changed := Flags}} = Tap) ->
    #tap{discards = #discards{window = Window, buffer = Buffer}} = keep_discarded(Tap),
    case ?BUFFER:take(Id, Buffer) of
        {[], _, _} ->
            Tap;
        {Records, Messages, Empty} ->
            Emptied = set_discards(Window, Empty, Tap),
            HasRoom = ?SINK:send_discards(Sink, Id, Records, Messages),
            ok = atomics:put(Flags, ?UNSENT, 0),
            Charged = ?WINDOW:charge(HasRoom, ?SINK:discard_share(Sink), Window),
            set_discards(Charged, Empty, Emptied)
    end.

-spec set_discards(rabbit_hot_backup_discard_window:window(),
                   rabbit_hot_backup_discard_buffer:buffer(), #tap{}) -> #tap{}.
set_discards(Window, Buffer, #tap{discards = Discards} = Tap) ->
    count_bytes(Tap#tap{is_watching = Window =/= none orelse not ?BUFFER:is_empty(Buffer),
                        discards = Discards#discards{window = Window, buffer = Buffer}}).
