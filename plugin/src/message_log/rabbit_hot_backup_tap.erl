%% The tap: a debug function (sys:install/2) in the process of a classic queue, which copies each
%% delivery to the node's writer. A run is the life of one tap; it numbers its messages. Its
%% inventories say which of them the queue holds: after a change, and before a purge or a deletion.
%%
%% The tap never waits. When the writer is behind, it drops the message but still counts it.
-module(rabbit_hot_backup_tap).

-export([new_sink/1, counters/1]).
-export([install/3, stop/1, check/2, recheck/2, is_held/1]).
%% Shared with the undo tap.
-export([request/3, nobody/0, new_run_id/0]).
%% Called in the queue's process.
-export([event/3]).

-export_type([run/0, mark/0]).

-type run() :: #{id := non_neg_integer(), queue := rabbit_hot_backup_compat:queue(),
                 opened := integer(), counters := atomics:atomics_ref(), fresh := boolean(),
                 rejects := boolean(), stopped => true, ended => true, inventory => binary()}.

-type mark() :: {Count :: non_neg_integer(), Time :: integer(), EmptyAt :: integer()}.

%% `token` is a reference-counted binary that only taps keep: see check/2.
-record(sink, {channel :: rabbit_hot_backup_log_sink:sink(),
               token :: binary(),
               address :: integer()}).
-record(tap, {sink :: #sink{},
              run :: run(),
              count = 0 :: non_neg_integer(),
              empty_at = 0 :: integer(),
              contents = [] :: rabbit_hot_backup_classic_compat:contents(),
              has_changed = false :: boolean(),
              reminder = none :: reference() | none}).

-type state() :: #tap{}
               | {new, #sink{}, rabbit_hot_backup_compat:queue(), FreshSince :: integer() | false}.

-define(SINK, rabbit_hot_backup_log_sink).

%% In bytes: the memory of a waiting message besides its data.
-define(OVERHEAD, 300).
-define(TOKEN_SIZE, 101).
%% An inventory follows a change after this many milliseconds, before the queue can hibernate.
-define(INVENTORY_DELAY, 500).

%% A run's counters.
-define(COUNT, 1).
-define(EMPTY_AT, 2).

-spec new_sink(rabbit_hot_backup_log_sink:sink()) -> ok.
%% Called by the writer. It receives {mark, Queue, run(), mark()},
%% {message, Queue, mark(), Term, Bytes}, and {lost, Queue} from a tap that has failed.
new_sink(Channel) ->
    Token = binary:copy(<<0>>, ?TOKEN_SIZE),
    {binary, Binaries} = process_info(self(), binary),
    {Address, _, _} = lists:keyfind(?TOKEN_SIZE, 2, Binaries),
    Sink = #sink{channel = Channel, token = Token, address = Address},
    true = ets:insert(ets:new(?MODULE, [named_table]), Sink),
    ok.

-spec sink() -> #sink{}.
sink() ->
    hd(ets:lookup(?MODULE, sink)).

-spec counters(run()) -> mark().
counters(#{counters := Counters}) ->
    Time = os:system_time(microsecond),
    Count = atomics:get(Counters, ?COUNT),
    case atomics:get(Counters, ?EMPTY_AT) of
        Later when Later > Time -> {Count, Time, 0};
        EmptyAt -> {Count, Time, EmptyAt}
    end.

-spec install(pid(), rabbit_hot_backup_compat:queue(), IsFresh :: boolean()) -> ok.
%% Installs a tap asynchronously. The request overtakes deliveries, and keeps an existing tap.
install(Queue, Name, IsFresh) ->
    install(Queue, Name, IsFresh andalso os:system_time(microsecond), nobody()).

-spec install(pid(), rabbit_hot_backup_compat:queue(), integer() | false, ReplyTo :: pid()) -> ok.
install(Queue, Name, FreshSince, ReplyTo) ->
    Tap = {?MODULE, fun ?MODULE:event/3, {new, sink(), Name, FreshSince}},
    ok = rabbit_hot_backup_guard:install_tap(Queue, Tap, ReplyTo),
    request(Queue, {?MODULE, mark}, ReplyTo).

-spec stop(pid()) -> ok.
%% Ends the run with a mark. Does not wait.
stop(Queue) ->
    request(Queue, {?MODULE, stop}, nobody()).

-spec request(pid(), {Tap :: module(), Request :: atom()}, ReplyTo :: pid()) -> ok.
request(Queue, Request, ReplyTo) ->
    IsLeader = fun(State) -> rabbit_hot_backup_log_compat:inspect(State) =/= unknown end,
    rabbit_hot_backup_guard:call_tap(Queue, Request, IsLeader, ReplyTo).

-spec new_run_id() -> non_neg_integer().
new_run_id() ->
    <<Id:58, _:6>> = crypto:strong_rand_bytes(8),
    Id.

-spec nobody() -> pid().
nobody() ->
    spawn(erlang, self, []).

-spec check({pid(), rabbit_hot_backup_compat:queue()}, timeout()) -> #{asleep => true}.
%% Installs the tap if it is missing, and waits for its mark. The calling process must be
%% disposable. A hibernating queue is not woken: it has no garbage, so it holds the token only if it
%% has the tap.
check({Queue, Name}, _) ->
    case rabbit_hot_backup_classic_compat:is_hibernating(Queue) andalso is_held(Queue) of
        true ->
            #{asleep => true};
        false ->
            Monitor = monitor(process, Queue),
            ok = install(Queue, Name, false, self()),
            receive
                {{?MODULE, mark}, _} -> #{};
                {'DOWN', Monitor, _, _, _} -> #{}
            end
    end.

-spec recheck({pid(), rabbit_hot_backup_compat:queue()}, timeout()) -> #{asleep => true}.
%% As check/2, but a queue without new messages is left to hibernate.
recheck({Queue, _} = Tapped, Timeout) ->
    Check = fun() -> check(Tapped, Timeout) end,
    HasChecked = case rabbit_hot_backup_classic_compat:is_hibernating(Queue) of
                     true -> false;
                     false -> element(1, rabbit_hot_backup_activity:once(tap, Queue, Check))
                 end,
    case HasChecked of
        true ->
            #{};
        false ->
            case is_held(Queue) of
                true -> #{asleep => true};
                false -> Check()
            end
    end.

-spec is_held(pid()) -> boolean().
%% Whether the process refers to the token.
is_held(Queue) ->
    case process_info(Queue, binary) of
        {binary, Binaries} -> lists:keymember((sink())#sink.address, 1, Binaries);
        undefined -> false
    end.

%% ------------------------------------------------------------------
%% In the queue's process

-spec event(state(), Event :: term(), term()) -> state() | done.
%% OTP removes a debug function that raises an exception or returns `done`.
event({new, Sink, Name, FreshSince}, Event, Process) ->
    Opened = case FreshSince of false -> os:system_time(microsecond); _ -> FreshSince end,
    Run = #{id => new_run_id(), queue => Name, opened => Opened, counters => atomics:new(2, []),
            fresh => FreshSince =/= false, rejects => false},
    ok = ?SINK:send_mark(Sink#sink.channel, {mark, self(), Run, {0, Opened, 0}}, 0),
    event(#tap{sink = Sink, run = Run}, Event, Process);
event(#tap{sink = #sink{channel = Channel}} = Tap, Event, _) ->
    try
        handle(Event, Tap)
    catch
        _:_ -> ?SINK:writer(Channel) ! {lost, self()}, done
    end.

-spec handle(Event :: term(), #tap{}) -> #tap{} | done.
handle({in, {'$gen_cast', Cast}}, #tap{run = #{counters := Counters}, count = Count} = Tap)
  when element(1, Cast) =:= deliver ->
    {Sender, Message} = rabbit_hot_backup_log_compat:delivery(Cast),
    ok = copy({Sender, Message, rabbit_hot_backup_classic_compat:next_sequences(Tap#tap.contents)},
              {Count + 1, os:system_time(microsecond), Tap#tap.empty_at}, Tap#tap.sink),
    Next = set_empty(false, Tap#tap{count = Count + 1}),
    ok = atomics:put(Counters, ?COUNT, Count + 1),
    Next;
handle({in, {'$gen_call', {_, {?MODULE, mark}}, _}}, Tap) ->
    mark(#{}, Tap);
handle({in, {'$gen_call', {_, {?MODULE, inventory}}, _}}, Tap) ->
    handle({in, sync_timeout}, Tap#tap{reminder = none});
handle({in, sync_timeout}, #tap{has_changed = true} = Tap) ->
    take_inventory(backlog, Tap);
handle({in, {'$gen_call', _, purge}}, Tap) ->
    take_inventory(purge, Tap);
handle({in, {'$gen_call', _, {delete, _, _, _}}}, Tap) ->
    take_inventory(deletion, Tap);
handle({out, {error, Refusal}, _, _}, Tap) when Refusal =:= not_empty; Refusal =:= in_use ->
    take_inventory(backlog, Tap);
handle({in, {'$gen_call', {_, {?MODULE, stop}}, _}}, Tap) ->
    _ = mark(#{stopped => true}, Tap),
    done;
handle({noreply, State}, #tap{run = #{rejects := Rejects}} = Tap) ->
    case rabbit_hot_backup_log_compat:inspect(State) of
        {IsEmpty, Rejects} -> set_empty(IsEmpty, watch(State, Tap));
        {IsEmpty, Changed} -> mark(#{rejects => Changed}, set_empty(IsEmpty, watch(State, Tap)));
        unknown -> Tap
    end;
handle({out, _, _, State}, Tap) ->
    handle({noreply, State}, Tap);
handle(_, Tap) ->
    Tap.

-spec watch(QueueState :: tuple(), #tap{}) -> #tap{}.
%% The event of a request has no state, so the tap keeps the contents from the event before it.
watch(State, #tap{contents = Before, sink = #sink{channel = Channel}} = Tap) ->
    case rabbit_hot_backup_classic_compat:contents(State) of
        Same when Same =:= Before ->
            Tap#tap{contents = Same};
        Contents when Before =:= [] ->
            take_inventory(backlog, Tap#tap{contents = Contents});
        Contents when Tap#tap.reminder =/= none ->
            Tap#tap{contents = Contents, has_changed = true};
        Contents ->
            Request = {?MODULE, inventory},
            Writer = ?SINK:writer(Channel),
            Reminder = rabbit_hot_backup_guard:remind_tap(?INVENTORY_DELAY, Request, Writer),
            Tap#tap{contents = Contents, has_changed = true, reminder = Reminder}
    end.

-spec take_inventory(rabbit_hot_backup_classic_compat:inventory_kind(), #tap{}) -> #tap{}.
take_inventory(Kind, #tap{contents = Contents, count = Count} = Tap) ->
    Inventory = rabbit_hot_backup_classic_compat:inventory(Kind, Count, Contents),
    mark(#{inventory => Inventory}, Tap#tap{has_changed = false}).

-spec copy(term(), mark(), #sink{}) -> ok.
copy(Delivery, Mark, #sink{channel = Channel}) ->
    Term = erlang:term_to_iovec(Delivery),
    Bytes = iolist_size(Term) + ?OVERHEAD,
    case rabbit_hot_backup_memory:reserve(?SINK:account(Channel), Bytes) of
        true ->
            ?SINK:writer(Channel) ! {message, self(), Mark, Term, Bytes},
            ok;
        false ->
            ?SINK:count_dropped(Channel, 1)
    end.

-spec mark(Changes :: map(), #tap{}) -> #tap{}.
mark(Changes, #tap{sink = #sink{channel = Channel}} = Tap) ->
    Run = maps:merge(Tap#tap.run, Changes),
    Size = byte_size(maps:get(inventory, Changes, <<>>)),
    ok = ?SINK:send_mark(Channel, {mark, self(), Run, counters(Run)}, Size),
    Tap#tap{run = Run}.

-spec set_empty(boolean(), #tap{}) -> #tap{}.
set_empty(IsEmpty, #tap{empty_at = At} = Tap) when IsEmpty =:= (At =/= 0) ->
    Tap;
set_empty(IsEmpty, #tap{run = #{counters := Counters}} = Tap) ->
    At = case IsEmpty of true -> os:system_time(microsecond); false -> 0 end,
    ok = atomics:put(Counters, ?EMPTY_AT, At),
    Tap#tap{empty_at = At}.
