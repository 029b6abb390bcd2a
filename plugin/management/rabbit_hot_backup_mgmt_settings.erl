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
    rabbit_hot_backup:change_settings(Changes, Actor);
answer(post, check, #{body := Changes, query := Query}) ->
    TestsStorage = rabbit_hot_backup_mgmt_page:flag(<<"test">>, Query),
    {ok, rabbit_hot_backup_configuration:check(Changes, TestsStorage)}.
