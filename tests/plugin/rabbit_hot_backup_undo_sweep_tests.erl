%% When the undo log sweeps, compacts, and asks for a backup.
-module(rabbit_hot_backup_undo_sweep_tests).

-include_lib("eunit/include/eunit.hrl").

-define(SWEEP, rabbit_hot_backup_undo_sweep).
-define(LIMIT, 800).

usage(Changes) ->
    maps:merge(#{records => 0, removals => 0, live_wals => 5, retained_wals => []}, Changes).

compacted(Kept, Plan) ->
    ?SWEEP:ended({compacted, Kept, 0}, 0, 0, ?SWEEP:begun(usage(#{}), true, Plan)).

due_test_() ->
    Plan = compacted(50, ?SWEEP:new_plan(0)),
    [?_assertEqual(Due, ?SWEEP:due(usage(Changes), ?LIMIT, Now, Plan))
     || {Due, Now, Changes} <- [{nothing, 59000, #{records => 150}},
                                {compaction, 60000, #{}},
                                {compaction, 1000, #{records => 151}},
                                {nothing, 1000, #{live_wals => 6}},
                                {sweep, 5000, #{live_wals => 6}},
                                {sweep, 1000, #{retained_wals => [<<"1.wal">>]}}]].

failure_is_retried_after_a_pause_test() ->
    Plan = ?SWEEP:ended({error, <<"failed">>}, 0, 0, ?SWEEP:new_plan(0)),
    ?assertEqual(nothing, ?SWEEP:due(usage(#{records => ?LIMIT}), ?LIMIT, 4000, Plan)),
    ?assertEqual(sweep, ?SWEEP:due(usage(#{}), ?LIMIT, 5000, Plan)).

only_what_a_compaction_keeps_needs_a_backup_test() ->
    Needs = fun(Changes, Plan) -> ?SWEEP:needs_backup(usage(Changes), ?LIMIT, Plan) end,
    New = ?SWEEP:new_plan(0),
    ?assertNot(Needs(#{records => ?LIMIT}, compacted(399, New))),
    ?assert(Needs(#{removals => 1}, compacted(399, New))),
    %% A backlog that arrives right after a backup.
    ?assert(Needs(#{}, compacted(400, ?SWEEP:released(New)))),
    %% A compaction that began before the release has not freed what the backup stored.
    Overtaken = ?SWEEP:ended({compacted, 400, 0}, 0, 0, ?SWEEP:released(New)),
    ?assertNot(Needs(#{}, Overtaken)),
    %% What a backup could not store starts no other.
    Left = compacted(400, Overtaken),
    ?assertNot(Needs(#{}, Left)),
    ?assert(Needs(#{}, compacted(460, Left))).

default_limit_is_a_quarter_of_the_spare_space_test_() ->
    MiB = 1 bsl 20,
    [?_assertEqual(Limit * MiB, rabbit_hot_backup_undo_spool:default_limit(Headroom, Spooled))
     || {Limit, Headroom, Spooled} <- [{16, -MiB, 0},
                                       {16, 320 * MiB, 0},
                                       {160, 950000000, 0},
                                       {400, 1950000000, 0},
                                       {400, 1650000000, 300000000},
                                       {2032, 8448 * MiB - 1, 0},
                                       {2048, 8448 * MiB, 0},
                                       {2048, 1 bsl 60, 0},
                                       {256, unknown, 0}]].
