%% What a node remembers about its timeline, and how the members of a cluster agree on one.
-module(rabbit_hot_backup_timeline_tests).

-include_lib("eunit/include/eunit.hrl").

-import(rabbit_hot_backup_timeline,
        [initial/0, restored/1, forked/2, stamped/2, merged/2, succeeding/2]).

the_memory_of_backups_is_bounded_test() ->
    Timeline = lists:foldl(fun(Sequence, Last) -> stamped(Sequence, Last) end, initial(),
                           lists:seq(1, 300)),
    ?assertMatch(#{first := 1, forgotten := 44}, Timeline),
    ?assertEqual(lists:seq(300, 45, -1), map_get(issued, Timeline)).

a_fork_withdraws_successions_and_happens_once_test() ->
    Forked = forked(<<"initial">>, succeeding([{<<"old">>, 3, <<>>}], stamped(5, initial()))),
    ?assertMatch(#{first := 0, succeeds := [], issued := [5], forked_from := <<"initial">>},
                 Forked),
    ?assertEqual(Forked, forked(<<"initial">>, Forked)).

restored_members_agree_on_one_timeline_test() ->
    All = [restored(initial()), initial(), restored(initial())],
    ?assertMatch([Name] when Name =/= <<"initial">>,
                 lists:usort([map_get(name, merged(One, All -- [One])) || One <- All])).

a_new_timeline_wins_after_the_clock_was_set_back_test() ->
    Name = <<"29990101-000000-ffffff">>,
    Future = (initial())#{name := Name},
    ?assertMatch(#{forked_from := Name}, merged(Future, [forked(Name, Future)])).

a_new_member_keeps_its_instance_and_learns_the_successions_test() ->
    #{instance := Instance} = New = initial(),
    Member = stamped(7, restored(initial())),
    Peers = [succeeding([{<<"initial">>, Through, <<>>}], Member) || Through <- [5, 3]],
    ?assertMatch(#{instance := Instance, joined := true, issued := [], first := 7, forgotten := 7,
                   succeeds := [{<<"initial">>, 5, <<>>}]}, merged(New, Peers)),
    ?assertMatch(#{joined := false}, merged(Member, Peers)).
