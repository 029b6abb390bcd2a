%% Holds by appointment: that a node begins when it is time and not later, waits for the others no
%% longer than it may, and takes nothing for theirs that is not; and that several VMs really stand
%% still together when it is said that they did.
-module(rabbit_hot_backup_appointment_tests).

-include_lib("eunit/include/eunit.hrl").

-import(hot_backup_harness, [program/2, frame/1, captures/1, eventually/1]).
-import(rabbit_hot_backup_overlap, [now_us/0]).

%% Microseconds of hot_backup_test_clock, which starts at 0. The holder's real timer for ?AT outlasts
%% any test, so a hold begins only at release/1.
-define(AT, 3600 * 1000 * 1000).
-define(SOON, 50 * 1000).
-define(LONG, 30 * 1000 * 1000).
-define(WINDOW, 10 * 1000 * 1000).
%% A few readings of that clock.
-define(TOLERANCE, 100 * 1000).

%% Microseconds of the real clock.
-define(REAL_LEAD, 300 * 1000).
-define(REAL_WINDOW, 200 * 1000).

-define(ATTEMPT, {<<"cluster backup">>, 7}).

%% ------------------------------------------------------------------
%% One VM, of which the test plays the peers

alone_test_() ->
    {foreach,
     fun() -> hot_backup_test_clock:install(), hot_backup_harness:temp_dir() end,
     fun(Directory) ->
             hot_backup_test_clock:uninstall(),
             enabled = erlang:system_info(multi_scheduling),
             hot_backup_harness:remove(Directory)
     end,
     [fun(Directory) ->
              {Name, {timeout, 60, fun() -> Test(start_holder(Directory)) end}}
      end || {Name, Test} <- [{"in time", fun it_begins_when_it_is_time/1},
                              {"too late", fun a_late_one_holds_nothing/1},
                              {"heard", fun whoever_is_heard_is_not_waited_for/1},
                              {"not heard", fun others_are_waited_for_for_a_while/1},
                              {"not longer", fun the_deadline_is_before_the_window/1},
                              {"others", fun what_others_say_counts_for_nothing/1},
                              {"committed", fun nobody_waits_with_a_commit/1},
                              {"outside", fun what_comes_outside_is_dropped/1},
                              {"handed on", fun the_engine_is_heard_until_then/1},
                              {"given up", fun nobody_is_held_for_a_caller_that_is_gone/1},
                              {"two", fun another_one_meanwhile_is_refused/1},
                              {"ended", fun the_end_of_the_session_ends_the_wait/1}]]}.

it_begins_when_it_is_time(Holder) ->
    #{outcome := held, began := Began, ended := Ended, heard := []} = hold_on_time(Holder, appointment([])),
    ?assert(Began >= ?AT),
    ?assert(Ended > Began),
    ?assert(Ended =< now_us()).

a_late_one_holds_nothing(Holder) ->
    Held = hold(Holder, (appointment([]))#{at => now_us() - ?WINDOW}),
    ?assertMatch(#{outcome := late, hold_us := 0, pause_us := 0}, Held),
    ?assertNot(is_map_key(began, Held)),
    ?assertEqual({priority, normal}, process_info(Holder, priority)).

whoever_is_heard_is_not_waited_for(Holder) ->
    Node = node(),
    %% It began a little earlier.
    Holder ! {stopped, other_attempt, Node},
    Call = call(Holder, appointment([self()])),
    Holder ! {stopped, ?ATTEMPT, Node},
    release(Holder),
    ?assertMatch(#{outcome := held, heard := [Node], hold_us := Time} when Time < ?TOLERANCE,
                 result(Call)),
    %% It said so itself, too.
    receive {stopped, ?ATTEMPT, Node} -> ok after 0 -> error(nothing_said) end,
    nothing_was_handed_on().

others_are_waited_for_for_a_while(Holder) ->
    #{outcome := held, heard := [], ended := Ended} = hold_on_time(Holder, appointment([self()])),
    ?assert(Ended >= ?AT + ?WINDOW),
    ?assert(Ended < ?AT + ?WINDOW + ?TOLERANCE).

the_deadline_is_before_the_window(Holder) ->
    Appointment = (appointment([self()]))#{window => ?LONG, max_pause => ?WINDOW},
    #{heard := [], ended := Ended} = hold_on_time(Holder, Appointment),
    ?assert(Ended < ?AT + ?WINDOW + ?TOLERANCE).

%% And it is no flood of the engine's.
what_others_say_counts_for_nothing(Holder) ->
    Call = call(Holder, appointment([self()])),
    _ = [Holder ! {stopped, Attempt, Node}
         || _ <- lists:seq(1, 100),
            {Attempt, Node} <- [{?ATTEMPT, 'stranger@nowhere'}, {{<<"cluster backup">>, 6}, node()},
                                {{<<"another backup">>, 7}, node()}]],
    release(Holder),
    ?assertMatch(#{outcome := held, heard := [], hold_us := Time} when Time >= ?WINDOW, result(Call)),
    nothing_was_handed_on().

nobody_waits_with_a_commit(Holder) ->
    Call = call(Holder, appointment([self()]), false),
    release(Holder),
    ?assertMatch(#{outcome := committed, hold_us := Time} when Time < ?TOLERANCE, result(Call)).

what_comes_outside_is_dropped(Holder) ->
    Holder ! {stopped, ?ATTEMPT, node()},
    _ = hold_on_time(Holder, appointment([])),
    Holder ! {stopped, ?ATTEMPT, node()},
    ok = has_looked(Holder),
    nothing_was_handed_on().

the_engine_is_heard_until_then(Holder) ->
    Call = call(Holder, appointment([])),
    Holder ! {said, before},
    receive {carried, {said, before}} -> ok after 5000 -> error(not_handed_on) end,
    release(Holder),
    ?assertMatch(#{outcome := held}, result(Call)).

nobody_is_held_for_a_caller_that_is_gone(Holder) ->
    {Caller, Monitor} = spawn_monitor(fun() -> hold(Holder, appointment([])) end),
    eventually(fun() -> is_waiting(Holder) end),
    exit(Caller, kill),
    receive {'DOWN', Monitor, process, Caller, _} -> ok end,
    %% It is ready for the next one at once.
    ?assertMatch(#{outcome := held}, hold(Holder, #{max_pause => ?LONG})).

another_one_meanwhile_is_refused(Holder) ->
    Call = call(Holder, appointment([self()])),
    Second = call(Holder, #{max_pause => ?LONG}),
    eventually(fun() -> process_info(Holder, message_queue_len) =:= {message_queue_len, 1} end),
    release(Holder),
    ?assertMatch(#{outcome := refused, hold_us := 0}, result(Second)),
    ?assertMatch(#{outcome := held}, result(Call)).

the_end_of_the_session_ends_the_wait(Holder) ->
    unlink(Holder),
    Call = call(Holder, appointment([])),
    exit(Holder, shutdown),
    ?assertMatch({error, #{code := failed}}, answer(Call)).

appointment(Peers) ->
    #{max_pause => ?LONG, at => ?AT, window => ?WINDOW, peers => Peers, attempt => ?ATTEMPT}.

hold_on_time(Holder, Appointment) ->
    Call = call(Holder, Appointment),
    release(Holder),
    result(Call).

hold(Holder, Appointment) ->
    {ok, Held} = hold(Holder, Appointment, true),
    Held.

%% The clock resumes when the engine has captured, however long that took.
hold(Holder, Appointment, IsUnchanged) ->
    rabbit_hot_backup_holder:hold(Holder, Appointment,
                                  fun() -> hot_backup_test_clock:run(now_us(), 2 * ?AT), IsUnchanged end).

call(Holder, Appointment) ->
    call(Holder, Appointment, true).

%% Returns when the holder waits for an appointment.
call(Holder, Appointment, IsUnchanged) ->
    {_, Monitor} = spawn_monitor(fun() -> exit({held, hold(Holder, Appointment, IsUnchanged)}) end),
    eventually(fun() -> is_waiting(Holder) end),
    Monitor.

release(Holder) ->
    release(Holder, ?AT).

%% Runs the clock up to that time. Any message makes the holder read it again.
release(Holder, Time) ->
    hot_backup_test_clock:run(Time - ?SOON, Time),
    Holder ! wake_up.

result(Call) ->
    {ok, Held} = answer(Call),
    Held.

answer(Call) ->
    receive {'DOWN', Call, process, _, {held, Answer}} -> Answer
    after 20000 -> error(unanswered) end.

%% For its time, with an empty mailbox but for what is for the hold.
is_waiting(Holder) ->
    process_info(Holder, [status, current_function])
        =:= [{status, waiting}, {current_function, {rabbit_hot_backup_holder, await_until, 3}}].

%% It has looked at everything that was sent to it before.
has_looked(Holder) ->
    Holder ! last,
    receive {carried, last} -> ok after 5000 -> error(not_handed_on) end.

nothing_was_handed_on() ->
    receive {carried, {stopped, _, _} = Message} -> error({handed_on, Message}) after 0 -> ok end.

start_holder(Directory) ->
    _ = application:load(rabbitmq_hot_backup),
    Program = program(Directory, captures(Directory)),
    {ok, Holder, _} = rabbit_hot_backup_holder:start_link({stdio, Program}),
    Holder.

%% ------------------------------------------------------------------
%% Three VMs

together_test_() ->
    [{setup,
      fun() ->
              {Vms, List} = hot_backup_vms:start(3, Dist),
              {Vms, [{Vm, hot_backup_vms:call(Vm, fun ready/0)} || Vm <- List]}
      end,
      fun({Vms, _}) -> hot_backup_vms:stop(Vms) end,
      fun({_, Nodes}) ->
              [{atom_to_list(Dist) ++ ": " ++ Name, {timeout, 120, fun() -> Test(Nodes) end}}
               || {Name, Test} <- Tests]
      end}
     || {Dist, Tests} <- [{plain, [{"together", fun(All) -> all_stand_still_together(All, 2) end},
                                   {"one is stopped", fun nobody_waits_for_a_stopped_one/1},
                                   {"one is killed", fun nobody_waits_for_a_killed_one/1}]},
                          {tls, [{"together", fun(All) -> all_stand_still_together(All, 0) end}]}]].

%% On one machine all clocks are the same, so the truth is known here.
%% An attempt may fail, as in a backup. The next one gets more time.
all_stand_still_together(Nodes, MinHeard) ->
    ?assert(lists:any(fun(Number) -> is_proven(Number, Nodes, MinHeard) end, lists:seq(1, 12))).

is_proven(Number, Nodes, MinHeard) ->
    Before = known(Nodes),
    Times = #{at => now_us() + Number * ?REAL_LEAD, window => Number * ?REAL_WINDOW},
    Hold = fun(Holder, Appointment) ->
                   _ = ticks(),
                   rabbit_hot_backup_holder:hold(Holder, maps:merge(Appointment, Times), fun() -> true end)
           end,
    Held = [begin {ok, Each} = hot_backup_vms:answer(Call), Each end || Call <- appoint(Nodes, Hold)],
    After = known(Nodes),
    Stood = [Each#{node => hot_backup_vms:node(Vm)}
             || {{Vm, _}, #{outcome := held} = Each} <- lists:zip(Nodes, Held)],
    _ = [nothing_ran(Vm, Each) || {{Vm, _}, #{began := _} = Each} <- lists:zip(Nodes, Held)],
    case length(Stood) =:= length(Nodes)
        andalso rabbit_hot_backup_overlap:prove(Stood, both(Before, After)) of
        {proven, #{overlap_us := Least}} ->
            ?assert(lists:min([Ended || #{ended := Ended} <- Stood])
                    - lists:max([Began || #{began := Began} <- Stood]) >= Least),
            lists:all(fun(#{heard := Heard}) -> length(Heard) >= MinHeard end, Stood);
        _ ->
            false
    end.

nothing_ran(Vm, #{began := Began, ended := Ended}) ->
    Ticks = hot_backup_vms:call(Vm, fun ticks/0),
    ?assertEqual([], [{Tick - Began, Ended - Tick}
                      || Tick <- Ticks, Tick >= Began, Tick < Ended]),
    ?assertNotEqual([], [Tick || Tick <- Ticks, Tick < Began]),
    ?assertNotEqual([], [Tick || Tick <- Ticks, Tick >= Ended]).

nobody_waits_for_a_stopped_one([{Vm, Holder} | _] = Nodes) ->
    Call = hold_without_first("STOP", Nodes),
    hot_backup_vms:signal(Vm, "CONT"),
    hot_backup_vms:call(Vm, fun() -> release(Holder, ?AT + ?WINDOW + ?SOON) end),
    ?assertMatch(#{outcome := late}, hot_backup_vms:answer(Call)).

nobody_waits_for_a_killed_one(Nodes) ->
    hold_without_first("KILL", Nodes).

%% Signals the first VM while all wait for an appointment, and returns its pending call. The others
%% pause in turn, each by its own test clock.
hold_without_first(Signal, [{First, _}, {Second, _} = Earlier, {Third, Last} = Later] = Nodes) ->
    [hot_backup_vms:call(Vm, fun hot_backup_test_clock:install/0) || {Vm, _} <- Nodes],
    [Pending, EarlierCall, LaterCall] = appoint(Nodes, fun hold/2),
    [eventually_on(Vm, fun() -> is_waiting(Holder) end) || {Vm, Holder} <- Nodes],
    hot_backup_vms:signal(First, Signal),
    resumes_in_time(Earlier, EarlierCall, []),
    eventually_on(Third, fun() -> process_info(Last, message_queue_len) =/= {message_queue_len, 0} end),
    resumes_in_time(Later, LaterCall, [hot_backup_vms:node(Second)]),
    Pending.

resumes_in_time({Vm, Holder}, Call, Heard) ->
    hot_backup_vms:call(Vm, fun() -> release(Holder) end),
    ?assertMatch(#{outcome := held, heard := Heard, pause_us := Pause} when Pause < ?WINDOW + ?TOLERANCE,
                 hot_backup_vms:answer(Call)).

eventually_on(Vm, Condition) ->
    eventually(fun() -> hot_backup_vms:call(Vm, Condition) end).

%% Starts `Hold` in each VM, with a new common appointment.
appoint(Nodes, Hold) ->
    Attempt = {<<"cluster backup">>, erlang:unique_integer([positive])},
    All = [Holder || {_, Holder} <- Nodes],
    [hot_backup_vms:cast(Vm, fun() -> Hold(Holder, (appointment(All -- [Holder]))#{attempt => Attempt}) end)
     || {Vm, Holder} <- Nodes].

%% What all know of the others' clocks.
known(Nodes) ->
    Vms = [Vm || {Vm, _} <- Nodes],
    Answers = hot_backup_vms:call_all(
                Vms, fun(Here) ->
                             Others = [hot_backup_vms:node(Vm) || Vm <- Vms, Vm =/= Here],
                             Targets = [{Node, {clock, Node}} || Node <- Others],
                             fun() -> rabbit_hot_backup_ping:bounds(Targets, 5000) end
                     end),
    maps:from_list([{{hot_backup_vms:node(Here), There}, Bounds}
                    || {Here, Known} <- lists:zip(Vms, Answers),
                       {There, #{bounds := Bounds}} <- maps:to_list(Known)]).

both(Before, After) ->
    maps:map(fun(Pair, Bounds) -> {Bounds, maps:get(Pair, After)} end, Before).

%% There

%% A session with its holder, a clock that answers, and somebody who works all the time.
ready() ->
    Caller = self(),
    Directory = hot_backup_harness:temp_dir(),
    _ = spawn(fun() ->
                      Caller ! {ready, start_holder(Directory)},
                      receive stop -> ok end
              end),
    _ = spawn(fun() -> register(clock, self()), clock() end),
    Ticks = spawn(fun() -> tick([]) end),
    register(ticks, Ticks),
    receive {ready, Holder} -> Holder end.

clock() ->
    receive
        {ping, From, Reference} ->
            ok = rabbit_hot_backup_ping:answer(From, Reference),
            clock()
    end.

%% Since the previous request. It reads the real clock, so that it does not advance a test clock.
tick(Earlier) ->
    receive
        {ticks, From} ->
            Now = os:perf_counter(microsecond),
            From ! {ticks, [Now | Earlier]},
            tick([Now])
    after 1 ->
            tick([os:perf_counter(microsecond) | Earlier])
    end.

ticks() ->
    ticks ! {ticks, self()},
    receive {ticks, Ticks} -> Ticks end.
