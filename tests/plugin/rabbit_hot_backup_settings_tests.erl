%% Settings that make sense, and what happens to those that do not.
-module(rabbit_hot_backup_settings_tests).

-include_lib("eunit/include/eunit.hrl").

settings_test_() ->
    {foreach,
     fun() -> ok = application:load(rabbitmq_hot_backup) end,
     fun(_) -> ok = application:unload(rabbitmq_hot_backup) end,
     [fun nothing_is_required/0,
      fun undo_log_follows_the_schedule/0,
      fun what_is_set_is_taken/0,
      fun what_makes_no_sense_is_not_taken/0,
      fun a_key_is_never_forgotten/0,
      fun defaults_are_those_of_the_application/0,
      fun an_ambiguous_period_deletes_nothing/0,
      fun an_invalid_rule_or_zone_deletes_nothing/0,
      fun no_default_replaces_a_location_or_a_lock/0,
      fun retention_becomes_options/0,
      fun a_frequent_schedule_has_other_defaults/0]}.

a_frequent_schedule_has_other_defaults() ->
    Look = fun(Schedule, Retention) ->
                   set([{schedule, Schedule}, {retention, Retention}]),
                   {rabbit_hot_backup_settings:retention(), rabbit_hot_backup_settings:pacing(),
                    rabbit_hot_backup_settings:verify_new_options(<<"/r">>)}
           end,
    ?assertEqual({[{keep_daily, 7}], 30000, ["--new"]}, Look("@daily", [{keep_daily, 7}])),
    ?assertEqual({[{keep_daily, 7}], 30000, ["--new"]}, Look("@every 1m", [{keep_daily, 7}])),
    ?assertEqual({[{keep_within, 600000}, {keep_daily, 7}], 5000, ["--new", "--period=1d"]},
                 Look("@every 10s", [{keep_daily, 7}])),
    ?assertMatch({[{keep_last, 3}], _, _}, Look("@every 10s", [{keep_last, 3}])),
    ?assertMatch({[], _, _}, Look("@every 10s", [])),
    ?assertEqual(["--new"], rabbit_hot_backup_settings:verify_new_options(<<"s3://bucket">>)),
    ?assertEqual({[], 0, ["--new"]}, Look(none, [])).

undo_log_follows_the_schedule() ->
    Schedule = #{<<"schedule">> => <<"@daily">>},
    On = #{exclude => <<>>, max_spool => none},
    ?assertEqual(off, rabbit_hot_backup_settings:undo_log(#{})),
    ?assertEqual(On, rabbit_hot_backup_settings:undo_log(Schedule)),
    ?assertEqual(On, rabbit_hot_backup_settings:undo_log(#{<<"schedule">> => <<"none">>})),
    ?assertEqual(On, rabbit_hot_backup_settings:undo_log(#{<<"undo_log">> => true})),
    ?assertEqual(off, rabbit_hot_backup_settings:undo_log(Schedule#{<<"undo_log">> => false})),
    set([{schedule, "@daily"}]),
    ?assertEqual(On, rabbit_hot_backup_settings:undo_log(#{})),
    set([{undo_log, "flase"}]),
    ?assertEqual(invalid, rabbit_hot_backup_settings:undo_log(#{})).

nothing_is_required() ->
    ok = rabbit_hot_backup_settings:warn(),
    ?assertEqual(<<"/var/backups/rabbitmq">>, rabbit_hot_backup_settings:repository()),
    ?assertEqual({250, 0, 60000}, {rabbit_hot_backup_settings:max_pause(),
                                   rabbit_hot_backup_settings:rate_limit(),
                                   rabbit_hot_backup_settings:stall_timeout()}),
    ?assertEqual({none, none, local}, {rabbit_hot_backup_settings:schedule(backup),
                                       rabbit_hot_backup_settings:schedule(drill),
                                       rabbit_hot_backup_settings:time_zone()}),
    ?assertEqual({cluster, true}, {rabbit_hot_backup_settings:schedule_scope(),
                                   rabbit_hot_backup_settings:schedule_allow_missing()}),
    ?assert(rabbit_hot_backup_settings:verify_after_backup()),
    ?assertEqual(zstd, rabbit_hot_backup_settings:compression()),
    ?assertNot(rabbit_hot_backup_settings:secrets()),
    ?assertEqual({percent, 5}, rabbit_hot_backup_settings:min_free_space()),
    ?assertEqual({none, none, 60000}, {rabbit_hot_backup_settings:hook(before),
                                       rabbit_hot_backup_settings:hook('after'),
                                       rabbit_hot_backup_settings:hook_timeout()}),
    ?assertEqual([], rabbit_hot_backup_settings:retention()),
    ?assertEqual({none, []}, {rabbit_hot_backup_settings:copy_to(),
                              rabbit_hot_backup_settings:copy_retention()}),
    ?assertEqual([], rabbit_hot_backup_settings:retention_options([])).

what_is_set_is_taken() ->
    set([{schedule, "30 2 * * *"}, {schedule_scope, node}, {schedule_allow_missing, true},
         {drill_schedule, <<"@weekly">>}, {time_zone, utc},
         {verify_after_backup, false}, {min_free_space, 1000}, {hook_before, "/bin/true"},
         {hook_after, <<"/bin/false">>}, {hook_timeout, 1000}]),
    ?assertMatch({ok, <<"30 2 * * *">>, _}, rabbit_hot_backup_settings:schedule(backup)),
    ?assertEqual({node, true}, {rabbit_hot_backup_settings:schedule_scope(),
                                rabbit_hot_backup_settings:schedule_allow_missing()}),
    ?assertMatch({ok, <<"@weekly">>, _}, rabbit_hot_backup_settings:schedule(drill)),
    ?assertEqual(utc, rabbit_hot_backup_settings:time_zone()),
    ?assertNot(rabbit_hot_backup_settings:verify_after_backup()),
    ?assertEqual(1000, rabbit_hot_backup_settings:min_free_space()),
    ?assertEqual({<<"/bin/true">>, <<"/bin/false">>, 1000},
                 {rabbit_hot_backup_settings:hook(before), rabbit_hot_backup_settings:hook('after'),
                  rabbit_hot_backup_settings:hook_timeout()}).

%% They are in the application's environment, too, where RabbitMQ shows them.
defaults_are_those_of_the_application() ->
    [?assertEqual({Key, {ok, Default}}, {Key, application:get_env(rabbitmq_hot_backup, Key)})
     || #{key := Key, default := Default} <- rabbit_hot_backup_setting_table:all(), is_atom(Key)],
    ?assertEqual([], rabbit_hot_backup_settings:problems()).

%% From advanced.config anything may come.
what_makes_no_sense_is_not_taken() ->
    Default = answers(),
    Names = [schedule, drill_schedule, time_zone, verify_after_backup, min_free_space, hook_before,
             hook_after, hook_timeout, retention, max_pause, rate_limit, schedule_scope,
             schedule_allow_missing, compression, copy_to, copy_retention],
    [begin
         set([{Name, Value} || Name <- Names]),
         ok = rabbit_hot_backup_settings:warn(),
         ?assertNotEqual([], rabbit_hot_backup_settings:problems()),
         ?assertEqual(Default, answers())
     end || Value <- [<<"61 * * * *">>, "* * * *", mars, {percent, 100}, -1, 1.5, [], <<>>,
                      [{keep_last, -1}], [{keep_first, 1}], [keep_last], {}, undefined]].

%% Whoever wants backups encrypted gets no others, also when the path makes no sense.
a_key_is_never_forgotten() ->
    ?assertEqual({none, []}, {rabbit_hot_backup_settings:key_file(),
                              rabbit_hot_backup_store:variables()}),
    set([{encryption_key_file, "/etc/rabbitmq/\x{fc}.key"}]),
    ?assertEqual({<<"/etc/rabbitmq/\x{fc}.key"/utf8>>,
                  [{"RABBITMQ_HOT_BACKUP_KEY_FILE", "/etc/rabbitmq/\x{fc}.key"}]},
                 {rabbit_hot_backup_settings:key_file(), rabbit_hot_backup_store:variables()}),
    [begin
         set([{encryption_key_file, Value}]),
         ?assertMatch([{_, [_ | _]}], rabbit_hot_backup_store:variables()),
         ?assertMatch([_ | _], rabbit_hot_backup_settings:problems())
     end || Value <- ["backup.key", <<>>, [], true, undefined, {file, "/k"}]].

answers() ->
    [rabbit_hot_backup_settings:Function() || Function <- [time_zone, verify_after_backup,
                                                           min_free_space, hook_timeout,
                                                           retention, max_pause,
                                                           rate_limit, schedule_scope,
                                                           schedule_allow_missing,
                                                           compression, copy_retention]]
        ++ [rabbit_hot_backup_settings:schedule(Job) || Job <- [backup, drill]]
        ++ [rabbit_hot_backup_settings:hook(When) || When <- [before, 'after']].

an_ambiguous_period_deletes_nothing() ->
    set([{retention, [{keep_within, "6M"}, {keep_last, 3}]}]),
    ?assertEqual([], rabbit_hot_backup_settings:retention()),
    ?assertMatch([{<<"retention.keep_within">>, _}], rabbit_hot_backup_settings:problems()).

an_invalid_rule_or_zone_deletes_nothing() ->
    set([{retention, [{keep_daily, "3O"}, {keep_last, "3"}]}]),
    ?assertEqual([], rabbit_hot_backup_settings:retention()),
    set([{retention, [{keep_last, "3"}]}, {time_zone, "Europe/Atlantis"}]),
    ?assertEqual([], rabbit_hot_backup_settings:retention()),
    ?assertMatch([{<<"time_zone">>, _}], rabbit_hot_backup_settings:problems()),
    set([{time_zone, "Europe/Berlin"}]),
    ?assertEqual(<<"--keep-last=3--time-zone=Europe/Berlin">>,
                 iolist_to_binary(rabbit_hot_backup_settings:retention_options(
                                    rabbit_hot_backup_settings:retention()))).

no_default_replaces_a_location_or_a_lock() ->
    set([{repository, "backups"}, {copy_to, "copies"}, {s3_lock, "30"}, {s3_endpoint, "host?sig=hidden"}]),
    ?assert(rabbit_hot_backup_setting:has_unknown_scheme(rabbit_hot_backup_settings:repository())),
    ?assert(rabbit_hot_backup_setting:has_unknown_scheme(rabbit_hot_backup_settings:copy_to())),
    ?assertEqual([{"AWS_ENDPOINT_URL_S3", "host?"}, {"HOT_BACKUP_S3_LOCK", "30"}],
                 rabbit_hot_backup_store:variables()),
    ?assertEqual([<<"repository">>, <<"copy_to">>, <<"s3.endpoint">>, <<"s3.lock">>],
                 [Name || {Name, _} <- rabbit_hot_backup_settings:problems()]).

retention_becomes_options() ->
    set([{retention, [{keep_daily, 7}, {keep_last, 3}, {keep_yearly, 0},
                      {keep_within, 5400000}]}, {time_zone, utc}]),
    ?assertEqual([{keep_within, 5400000}, {keep_last, 3}, {keep_daily, 7}],
                 rabbit_hot_backup_settings:retention()),
    ?assertEqual(#{keep_within => <<"90min">>, keep_last => 3, keep_daily => 7},
                 rabbit_hot_backup_settings:written_retention()),
    ?assertEqual([<<"--keep-within=90min">>, <<"--keep-last=3">>, <<"--keep-daily=7">>,
                  <<"--time-zone=utc">>],
                 [iolist_to_binary(Option)
                  || Option <- rabbit_hot_backup_settings:retention_options(
                                 rabbit_hot_backup_settings:retention())]).

set(Settings) ->
    [ok = application:set_env(rabbitmq_hot_backup, Name, Value) || {Name, Value} <- Settings].

an_ambiguous_period_deletes_nothing_test() ->
    Parameter = fun(Period) ->
                        #{<<"retention.keep_within">> => Period, <<"retention.keep_daily">> => 7}
                end,
    Rules = fun(Period) -> rabbit_hot_backup_settings:retention(retention, Parameter(Period)) end,
    hot_backup_harness:set(#{retention => []}),
    ?assertEqual([], Rules(<<"6m">>)),
    ?assertMatch([{<<"retention.keep_within">>, _}],
                 rabbit_hot_backup_parameter:problems(Parameter(<<"6m">>))),
    %% What `setup --continuous` of version 2.0.0 stored or printed still applies.
    ?assertEqual([{keep_within, 900000}, {keep_daily, 7}], Rules(<<"15m">>)),
    ?assertEqual([], rabbit_hot_backup_parameter:problems(Parameter(<<"15m">>))),
    try
        hot_backup_harness:set(#{retention => [{keep_within, "15m"}]}),
        ?assertEqual([{keep_within, 900000}], rabbit_hot_backup_settings:retention(retention, #{})),
        hot_backup_harness:set(#{retention => [{keep_within, "6m"}, {keep_daily, 7}]}),
        ?assertEqual([], rabbit_hot_backup_settings:retention(retention, #{}))
    after
        hot_backup_harness:set(#{retention => []})
    end.

%% With the default in the place of a mistyped delay, an accident would reach the standby at once.
a_standby_follows_only_with_valid_settings_test() ->
    With = fun(Settings) ->
                   hot_backup_harness:set(Settings),
                   rabbit_hot_backup_settings:standby()
           end,
    try
        {ok, Options} = With(#{standby_repository => "/mnt/r", standby_delay => "90min",
                               standby_queue_type => quorum}),
        ?assertEqual([<<"--repository=/mnt/r">>, <<"--delay=90min">>, <<"--queue-type=quorum">>],
                     lists:map(fun iolist_to_binary/1, Options)),
        ?assertMatch({invalid, <<"standby.delay">>, _}, With(#{standby_delay => 3600}))
    after
        none = With(#{standby_repository => none, standby_delay => "0", standby_queue_type => unchanged})
    end.
