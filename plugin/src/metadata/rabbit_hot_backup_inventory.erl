%% What each queue of this node holds now: docs/internals/protocol.md, `inventory_stream`.
%%
%% Unlike the statistics, it asks every queue itself, so the numbers are exact when nobody publishes
%% or consumes. Each queue has a bounded time to answer, whatever it does; some are asked at once.
-module(rabbit_hot_backup_inventory).

-export([run/2, occupancy/2, ask_all/3]).

%% How many queues are asked at a time.
-define(AT_ONCE, 100).
%% How long ask_all/3 waits for them before it asks the next ones, in milliseconds.
-define(PACE, 50).

-type asking() :: {pid(), reference()} | (Answer :: map()).

-spec run(Timeout :: pos_integer(), rabbit_hot_backup_stream:hand_over()) ->
          ok | {error, term()}.
%% Hands over an item for each durable queue.
run(Timeout, HandOver) ->
    run(rabbit_hot_backup_queue_compat:durable(), Timeout,
        rabbit_hot_backup_metadata:sink(HandOver)).

-spec run([term()], pos_integer(), rabbit_hot_backup_metadata:sink()) -> ok | {error, term()}.
run([], _, Sink) ->
    rabbit_hot_backup_metadata:finish(Sink);
run(Queues, Timeout, Sink) ->
    {Now, Later} = lists:split(min(?AT_ONCE, length(Queues)), Queues),
    case rabbit_hot_backup_metadata:write(Sink, ask(Now, Timeout)) of
        {ok, Written} -> run(Later, Timeout, Written);
        {error, Reason} -> {error, Reason}
    end.

-spec occupancy([rabbit_hot_backup_compat:queue()], Timeout :: pos_integer()) ->
          [rabbit_hot_backup_queue_compat:occupancy() | #{state := binary()}].
%% How many messages and consumers each of these has, or why that is not known.
occupancy(Queues, Timeout) ->
    some_at_once(fun rabbit_hot_backup_queue_compat:occupancy/2, Queues, Timeout).

-spec ask_all(fun((Subject, pos_integer()) -> map()), [Subject], Timeout :: pos_integer()) ->
          [{Subject, map()}].
%% Waits for the timeout only once, however many do not answer.
ask_all(Question, Subjects, Timeout) ->
    Asked = ask_paced(Question, Subjects, Timeout),
    Deadline = erlang:monotonic_time(millisecond) + Timeout,
    lists:zip(Subjects, [answer(Asking, Deadline) || Asking <- Asked]).

-spec ask_paced(fun((Subject, pos_integer()) -> map()), [Subject], pos_integer()) -> [asking()].
ask_paced(_, [], _) ->
    [];
ask_paced(Question, Subjects, Timeout) ->
    {Now, Later} = lists:split(min(?AT_ONCE, length(Subjects)), Subjects),
    Deadline = erlang:monotonic_time(millisecond) + ?PACE,
    Asked = [await(Asking, Deadline) || Asking <- start(Question, Now, Timeout)],
    Asked ++ ask_paced(Question, Later, Timeout).

-spec some_at_once(fun((Queue, pos_integer()) -> Known), [Queue], pos_integer()) ->
          [Known | #{state := binary()}].
some_at_once(_, [], _) ->
    [];
some_at_once(Question, Queues, Timeout) ->
    {Now, Later} = lists:split(min(?AT_ONCE, length(Queues)), Queues),
    answers(Question, Now, Timeout) ++ some_at_once(Question, Later, Timeout).

-spec ask([term()], pos_integer()) -> [map()].
ask(Queues, Timeout) ->
    Numbers = answers(fun rabbit_hot_backup_queue_compat:numbers/2, Queues, Timeout),
    [maps:merge(named(Queue), Known) || {Queue, Known} <- lists:zip(Queues, Numbers)].

-spec answers(fun((Queue, pos_integer()) -> Known), [Queue], pos_integer()) ->
          [Known | #{state := binary()}].
%% Asks all of them at once.
answers(Question, Queues, Timeout) ->
    Deadline = erlang:monotonic_time(millisecond) + Timeout,
    [answer(Asking, Deadline) || Asking <- start(Question, Queues, Timeout)].

-spec start(fun((Queue, pos_integer()) -> term()), [Queue], pos_integer()) -> [asking()].
%% The askers end with the caller, which is killed when its session ends.
start(Question, Queues, Timeout) ->
    Caller = self(),
    [spawn_opt(fun() ->
                       Known = known(Question, Queue, Timeout),
                       true = unlink(Caller),
                       exit({known, Known})
               end, [link, monitor])
     || Queue <- Queues].

-spec named(term()) -> map().
named(Queue) ->
    {VHost, Name} = rabbit_hot_backup_queue_compat:name(Queue),
    #{vhost => VHost, name => Name, type => rabbit_hot_backup_queue_compat:type(Queue),
      nodes => [atom_to_binary(Node) || Node <- rabbit_hot_backup_queue_compat:nodes(Queue)]}.

-spec known(fun((Queue, pos_integer()) -> Known), Queue, pos_integer()) ->
          Known | #{state := binary()}.
%% A queue that ends while it is asked must not fill the log with crash reports.
known(Question, Queue, Timeout) ->
    try
        Question(Queue, Timeout)
    catch
        _:_ -> #{state => <<"down">>}
    end.

-spec answer(asking(), Deadline :: integer()) -> map().
answer(Asking, Deadline) ->
    case await(Asking, Deadline) of
        {Asker, Monitor} ->
            true = erlang:demonitor(Monitor, [flush]),
            true = unlink(Asker),
            true = exit(Asker, kill),
            #{state => <<"no_answer">>};
        Known ->
            Known
    end.

-spec await(asking(), Deadline :: integer()) -> asking().
await({Asker, Monitor} = Asking, Deadline) ->
    receive
        {'DOWN', Monitor, process, Asker, {known, Known}} -> Known;
        {'DOWN', Monitor, process, Asker, _} -> #{state => <<"down">>}
    after max(0, Deadline - erlang:monotonic_time(millisecond)) ->
            Asking
    end;
await(Known, _) ->
    Known.
