%% Durations and sizes as text. The grammar is that of the CLI (sidecar/base/quantity.hpp); the
%% tests of both read tests/cli/quantities.txt.
-module(rabbit_hot_backup_quantity).

-export([duration/2, is_ambiguous/1, size/1]).
-export([duration_text/1, size_text/1, spell_out/1]).

-compile({no_auto_import, [size/1]}).

-define(NUMBER, "([0-9]{0,18}\\.[0-9]{1,9}|[0-9]{1,18})").
-define(LARGEST, 1000000000000000000).
-define(DAY, 86400000).

-spec duration(string(), DefaultUnit :: non_neg_integer()) -> {ok, non_neg_integer()} | error.
%% Parses a duration into milliseconds, rounded up. A number without a unit is in `DefaultUnit`; if
%% that is 0, only the number 0 may omit its unit.
duration(Text, DefaultUnit) ->
    case parts(Text) of
        [{Number, ""}] when DefaultUnit > 0; Number =:= "0" ->
            bounded(rounded_up(Number, DefaultUnit));
        Parts ->
            Terms = [rounded_up(Number, Factor) || {Number, Unit} <- Parts,
                                                   {Names, Factor} <- time_units(),
                                                   lists:member(Unit, Names)],
            case Parts =/= [] andalso length(Terms) =:= length(Parts) of
                true -> bounded(lists:sum(Terms));
                false -> error
            end
    end.

-spec is_ambiguous(string()) -> boolean().
%% Whether minutes in a valid duration may have been meant as months, as in restic: 6m or 6M.
is_ambiguous(Text) ->
    re:run(Text, "[mM](?![A-Za-z])", [unicode, {capture, none}]) =:= match.

-spec size(string()) -> {ok, non_neg_integer()} | error.
%% Parses a size into bytes, rounded down. KB, MB and GB are powers of 1024 here, unlike on the
%% command line, because existing settings rely on it. All other units are the same in both.
size(Text) ->
    case [fraction(Number, Factor)
          || [{Number, Unit}] <- [parts(Text)], Factor <- size_unit(Unit)] of
        [{Numerator, Denominator}] -> bounded(Numerator div Denominator);
        [] -> error
    end.

-spec parts(string()) -> [{Number :: string(), Unit :: string()}].
%% Empty unless the text consists of numbers with units. Only the last unit may be missing.
parts(Text) ->
    Lower = string:lowercase(Text),
    Whole = "^ *(" ?NUMBER " *[a-z]+ *)*(" ?NUMBER " *)?\\z",
    case re:run(Lower, Whole, [unicode, {capture, none}]) =:= match
        andalso re:run(Lower, ?NUMBER " *([a-z]*)", [global, {capture, [1, 2], list}]) of
        {match, Parts} -> [{Number, Unit} || [Number, Unit] <- Parts];
        _ -> []
    end.

-spec fraction(Number :: string(), Factor :: non_neg_integer()) ->
          {non_neg_integer(), pos_integer()}.
fraction(Number, Factor) ->
    [Whole | Rest] = string:split(Number, "."),
    Digits = lists:append(Rest),
    {list_to_integer(Whole ++ Digits) * Factor, power(10, length(Digits))}.

-spec rounded_up(Number :: string(), Factor :: non_neg_integer()) -> non_neg_integer().
rounded_up(Number, Factor) ->
    {Numerator, Denominator} = fraction(Number, Factor),
    (Numerator + Denominator - 1) div Denominator.

-spec bounded(non_neg_integer()) -> {ok, non_neg_integer()} | error.
bounded(Value) when Value < ?LARGEST -> {ok, Value};
bounded(_) -> error.

-spec power(pos_integer(), non_neg_integer()) -> pos_integer().
power(_, 0) -> 1;
power(Base, Exponent) -> Base * power(Base, Exponent - 1).

-spec time_units() -> [{Names :: [string()], Milliseconds :: pos_integer()}].
%% The largest first, each with its singular first. `f` is the fortnight of rabbitmq.conf.
time_units() ->
    [{["year", "years", "y"], 365 * ?DAY},
     {["month", "months", "mo"], 30 * ?DAY},
     {["f"], 14 * ?DAY},
     {["week", "weeks", "w"], 7 * ?DAY},
     {["day", "days", "d"], ?DAY},
     {["hour", "hours", "hr", "hrs", "h"], 3600000},
     {["minute", "minutes", "min", "mins", "m"], 60000},
     {["second", "seconds", "sec", "secs", "s"], 1000},
     {["millisecond", "milliseconds", "ms"], 1}].

-spec size_unit(string()) -> [pos_integer()].
size_unit(Unit) when Unit =:= ""; Unit =:= "b" ->
    [1];
size_unit([Prefix | Rest]) ->
    [power(Base, Exponent)
     || {Known, Exponent} <- lists:zip("kmgtpe", lists:seq(1, 6)), Known =:= Prefix,
        Base <- case Rest of
                    "b" when Exponent =< 3 -> [1024];
                    _ when Rest =:= "i"; Rest =:= "ib" -> [1024];
                    _ when Rest =:= ""; Rest =:= "b" -> [1000];
                    _ -> []
                end].

%% ------------------------------------------------------------------

-spec duration_text(Milliseconds :: non_neg_integer()) -> binary().
duration_text(Milliseconds) ->
    with_unit(Milliseconds, [{Unit, Factor} || Unit <- ["d", "h", "min", "s", "ms"],
                                               {ok, Factor} <- [duration("1" ++ Unit, 0)]]).

-spec size_text(Bytes :: non_neg_integer()) -> binary().
size_text(Bytes) ->
    with_unit(Bytes, [{Unit, Factor} || Unit <- ["TB", "GB", "G", "MB", "M", "KB", ""],
                                        {ok, Factor} <- [size("1" ++ Unit)]]).

-spec with_unit(non_neg_integer(), [{Unit :: string(), Factor :: pos_integer()}]) -> binary().
%% Formats a number in the first unit that divides it.
with_unit(0, _) ->
    <<"0">>;
with_unit(Number, Units) ->
    [{Unit, Factor} | _] = [Known || {_, Factor} = Known <- Units, Number rem Factor =:= 0],
    iolist_to_binary([integer_to_list(Number div Factor), Unit]).

-spec spell_out(Milliseconds :: pos_integer()) -> binary().
%% Spells out a duration as the CLI does: "6 minutes", "6 months (180 days)".
spell_out(Milliseconds) ->
    In = fun(Word, Factor) ->
                 Count = Milliseconds div Factor,
                 [integer_to_list(Count), " ", Word, ["s" || Count =/= 1]]
         end,
    [{[Word | _], Factor} | _] = [Unit || {[_, _ | _], Each} = Unit <- time_units(),
                                          Milliseconds rem Each =:= 0],
    iolist_to_binary([In(Word, Factor), [[" (", In("day", ?DAY), ")"] || Factor > ?DAY]]).
