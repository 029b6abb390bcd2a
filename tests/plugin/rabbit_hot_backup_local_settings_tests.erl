%% The settings that `setup` stores on a node.
-module(rabbit_hot_backup_local_settings_tests).

-include_lib("eunit/include/eunit.hrl").
-include_lib("kernel/include/file.hrl").

-import(rabbit_hot_backup_local_settings, [current/0, directory/0]).
-import(rabbit_hot_backup_local_changes, [content/1, with_trial/2]).

-define(KEY, <<"encryption.key_file">>).
-define(REGION, <<"s3.region">>).

local_settings_test_() ->
    {foreach,
     fun() ->
             Directory = hot_backup_harness:temp_dir(),
             application:set_env(mnesia, dir, filename:join(Directory, "rabbit@node")),
             ok = application:load(rabbitmq_hot_backup),
             Directory
     end,
     fun(Directory) ->
             ok = application:unload(rabbitmq_hot_backup),
             hot_backup_harness:remove(Directory)
     end,
     [{timeout, 120, fun the_configuration_has_precedence/0},
      {timeout, 120, fun a_key_is_private_and_never_replaced/0},
      {timeout, 120, fun the_files_of_version_1_3_0_are_read/0},
      {timeout, 120, fun invalid_changes_store_nothing/0},
      {timeout, 120, fun a_trial_leaves_nothing/0},
      {timeout, 120, fun the_parameter_cannot_lift_a_configured_requirement/0}]}.

store(Changes) ->
    rabbit_hot_backup_local_changes:store(Changes, <<>>).

mode(Path) ->
    {ok, #file_info{mode = Mode}} = file:read_file_info(Path),
    Mode band 8#777.

assert_discreet_error(Result) ->
    ?assertMatch({error, _}, Result),
    ?assertEqual(nomatch, binary:match(term_to_binary(Result), <<"SECRET">>)).

the_configuration_has_precedence() ->
    ok = store(#{?REGION => <<"stored">>}),
    ?assertEqual([{"AWS_REGION", "stored"}], rabbit_hot_backup_store:variables()),
    application:set_env(rabbitmq_hot_backup, s3_region, "configured"),
    ?assertEqual([{"AWS_REGION", "configured"}], rabbit_hot_backup_store:variables()),
    ?assertMatch(#{configured := [?REGION], stored := []},
                 rabbit_hot_backup_local_changes:describe()),
    ok = store(#{?REGION => null}),
    ?assertEqual(#{}, current()).

a_key_is_private_and_never_replaced() ->
    ok = store(#{?KEY => <<"first">>}),
    ?assertEqual({8#700, 8#600}, {mode(directory()), mode(rabbit_hot_backup_settings:key_file())}),
    assert_discreet_error(store(#{?KEY => <<"SECRET">>})),
    assert_discreet_error(store(#{?KEY => null})),
    ?assertEqual({ok, <<"first">>}, content(?KEY)),
    ?assertEqual(#{differences => []},
                 rabbit_hot_backup_file_settings:compare([<<"hot_backup.", ?KEY/binary>>],
                                                         [<<"none">>], [])).

%% These names and contents are frozen: an upgraded node must find its key and credentials.
the_files_of_version_1_3_0_are_read() ->
    {ok, Data} = application:get_env(mnesia, dir),
    Path = fun(Name) -> Data ++ "-backup_secrets/" ++ Name end,
    ok = file:make_dir(Path("")),
    [ok = file:write_file(Path(Name), Content)
     || {Name, Content} <- [{"encryption.key_file", "key"},
                            {"notify.url", "http://127.0.0.1:1/hook"},
                            {"s3.credentials_file", "[default]\n"},
                            {"s3.endpoint", "http://127.0.0.1:1"},
                            {"s3.region", "eu-central-1"}]],
    ok = rabbit_hot_backup_local_settings:load(),
    ?assertEqual({ok, <<"key">>}, file:read_file(rabbit_hot_backup_settings:key_file())),
    ?assertEqual({ok, <<"http://127.0.0.1:1/hook">>}, content(<<"notify.url">>)),
    ?assertEqual([], [{"AWS_ENDPOINT_URL_S3", "http://127.0.0.1:1"},
                      {"AWS_REGION", "eu-central-1"},
                      {"AWS_SHARED_CREDENTIALS_FILE", Path("s3.credentials_file")}]
                     -- rabbit_hot_backup_store:variables()).

invalid_changes_store_nothing() ->
    [assert_discreet_error(store(#{?KEY => <<"SECRET">>, Name => Value}))
     || {Name, Value} <- [{<<"hook.before">>, <<"/bin/true">>},
                          {<<"../outside">>, <<"x">>},
                          {<<"notify.url">>, <<"ftp://SECRET">>},
                          {<<"s3.endpoint">>, <<"https://user:SECRET@localhost">>},
                          {?REGION, {unexpected, <<"SECRET">>}}]],
    ?assertNot(filelib:is_dir(directory())).

a_trial_leaves_nothing() ->
    Changes = #{?KEY => <<"SECRET">>},
    ?assertEqual({{ok, <<"SECRET">>}, #{}},
                 with_trial(Changes,
                            fun(#{?KEY := Path}) -> {file:read_file(Path), current()} end)),
    assert_discreet_error(with_trial(Changes, fun(_) -> error(Changes) end)),
    Parent = filename:dirname(directory()),
    ?assertEqual({ok, []}, file:list_dir(Parent)),
    ok = store(Changes),
    ok = file:make_dir(<<(directory())/binary, ".trial-1">>),
    ok = rabbit_hot_backup_local_changes:remove_trials(),
    ?assertEqual({ok, ["rabbit@node-backup_secrets"]}, file:list_dir(Parent)).

the_parameter_cannot_lift_a_configured_requirement() ->
    application:set_env(rabbitmq_hot_backup, required_settings, "encryption.key_file, s3.region"),
    ?assertEqual([{"RABBITMQ_HOT_BACKUP_KEY_FILE", "missing:/"},
                  {"HOT_BACKUP_MISSING_SETTINGS", "s3.region"}],
                 rabbit_hot_backup_store:all_variables(#{<<"required_settings">> => <<"none">>},
                                                       #{})),
    ?assertMatch([{<<"required_settings">>, _}], rabbit_hot_backup_settings:problems()),
    ?assertNotEqual(none, rabbit_hot_backup_settings:backup_obstacle()),
    ok = store(#{?KEY => <<"key">>}),
    ?assertEqual(none, rabbit_hot_backup_settings:backup_obstacle()).
