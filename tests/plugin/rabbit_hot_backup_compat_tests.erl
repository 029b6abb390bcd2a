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

%% A classic queue with consumer timeouts maps the IDs of its channels to its own tags. Taken for
%% tags, they would make acknowledged messages look discarded.
an_acknowledgement_names_the_tags_that_have_not_timed_out_test() ->
    Channel = self(),
    put({ch, Channel}, {cr, Channel, make_ref(), #{1 => {70, none, 0}, 2 => {71, none, 0}}}),
    ?assertEqual({settle, [71], Channel},
                 rabbit_hot_backup_discard_compat:step({'$gen_cast', {complete, [0, 2], Channel}})).
