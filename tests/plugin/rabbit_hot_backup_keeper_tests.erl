%% The plugin's processes come back, whatever has ended them.
-module(rabbit_hot_backup_keeper_tests).

-include_lib("eunit/include/eunit.hrl").

-import(hot_backup_harness, [eventually/1]).

keeper_test_() ->
    {foreach, fun start/0, fun hot_backup_harness:stop_plugin/1,
     [{timeout, 60, Test} ||
         Test <- [{"children that fail", fun processes_that_fail_again_and_again_come_back/0},
                  {"no start", fun processes_that_cannot_be_started_are_started_later/0},
                  {"the keeper", fun a_keeper_that_is_killed_finds_what_runs/0}]]}.

start() ->
    _ = application:load(rabbitmq_hot_backup),
    %% From 3.11, the plugin asks RabbitMQ for this directory.
    ok = application:set_env(rabbit, data_dir, "/nowhere"),
    hot_backup_harness:set(#{port => false, repository => "/nowhere"}),
    {ok, Root} = rabbit_hot_backup_app:start(normal, []),
    unlink(Root),
    Root.

%% The second time they are left alone for longer.
processes_that_fail_again_and_again_come_back() ->
    ?assertEqual({ok, #{up => true, failures => 0}}, rabbit_hot_backup_uptime:read()),
    First = outage(),
    Second = outage(),
    ?assert(First >= 1000),
    ?assert(Second >= 2000),
    ?assertEqual({ok, #{up => true, failures => 2}}, rabbit_hot_backup_uptime:read()),
    ?assertMatch(#{<<"count">> := 0}, rabbit_hot_backup_catalogue:summary()).

%% Ends a child until their supervisor has had enough, and returns how long nothing ran.
outage() ->
    Supervisor = whereis(rabbit_hot_backup_sup),
    Monitor = monitor(process, Supervisor),
    Gone = end_until_gone(Monitor),
    eventually(fun() -> is_pid(whereis(rabbit_hot_backup_controller)) end),
    eventually(fun() -> maps:get(up, element(2, rabbit_hot_backup_uptime:read())) end),
    erlang:monotonic_time(millisecond) - Gone.

end_until_gone(Monitor) ->
    _ = [exit(Pid, kill) || Pid <- [whereis(rabbit_hot_backup_catalogue)], is_pid(Pid)],
    receive
        {'DOWN', Monitor, process, _, _} -> erlang:monotonic_time(millisecond)
    after 10 -> end_until_gone(Monitor)
    end.

%% Somebody else has the name of one of them for a while.
processes_that_cannot_be_started_are_started_later() ->
    Test = self(),
    Monitor = monitor(process, whereis(rabbit_hot_backup_sup)),
    exit(whereis(rabbit_hot_backup_sup), kill),
    receive {'DOWN', Monitor, process, _, _} -> ok end,
    eventually(fun() -> whereis(rabbit_hot_backup_tickets) =:= undefined end),
    true = register(rabbit_hot_backup_tickets, Test),
    eventually(fun() -> maps:get(failures, element(2, rabbit_hot_backup_uptime:read())) >= 2 end),
    ?assertMatch({ok, #{up := false}}, rabbit_hot_backup_uptime:read()),
    ?assertEqual(undefined, whereis(rabbit_hot_backup_sup)),
    true = unregister(rabbit_hot_backup_tickets),
    eventually(fun() -> is_pid(whereis(rabbit_hot_backup_controller)) end).

a_keeper_that_is_killed_finds_what_runs() ->
    Supervisor = whereis(rabbit_hot_backup_sup),
    Keeper = whereis(rabbit_hot_backup_keeper),
    exit(Keeper, kill),
    eventually(fun() -> is_pid(whereis(rabbit_hot_backup_keeper)) andalso
                            whereis(rabbit_hot_backup_keeper) =/= Keeper end),
    ok = rabbit_hot_backup_keeper:tried(),
    ?assertEqual(Supervisor, whereis(rabbit_hot_backup_sup)),
    ?assertMatch({ok, #{up := true}}, rabbit_hot_backup_uptime:read()).
