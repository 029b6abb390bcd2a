%% A backup each minute is one line an hour.
-module(rabbit_hot_backup_log_throttle_tests).

-include_lib("eunit/include/eunit.hrl").

-define(MINUTE, 60000).

a_day_of_minutes_test() ->
    ?assertEqual([{0, 0} | [{Hour * 60, 59} || Hour <- lists:seq(1, 23)]],
                 told([Minute * ?MINUTE || Minute <- lists:seq(0, 24 * 60 - 1)])).

what_is_rare_is_always_told_test() ->
    ?assertEqual([{0, 0}, {1440, 0}, {2880, 0}], told([0, 1440 * ?MINUTE, 2880 * ?MINUTE])).

after_a_failure_success_is_news_test() ->
    {tell, 0, First} =
        rabbit_hot_backup_log_throttle:add(backup, 0, rabbit_hot_backup_log_throttle:new()),
    {quiet, Second} = rabbit_hot_backup_log_throttle:add(backup, ?MINUTE, First),
    ?assertMatch({tell, 0, _}, rabbit_hot_backup_log_throttle:add(verify, ?MINUTE, Second)),
    ?assertMatch({tell, 0, _},
                 rabbit_hot_backup_log_throttle:add(
                   backup, 2 * ?MINUTE, rabbit_hot_backup_log_throttle:forget(backup, Second))).

%% The minutes at which it was told, and how many others that line stands for.
told(Times) ->
    {Told, _} = lists:foldl(
                  fun(Time, {Lines, Digest}) ->
                          case rabbit_hot_backup_log_throttle:add(backup, Time, Digest) of
                              {tell, Others, Next} -> {[{Time div ?MINUTE, Others} | Lines], Next};
                              {quiet, Next} -> {Lines, Next}
                          end
                  end, {[], rabbit_hot_backup_log_throttle:new()}, Times),
    lists:reverse(Told).
