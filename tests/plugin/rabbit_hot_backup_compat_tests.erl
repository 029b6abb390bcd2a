-module(rabbit_hot_backup_compat_tests).

-include_lib("eunit/include/eunit.hrl").

%% Each stop asks for the store. While the code server searches, no process can load a module.
a_release_without_khepri_is_not_searched_for_it_test() ->
    {module, _} = code:ensure_loaded(rabbit_hot_backup_compat),
    Server = whereis(code_server),
    true = erlang:suspend_process(Server),
    {_, Monitor} = spawn_monitor(fun() -> exit(rabbit_hot_backup_compat:metadata_store()) end),
    Store = receive {'DOWN', Monitor, _, _, Reason} -> Reason after 4000 -> waits end,
    true = erlang:resume_process(Server),
    ?assertEqual(mnesia, Store).
