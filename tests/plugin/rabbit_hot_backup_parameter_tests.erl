%% Settings of the runtime parameter before those of the configuration, and what is not taken of it.
-module(rabbit_hot_backup_parameter_tests).

-include_lib("eunit/include/eunit.hrl").

parameter_test_() ->
    {foreach,
     fun() -> ok = application:load(rabbitmq_hot_backup) end,
     fun(_) -> ok = application:unload(rabbitmq_hot_backup) end,
     [fun the_parameter_comes_first/0,
      fun nonsense_is_not_taken/0,
      fun changes_are_checked/0,
      fun runs_are_foreseen/0]}.

the_parameter_comes_first() ->
    ok = application:set_env(rabbitmq_hot_backup, max_pause, 100),
    ok = application:set_env(rabbitmq_hot_backup, retention, [{keep_last, 3}]),
    Parameter = #{<<"max_pause">> => <<"40ms">>, <<"retention.keep_daily">> => 7},
    ?assertEqual({parameter, 40, 100}, look(<<"max_pause">>, Parameter)),
    ?assertEqual({configuration, 100, 100}, look(<<"max_pause">>, #{})),
    ?assertEqual({configuration, 3, 3}, look(<<"retention.keep_last">>, Parameter)),
    ?assertEqual({parameter, 7, none}, look(<<"retention.keep_daily">>, Parameter)),
    ?assertEqual({default, 0, 0}, look(<<"rate_limit">>, Parameter)).

%% Earlier releases saved whatever an administrator had put into the global parameter.
nonsense_is_not_taken() ->
    ?assertEqual({default, 250, 250}, look(<<"max_pause">>, #{<<"max_pause">> => <<"fast">>})),
    ?assertEqual({default, none, none},
                 look(<<"hook.before">>, #{<<"hook.before">> => <<"/bin/sh">>})),
    ?assertEqual({default, false, false}, look(<<"secrets">>, #{<<"secrets">> => true})),
    ?assertEqual([], rabbit_hot_backup_parameter:problems(#{<<"max_pause">> => 40})),
    Problems = rabbit_hot_backup_parameter:problems(
                 #{<<"max_pause">> => <<"fast">>, <<"shedule">> => <<"@daily">>,
                   <<"secrets">> => true, <<"time_zone">> => <<"utc">>}),
    ?assertEqual([{<<"max_pause">>, <<"max_pause must be from 1ms to 10s, not \"fast\"">>},
                  {<<"shedule">>, <<"unknown setting shedule">>}],
                 lists:sort([Problem || {Name, _} = Problem <- Problems, Name =/= <<"secrets">>])),
    {_, Secrets} = lists:keyfind(<<"secrets">>, 1, Problems),
    ?assertNotEqual(nomatch, string:find(Secrets, "can only be set in the configuration file")).

changes_are_checked() ->
    Before = #{<<"max_pause">> => <<"40ms">>, <<"junk">> => 1},
    ?assertEqual({#{<<"schedule">> => <<"@daily">>, <<"rate_limit">> => <<"1MB">>}, []},
                 rabbit_hot_backup_parameter:changed(
                   #{<<"max_pause">> => null, <<"junk">> => null, <<"schedule">> => <<"@daily">>,
                     <<"rate_limit">> => <<"1024KB">>, <<"time_zone">> => null}, Before)),
    ?assertEqual({#{<<"retention.keep_daily">> => 7}, []},
                 rabbit_hot_backup_parameter:changed(#{<<"hot_backup.retention.keep_daily">> => 7},
                                                     #{})),
    %% Written directly into the parameter, such a name has no effect.
    ?assertMatch([_], rabbit_hot_backup_parameter:problems(#{<<"hot_backup.max_pause">> => 40})),
    %% None, whatever the configuration says: not the same as `null`.
    ?assertEqual({#{<<"schedule">> => <<"none">>}, []},
                 rabbit_hot_backup_parameter:changed(#{<<"schedule">> => <<"none">>}, #{})),
    ?assertMatch({_, [{<<"max_pause">>, _}]},
                 rabbit_hot_backup_parameter:changed(#{<<"max_pause">> => 0}, Before)),
    ?assertMatch({_, [{<<"nothing">>, _}]},
                 rabbit_hot_backup_parameter:changed(#{<<"nothing">> => null}, Before)).

runs_are_foreseen() ->
    ok = application:set_env(rabbitmq_hot_backup, schedule, "@daily"),
    Hourly = rabbit_hot_backup_settings:next_runs(backup, #{<<"schedule">> => <<"@hourly">>}),
    ?assertMatch([First, Second, _, _, _] when Second =:= First + 3600 andalso First rem 3600 =:= 0,
                 Hourly),
    ?assert(hd(Hourly) > os:system_time(second) - 5),
    ?assertEqual(5, length(rabbit_hot_backup_settings:next_runs(backup, #{}))),
    ?assertEqual([], rabbit_hot_backup_settings:next_runs(backup, #{<<"schedule">> => <<"none">>})),
    ?assertEqual([], rabbit_hot_backup_settings:next_runs(drill, #{})).

look(Name, Parameter) ->
    [Found] = [{Source, Value, Without} || {#{name := Known}, Source, Value, Without}
                                               <- rabbit_hot_backup_settings:all(Parameter),
                                           Known =:= Name],
    Found.
