%% Resources of the API: the settings, and a preview of changes to them.
-module(rabbit_hot_backup_mgmt_settings).

-export([methods/1, answer/3]).

-spec methods(settings | check) -> [binary()].
methods(settings) -> [<<"HEAD">>, <<"GET">>, <<"PUT">>];
methods(check) -> [<<"POST">>].

-spec answer(get | put | post, settings | check, rabbit_hot_backup_mgmt_resource:request()) ->
          rabbit_hot_backup_mgmt_reply:answer().
answer(get, settings, _) ->
    {ok, rabbit_hot_backup_configuration:look()};
answer(put, settings, #{body := Changes, actor := Actor}) ->
    case rabbit_hot_backup:change_settings(Changes, Actor) of
        {ok, Settings} -> {ok, with_warnings(Settings, maps:keys(Changes))};
        {error, Error} -> {error, Error}
    end;
answer(post, check, #{body := Changes, query := Query}) ->
    TestsStorage = rabbit_hot_backup_mgmt_page:flag(<<"test">>, Query),
    case rabbit_hot_backup_configuration:check(Changes, TestsStorage) of
        #{problems := []} = Checked when TestsStorage ->
            {ok, Checked#{deletions => rabbit_hot_backup_prune_options:deletions(Changes)}};
        Checked ->
            {ok, Checked}
    end.

-spec with_warnings(Settings :: map(), ChangedKeys :: [binary()]) -> map().
with_warnings(Settings, Keys) ->
    Names = lists:map(fun rabbit_hot_backup_parameter:setting_name/1, Keys),
    case rabbit_hot_backup_recovery:warnings_after(Names) of
        [] -> Settings;
        Warnings -> Settings#{warnings => Warnings}
    end.
