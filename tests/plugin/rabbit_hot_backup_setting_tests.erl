%% What each setting may be is said twice: here for the runtime parameter, and in priv/schema for
%% rabbitmq.conf. Both have to take the same texts, for the same values.
-module(rabbit_hot_backup_setting_tests).

-include_lib("eunit/include/eunit.hrl").

-define(TEXTS, ["/var/backups", "s3://bucket/prefix", "s3://b", "azure://c/p", "gs://b", "10:00", "backups", "./x", "7", "+7", "007", "-1", "0", "250", "10000", "10001",
                "86400000", "86400001", "100000", "100001", "250ms", "1ms", "0ms", "10s", "10.5s", "11s",
                ".5s", "1s500ms", "1S", "1.5", "1m", "1m30s", "1d", "1.1d", "ms", "5 s", "fast", "true",
                "false", "True", "yes", "cluster", "node", "zstd", "utc", "local", "mars", "5%", "05%", "99%",
                "100%", "%", "50MB", "50mb", "50Mb", "50 MB", "1TB", "1.5GB", "3GB", "1KB",
                "2h", "2H", "59s", "60s", "90m", "1.5h", "3650d", "3651d", "521w", "1d12h", "2 h", "00",
                "90min", "90MIN", "1h30min", "6mo", "6MO", "122mo", "0mo", "-1y", "1y", "11y", "1.5y",
                "30 2 * * *", "30  2 * * mon-fri", "*/5 * 1,15 jan-mar 7", "@daily", "@DAILY",
                "@every 10s", "@EVERY  1h30min", "@every 1m0s", "@every 0s", "@every", "@every 10",
                "@every 500ms", "@every 5s1m", "@every 100000s",
                "@reboot", "61 2 * * *", "30 2 * *", "none", "None", "1000000000000000"]).

%% What the schema's pattern cannot see of a schedule, and the plugin does.
-define(ONLY_HERE, ["0 0 31 2 *", "30-10 2 * * *", "5/10 * * * *"]).

agreement_test_() ->
    {timeout, 120, fun() ->
        Schema = schema(),
        [?assertEqual({Name, Text, in_schema(Schema, Setting, Text)}, {Name, Text, here(Setting, Text)})
         || #{name := Name} = Setting <- settable(), Text <- ?TEXTS],
        [?assertEqual({Text, error}, {Text, here(setting(<<"schedule">>), Text)}) || Text <- ?ONLY_HERE]
    end}.

%% The broker has to boot, so the schema passes it on.
a_capital_m_is_ambiguous_test_() ->
    {timeout, 60, fun() ->
        Setting = setting(<<"retention.keep_within">>),
        ?assertEqual({ok, {ambiguous, "6M"}}, in_schema(schema(), Setting, "6M")),
        {error, Reason} = rabbit_hot_backup_setting:read(Setting, <<"6M">>),
        ?assertNotEqual(nomatch, string:find(Reason, "ambiguous"))
    end}.

%% Likewise. The value stays in force, so that the program refuses it and no backup goes elsewhere.
an_unknown_scheme_does_not_stop_the_boot_test_() ->
    {timeout, 60, fun() ->
        Schema = schema(),
        [begin
             ?assertEqual({ok, Text}, in_schema(Schema, Setting, Text)),
             ?assert(rabbit_hot_backup_setting:is_valid(Setting, Text)),
             Shown = rabbit_hot_backup_setting:without_query(Setting, Text),
             ?assert(rabbit_hot_backup_setting:has_unknown_scheme(Shown)),
             {error, Reason} = rabbit_hot_backup_setting:read(Setting, list_to_binary(Text)),
             ?assertNotEqual(nomatch, string:find(Reason, "scheme is unknown")),
             ?assertEqual(nomatch, string:find([Shown, Reason], "hidden"))
         end || Setting <- [setting(<<"repository">>), setting(<<"copy_to">>)],
                Text <- ["sftp://x", "azure:backups:/", "S3://b", "s3:/b", "s3://", "s3:///x",
                         "azure://c?sig=hidden", "https://a.example/c?sig=hidden"]]
    end}.

periods_are_spelled_out_test() ->
    [begin
         {ok, Period} = here(setting(<<"retention.keep_within">>), Text),
         ?assertEqual(Words, rabbit_hot_backup_setting:spell_out(Period))
     end || {Text, Words} <- [{"6m", <<"6 minutes">>}, {"60min", <<"1 hour">>},
                              {"6mo", <<"6 months (180 days)">>}, {"1y", <<"1 year (365 days)">>}]].

%% The sentences, too, where the schema's are ours.
sentences_test_() ->
    {timeout, 60, fun() ->
        Schema = schema(),
        [begin
             Setting = setting(Name),
             {error, Said} = map(Schema, Name, Text),
             Must = unicode:characters_to_list(rabbit_hot_backup_setting:must(Setting)),
             ?assertEqual({Name, Said, true}, {Name, Said, string:find(Said, Must) =/= nomatch}),
             {error, Reason} = rabbit_hot_backup_setting:read(Setting, list_to_binary(Text)),
             ?assertEqual({Reason, true}, {Reason, string:prefix(Reason, Name) =/= nomatch})
         end || {Name, Text} <- [{<<"repository">>, "x"}, {<<"copy_to">>, "x"},
                                 {<<"max_pause">>, "fast"},
                                 {<<"max_pause">>, "11s"}, {<<"rate_limit">>, "x"},
                                 {<<"min_free_space">>, "x"}, {<<"schedule">>, "61 2 * * *"},
                                 {<<"drill.schedule">>, "x"}, {<<"retention.keep_last">>, "-1"},
                                 {<<"retention.keep_within">>, "2"}]]
    end}.

%% What is shown can be written, and means the same.
what_is_written_is_read_test() ->
    [begin
         {ok, Value} = rabbit_hot_backup_setting:read(setting(Name), Written),
         ?assertEqual(Shown, rabbit_hot_backup_setting:write(setting(Name), Value)),
         ?assertEqual({ok, Value}, rabbit_hot_backup_setting:read(setting(Name), Shown))
     end || {Name, Written, Shown} <- [{<<"max_pause">>, 250, <<"250ms">>},
                                       {<<"max_pause">>, <<" 250ms ">>, <<"250ms">>},
                                       {<<"max_pause">>, <<"2000">>, <<"2s">>},
                                       {<<"rate_limit">>, <<"51200KB">>, <<"50MB">>},
                                       {<<"rate_limit">>, 0, <<"0">>},
                                       {<<"rate_limit">>, <<"1000">>, <<"1000">>},
                                       {<<"min_free_space">>, <<"5%">>, <<"5%">>},
                                       {<<"retention.keep_daily">>, <<"7">>, 7},
                                       {<<"retention.keep_within">>, <<"120m">>, <<"2h">>},
                                       {<<"retention.keep_within">>, 0, <<"0">>},
                                       {<<"verify_after_backup">>, <<"false">>, false},
                                       {<<"time_zone">>, <<"utc">>, <<"utc">>},
                                       {<<"compression">>, <<"none">>, <<"none">>},
                                       {<<"copy_to">>, <<"/mnt/copies">>, <<"/mnt/copies">>},
                                       {<<"schedule">>, <<"30 2 * * *">>, <<"30 2 * * *">>}]].

%% Whatever JSON can hold.
anything_else_is_refused_with_a_sentence_test() ->
    [begin
         {error, Reason} = rabbit_hot_backup_setting:read(Setting, Written),
         ?assertEqual({Reason, nomatch}, {Reason, re:run(Reason, "<<|#\\{|\\[\\]", [{capture, none}])}),
         ?assert(byte_size(Reason) < 4000)
     end || Setting <- settable(),
            Written <- [null, 1.5, [], #{}, [1], #{<<"a">> => 1}, <<>>, <<255>>, <<"a\0b">>, <<"/a\nb">>,
                        binary:copy(<<"9">>, 200000), <<"/", (binary:copy(<<"x">>, 5000))/binary>>]].

settable() ->
    [Setting || #{settable := true} = Setting <- rabbit_hot_backup_setting:all()].

setting(Name) ->
    {ok, Setting} = rabbit_hot_backup_setting:find(Name),
    Setting.

here(Setting, Text) ->
    case rabbit_hot_backup_setting:read(Setting, list_to_binary(Text)) of
        {ok, Value} -> {ok, Value};
        {error, _} -> error
    end.

schema() ->
    Plugin = filename:dirname(filename:dirname(code:which(rabbit_hot_backup_setting))),
    cuttlefish_schema:files([filename:join(Plugin, "priv/schema/rabbitmq_hot_backup.schema")]).

in_schema(Schema, #{name := Name, key := Key}, Text) ->
    case map(Schema, Name, Text) of
        {ok, Settings} ->
            Value = case Key of
                        {Rules, Rule} -> proplists:get_value(Rule, proplists:get_value(Rules, Settings));
                        _ -> proplists:get_value(Key, Settings)
                    end,
            {ok, Value};
        {error, _} ->
            error
    end.

map(Schema, Name, Text) ->
    Variable = ["hot_backup" | string:lexemes(binary_to_list(Name), ".")],
    case cuttlefish_generator:map(Schema, [{Variable, Text}]) of
        {error, _, {errorlist, Errors}} ->
            {error, lists:flatten([[cuttlefish_error:xlate(Error), "\n"] || Error <- Errors])};
        Configuration ->
            {ok, proplists:get_value(rabbitmq_hot_backup, Configuration)}
    end.

%% Configurations that spell out the default must keep the path style that an endpoint implies.
path_style_false_leaves_the_choice_to_the_program_test() ->
    _ = application:load(rabbitmq_hot_backup),
    Variable = fun(Value) ->
                       application:set_env(rabbitmq_hot_backup, s3_path_style, Value),
                       proplists:get_value("HOT_BACKUP_S3_PATH_STYLE", rabbit_hot_backup_store:variables())
               end,
    try
        ?assertEqual(["true", "virtual", undefined], lists:map(Variable, [true, virtual, false]))
    after
        application:set_env(rabbitmq_hot_backup, s3_path_style, false)
    end.
