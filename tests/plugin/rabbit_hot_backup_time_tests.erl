%% Times in requests.
-module(rabbit_hot_backup_time_tests).

-include_lib("eunit/include/eunit.hrl").

valid_times_are_truncated_to_milliseconds_test() ->
    [?assertEqual({Text, {ok, Expected}}, {Text, rabbit_hot_backup_time:parse(Text)})
     || {Text, Expected} <- [{<<"2028-02-29T00:00:00Z">>, 1835395200000},
                             {<<"2028-02-29T01:00:00+01:00">>, 1835395200000},
                             {<<"2028-02-28T24:00:00Z">>, 1835395200000},
                             {<<"2028-02-28T23:59:60Z">>, 1835395200000},
                             {<<"2028-02-29T00:00:00.123999Z">>, 1835395200123},
                             {<<"2028-02-29T00:00:00.1239Z">>, 1835395200123}]].

invalid_times_do_not_roll_over_test() ->
    [?assertEqual({Text, error}, {Text, rabbit_hot_backup_time:parse(Text)})
     || Time <- [<<"2026-02-29T00:00:00">>, <<"2026-13-01T00:00:00">>, <<"2026-12-00T00:00:00">>,
                 <<"2026-12-18T24:00:01">>, <<"2026-12-18T12:60:00">>, <<"2026-12-18T12:00:61">>,
                 <<"2026-12-18T12:-1:00">>, <<"2026-12-18">>, <<"noon">>],
        Text <- [<<Time/binary, "Z">>, <<Time/binary, ".000000Z">>]].
