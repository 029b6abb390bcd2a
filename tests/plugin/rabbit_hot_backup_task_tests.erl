%% Programs that are run once: what they print, and that nothing they do is the broker's harm.
-module(rabbit_hot_backup_task_tests).

-include_lib("eunit/include/eunit.hrl").

-import(hot_backup_harness, [eventually/1]).

%% For a VM of its own.
-export([out_of_descriptors/1]).

-define(ACTOR, #{user => <<"admin">>, address => <<"127.0.0.1">>}).

program_test_() ->
    {foreach,
     fun() ->
             {ok, Programs} = rabbit_hot_backup_programs:start_link(),
             {ok, Workers} = rabbit_hot_backup_idle_workers:start_link(),
             lists:foreach(fun erlang:unlink/1, [Programs, Workers]),
             {hot_backup_harness:temp_dir(), [Programs, Workers]}
     end,
     fun({Directory, Servers}) ->
             lists:foreach(fun gen_server:stop/1, Servers),
             hot_backup_harness:remove(Directory)
     end,
     [with(fun what_is_printed_is_returned/1),
      with(fun an_error_that_is_printed_is_returned/1),
      with(fun an_end_without_a_word_is_an_error/1),
      with(fun what_is_no_json_is_an_error/1),
      with(fun endless_output_ends_the_program/1),
      with(fun a_program_that_hangs_is_killed/1),
      with(fun a_missing_program_is_an_error/1),
      with(fun a_long_line_comes_whole/1),
      with(fun a_worker_stays_for_a_frequent_schedule/1),
      with(fun private_arguments_reach_only_a_worker/1),
      with(fun object_storage_is_asked_only_after_a_change/1),
      with(fun waiting_requests_share_one_look/1),
      with(fun a_repository_that_does_not_answer_is_asked_once/1),
      with(fun a_node_without_descriptors_has_a_list_again_later/1),
      with(fun names_that_are_options_are_no_backups/1),
      with(fun a_program_ends_with_its_owner/1),
      with(fun all_programs_are_ended_at_once/1)]}.

turnstile_test_() ->
    {foreach,
     fun() ->
             {ok, Turnstile} = rabbit_hot_backup_read_limiter:start_link(),
             unlink(Turnstile),
             Turnstile
     end,
     fun gen_server:stop/1,
     [{timeout, 60, {spawn, Test}} || Test <- [fun one_at_a_time/0,
                                               fun a_place_is_free_when_its_owner_has_died/0,
                                               fun who_waits_no_more_is_in_nobodys_way/0]]}.

task_test_() ->
    {foreach,
     fun() ->
             Directory = hot_backup_harness:temp_dir(),
             {Directory, hot_backup_harness:start_plugin(#{port => false, executable => "",
                                                           repository => Directory})}
     end,
     fun({Directory, Plugin}) ->
             hot_backup_harness:stop_plugin(Plugin),
             hot_backup_harness:remove(Directory)
     end,
     [in_plugin(fun a_task_from_begin_to_end/1),
      in_plugin(fun a_task_that_finds_damage_has_failed/1),
      in_plugin(fun findings_are_bounded/1),
      in_plugin(fun an_undo_passes_on_all_events_that_a_request_can_hold/1),
      in_plugin(fun a_second_check_is_refused/1),
      in_plugin(fun dry_runs_queue_and_delay_no_other_read/1),
      in_plugin(fun a_cancelled_program_may_clean_up/1),
      in_plugin(fun a_program_that_is_killed_has_failed/1),
      in_plugin(fun tasks_end_with_the_plugin/1)]}.

with(Test) ->
    fun({Directory, _}) -> {timeout, 60, {spawn, fun() -> Test(Directory) end}} end.

in_plugin(Test) ->
    fun({Directory, _}) -> {timeout, 60, fun() -> Test(Directory) end} end.

%% ------------------------------------------------------------------

what_is_printed_is_returned(Directory) ->
    use(Directory, "echo '{\"message_type\":\"status\",\"phase\":\"x\",\"bytes_done\":1}'; "
        "echo \"{\\\"message_type\\\":\\\"summary\\\",\\\"arguments\\\":\\\"$*\\\"}\""),
    {ok, [#{<<"message_type">> := <<"summary">>, <<"arguments">> := Arguments}]} =
        rabbit_hot_backup_program:run(["list", ["a ", "b"], [233]], 10000),
    ?assertEqual(unicode:characters_to_binary(["list a b ", 233, " --json"]), Arguments).

an_error_that_is_printed_is_returned(Directory) ->
    use(Directory, "echo '{\"message_type\":\"summary\",\"n\":1}'; "
        "echo '{\"message_type\":\"error\",\"exit_code\":10,\"message\":\"none\",\"hint\":\"Look.\"}'; "
        "exit 10"),
    Error = #{code => not_found, message => <<"none">>, hint => <<"Look.">>},
    ?assertEqual({error, Error}, rabbit_hot_backup_program:run(["list"], 10000)),
    ?assertEqual({error, Error, [#{<<"message_type">> => <<"summary">>, <<"n">> => 1}]},
                 rabbit_hot_backup_program:run_all(["list"], 10000, 10000)).

an_end_without_a_word_is_an_error(Directory) ->
    use(Directory, "exit 7"),
    {error, #{code := failed, message := Message}} = rabbit_hot_backup_program:run(["list"], 10000),
    ?assertMatch({match, _}, re:run(Message, "exited with status 7$")).

what_is_no_json_is_an_error(Directory) ->
    use(Directory, "echo 'Segmentation fault'; exec sleep 100"),
    ?assertMatch({error, #{code := mismatch}}, rabbit_hot_backup_program:run(["list"], 10000)).

endless_output_ends_the_program(Directory) ->
    use(Directory, "cat /dev/zero"),
    Before = erlang:memory(total),
    ?assertMatch({error, #{code := failed}}, rabbit_hot_backup_program:run(["list"], 60000)),
    erlang:garbage_collect(),
    ?assert(erlang:memory(total) < Before + 300 * 1024 * 1024).

a_program_that_hangs_is_killed(Directory) ->
    use(Directory, "exec sleep 100"),
    ?assertMatch({error, #{code := stalled}}, rabbit_hot_backup_program:run(["list"], 300)),
    {late, Process} = rabbit_hot_backup_program:run_all(["list"], 300, 300),
    ?assertEqual(gone, rabbit_hot_backup_os_process:wait(Process, 0)),
    ?assertEqual(none, receive Any -> Any after 0 -> none end).

a_missing_program_is_an_error(Directory) ->
    hot_backup_harness:set(#{executable => filename:join(Directory, "nothing")}),
    ?assertMatch({error, #{code := failed}}, rabbit_hot_backup_program:run(["list"], 10000)).

a_long_line_comes_whole(Directory) ->
    use(Directory, "printf '{\"message_type\":\"summary\",\"text\":\"'; "
        "head -c 1000000 /dev/zero | tr '\\0' x; echo '\"}'"),
    {ok, [#{<<"text">> := Text}]} = rabbit_hot_backup_program:run(["show"], 10000),
    ?assertEqual(1000000, byte_size(Text)).

%% A script for a worker that answers with an empty list and its process ID, and counts the
%% requests.
worker(Directory) ->
    ["[ $1 = worker ] || { echo >> ", Directory, "/runs; exit; }; "
     "while read -r request; do echo \"$request\" > ", Directory, "/request; "
     "echo >> ", Directory, "/runs; "
     "echo '{\"message_type\":\"summary\",\"pid\":'$$',\"list\":{\"count\":1,\"error\":null,"
     "\"repository\":{},\"assessment\":{}}}'; echo '{\"message_type\":\"done\"}'; done"].

a_worker_stays_for_a_frequent_schedule(Directory) ->
    use(Directory, worker(Directory)),
    Serve = fun(Lane, Variables) ->
                    Options = #{lane => Lane, variables => Variables, timeout => 10000},
                    {ok, #{<<"pid">> := Pid}} =
                        rabbit_hot_backup_worker:request(test, #{}, Options),
                    rabbit_hot_backup_os_process:identify(Pid)
            end,
    HasExited = fun(Worker) -> rabbit_hot_backup_os_process:wait(Worker, 10000) =:= gone end,
    Ports = hot_backup_harness:ports(),
    ?assert(HasExited(Serve(one, []))),
    hot_backup_harness:set(#{schedule => "@every 10s"}),
    try
        First = Serve(one, []),
        ?assertEqual(First, Serve(one, [])),
        ?assertNotEqual(First, Serve(other, [])),
        Second = Serve(one, [{"KEY", "new"}]),
        ?assert(HasExited(First)),
        ok = rabbit_hot_backup_os_process:kill(Second),
        ?assert(HasExited(Second)),
        eventually(fun() -> length(hot_backup_harness:ports() -- Ports) =:= 1 end),
        Third = Serve(one, [{"KEY", "new"}]),
        ok = rabbit_hot_backup_programs:end_all(),
        ?assert(HasExited(Third))
    after
        hot_backup_harness:set(#{schedule => none})
    end.

private_arguments_reach_only_a_worker(Directory) ->
    use(Directory, worker(Directory)),
    Arguments = ["search" | rabbit_hot_backup_program:private(["--grep=secret"])],
    ?assertMatch({ok, [_]}, rabbit_hot_backup_program:run(Arguments, 10000)),
    {ok, Line} = file:read_file(filename:join(Directory, "request")),
    ?assertMatch(#{<<"fields">> := #{<<"arguments">> := [<<"search">>, <<"--grep=secret">>, _]}},
                 rabbit_hot_backup_compat:decode_json(Line)).

object_storage_is_asked_only_after_a_change(Directory) ->
    use(Directory, worker(Directory)),
    hot_backup_harness:set(#{repository => "s3://bucket/one"}),
    {ok, Catalogue} = rabbit_hot_backup_catalogue:start_link(),
    Runs = fun() ->
                   #{error := undefined} = rabbit_hot_backup_catalogue:summary(),
                   {ok, _} = rabbit_hot_backup_catalogue:readable_summary(),
                   ok = rabbit_hot_backup_space:check(),
                   runs_of(Directory)
           end,
    ?assertEqual([1, 1], [Runs(), Runs()]),
    ok = rabbit_hot_backup_catalogue:expire(3600),
    ?assertEqual(1, Runs()),
    ok = rabbit_hot_backup_catalogue:expire(0),
    ?assertEqual(2, Runs()),
    ok = rabbit_hot_backup_catalogue:changed(),
    ?assertEqual(3, Runs()),
    %% The deletion is a run, too.
    ok = rabbit_hot_backup_commands:delete(<<"20261122T073241.512Z">>, this_node),
    ?assertEqual(5, Runs()),
    hot_backup_harness:set(#{repository => "s3://bucket/two"}),
    ?assertEqual(6, Runs()),
    gen_server:stop(Catalogue).

waiting_requests_share_one_look(Directory) ->
    use(Directory, worker(Directory)),
    {ok, Catalogue} = rabbit_hot_backup_catalogue:start_link(),
    ok = sys:suspend(Catalogue),
    1 = erlang:trace(Catalogue, true, ['receive']),
    Callers = [spawn_monitor(fun rabbit_hot_backup_catalogue:summary/0) || _ <- lists:seq(1, 50)],
    [receive {trace, Catalogue, 'receive', {'$gen_call', _, _}} -> ok end || _ <- Callers],
    1 = erlang:trace(Catalogue, false, ['receive']),
    ok = sys:resume(Catalogue),
    [receive {'DOWN', Monitor, _, _, Reason} -> ?assertEqual(normal, Reason) end || {_, Monitor} <- Callers],
    ?assertEqual(1, runs_of(Directory)),
    _ = rabbit_hot_backup_catalogue:summary(),
    ?assertEqual(2, runs_of(Directory)),
    gen_server:stop(Catalogue).

a_repository_that_does_not_answer_is_asked_once(Directory) ->
    use(Directory, worker(Directory)),
    {ok, Catalogue} = rabbit_hot_backup_catalogue:start_link(),
    #{error := undefined} = rabbit_hot_backup_catalogue:summary(),
    Lane = {{list, rabbit_hot_backup_catalogue}, rabbit_hot_backup_settings:repository()},
    %% Another executable replaces the idle worker.
    Silent = filename:join(Directory, "silent"),
    ok = file:make_dir(Silent),
    Script = ["echo >> ", Directory, "/runs; exec sleep 100"],
    hot_backup_harness:set(#{executable => hot_backup_harness:program(Silent, Script)}),
    #{error := #{code := stalled}} = rabbit_hot_backup_catalogue:summary(),
    %% A disk that hangs keeps its program, killed or not: this process stands for one.
    Hanging = open_port({spawn_executable, os:find_executable("sleep")}, [{args, ["100"]}]),
    Process = rabbit_hot_backup_os_process:of_port(Hanging),
    ok = rabbit_hot_backup_idle_workers:killed({Lane, <<>>}, Process),
    [?assertMatch(#{error := #{code := stalled}}, rabbit_hot_backup_catalogue:summary())
     || _ <- lists:seq(1, 3)],
    #{summary := Published, is_readable := false} = rabbit_hot_backup_catalogue:published(),
    ?assertEqual(unknown, rabbit_hot_backup_catalogue:space(Published)),
    ?assertEqual(2, runs_of(Directory)),
    use(Directory, worker(Directory)),
    ok = rabbit_hot_backup_os_process:kill(Process),
    gone = rabbit_hot_backup_os_process:wait(Process, 10000),
    ?assertMatch(#{error := undefined}, rabbit_hot_backup_catalogue:summary()),
    gen_server:stop(Catalogue).

a_node_without_descriptors_has_a_list_again_later(Directory) ->
    use(Directory, worker(Directory)),
    {ok, Program} = application:get_env(rabbitmq_hot_backup, executable),
    Paths = [["-pa ", Path, " "] || Path <- code:get_path(), filelib:is_dir(Path)],
    ?assertEqual("well", os:cmd(["ulimit -n 128; exec erl -noinput ", Paths,
                                 "-run rabbit_hot_backup_task_tests out_of_descriptors ",
                                 Program])).

out_of_descriptors([Program]) ->
    hot_backup_harness:set(#{executable => Program, repository => filename:dirname(Program)}),
    {ok, _} = rabbit_hot_backup_programs:start_link(),
    {ok, _} = rabbit_hot_backup_catalogue:start_link(),
    #{error := undefined} = rabbit_hot_backup_catalogue:summary(),
    %% To load a module takes a descriptor, too: this uses those that the error needs.
    #{code := failed} = rabbit_hot_backup_carrier:cannot_start(Program, emfile),
    Files = take_all(Program),
    #{error := #{code := failed}} = rabbit_hot_backup_catalogue:summary(),
    lists:foreach(fun file:close/1, Files),
    #{error := undefined} = rabbit_hot_backup_catalogue:summary(),
    io:put_chars("well"),
    halt().

take_all(Path) ->
    case file:open(Path, [read, raw]) of
        {ok, File} -> [File | take_all(Path)];
        {error, emfile} -> []
    end.

names_that_are_options_are_no_backups(Directory) ->
    use(Directory, ["echo >> ", Directory, "/runs"]),
    [begin
         ?assertMatch({error, #{code := not_found}}, rabbit_hot_backup_commands:show(Name)),
         ?assertMatch({error, #{code := not_found}},
                      rabbit_hot_backup_commands:delete(Name, this_node)),
         ?assertMatch({error, #{code := not_found}}, rabbit_hot_backup:plan_restore(Name, #{})),
         ?assertMatch({error, #{code := not_found}},
                      rabbit_hot_backup:start_verification(Name, ?ACTOR))
     end || Name <- [<<"--repository=/etc">>, <<"-h">>, <<>>, <<"a b">>, <<"a\n">>, <<"../x">>]],
    ?assertEqual(0, runs_of(Directory)).

a_program_ends_with_its_owner(Directory) ->
    use(Directory, ["echo $$ > ", Directory, "/pid.new; mv ", Directory, "/pid.new ", Directory,
                    "/pid; exec sleep 100"]),
    {Owner, Monitor} = spawn_monitor(fun() -> rabbit_hot_backup_program:run(["prune"], 60000) end),
    eventually(fun() -> filelib:is_file(filename:join(Directory, "pid")) end),
    await_watched(Owner),
    exit(Owner, kill),
    receive {'DOWN', Monitor, _, _, _} -> ok end,
    eventually(fun() -> not runs(Directory) end).

%% They share one grace period, which the first wait uses up.
all_programs_are_ended_at_once(Directory) ->
    use(Directory, ["trap '' TERM; touch ", Directory, "/$2; while :; do sleep 0.05; done"]),
    Owners = [spawn_monitor(fun() ->
                                    exit(rabbit_hot_backup_program:run(["prune", Name], 60000))
                            end) || Name <- ["a", "b", "c"]],
    eventually(fun() ->
                       lists:all(fun(Name) -> filelib:is_file(filename:join(Directory, Name)) end,
                                 ["a", "b", "c"])
               end),
    [await_watched(Owner) || {Owner, _} <- Owners],
    ?assertMatch([{interrupt, _}, {interrupt, _}, {interrupt, _},
                  {wait, [_, Grace]}, {wait, [_, 0]}, {wait, [_, 0]},
                  {kill, _}, {kill, _}, {kill, _} | _] when Grace =< 4000,
                 os_process_calls(fun rabbit_hot_backup_programs:end_all/0)),
    [receive {'DOWN', Monitor, _, _, {error, _}} -> ok end || {_, Monitor} <- Owners],
    ?assertMatch({error, #{code := cancelled}}, rabbit_hot_backup_program:run(["list"], 10000)).

%% ------------------------------------------------------------------

one_at_a_time() ->
    Test = self(),
    Look = fun() -> rabbit_hot_backup_read_limiter:pass(
                      fun() -> Test ! {inside, self()}, receive leave -> seen end end) end,
    Lookers = [spawn_monitor(fun() -> exit(Look()) end) || _ <- lists:seq(1, 3)],
    lists:foreach(fun(_) ->
                          Pid = receive {inside, Inside} -> Inside end,
                          ?assertEqual(none, receive {inside, Other} -> Other after 50 -> none end),
                          Pid ! leave,
                          receive {'DOWN', _, _, Pid, seen} -> ok end
                  end, Lookers).

a_place_is_free_when_its_owner_has_died() ->
    Test = self(),
    Looker = spawn(fun() -> rabbit_hot_backup_read_limiter:pass(
                              fun() -> Test ! inside, receive never -> ok end end) end),
    receive inside -> ok end,
    exit(Looker, kill),
    ?assertEqual(seen, rabbit_hot_backup_read_limiter:pass(fun() -> seen end)).

who_waits_no_more_is_in_nobodys_way() ->
    Past = erlang:monotonic_time(millisecond),
    ?assertExit({timeout, _},
                gen_server:call(rabbit_hot_backup_read_limiter, {enter, Past}, 100)),
    ?assertEqual(seen, rabbit_hot_backup_read_limiter:pass(fun() -> seen end)).

%% ------------------------------------------------------------------

a_task_from_begin_to_end(Directory) ->
    use(Directory, ["echo '{\"message_type\":\"status\",\"phase\":\"verify B\",\"bytes_done\":5,"
                    "\"bytes_total\":9,\"seconds_remaining\":3}'; "
                    "while ! [ -e ", Directory, "/go ]; do sleep 0.01; done; "
                    "echo '{\"message_type\":\"summary\",\"whole\":true}'"]),
    {ok, Job} = rabbit_hot_backup:start_verification(<<"B">>, ?ACTOR),
    eventually(fun() ->
                       {ok, Running} = rabbit_hot_backup_jobs:find(Job),
                       maps:get(progress, Running, none) =:= {5, 9}
               end),
    ?assertMatch({ok, #{kind := verify, state := running, backup := <<"B">>, actor := #{user := <<"admin">>},
                        phase := <<"verify B">>, remaining := 3}},
                 rabbit_hot_backup_jobs:find(Job)),
    ok = file:write_file(filename:join(Directory, "go"), <<>>),
    ended(Job),
    ?assertMatch({ok, #{state := done, result := #{<<"whole">> := true}, findings := []}},
                 rabbit_hot_backup_jobs:find(Job)),
    %% A task ends its job before it exits.
    eventually(fun() -> supervisor:which_children(rabbit_hot_backup_task_sup) =:= [] end).

a_task_that_finds_damage_has_failed(Directory) ->
    use(Directory, "echo '{\"message_type\":\"damage\",\"name\":\"f\"}'; "
        "echo '{\"message_type\":\"summary\",\"whole\":false}'; "
        "echo '{\"message_type\":\"error\",\"exit_code\":3,\"message\":\"bad\",\"hint\":\"\"}'; exit 3"),
    {ok, Job} = rabbit_hot_backup:start_verification(<<"B">>, ?ACTOR),
    ended(Job),
    ?assertMatch({ok, #{state := failed, error := #{code := damaged, message := <<"bad">>},
                        result := #{<<"whole">> := false},
                        findings := [#{<<"name">> := <<"f">>}]}},
                 rabbit_hot_backup_jobs:find(Job)).

findings_are_bounded(Directory) ->
    use(Directory, "for n in $(seq 1100); "
                   "do echo \"{\\\"message_type\\\":\\\"damage\\\",\\\"n\\\":$n}\"; done; "
        "echo '{\"message_type\":\"note\",\"n\":0}'"),
    {ok, Job} = rabbit_hot_backup:start_verification(<<"B">>, ?ACTOR),
    ended(Job),
    {ok, #{findings := Findings, result := Result}} = rabbit_hot_backup_jobs:find(Job),
    ?assertEqual(lists:seq(1, 1000) ++ [0], [N || #{<<"n">> := N} <- Findings]),
    ?assertEqual(#{<<"findings_omitted">> => 100}, Result).

an_undo_passes_on_all_events_that_a_request_can_hold(Directory) ->
    use(Directory, "n=$(printf '%s\\n' \"$@\" | grep -c '^--event='); "
        "echo \"{\\\"message_type\\\":\\\"summary\\\",\\\"n\\\":$n}\""),
    Ids = [integer_to_binary(10000000 + N) || N <- lists:seq(1, 25000)],
    ?assertMatch({ok, [#{<<"n">> := 25000}]}, rabbit_hot_backup:plan_undo(#{events => Ids})).

a_second_check_is_refused(Directory) ->
    use(Directory, "exec sleep 100"),
    {ok, Job} = rabbit_hot_backup:start_verification(<<"B">>, ?ACTOR),
    ?assertMatch({error, #{code := busy}}, rabbit_hot_backup:start_drill(<<"B">>, ?ACTOR)),
    {ok, Restore} = rabbit_hot_backup:start_restore(<<"B">>, #{all => true}, ?ACTOR),
    [ok = rabbit_hot_backup:cancel(Id) || Id <- [Job, Restore]],
    ended(Job),
    ended(Restore),
    ?assertMatch({ok, #{state := cancelled}}, rabbit_hot_backup_jobs:find(Restore)).

dry_runs_queue_and_delay_no_other_read(Directory) ->
    use(Directory, "echo '{\"message_type\":\"summary\"}'"),
    Plan = fun() -> exit(rabbit_hot_backup:plan_restore(<<"latest">>, #{all => true})) end,
    Waiting = rabbit_hot_backup_read_limiter:pass_plan(
                fun() ->
                        Plans = [spawn_monitor(Plan) || _ <- [1, 2]],
                        Limiter = whereis(rabbit_hot_backup_plan_limiter),
                        eventually(fun() -> process_info(Limiter, message_queue_len) =:= {message_queue_len, 2} end),
                        ?assertMatch({ok, _}, rabbit_hot_backup_commands:show(<<"latest">>)),
                        Plans
                end),
    [?assertMatch({ok, [_]}, receive {'DOWN', Monitor, _, _, Result} -> Result end) || {_, Monitor} <- Waiting].

a_cancelled_program_may_clean_up(Directory) ->
    use(Directory, ["trap 'sleep 0.2; touch ", Directory, "/cleaned; exit 130' TERM; touch ",
                    Directory, "/ready; while :; do sleep 0.05; done"]),
    {ok, Job} = rabbit_hot_backup:start_drill(<<"B">>, ?ACTOR),
    eventually(fun() -> filelib:is_file(filename:join(Directory, "ready")) end),
    ok = rabbit_hot_backup:cancel(Job),
    ok = rabbit_hot_backup:cancel(Job),
    ended(Job),
    ?assert(filelib:is_file(filename:join(Directory, "cleaned"))),
    ?assertMatch({ok, #{state := cancelled}}, rabbit_hot_backup_jobs:find(Job)),
    ?assertMatch({error, #{message := _}}, rabbit_hot_backup:cancel(Job)).

a_program_that_is_killed_has_failed(Directory) ->
    use(Directory, "kill -9 $$"),
    {ok, Job} = rabbit_hot_backup:start_drill(<<"B">>, ?ACTOR),
    ended(Job),
    {ok, #{state := failed, error := #{message := Message}}} = rabbit_hot_backup_jobs:find(Job),
    ?assertMatch({match, _}, re:run(Message, "killed by signal 9")).

tasks_end_with_the_plugin(Directory) ->
    use(Directory, ["echo $$ > ", Directory, "/pid.new; mv ", Directory, "/pid.new ", Directory,
                    "/pid; exec sleep 100"]),
    {ok, _} = rabbit_hot_backup:start_drill(<<"B">>, ?ACTOR),
    eventually(fun() -> filelib:is_file(filename:join(Directory, "pid")) end),
    ok = supervisor:terminate_child(rabbit_hot_backup_sup, rabbit_hot_backup_task_sup),
    ?assertNot(runs(Directory)),
    {ok, _} = supervisor:restart_child(rabbit_hot_backup_sup, rabbit_hot_backup_task_sup).

%% ------------------------------------------------------------------

use(Directory, Script) ->
    hot_backup_harness:set(#{executable => hot_backup_harness:program(Directory, Script),
                             repository => Directory}).

%% A program may run before its owner has registered it.
await_watched(Owner) ->
    eventually(fun() ->
                       {monitored_by, Watchers} = process_info(Owner, monitored_by),
                       lists:member(whereis(rabbit_hot_backup_programs), Watchers)
               end).

%% The calls from rabbit_hot_backup_programs to rabbit_hot_backup_os_process during the action.
os_process_calls(Action) ->
    Programs = whereis(rabbit_hot_backup_programs),
    erlang:trace_pattern({rabbit_hot_backup_os_process, '_', '_'}, true),
    erlang:trace(Programs, true, [call]),
    ok = Action(),
    erlang:trace_pattern({rabbit_hot_backup_os_process, '_', '_'}, false),
    traced_calls(erlang:trace_delivered(Programs)).

traced_calls(Delivered) ->
    receive
        {trace, _, call, {_, Function, Arguments}} -> [{Function, Arguments} | traced_calls(Delivered)];
        {trace_delivered, _, Delivered} -> []
    end.

ended(Job) ->
    eventually(fun() ->
                       {ok, #{state := State}} = rabbit_hot_backup_jobs:find(Job),
                       State =/= running
               end).

%% Whether the process whose number is in the file `pid` still runs. One that has ended may be there
%% for a moment, until it is asked for its exit status.
runs(Directory) ->
    {ok, Line} = file:read_file(filename:join(Directory, "pid")),
    Pid = binary_to_integer(string:trim(Line)),
    Process = rabbit_hot_backup_os_process:identify(Pid),
    rabbit_hot_backup_os_process:wait(Process, 0) =:= running.

runs_of(Directory) ->
    case file:read_file(filename:join(Directory, "runs")) of
        {ok, Lines} -> byte_size(Lines);
        {error, enoent} -> 0
    end.
