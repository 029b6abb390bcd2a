%% Named time zones: reads the UTC offsets of a zone such as Europe/Berlin from the system's time
%% zone database (TZif files, RFC 8536). Erlang itself knows only UTC and the local zone of the VM.
-module(rabbit_hot_backup_time_zone).

-export([load/1]).

-export_type([offset/0]).

-type offset() :: fun((UnixTime :: integer()) -> SecondsAheadOfUtc :: integer()).

-define(DAY, 86400).
-define(EPOCH, 62167219200).
-define(LARGEST_FILE, 262144).

-spec load(Name :: string()) -> {ok, offset()} | {error, Reason :: iodata()}.
load(Name) ->
    Directory = case os:getenv("TZDIR", "") of
                    "" -> "/usr/share/zoneinfo";
                    Given -> Given
                end,
    try
        match = re:run(Name, "^[\\w+-]+(/[\\w+-]+)*\\z", [unicode, {capture, none}]),
        {ok, parse(read(filename:join(Directory, Name)))}
    catch
        error:_ ->
            case file:read_file_info(filename:join(Directory, "Europe"), [raw]) of
                {ok, _} ->
                    {error, ["unknown time zone \"", Name, "\": use local, UTC or a name from ",
                             Directory, ", such as Europe/Berlin"]};
                {error, _} ->
                    {error, ["cannot load time zone \"", Name, "\": the time zone database ",
                             Directory, " is missing. Install the tzdata package, or use UTC"]}
            end
    end.

-spec read(file:filename()) -> binary().
%% Raw, because the file server may be waiting for a hung repository.
read(Path) ->
    {ok, File} = file:open(Path, [read, raw, binary]),
    Result = file:read(File, ?LARGEST_FILE),
    ok = file:close(File),
    {ok, <<Bytes/binary>>} = Result,
    Bytes.

-spec parse(binary()) -> offset().
%% The first block has 32-bit times, for old readers.
parse(Bytes) ->
    {_, _, Second} = block(Bytes, 4),
    {Initial, Transitions, Footer} = block(Second, 8),
    Latest = lists:reverse(Transitions),
    Rule = rule(string:trim(binary_to_list(Footer))),
    fun(Time) ->
            case lists:splitwith(fun({At, _}) -> At > Time end, Latest) of
                {[], _} when Rule =/= none -> Rule(Time);
                {_, [{_, Offset} | _]} -> Offset;
                {_, []} -> Initial
            end
    end.

-spec block(binary(), TimeSize :: 4 | 8) ->
          {Initial :: integer(), [{At :: integer(), Offset :: integer()}], Rest :: binary()}.
block(<<"TZif", _:16/binary, Universal:32, Standard:32, Leaps:32, Count:32, Types:32, Letters:32,
        Data/binary>>, Size) ->
    Unused = Letters + Leaps * (Size + 4) + Standard + Universal,
    <<Times:(Count * Size)/binary, Indexes:Count/binary, Records:(Types * 6)/binary,
      _:Unused/binary, Rest/binary>> = Data,
    Offsets = [Offset || <<Offset:32/signed, _:16>> <= Records],
    {hd(Offsets),
     lists:zip([Time || <<Time:Size/signed-unit:8>> <= Times],
               [lists:nth(Index + 1, Offsets) || <<Index>> <= Indexes]),
     Rest}.

-spec rule(string()) -> offset() | none.
%% The POSIX rule for times after the last transition: CET-1CEST,M3.5.0,M10.5.0/3. Its offsets count
%% westwards.
rule("") ->
    none;
rule(Text) ->
    [Names | Changes] = string:split(Text, ",", all),
    case {re:split(Names, "<[^>]*>|[A-Za-z]+", [{return, list}]), Changes} of
        {["", West], []} ->
            Offset = -seconds(West),
            fun(_) -> Offset end;
        {["", West, ""], [Start, End]} ->
            seasonal(-seconds(West), 3600 - seconds(West), change(Start), change(End));
        {["", West, DaylightWest], [Start, End]} ->
            seasonal(-seconds(West), -seconds(DaylightWest), change(Start), change(End))
    end.

-spec seasonal(Standard :: integer(), Daylight :: integer(), Start :: Change, End :: Change) ->
          offset()
              when Change :: fun((calendar:year()) -> integer()).
seasonal(Standard, Daylight, Start, End) ->
    fun(Time) ->
            {{Year, _, _}, _} = calendar:gregorian_seconds_to_datetime(Time + ?EPOCH),
            Changes = [Change || Y <- [Year - 1, Year, Year + 1],
                                 Change <- [{Start(Y) - Standard, Daylight},
                                            {End(Y) - Daylight, Standard}]],
            {_, Offset} = lists:max([Change || {At, _} = Change <- Changes, At =< Time]),
            Offset
    end.

-spec change(string()) -> fun((calendar:year()) -> integer()).
%% What the clock shows when it is changed, in seconds as if it were UTC.
change(Text) ->
    [Date | Time] = string:split(Text, "/"),
    Day = day(Date),
    Seconds = seconds(hd(Time ++ ["2"])),
    fun(Year) -> Day(Year) * ?DAY - ?EPOCH + Seconds end.

-spec day(string()) -> fun((calendar:year()) -> non_neg_integer()).
%% Mm.w.d is weekday d of week w (5: the last) of month m; Jn counts days from 1 without 29
%% February; n counts them from 0.
day("M" ++ Text) ->
    [Month, Week, Weekday] = [list_to_integer(Number) || Number <- string:split(Text, ".", all)],
    fun(Year) ->
            Days = [Day || Day <- lists:seq(1, calendar:last_day_of_the_month(Year, Month)),
                           calendar:day_of_the_week(Year, Month, Day) rem 7 =:= Weekday],
            calendar:date_to_gregorian_days(Year, Month, lists:nth(min(Week, length(Days)), Days))
    end;
day("J" ++ Text) ->
    case list_to_integer(Text) of
        Day when Day < 60 -> fun(Year) -> calendar:date_to_gregorian_days(Year, 1, 1) + Day - 1 end;
        Day -> fun(Year) -> calendar:date_to_gregorian_days(Year, 3, 1) + Day - 60 end
    end;
day(Text) ->
    Day = list_to_integer(Text),
    fun(Year) -> calendar:date_to_gregorian_days(Year, 1, 1) + Day end.

-spec seconds(string()) -> integer().
%% Parses [-]hh[:mm[:ss]] into seconds.
seconds("-" ++ Text) ->
    -seconds(Text);
seconds(Text) ->
    [Hours, Minutes, Seconds | _] = [list_to_integer(Part) || Part <- string:split(Text, ":", all)]
        ++ [0, 0],
    Hours * 3600 + Minutes * 60 + Seconds.
