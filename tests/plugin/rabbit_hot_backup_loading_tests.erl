%% A table that Mnesia has not loaded: its other replica is on a node that went down later.
-module(rabbit_hot_backup_loading_tests).

-include_lib("eunit/include/eunit.hrl").

-import(hot_backup_vms, [call/2]).

loading_test_() ->
    {setup,
     fun() ->
             {Vms, Both} = hot_backup_vms:start(2, plain),
             create_table(Both),
             {Vms, Both}
     end,
     fun({Vms, _}) -> hot_backup_vms:stop(Vms) end,
     fun({_, Both}) ->
             [{Name, {timeout, 120, fun() -> start_first_alone(Both), Test(Both) end}}
              || {Name, Test} <- [{"a backup", fun a_backup_waits_and_then_names_the_table/1},
                                  {"an error", fun an_error_of_mnesia_is_reported/1},
                                  {"a sandbox", fun a_sandbox_waits_for_no_other_node/1}]]
     end}.

a_backup_waits_and_then_names_the_table([First, Second]) ->
    _ = call(First, fun() -> hot_backup_harness:start_plugin(#{}) end),
    Begin = fun() -> hot_backup_harness:ask(hot_backup_harness:attach(), checkpoint_begin) end,
    ?assertMatch({error, #{message := <<"Mnesia has not loaded the table of_a_plugin yet">>}},
                 call(First, Begin)),
    Waiting = hot_backup_vms:cast(First, Begin),
    ok = call(Second, fun mnesia:start/0),
    ?assertMatch({ok, #{tables := [<<"schema">>, <<"of_a_plugin">>]}},
                 hot_backup_vms:answer(Waiting)).

%% Mnesia's controller is gone for a moment while Mnesia stops.
an_error_of_mnesia_is_reported([First, _]) ->
    Await = fun() ->
                    Controller = whereis(mnesia_controller),
                    true = unregister(mnesia_controller),
                    try rabbit_hot_backup_metadata:await_tables()
                    after register(mnesia_controller, Controller)
                    end
            end,
    ?assertMatch({error, #{message := <<"cannot wait for Mnesia", _/binary>>}}, call(First, Await)).

a_sandbox_waits_for_no_other_node([First, _]) ->
    LoadTables = fun() -> call(First, fun rabbit_hot_backup_sandbox:load_tables/0) end,
    ?assertNot(LoadTables()),
    hot_backup_harness:eventually(LoadTables),
    ?assertEqual([key], call(First, fun() -> mnesia:dirty_all_keys(of_a_plugin) end)).

create_table([First, _] = Both) ->
    Nodes = [hot_backup_vms:node(Vm) || Vm <- Both],
    [call(Vm, fun() -> application:set_env(mnesia, dir, hot_backup_harness:temp_dir()) end)
     || Vm <- Both],
    ok = call(First, fun() -> mnesia:create_schema(Nodes) end),
    [ok = call(Vm, fun mnesia:start/0) || Vm <- Both],
    ok = call(First, fun() ->
                             {atomic, ok} =
                                 mnesia:create_table(of_a_plugin, [{disc_copies, Nodes}]),
                             mnesia:activity(sync_transaction, fun mnesia:write/1,
                                             [{of_a_plugin, key, value}])
                     end).

start_first_alone([First, _] = Both) ->
    [stopped = call(Vm, fun mnesia:stop/0) || Vm <- Both],
    ok = call(First, fun mnesia:start/0).
