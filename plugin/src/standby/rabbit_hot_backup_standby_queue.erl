%% Counts, takes, acknowledges and purges the messages of a standby's queue:
%% docs/internals/protocol.md, "Standby".
%%
%% A process holds the messages that were taken from one queue. It ends when it holds none, and with
%% the session or the queue; RabbitMQ then requeues what it held. It also ends if the queue takes
%% any of them back, so the caller never believes that it holds or has removed such a message.
-module(rabbit_hot_backup_standby_queue).

-behaviour(gen_server).

-export([count/1, take/4, settle/3, purge/2, release/2]).
-export([start_link/2, init/1, handle_call/3, handle_cast/2, handle_info/2]).

-type queue() :: rabbit_hot_backup_compat:queue().
-type error() :: rabbit_hot_backup_protocol:error().
-type id() :: non_neg_integer().

-record(state, {queue :: queue(),
                consumer :: rabbit_hot_backup_consumer_compat:consumer(),
                held = #{} :: #{id() => rabbit_hot_backup_consumer_compat:receipt()},
                next = 0 :: id()}).

-define(SUPERVISOR, rabbit_hot_backup_standby_sup).
%% How long a queue may take to answer, to apply acknowledgements, or to requeue what an earlier
%% session held, in milliseconds.
-define(ANSWER, 20000).

-spec count(queue()) -> non_neg_integer() | none.
%% Counts ready and unacknowledged messages; `none` if the queue is absent or unavailable.
count(Queue) ->
    try
        {Ready, Unacknowledged} = rabbit_hot_backup_queue_compat:depth(Queue, ?ANSWER),
        Ready + Unacknowledged
    catch
        _:_ -> none
    end.

-spec take(Session :: pid(), queue(), Count :: non_neg_integer(), Held :: non_neg_integer()) ->
          {ok,
           #{messages := [{id(), Priority :: non_neg_integer(), Received :: non_neg_integer()}]}}
          | {error, error()}.
take(Session, Queue, Count, Held) ->
    call(Session, Queue, {take, Count, Held}).

-spec settle(Session :: pid(), queue(), [id()]) -> ok | {error, error()}.
settle(Session, Queue, Ids) ->
    call(Session, Queue, {settle, lists:usort(Ids)}).

-spec purge(Session :: pid(), queue()) -> ok | {error, error()}.
purge(Session, Queue) ->
    case rabbit_hot_backup_queue_compat:exists(Queue) of
        true -> call(Session, Queue, purge);
        false -> ok
    end.

-spec release(Session :: pid(), queue()) -> ok.
%% Gives up the held messages. A deleted queue needs that too: another may get its name at once.
release(Session, Queue) ->
    _ = supervisor:terminate_child(?SUPERVISOR, {Session, Queue}),
    ok.

-spec call(Session :: pid(), queue(), term()) -> term().
%% The requests of a session come one after the other, so nobody else uses this process.
call(Session, Queue, Request) ->
    Id = {Session, Queue},
    Child = #{id => Id, start => {?MODULE, start_link, [Session, Queue]}, restart => temporary},
    try
        Pid = case supervisor:start_child(?SUPERVISOR, Child) of
                  {ok, Started} -> Started;
                  {error, {already_started, Running}} -> Running;
                  {error, {{shutdown, _} = Why, _}} -> exit({Why, start});
                  {error, Why} -> exit({Why, start})
              end,
        {Reply, Held} = gen_server:call(Pid, Request, infinity),
        _ = [supervisor:terminate_child(?SUPERVISOR, Id) || Held =:= 0],
        Reply
    catch
        exit:{Reason, _} ->
            _ = supervisor:terminate_child(?SUPERVISOR, Id),
            case Reason of
                {shutdown, #{code := _} = Error} -> {error, Error};
                _ -> {error, failure(Queue, "failed: ~ts",
                                     [rabbit_hot_backup_reason:describe(Reason)])}
            end
    end.

-spec failure(queue(), io:format(), [term()]) -> error().
failure({VHost, Name}, Format, Arguments) ->
    rabbit_hot_backup_protocol:error(failed, "queue ~ts in vhost ~ts " ++ Format,
                                     [Name, VHost | Arguments]).

%% ------------------------------------------------------------------

-spec start_link(Session :: pid(), queue()) -> {ok, pid()} | ignore | {error, term()}.
start_link(Session, Queue) ->
    gen_server:start_link(?MODULE, {Session, Queue}, []).

-spec init({pid(), queue()}) -> {ok, #state{}} | {stop, {shutdown, error()}}.
init({Session, Queue}) ->
    _ = erlang:monitor(process, Session),
    case rabbit_hot_backup_consumer_compat:open(Queue) of
        {ok, Consumer} ->
            {ok, #state{queue = Queue, consumer = Consumer}};
        error ->
            {stop, {shutdown, failure(Queue, "does not exist as a classic or quorum queue", [])}}
    end.

-spec handle_call(term(), gen_server:from(), #state{}) ->
          {reply, {term(), Held :: non_neg_integer()}, #state{}, hibernate}
          | {stop, {shutdown, error()}, #state{}}.
%% Hibernation frees the bodies. A crash report would print them.
handle_call(Request, _, #state{queue = Queue} = State) ->
    try serve(Request, State) of
        {Reply, #state{held = Held} = Next} -> {reply, {Reply, map_size(Held)}, Next, hibernate}
    catch
        throw:#{code := _} = Error -> {stop, {shutdown, Error}, State};
        _:Reason -> {stop, {shutdown, failure(Queue, "is unavailable: ~ts",
                                              [rabbit_hot_backup_reason:describe(Reason)])}, State}
    end.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}} | {stop, normal, #state{}}.
handle_cast(Event, #state{consumer = Consumer} = State) ->
    case rabbit_hot_backup_consumer_compat:event(Event, Consumer) of
        {ok, Next, _} -> {noreply, State#state{consumer = Next}};
        _ -> {stop, normal, State}
    end.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, normal, #state{}}.
%% The session has ended, or a classic queue.
handle_info({'DOWN', _, process, _, _}, State) -> {stop, normal, State};
handle_info(_, State) -> {noreply, State}.

-spec serve(term(), #state{}) -> {term(), #state{}}.
serve({take, _, Expected}, #state{queue = Queue, held = Held} = State)
  when Expected =/= map_size(Held) ->
    {{error, failure(Queue, "has ~b held messages, not ~b", [map_size(Held), Expected])}, State};
serve({take, Count, _}, #state{queue = Queue, held = Held, next = First} = State) ->
    {Ready, #state{consumer = Consumer}} = await_held(State),
    %% What an earlier holder left has returned as a failed delivery.
    ok = rabbit_hot_backup_queue_compat:retry_delayed(Queue, ?ANSWER),
    {Messages, Next} = rabbit_hot_backup_consumer_compat:take(min(Count, Ready), ?ANSWER, Consumer),
    Last = First + length(Messages) - 1,
    Numbered = lists:zip(lists:seq(First, Last), Messages),
    Taken = maps:from_list([{Id, Receipt} || {Id, {Receipt, _, _}} <- Numbered]),
    {{ok, #{messages => [{Id, Priority, Received} || {Id, {_, Priority, Received}} <- Numbered]}},
     State#state{consumer = Next, held = maps:merge(Held, Taken), next = Last + 1}};
serve({settle, Ids}, #state{queue = Queue, held = Held} = State) ->
    case [Id || Id <- Ids, not is_map_key(Id, Held)] of
        [] ->
            %% A queue ignores the acknowledgement of a message that it has requeued. The count
            %% shows an earlier requeue, and an event one that comes in between.
            {_, Checked} = await_held(State),
            {ok, handle_events(0, acknowledge(Ids, Checked))};
        [Id | _] ->
            {{error, failure(Queue, "has no held message ~b", [Id])}, State}
    end;
serve(purge, #state{held = Held} = State) ->
    %% Requeued messages would count against a delivery limit, and could be dead-lettered.
    Settled = acknowledge(lists:sort(maps:keys(Held)), State),
    {rabbit_hot_backup_consumer_compat:purge(Settled#state.consumer), Settled}.

-spec acknowledge([id()], #state{}) -> #state{}.
acknowledge(Ids, #state{consumer = Consumer, held = Held} = State) ->
    Next = rabbit_hot_backup_consumer_compat:settle([map_get(Id, Held) || Id <- Ids], Consumer),
    {_, Settled} = await_held(State#state{consumer = Next, held = maps:without(Ids, Held)}),
    Settled.

-spec await_held(#state{}) -> {Ready :: non_neg_integer(), #state{}}.
%% Waits until the queue's unacknowledged messages are exactly those held here.
await_held(State) ->
    await_held(State, 1, erlang:monotonic_time(millisecond) + ?ANSWER).

-spec await_held(#state{}, Pause :: pos_integer(), Deadline :: integer()) ->
          {non_neg_integer(), #state{}}.
await_held(#state{queue = Queue, held = Held} = State, Pause, Deadline) ->
    IsLate = erlang:monotonic_time(millisecond) > Deadline,
    case rabbit_hot_backup_queue_compat:depth(Queue, ?ANSWER) of
        {Ready, Unacknowledged} when Unacknowledged =:= map_size(Held) ->
            {Ready, State};
        {_, Unacknowledged} when Unacknowledged < map_size(Held); IsLate ->
            throw(failure(Queue, "has ~b unacknowledged messages, but the follower holds ~b",
                          [Unacknowledged, map_size(Held)]));
        _ ->
            %% After a change of leader, an event has the acknowledgements sent again.
            await_held(handle_events(Pause, State), min(2 * Pause, 200), Deadline)
    end.

-spec handle_events(Wait :: non_neg_integer(), #state{}) -> #state{}.
%% Waits for the queue's next event, and handles all that have arrived.
handle_events(Wait, #state{queue = Queue, consumer = Consumer} = State) ->
    receive
        {'$gen_cast', Event} ->
            case rabbit_hot_backup_consumer_compat:event(Event, Consumer) of
                {ok, Next, _} -> handle_events(0, State#state{consumer = Next});
                requeued -> throw(failure(Queue, "has requeued held messages after a timeout", []));
                ended -> throw(failure(Queue, "was deleted", []))
            end
    after Wait ->
            State
    end.
