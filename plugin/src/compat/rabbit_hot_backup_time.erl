%% The monotonic clock, and a parser of RFC 3339 times with the same result on every Erlang release.
-module(rabbit_hot_backup_time).

-export([parse/1, milliseconds/1, now_ms/0, clock_offset/0]).

%% In Gregorian seconds.
-define(UNIX_EPOCH, 62167219200).

-spec parse(binary()) -> {ok, UnixMilliseconds :: integer()} | error.
%% Parses and validates a time. Before Erlang 29, `calendar` accepts 25:61. From 29, it accepts
%% February 30 and rejects 24:00.
parse(Text) ->
    try
        <<Date:10/binary, Separator, Clock:8/binary, Rest/binary>> = Text,
        [Year, Month, Day] = numbers(Date, <<"-">>),
        [Hour, Minute, Second] = numbers(Clock, <<":">>),
        true = calendar:valid_date(Year, Month, Day),
        true = {Hour, Minute, Second} =< {24, 0, 0} andalso Minute < 60 andalso Second =< 60,
        true = lists:min([Hour, Minute, Second]) >= 0,
        Midnight = milliseconds(<<Date/binary, Separator, "00:00:00", Rest/binary>>),
        {ok, Midnight + timer:hms(Hour, Minute, Second)}
    catch
        error:_ -> error
    end.

-spec milliseconds(Rfc3339 :: binary()) -> UnixMilliseconds :: integer().
%% Converts a valid time to Unix milliseconds, truncating as a browser does. The first clause is a
%% fast path for the program's own format.
milliseconds(<<Y:4/binary, "-", Mo:2/binary, "-", D:2/binary, "T",
               H:2/binary, ":", Mi:2/binary, ":", S:2/binary, ".", Fraction:6/binary, "Z">>) ->
    [Year, Month, Day, Hour, Minute, Second, Micro] =
        [binary_to_integer(N) || N <- [Y, Mo, D, H, Mi, S, Fraction]],
    Seconds = calendar:datetime_to_gregorian_seconds({{Year, Month, Day}, {Hour, Minute, Second}}),
    (Seconds - ?UNIX_EPOCH) * 1000 + Micro div 1000;
milliseconds(Text) ->
    calendar:rfc3339_to_system_time(binary_to_list(Text), [{unit, microsecond}]) div 1000.

-spec numbers(binary(), Separator :: binary()) -> [integer()].
numbers(Text, Separator) ->
    [binary_to_integer(Number) || Number <- binary:split(Text, Separator, [global])].

-spec now_ms() -> integer().
now_ms() ->
    erlang:monotonic_time(millisecond).

-spec clock_offset() -> Milliseconds :: integer().
%% The system clock minus the monotonic one, which changes only when the system clock is set. It is
%% the operating system's monotonic clock, because Erlang's may drift to follow such a step.
clock_offset() ->
    Monotonic = proplists:get_value(time, erlang:system_info(os_monotonic_time_source),
                                    erlang:monotonic_time()),
    erlang:convert_time_unit(os:system_time() - Monotonic, native, millisecond).
