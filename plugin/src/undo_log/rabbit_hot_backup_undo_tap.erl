%% The undo tap: a debug function (sys:install/2) in the process of a classic queue. A run is the
%% life of one tap. docs/internals/protocol.md, "Undo log".
%%
%% The tap holds a reference to each new message, and forgets it when the message leaves the queue.
%% So a message that is consumed promptly is never copied. The tap spools what it holds:
%%
%% - when a message has waited for a consumer;
%% - when it holds too much that the queue itself no longer has in memory;
%% - before a purge or a deletion, together with an inventory of the queue;
%% - when the queue has discarded it during a window (rabbit_hot_backup_discard_window);
%% - after each change while the node shuts down, because no event announces the queue's exit.
%%
%% The tap never waits. If the writer is behind, it drops messages, which the inventory reveals.
-module(rabbit_hot_backup_undo_tap).

-export([install/3, ensure/2, ask_all/3, remove/2, has_changed/1, unsent_discards/1]).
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
              %% Of held messages that the queue has moved to disk.
              paged_bytes = 0 :: non_neg_integer(),
              has_reminder = false :: boolean(),
              has_changed = false :: boolean(),
              inventories = 0 :: non_neg_integer()}).

-type state() :: #tap{} | {new, rabbit_hot_backup_undo_sink:sink(), queue(), IsFresh :: boolean()}.

-define(BUFFER, rabbit_hot_backup_discard_buffer).
-define(COMPAT, rabbit_hot_backup_classic_compat).
-define(SINK, rabbit_hot_backup_undo_sink).
-define(WINDOW, rabbit_hot_backup_discard_window).

%% The run's second flag: 0, or a unique number while discards are buffered.
-define(UNSENT, 2).

%% In milliseconds. The reminder comes before the queue can hibernate.
-define(WAIT, 400).
-define(MOST_HELD, 4096).
-define(MOST_PAGED_BYTES, (512 bsl 10)).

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

-spec remove(pid(), timeout()) -> #{}.
remove(Queue, Timeout) ->
    ok = rabbit_hot_backup_guard:remove_tap(Queue, ?MODULE, Timeout),
    #{}.

-spec has_changed(run()) -> boolean().
%% Whether the spool lacks messages of the queue, or its current inventory. Wakes no queue.
has_changed(#{changed := Flag}) ->
    atomics:get(Flag, 1) =:= 1.

-spec unsent_discards(run()) -> integer() | none.
%% Identifies the discards that the tap has yet to send. Wakes no queue.
unsent_discards(#{changed := Flags}) ->
    case atomics:get(Flags, ?UNSENT) of
        0 -> none;
        Id -> Id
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
            first => ?COMPAT:next_sequences(Contents), changed => atomics:new(2, [])},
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
answer(flush, Tap) -> flush(backlog, Tap);
answer(discards, Tap) -> send_discards(Tap);
answer(reminder, Tap) ->
    spool_waiting(send_discards(forget_departed(Tap#tap{has_reminder = false})));
answer(stop, Tap) -> stop(send_discards(Tap)).

-spec observe(QueueState :: tuple(), #tap{}) -> #tap{}.
%% Takes the state after a request. If that was a deletion, the queue has refused it.
observe(State, #tap{handling = deletion} = Tap) ->
    observe(State, take_inventory(backlog, Tap#tap{handling = none}));
observe(State, #tap{contents = Before, depth = DepthBefore, handling = Handled} = Tap) ->
    [_ | _] = Contents = ?COMPAT:contents(State),
    {Depth, Ready, Paged} = ?COMPAT:sizes(Contents),
    Seen = Tap#tap{contents = Contents, depth = Depth, handling = none},
    Next = case Handled of
               {delivery, Message} ->
                   note_change(hold(?COMPAT:added(Before, Contents), Message, Paged, Seen));
               policy when Tap#tap.is_watching ->
                   note_change(Seen);
               _ when Depth =/= DepthBefore ->
                   note_change(Seen);
               _ ->
                   Seen
           end,
    ensure_reminder(Ready, bound(Next)).

-spec hold(rabbit_hot_backup_classic_compat:key() | none, Message :: term(),
           Paged :: non_neg_integer(), #tap{}) -> #tap{}.
%% A message has no key if it was rejected, or delivered without the need for an acknowledgement.
hold(none, _, _, Tap) ->
    Tap;
hold(Key, Message, Paged, #tap{held = Held, held_count = Count} = Tap) ->
    PagedBytes = case Paged of
                     0 -> 0;
                     _ -> Tap#tap.paged_bytes + erlang:external_size(Message)
                 end,
    Tap#tap{held = [{Key, os:system_time(microsecond), Message} | Held], held_count = Count + 1,
            paged_bytes = PagedBytes}.

-spec note_change(#tap{}) -> #tap{}.
%% A shutdown closes the sink and then reads the flags, so one side always notices the other.
note_change(#tap{has_changed = true} = Tap) ->
    Tap;
note_change(#tap{run = #{changed := Flag}, sink = Sink} = Tap) ->
    ok = atomics:put(Flag, 1, 1),
    case ?SINK:is_closing(Sink) of
        true -> flush(backlog, Tap);
        false -> Tap#tap{has_changed = true}
    end.

-spec bound(#tap{}) -> #tap{}.
%% Keeps the tap's memory in proportion to the queue's. Each pass over the held messages at least
%% halves them, so the cost for each message is constant.
bound(#tap{held = []} = Tap) ->
    Tap;
bound(#tap{depth = 0, is_watching = false} = Tap) ->
    set_held([], Tap);
bound(#tap{paged_bytes = Bytes} = Tap) when Bytes > ?MOST_PAGED_BYTES ->
    spool_all(forget_departed(Tap));
bound(#tap{held_count = Count, depth = Depth} = Tap) when Count > 2 * Depth; Count > ?MOST_HELD ->
    case forget_departed(Tap) of
        #tap{held_count = Left} = Pruned when 2 * Left > Count -> spool_all(Pruned);
        Pruned -> Pruned
    end;
bound(Tap) ->
    Tap.

-spec ensure_reminder(Ready :: non_neg_integer(), #tap{}) -> #tap{}.
%% Unacknowledged messages need none: the queue keeps them in memory anyway.
ensure_reminder(Ready, #tap{held = [_ | _], has_reminder = false} = Tap) when Ready > 0 ->
    remind(Tap);
ensure_reminder(_, Tap) ->
    Tap.

-spec remind(#tap{}) -> #tap{}.
remind(#tap{has_reminder = true} = Tap) ->
    Tap;
remind(#tap{sink = Sink} = Tap) ->
    _ = rabbit_hot_backup_guard:remind_tap(?WAIT, {?MODULE, reminder}, ?SINK:writer(Sink)),
    Tap#tap{has_reminder = true}.

-spec forget_departed(#tap{}) -> #tap{}.
forget_departed(#tap{held = Held, contents = Contents} = Tap) ->
    MayHold = ?COMPAT:may_hold(Contents),
    set_held([Message || {Key, _, _} = Message <- Held, MayHold(Key)], keep_discarded(Tap)).

-spec set_held([rabbit_hot_backup_undo_sink:message()], #tap{}) -> #tap{}.
set_held([], Tap) -> Tap#tap{held = [], held_count = 0, paged_bytes = 0};
set_held(Held, Tap) -> Tap#tap{held = Held, held_count = length(Held)}.

-spec spool_waiting(#tap{}) -> #tap{}.
spool_waiting(#tap{held = Held, run = #{id := Id}, sink = Sink} = Tap) ->
    Now = os:system_time(microsecond),
    IsRecent = fun({_, Arrived, _}) -> abs(Now - Arrived) < 1000 * ?WAIT end,
    {Recent, Waiting} = lists:splitwith(IsRecent, Held),
    ok = ?SINK:send_messages(Sink, Id, Waiting),
    set_held(Recent, Tap).

-spec spool_all(#tap{}) -> #tap{}.
spool_all(#tap{held = Held, run = #{id := Id}, sink = Sink} = Tap) ->
    ok = ?SINK:send_messages(Sink, Id, Held),
    set_held([], Tap).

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
            ok = atomics:put(Flag, 1, 0),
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
end_step(State, #tap{contents = Before} = Tap) ->
    #tap{discards = #discards{window = Window}} = Changed = apply_policy(State, Tap),
    Seen = observe(State, note_discard(?WINDOW:after_step(Before, State, Window), Changed)),
    case ?BUFFER:is_full(Seen#tap.discards#discards.buffer) of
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
            HasRoom = ?SINK:send_discards(Sink, Id, Records, Messages),
            ok = atomics:put(Flags, ?UNSENT, 0),
            set_discards(?WINDOW:charge(HasRoom, ?SINK:discard_share(Sink), Window), Empty, Tap)
    end.

-spec set_discards(rabbit_hot_backup_discard_window:window(),
                   rabbit_hot_backup_discard_buffer:buffer(), #tap{}) -> #tap{}.
set_discards(Window, Buffer, #tap{discards = Discards} = Tap) ->
    Tap#tap{is_watching = Window =/= none orelse not ?BUFFER:is_empty(Buffer),
            discards = Discards#discards{window = Window, buffer = Buffer}}.
