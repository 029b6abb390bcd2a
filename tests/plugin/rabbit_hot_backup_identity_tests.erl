%% Which identity a starting node has, by what it has stored and what it finds.
-module(rabbit_hot_backup_identity_tests).

-include_lib("eunit/include/eunit.hrl").

existing_data_has_its_cluster_id_test() ->
    ?assertEqual(<<"seen">>, id(none, #{})).

the_same_store_keeps_its_identity_after_an_import_test() ->
    ?assertEqual(<<"own">>, id(stored(), #{})),
    ?assertEqual(<<"own">>, id(stored(), #{cluster_id => <<"imported">>})).

the_migration_to_khepri_keeps_it_test() ->
    ?assertEqual(<<"own">>, id(stored(), #{store => {khepri, <<"uid">>}})).

a_file_that_has_outlived_its_data_does_not_count_test() ->
    ?assertEqual(<<"fresh">>, id(stored(), #{store => {mnesia, other}, cluster_id => <<"fresh">>})),
    [?assertMatch(<<"data-", _/binary>>,
                  id(stored(), #{store => {mnesia, other}, cluster_id => Id}))
     || Id <- [<<"own">>, <<"seen">>]].

an_imported_cluster_id_is_no_identity_test() ->
    ?assertMatch(<<"data-", _/binary>>, id(none, #{is_imported => true})),
    ?assertMatch(<<"data-", _/binary>>,
                 id(stored(), #{store => {khepri, <<"uid">>}, is_imported => true})),
    [?assertMatch(<<"data-", _/binary>>, id(none, #{cluster_id => Odd}))
     || Odd <- [none, 7, <<>>, <<"two words">>]].

a_restore_brings_its_identity_test() ->
    ?assertMatch(#{id := <<"restored">>, restored := true},
                 resolve(stored(), #{restored_as => <<"restored">>})).

every_restore_starts_a_timeline_test() ->
    [?assertMatch(#{id := <<"own">>, timeline := #{name := Name}} when Name =/= <<"initial">>,
                  resolve(stored(), #{restored_as => Marker}))
     || Marker <- [<<"own">>, <<>>]].

members_learn_of_recoveries_in_order_test() ->
    Initial = rabbit_hot_backup_timeline:initial(),
    Ahead = 2 * os:system_time(microsecond),
    Stamped = rabbit_hot_backup_timeline:stamped(Ahead, Initial),
    Once = rabbit_hot_backup_timeline:recovered([<<"c">>], Stamped),
    Twice = rabbit_hot_backup_timeline:recovered([<<"b">>], Once),
    #{recoveries := Known} = rabbit_hot_backup_timeline:merged(Initial, [Twice, Once]),
    ?assertEqual([#{sequence => Ahead + 1, lost => [<<"c">>]},
                  #{sequence => Ahead + 2, lost => [<<"b">>]}], Known).

stored() ->
    #{id => <<"own">>, since => 1, supersedes => [], restored => false, store => {mnesia, cookie},
      cluster_id => <<"seen">>, timeline => rabbit_hot_backup_timeline:initial()}.

id(Stored, Evidence) ->
    maps:get(id, resolve(Stored, Evidence)).

resolve(Stored, Evidence) ->
    Usual = #{store => {mnesia, cookie}, cluster_id => <<"seen">>, is_imported => false,
              restored_as => none},
    rabbit_hot_backup_identity:resolve(Stored, maps:merge(Usual, Evidence)).
