%% The values that each setting accepts, from rabbitmq.conf and from the runtime parameter.
-module(rabbit_hot_backup_setting_tests).

-include_lib("eunit/include/eunit.hrl").

-define(TEXTS, ["/var/backups", "s3://bucket/prefix", "s3://b", "azure://c/p", "gs://b", "10:00",
                "backups", "./x", "7", "+7", "007", "-1", "0", "250", "10000", "10001",
                "86400000", "86400001", "100000", "100001", "250ms", "1ms", "0ms", "10s", "10.5s",
                "11s", ".5s", "1s500ms", "1S", "1.5", "1m", "1m30s", "1d", "1.1d", "ms", "5 s",
                "fast", "true", "false", "True", "yes", "cluster", "node", "zstd", "utc", "local",
                "mars", "5%", "05%", "99%", "100%", "%", "50MB", "50mb", "50Mb", "50 MB", "1TB",
                "1.5GB", "3GB", "1KB", "2h", "2H", "59s", "60s", "90m", "1.5h", "3650d", "3651d",
                "521w", "1d12h", "2 h", "00", "90min", "90MIN", "1h30min", "6mo", "6MO", "122mo",
                "0mo", "-1y", "1y", "11y", "1.5y",
                "30 2 * * *", "30  2 * * mon-fri", "*/5 * 1,15 jan-mar 7", "@daily", "@DAILY",
                "@every 10s", "@EVERY  1h30min", "@every 1m0s", "@every 0s", "@every", "@every 10",
                "@every 500ms", "@every 5s1m", "@every 100000s",
                "@reboot", "61 2 * * *", "30 2 * *", "none", "None", "1000000000000000"]).

%% The schema passes any text on, so the broker boots, and both sources mean the same by it.
agreement_test_() ->
    {timeout, 240, fun() ->
        Schema = schema(),
        [?assertEqual({Name, Text, in_file(Schema, Setting, Text)},
                      {Name, Text, here(Setting, Text)})
         || #{name := Name} = Setting <- settable(), Text <- ?TEXTS],
        [?assertEqual({Name, {ok, "x y"}}, {Name, in_schema(Schema, Setting, "x y")})
         || #{name := Name} = Setting <- rabbit_hot_backup_setting_table:all()]
    end}.

vectors_of_the_cli_test() ->
    {ok, Bytes} = file:read_file(os:getenv("HOT_BACKUP_QUANTITIES")),
    Rows = [string:split(Line, "|", all)
            || [First | _] = Line <- string:split(unicode:characters_to_list(Bytes), "\n", all),
               First =/= $#],
    ?assert(length(Rows) > 80),
    Shown = fun({ok, Value}) -> integer_to_list(Value);
               (error) -> "-"
            end,
    [case Row of
         ["duration", Text, Value] ->
             ?assertEqual({Text, Value},
                          {Text, Shown(rabbit_hot_backup_quantity:duration(Text, 1000))});
         ["size", Text | Values] ->
             ?assertEqual({Text, lists:last(Values)},
                          {Text, Shown(rabbit_hot_backup_quantity:size(Text))});
         ["ambiguous", Text, _] ->
             {error, Reason} = rabbit_hot_backup_setting:read(setting(<<"retention.keep_within">>),
                                                              list_to_binary(Text)),
             ?assertNotEqual(nomatch, string:find(Reason, "is ambiguous"))
     end || Row <- Rows].

random_text_is_rejected_or_written_back_test_() ->
    {timeout, 120, fun() ->
        _ = rand:seed(exsss, 20261228),
        Letters = "01259..  mshdyoinKMGBi%\"\x{b5}",
        Texts = [[lists:nth(rand:uniform(length(Letters)), Letters)
                  || _ <- lists:seq(1, rand:uniform(6))]
                 || _ <- lists:seq(1, 5000)],
        Accepted = [?assertEqual({Text, {ok, Value}},
                                 {Text, rabbit_hot_backup_setting:read(
                                          Setting,
                                          rabbit_hot_backup_setting:write(Setting, Value))})
                    || Name <- [<<"retention.keep_within">>, <<"min_free_space">>, <<"max_pause">>],
                       Setting <- [setting(Name)], Text <- Texts,
                       {ok, Value} <- [here(Setting, Text)]],
        ?assert(length(Accepted) > 100)
    end}.

common_forms_test() ->
    [?assertEqual({Name, Text, {ok, Value}},
                  {Name, Text, rabbit_hot_backup_setting:from_configuration(setting(Name), Text)})
     || {Name, Text, Value} <- [{<<"retention.keep_within">>, "7 days", 604800000},
                                {<<"retention.keep_daily">>, "none", 0},
                                {<<"min_free_space">>, "20Gi", 21474836480},
                                {<<"time_zone">>, "UTC", utc},
                                {<<"time_zone">>, "Europe/Berlin", <<"Europe/Berlin">>},
                                {<<"schedule">>, "\"0 3 * * *\"", "0 3 * * *"},
                                {<<"repository">>, "'s3://b/p'", "s3://b/p"},
                                {<<"hook.timeout">>, "5min", 300000},
                                {<<"s3.lock">>, "4 weeks", "28d"},
                                {<<"s3.endpoint">>, "none", "none"},
                                {<<"encryption.key_file">>, "None", none},
                                {<<"secrets">>, "True", true}]],
    [?assertMatch({Name, {ok, _}},
                  {Name, rabbit_hot_backup_setting:from_configuration(Setting, "none")})
     || #{name := Name, default := none} = Setting <- rabbit_hot_backup_setting_table:all()].

%% The value stays in force, so that the program refuses it and no backup goes elsewhere.
an_unknown_scheme_does_not_stop_the_boot_test_() ->
    {timeout, 60, fun() ->
        Schema = schema(),
        [begin
             ?assertEqual({ok, Text}, in_schema(Schema, Setting, Text)),
             ?assertEqual({ok, Text}, rabbit_hot_backup_setting:from_configuration(Setting, Text)),
             Shown = rabbit_hot_backup_setting:without_secrets(Setting, Text),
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
         ?assertEqual(Words, rabbit_hot_backup_quantity:spell_out(Period))
     end || {Text, Words} <- [{"6min", <<"6 minutes">>}, {"60min", <<"1 hour">>},
                              {"6mo", <<"6 months (180 days)">>}, {"1y", <<"1 year (365 days)">>}]].

errors_name_the_setting_test() ->
    [begin
         {error, Reason} = rabbit_hot_backup_setting:read(setting(Name), Text),
         ?assertEqual({Reason, true}, {Reason, string:prefix(Reason, Name) =/= nomatch}),
         ?assertEqual({Reason, true}, {Reason, string:find(Reason, Text) =/= nomatch})
     end || {Name, Text} <- [{<<"repository">>, <<"backups">>}, {<<"max_pause">>, <<"11s">>},
                             {<<"rate_limit">>, <<"fast">>}, {<<"min_free_space">>, <<"100%">>},
                             {<<"schedule">>, <<"61 2 * * *">>},
                             {<<"time_zone">>, <<"Mars/Olympus">>},
                             {<<"retention.keep_last">>, <<"-1">>},
                             {<<"retention.keep_within">>, <<"12">>}]].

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
                                       {<<"rate_limit">>, <<"50MiB">>, <<"50MB">>},
                                       {<<"min_free_space">>, <<"1TB">>, <<"1TB">>},
                                       {<<"rate_limit">>, 0, <<"0">>},
                                       {<<"rate_limit">>, <<"1000">>, <<"1000">>},
                                       {<<"min_free_space">>, <<"5%">>, <<"5%">>},
                                       {<<"retention.keep_daily">>, <<"7">>, 7},
                                       {<<"retention.keep_within">>, <<"120min">>, <<"2h">>},
                                       {<<"retention.keep_within">>, <<"1.5h">>, <<"90min">>},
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
         ?assertEqual({Reason, nomatch},
                      {Reason, re:run(Reason, "<<|#\\{|\\[\\]", [{capture, none}])}),
         ?assert(byte_size(Reason) < 4000)
     end || Setting <- settable(),
            Written <- [null, 1.5, [], #{}, [1], #{<<"a">> => 1}, <<>>, <<255>>, <<"a\0b">>,
                        <<"/a\nb">>,
                        binary:copy(<<"9">>, 200000),
                        <<"/", (binary:copy(<<"x">>, 5000))/binary>>]].

settable() ->
    [Setting || #{settable := true} = Setting <- rabbit_hot_backup_setting_table:all()].

setting(Name) ->
    {ok, Setting} = rabbit_hot_backup_setting:find(Name),
    Setting.

here(Setting, Text) ->
    case rabbit_hot_backup_setting:read(Setting, unicode:characters_to_binary(Text)) of
        {ok, Value} -> {ok, Value};
        {error, _} -> error
    end.

schema() ->
    Plugin = filename:dirname(filename:dirname(code:which(rabbit_hot_backup_setting))),
    cuttlefish_schema:files([filename:join(Plugin, "priv/schema/rabbitmq_hot_backup.schema")]).

in_file(Schema, Setting, Text) ->
    {ok, Term} = in_schema(Schema, Setting, Text),
    case rabbit_hot_backup_setting:from_configuration(Setting, Term) of
        {ok, Value} -> {ok, Value};
        {error, _} -> error
    end.

in_schema(Schema, #{name := Name, key := Key}, Text) ->
    Variable = ["hot_backup" | string:lexemes(binary_to_list(Name), ".")],
    [{rabbitmq_hot_backup, Settings}] = cuttlefish_generator:map(Schema, [{Variable, Text}]),
    case Key of
        {Rules, Rule} -> {ok, proplists:get_value(Rule, proplists:get_value(Rules, Settings))};
        _ -> {ok, proplists:get_value(Key, Settings)}
    end.

%% Configurations that spell out the default must keep the path style that an endpoint implies.
path_style_false_leaves_the_choice_to_the_program_test() ->
    _ = application:load(rabbitmq_hot_backup),
    Variable = fun(Value) ->
                       application:set_env(rabbitmq_hot_backup, s3_path_style, Value),
                       proplists:get_value("HOT_BACKUP_S3_PATH_STYLE",
                                           rabbit_hot_backup_store:variables())
               end,
    try
        ?assertEqual(["true", "virtual", undefined], lists:map(Variable, [true, virtual, false]))
    after
        application:set_env(rabbitmq_hot_backup, s3_path_style, false)
    end.
