%% When schedules are due: what crontab(5) says, and months of minutes looked at one by one.
-module(rabbit_hot_backup_cron_tests).

-include_lib("eunit/include/eunit.hrl").

-define(EPOCH, 62167219200).

%% ------------------------------------------------------------------
%% What is understood

next_test_() ->
    [{Text ++ " after " ++ After,
      ?_assertEqual(at(Expected), next(Text, at(After), rabbit_hot_backup_cron:offset(utc)))}
     || {Text, After, Expected} <-
            [{"* * * * *", "2026-11-22 17:45:54", "2026-11-22 17:46:00"},
             {"* * * * *", "2026-11-22 17:46:00", "2026-11-22 17:47:00"},
             {"* * * * *", "2026-12-31 23:59:59", "2027-01-01 00:00:00"},
             {"30 2 * * *", "2026-11-22 02:29:59", "2026-11-22 02:30:00"},
             {"30 2 * * *", "2026-11-22 02:30:00", "2026-11-23 02:30:00"},
             {"  30\t2  * * * ", "2026-11-22 02:30:00", "2026-11-23 02:30:00"},
             {"*/20 * * * *", "2026-11-22 17:45:00", "2026-11-22 18:00:00"},
             {"5-59/20 * * * *", "2026-11-22 17:45:00", "2026-11-22 18:05:00"},
             {"0/15 * * * *", "2026-11-22 17:45:00", "2026-11-22 18:00:00"},
             {"5/20 * * * *", "2026-11-22 17:25:00", "2026-11-22 17:45:00"},
             {"0 0 * * 1/2", "2026-11-20 00:00:00", "2026-11-23 00:00:00"},
             {"0 3 ? * mon", "2026-11-21 00:00:00", "2026-11-23 03:00:00"},
             {"0 3 1 * ?", "2026-11-21 00:00:00", "2026-12-01 03:00:00"},
             {"@every 6 hours", "2026-11-22 17:45:54", "2026-11-22 18:00:00"},
             {"1,59,7-9 * * * *", "2026-11-22 17:08:00", "2026-11-22 17:09:00"},
             {"1,59,7-9 * * * *", "2026-11-22 17:09:00", "2026-11-22 17:59:00"},
             {"0 22-23,1 * * *", "2026-11-22 23:00:00", "2026-11-23 01:00:00"},
             %% 22 November 2026 is a Sunday.
             {"0 0 * * 0", "2026-11-21 00:00:00", "2026-11-22 00:00:00"},
             {"0 0 * * 7", "2026-11-21 00:00:00", "2026-11-22 00:00:00"},
             {"0 0 * * sun", "2026-11-21 00:00:00", "2026-11-22 00:00:00"},
             {"0 0 * * Mon-Fri", "2026-11-20 00:00:00", "2026-11-23 00:00:00"},
             {"0 0 * * sat-sun", "2026-11-21 00:00:00", "2026-11-22 00:00:00"},
             {"0 0 * * 5-7", "2026-11-22 00:00:00", "2026-11-27 00:00:00"},
             {"0 0 * * 6-0", "2026-11-22 00:00:00", "2026-11-28 00:00:00"},
             {"0 0 * DEC *", "2026-11-22 00:00:00", "2026-12-01 00:00:00"},
             {"0 0 1 jan-mar/2 *", "2026-11-22 00:00:00", "2027-01-01 00:00:00"},
             {"0 0 1 jan-mar/2 *", "2027-01-01 00:00:00", "2027-03-01 00:00:00"},
             %% Month ends and leap years.
             {"0 12 31 * *", "2026-11-22 00:00:00", "2026-12-31 12:00:00"},
             {"0 12 31 * *", "2027-01-31 12:00:00", "2027-03-31 12:00:00"},
             {"0 0 29 2 *", "2026-11-22 00:00:00", "2028-02-29 00:00:00"},
             {"0 0 29 2 *", "2096-02-29 00:00:00", "2104-02-29 00:00:00"},
             %% The 13th or a Friday; a Friday that is the 13th needs a field with a star.
             {"0 0 13 * 5", "2026-11-13 00:00:00", "2026-11-20 00:00:00"},
             {"0 0 13 * 5", "2026-12-11 00:00:00", "2026-12-13 00:00:00"},
             {"0 0 13 * *", "2026-11-13 00:00:00", "2026-12-13 00:00:00"},
             {"0 0 */2 * fri", "2026-11-13 00:00:00", "2026-11-27 00:00:00"},
             %% The 30th of February or a Monday in February.
             {"0 0 30 2 1", "2026-11-22 00:00:00", "2027-02-01 00:00:00"},
             {"@hourly", "2026-11-22 17:45:54", "2026-11-22 18:00:00"},
             {"@daily", "2026-11-22 17:45:54", "2026-11-23 00:00:00"},
             {"@midnight", "2026-11-22 17:45:54", "2026-11-23 00:00:00"},
             {"@Weekly", "2026-11-22 17:45:54", "2026-11-29 00:00:00"},
             {"@monthly", "2026-11-22 17:45:54", "2026-12-01 00:00:00"},
             {"@yearly", "2026-11-22 17:45:54", "2027-01-01 00:00:00"},
             {"@every 10s", "2026-11-22 17:45:54", "2026-11-22 17:46:00"},
             {"@every 10s", "2026-11-22 17:46:00", "2026-11-22 17:46:10"},
             {"@every 1s", "2026-11-22 17:46:00", "2026-11-22 17:46:01"},
             {" @Every\t90S ", "2026-11-22 00:00:00", "2026-11-22 00:01:30"},
             {"@every 1m30s", "2026-11-22 00:01:30", "2026-11-22 00:03:00"},
             {"@every 5m", "2026-11-22 17:45:54", "2026-11-22 17:50:00"},
             {"@every 5min", "2026-11-22 17:45:54", "2026-11-22 17:50:00"},
             {"@every 1h", "2026-11-22 17:45:54", "2026-11-22 18:00:00"},
             {"@every 1d", "2026-11-22 17:45:54", "2026-11-23 00:00:00"},
             {"@annually", "2026-11-22 17:45:54", "2027-01-01 00:00:00"}]].

refused_test_() ->
    [{Text, ?_assertEqual({error, unicode:characters_to_binary(
                                    ["invalid cron expression \"", Text, "\": ", Reason])},
                          rabbit_hot_backup_cron:parse(Text))}
     || {Text, Reason} <-
            [{"", fields(0)},
             {"30 2 * *", fields(4)},
             {"0 30 2 * * *", fields(6)},
             {"daily", fields(1)},
             {"@reboot", names()},
             {"@dayly", names()},
             {"@every10s", names()},
             {"@every", interval()},
             {"@every 0s", interval()},
             {"@every 10", interval()},
             {"@every 500ms", interval()},
             {"@every 1.5s", interval()},
             {"@every -5s", interval()},
             {"CRON_TZ=UTC 0 3 * * *", "set the time zone with hot_backup.time_zone instead"},
             {"60 * * * *", "invalid minute \"60\", expected 0 to 59"},
             {"-1 * * * *", "invalid minute \"\", expected 0 to 59"},
             {"1.5 * * * *", "invalid minute \"1.5\", expected 0 to 59"},
             {"100 * * * *", "invalid minute \"100\", expected 0 to 59"},
             {"* 24 * * *", "invalid hour \"24\", expected 0 to 23"},
             {"* 1,,2 * * *", "invalid hour \"\", expected 0 to 23"},
             {"* * 0 * *", "invalid day of month \"0\", expected 1 to 31"},
             {"* * * 13 *",
              "invalid month \"13\", expected 1 to 12 or a name such as jan"},
             {"* * * mon *",
              "invalid month \"mon\", expected 1 to 12 or a name such as jan"},
             {"* * * * 8",
              "invalid day of week \"8\", expected 0 to 7 or a name such as sun"},
             {"* * * * sunday",
              "invalid day of week \"sunday\", expected 0 to 7 or a name such as sun"},
             {"30-10 * * * *", "the range \"30-10\" ends before it starts"},
             {"* * * * fri-mon", "the range \"fri-mon\" ends before it starts"},
             {"*/0 * * * *", "invalid step \"0\", expected 1 to 99"},
             {"*/ * * * *", "invalid step \"\", expected 1 to 99"},
             {"*/1/2 * * * *", "invalid step \"1/2\", expected 1 to 99"},
             {"0 0 30 2 *", "none of its months has a day 30"},
             {"0 0 31 4,6,9,11 *", "none of its months has a day 31"}]].

fields(Count) ->
    io_lib:format("expected 5 fields (minute, hour, day of month, month, day of week), got ~b", [Count]).

names() ->
    "expected @hourly, @daily, @midnight, @weekly, @monthly, @yearly, @annually or @every DURATION".

interval() ->
    "@every needs a duration in whole seconds, such as 10s, 5min or 1h30min".

%% ------------------------------------------------------------------
%% Clocks that are put forward and back

change_test_() ->
    Offset = berlin(),
    [{Text ++ " after " ++ After, ?_assertEqual(at(Expected), next(Text, at(After), Offset))}
     || {Text, After, Expected} <-
            %% 29 March 2026, 02:00 becomes 03:00, at 01:00 UTC.
            [{"30 2 * * *", "2026-03-28 01:30:00", "2026-03-29 01:00:00"},
             {"30 2 * * *", "2026-03-29 01:00:00", "2026-03-30 00:30:00"},
             %% Two that are skipped, and one at the very moment: it is due once.
             {"0,30 2,3 * * *", "2026-03-29 00:59:59", "2026-03-29 01:00:00"},
             {"0,30 2,3 * * *", "2026-03-29 01:00:00", "2026-03-29 01:30:00"},
             {"30 * * * *", "2026-03-29 00:30:00", "2026-03-29 01:30:00"},
             {"0 3 * * *", "2026-03-28 02:00:00", "2026-03-29 01:00:00"},
             %% 25 October 2026, 03:00 becomes 02:00, at 01:00 UTC.
             {"30 2 * * *", "2026-10-24 00:30:00", "2026-10-25 00:30:00"},
             {"30 2 * * *", "2026-10-25 00:30:00", "2026-10-26 01:30:00"},
             {"30 2 * * *", "2026-10-25 01:10:00", "2026-10-26 01:30:00"},
             {"@daily", "2026-10-24 22:00:00", "2026-10-25 23:00:00"},
             %% Every hour is every hour.
             {"@hourly", "2026-10-25 00:00:00", "2026-10-25 01:00:00"},
             {"@hourly", "2026-10-25 01:00:00", "2026-10-25 02:00:00"}]].

%% The test is run where clocks are put forward and back as in Berlin.
local_test() ->
    Offset = rabbit_hot_backup_cron:offset(local),
    ?assertEqual("CET-1CEST,M3.5.0,M10.5.0/3", os:getenv("TZ")),
    ?assertEqual([(berlin())(Time) || Time <- times()], [Offset(Time) || Time <- times()]),
    ?assertEqual(at("2026-03-29 01:00:00"), next("30 2 * * *", at("2026-03-28 01:30:00"), Offset)).

%% Against the C library, also after the last transition in each file.
named_zones_test_() ->
    Times = [Start + Step * 5400 || Start <- [at("2026-01-01 00:00:00"), at("2040-01-01 00:00:00")],
                                    Step <- lists:seq(0, 5856)],
    [{timeout, 120, {Zone, fun() ->
         Offset = rabbit_hot_backup_cron:offset(list_to_binary(Zone)),
         Printed = os:cmd(lists:flatten(
                            io_lib:format("(seq -f @%.0f ~b 5400 ~b; seq -f @%.0f ~b 5400 ~b) | TZ=~s date -f - +%z",
                                          [lists:nth(N, Times) || N <- [1, 5857, 5858, 11714]] ++ [Zone]))),
         Expected = [Z div 100 * 3600 + Z rem 100 * 60
                     || Line <- string:lexemes(Printed, "\n"), Z <- [list_to_integer(Line)]],
         ?assertEqual([], [Time || {Time, Ahead} <- lists:zip(Times, Expected), Offset(Time) =/= Ahead])
     end}} || Zone <- ["Europe/Berlin", "Europe/Dublin", "America/New_York", "America/Nuuk", "America/Santiago",
                       "Australia/Lord_Howe", "Asia/Kathmandu", "Africa/Casablanca", "Etc/GMT+5"]].

a_missing_zone_or_database_is_explained_test() ->
    Reason = fun(Name) ->
                     {error, Text} = rabbit_hot_backup_time_zone:load(Name),
                     lists:flatten(Text)
             end,
    [?assertMatch("unknown time zone" ++ _, Reason(Name))
     || Name <- ["Europe/Atlantis", "Europe", "", "zone.tab", "leapseconds", "../zoneinfo/UTC"]],
    os:putenv("TZDIR", "/dev/null/zoneinfo"),
    try
        ?assertNotEqual(nomatch, string:find(Reason("Europe/Berlin"), "Install the tzdata package"))
    after
        os:unsetenv("TZDIR")
    end.

times() ->
    lists:seq(at("2025-01-01 00:00:00"), at("2028-01-01 00:00:00"), 1800).

%% ------------------------------------------------------------------
%% Minute by minute

%% A schedule is due when the clock has gone beyond a minute for the first time since it was last
%% looked at that fits; one of every hour, when the clock shows a minute that fits.
oracle_test_() ->
    [{timeout, 300, {Zone, fun() -> compare(start(Day), To, Offset) end}}
     || {Zone, Day, Offset, To} <-
            [{"UTC", "2027-12-01", fun(_) -> 0 end, at("2028-03-02 00:00:00")},
             {"an hour in spring and autumn", "2026-03-01", berlin(), at("2027-01-01 00:00:00")},
             {"half an hour", "2024-10-01",
              changes([{at("2024-10-05 15:30:00"), 39600},
                       {at("2025-04-05 15:00:00"), 37800}], 37800),
              at("2025-06-01 00:00:00")},
             {"a minute after midnight", "2024-10-25",
              changes([{at("2024-11-03 02:31:00"), -12600},
                       {at("2025-03-09 03:31:00"), -9000}], -9000),
              at("2025-06-01 00:00:00")},
             {"at midnight, forward", "2024-09-01",
              changes([{at("2024-09-08 04:00:00"), -10800},
                       {at("2025-04-06 03:00:00"), -14400}], -14400),
              at("2025-06-01 00:00:00")},
             {"a day is left out", "2024-12-01",
              changes([{at("2024-12-30 10:00:00"), 50400}], -36000),
              at("2025-02-01 00:00:00")},
             {"a day comes twice", "2024-12-01",
              changes([{at("2024-12-30 10:00:00"), -36000}], 50400),
              at("2025-02-01 00:00:00")}]].

%% Shortly before the zone's changes, or the leap day. The soak covers years.
start(Day) ->
    case os:getenv("HOT_BACKUP_SOAK", "") of
        "" -> at(Day ++ " 00:00:00");
        _ -> at("2024-06-01 00:00:00")
    end.

schedules() ->
    [{"* * * * *", every_hour, fun(_, _) -> true end},
     {"@hourly", every_hour, fun(_, {_, Minute, _}) -> Minute =:= 0 end},
     {"7,45 * * * mon", every_hour,
      fun(Date, {_, Minute, _}) ->
              lists:member(Minute, [7, 45]) andalso calendar:day_of_the_week(Date) =:= 1
      end},
     {"*/20 * * * sun", every_hour,
      fun(Date, {_, Minute, _}) ->
              Minute rem 20 =:= 0 andalso calendar:day_of_the_week(Date) =:= 7
      end},
     {"30 2 * * *", fixed, fun(_, {Hour, Minute, _}) -> {Hour, Minute} =:= {2, 30} end},
     {"@daily", fixed, fun(_, {Hour, Minute, _}) -> {Hour, Minute} =:= {0, 0} end},
     {"*/15 0-3,23 * * *", fixed,
      fun(_, {Hour, Minute, _}) ->
              Minute rem 15 =:= 0 andalso lists:member(Hour, [23, 0, 1, 2, 3])
      end},
     {"0 0 29-31 * *", fixed,
      fun({_, _, Day}, {Hour, Minute, _}) -> {Hour, Minute} =:= {0, 0} andalso Day > 28 end},
     {"59 23 13 */3 5", fixed,
      fun({_, Month, Day} = Date, {Hour, Minute, _}) ->
              {Hour, Minute} =:= {23, 59} andalso Month rem 3 =:= 1
                  andalso (Day =:= 13 orelse calendar:day_of_the_week(Date) =:= 5)
      end}].

compare(From, To, Offset) ->
    Expected = minutes(From, To, Offset),
    [?assertEqual({Text, maps:get(Text, Expected)}, {Text, all(parsed(Text), From, To, Offset)})
     || {Text, _, _} <- schedules()].

all(Schedule, After, To, Offset) ->
    case rabbit_hot_backup_cron:next(Schedule, After, Offset) of
        Next when Next =< To -> [Next | all(Schedule, Next, To, Offset)];
        _ -> []
    end.

minutes(From, To, Offset) ->
    %% What the clock showed before: it may be put back right at the beginning.
    Shown = lists:max([Time + Offset(Time) || Time <- lists:seq(From - 198000, From, 60)]),
    Due = minutes(From + 60, To, Offset, Shown, maps:from_list([{Text, []} || {Text, _, _} <- schedules()])),
    maps:map(fun(_, Times) -> lists:reverse(Times) end, Due).

minutes(Time, To, _, _, Due) when Time > To ->
    Due;
minutes(Time, To, Offset, Shown, Due) ->
    Clock = Time + Offset(Time),
    New = [moment_of(Minute)
           || Clock > Shown, Minute <- lists:seq(Shown + 60, Clock, 60)],
    Now = moment_of(Clock),
    Next = lists:foldl(fun({Text, Kind, Fits}, Known) ->
                               Looked = case Kind of every_hour -> [Now]; fixed -> New end,
                               case lists:any(fun({Date, At}) -> Fits(Date, At) end, Looked) of
                                   true -> maps:update_with(Text, fun(T) -> [Time | T] end, Known);
                                   false -> Known
                               end
                       end, Due, schedules()),
    minutes(Time + 60, To, Offset, max(Shown, Clock), Next).

%% ------------------------------------------------------------------

parsed(Text) ->
    {ok, Schedule} = rabbit_hot_backup_cron:parse(Text),
    Schedule.

next(Text, After, Offset) ->
    rabbit_hot_backup_cron:next(parsed(Text), After, Offset).

at(Text) ->
    calendar:rfc3339_to_system_time(Text ++ "Z").

moment_of(Seconds) ->
    calendar:gregorian_seconds_to_datetime(Seconds + ?EPOCH).

%% The last Sundays of March and October, at 01:00 UTC.
berlin() ->
    changes(lists:append([[{last_sunday(Year, 3), 7200}, {last_sunday(Year, 10), 3600}]
                          || Year <- lists:seq(2023, 2029)]), 3600).

last_sunday(Year, Month) ->
    Day = 31 - calendar:day_of_the_week(Year, Month, 31) rem 7,
    calendar:datetime_to_gregorian_seconds({{Year, Month, Day}, {1, 0, 0}}) - ?EPOCH.

changes(Changes, Before) ->
    fun(Time) ->
            lists:foldl(fun({At, Offset}, _) when At =< Time -> Offset;
                           (_, Known) -> Known
                        end, Before, Changes)
    end.
