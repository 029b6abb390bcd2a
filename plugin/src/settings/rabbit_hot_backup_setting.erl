%% Setting definitions: the name, syntax and valid values of each setting, both in rabbitmq.conf and
%% in the runtime parameter.
%%
%% priv/schema repeats them, because RabbitMQ reads it before it can load a module of the plugin.
%% The test plugin.setting compares the two.
-module(rabbit_hot_backup_setting).

-export([all/0, find/1]).
-export([read/2, write/2, is_valid/2, must/1, spell_out/1]).
-export([has_unknown_scheme/1, without_query/2]).

-export_type([setting/0, key/0]).

-type key() :: atom() | {retention | copy_retention, Rule :: atom()}.
%% Where its value is in the application's environment.

-type setting() :: #{name := binary(), key := key(), type := type(), default := term(),
                     settable := boolean()}.
%% `settable`: by the runtime parameter, that is, by every administrator. What runs programs or
%% stores secrets is up to the owner of the configuration file.

-type type() :: place | optional_place | path | address | region | hook | pause | hook_timeout | age | bytes | space | schedule | count
              | days | delay | word | {one_of, [atom()]} | {or_none, type()}.

%% A path has no more characters, and nothing else nearly as many.
-define(LONGEST, 4096).

%% A minute, and ten years.
-define(SHORTEST_AGE, 60 * 1000).
-define(LONGEST_AGE, 3650 * 24 * 60 * 60 * 1000).

-spec all() -> [setting()].
all() ->
    Switch = {one_of, [true, false]},
    [setting("repository", repository, place, "/var/backups/rabbitmq"),
     setting("schedule", schedule, schedule, none),
     setting("schedule.scope", schedule_scope, {one_of, [cluster, node]}, cluster),
     setting("schedule.allow_missing", schedule_allow_missing, Switch, false),
     setting("drill.schedule", drill_schedule, schedule, none),
     setting("time_zone", time_zone, {one_of, [local, utc]}, local)]
        ++ rules("retention", retention)
        ++ [setting("copy_to", copy_to, optional_place, none)]
        ++ rules("copy_to.retention", copy_retention)
        ++
        [setting("verify_after_backup", verify_after_backup, Switch, true),
         file_only("verify_period", verify_period, days, none),
         setting("max_pause", max_pause, pause, 250),
         setting("rate_limit", rate_limit, bytes, 0),
         setting("compression", compression, {one_of, [zstd, none]}, zstd),
         setting("min_free_space", min_free_space, space, {percent, 5})]
        ++ s3_settings("s3", "s3", fun(Type) -> Type end)
        ++ s3_settings("copy_to.s3", "copy_s3", fun(Type) -> {or_none, Type} end)
        ++ cloud_settings("", "", fun(Type) -> Type end)
        ++ cloud_settings("copy_to.", "copy_", fun(Type) -> {or_none, Type} end)
        ++
        [file_only("secrets", secrets, Switch, false),
         file_only("encryption.key_file", encryption_key_file, hook, none),
         file_only("standby.repository", standby_repository, optional_place, none),
         file_only("standby.delay", standby_delay, delay, "0"),
         file_only("standby.queue_type", standby_queue_type, {one_of, [unchanged, quorum]}, unchanged),
         file_only("hook.before", hook_before, hook, none),
         file_only("hook.after", hook_after, hook, none),
         file_only("hook.timeout", hook_timeout, hook_timeout, 60000)].

-spec s3_settings(Prefix :: string(), KeyPrefix :: string(), fun((type()) -> type())) -> [setting()].
%% Only the file may set them: the node's credentials are sent to the endpoint, and a profile can
%% run a command.
s3_settings(Prefix, KeyPrefix, Widen) ->
    [file_only(Prefix ++ "." ++ Name, list_to_atom(KeyPrefix ++ "_" ++ Name), Type, Default)
     || {Name, Type, Default} <- [{"endpoint", Widen(address), none},
                                  {"region", region, none},
                                  {"path_style", {one_of, [true, false, virtual]}, false},
                                  {"ca_file", Widen(path), none},
                                  {"profile", word, none},
                                  {"sse", word, none},
                                  {"kms_key_id", word, none},
                                  {"storage_class", word, none},
                                  {"lock", Widen(days), none}]].

-spec cloud_settings(Prefix :: string(), KeyPrefix :: string(), fun((type()) -> type())) -> [setting()].
%% The same of azure:// and gs://.
cloud_settings(Prefix, KeyPrefix, Widen) ->
    [file_only(Prefix ++ Store ++ "." ++ Name, list_to_atom(KeyPrefix ++ Store ++ "_" ++ Name), Type, none)
     || {Store, Name, Type} <- [{"azure", "account", word},
                                {"azure", "endpoint", Widen(address)},
                                {"azure", "ca_file", Widen(path)},
                                {"azure", "key_file", Widen(path)},
                                {"azure", "sas_file", Widen(path)},
                                {"azure", "client_id", word},
                                {"gs", "endpoint", Widen(address)},
                                {"gs", "ca_file", Widen(path)},
                                {"gs", "hmac_file", Widen(path)},
                                {"gs", "credentials_file", Widen(path)}]].

-spec rules(Prefix :: string(), retention | copy_retention) -> [setting()].
rules(Prefix, Key) ->
    [setting(Prefix ++ ".keep_within", {Key, keep_within}, age, none)
     | [setting(Prefix ++ "." ++ atom_to_list(Rule), {Key, Rule}, count, none)
        || Rule <- [keep_last, keep_hourly, keep_daily, keep_weekly, keep_monthly, keep_yearly]]].

-spec setting(string(), key(), type(), Default :: term()) -> setting().
setting(Name, Key, Type, Default) ->
    #{name => list_to_binary(Name), key => Key, type => Type, default => Default, settable => true}.

-spec file_only(string(), key(), type(), Default :: term()) -> setting().
file_only(Name, Key, Type, Default) ->
    (setting(Name, Key, Type, Default))#{settable := false}.

-spec find(Name :: binary() | key()) -> {ok, setting()} | none.
find(Wanted) ->
    case [Setting || #{name := Name, key := Key} = Setting <- all(),
                     Name =:= Wanted orelse Key =:= Wanted] of
        [Setting] -> {ok, Setting};
        [] -> none
    end.

%% ------------------------------------------------------------------
%% Written values

-spec read(setting(), Written :: term()) -> {ok, term()} | {error, Reason :: binary()}.
%% What the environment would have for a setting of the parameter. Numbers and `true` may be written
%% as such, too. The reason names the setting and what it may be, without a full stop.
read(#{name := Name, type := Type} = Setting, Written) ->
    case text(Written) of
        {ok, Text} ->
            case value(Type, Text) of
                {ok, Value} -> {ok, Value};
                error ->
                    {error, refusal("~ts must be ~ts, not \"~ts\"", [Name, must(Setting), Text])};
                {error, Reason} -> {error, refusal("~ts: ~ts", [Name, Reason])}
            end;
        error ->
            {error, refusal("~ts must be ~ts", [Name, must(Setting)])}
    end.

-spec refusal(io:format(), [term()]) -> binary().
%% What was written may be as long as a request.
refusal(Format, Arguments) ->
    unicode:characters_to_binary(io_lib:format(Format, Arguments, [{chars_limit, 1000}])).

-spec text(term()) -> {ok, string()} | error.
%% Blanks around it do not count in rabbitmq.conf either.
text(Number) when is_integer(Number) -> {ok, integer_to_list(Number)};
text(Switch) when is_boolean(Switch) -> {ok, atom_to_list(Switch)};
text(Bytes) when is_binary(Bytes), byte_size(Bytes) =< 4 * ?LONGEST ->
    case unicode:characters_to_list(Bytes) of
        Text when is_list(Text) ->
            Trimmed = string:trim(Text),
            case lists:all(fun is_visible/1, Trimmed) andalso length(Trimmed) =< ?LONGEST of
                true -> {ok, Trimmed};
                false -> error
            end;
        _ ->
            error
    end;
text(_) -> error.

-spec is_visible(char()) -> boolean().
%% A tab may be between the fields of a schedule.
is_visible(Character) ->
    Character =:= $\t orelse (Character >= $\s andalso Character =/= $\d).

-spec value(type(), string()) -> {ok, term()} | error | {error, Reason :: iodata()}.
value(place, Text) ->
    case has_unknown_scheme(Text) of
        %% It is not repeated: it may hold a password or a signature.
        true -> {error, ["the scheme is unknown or the address malformed; it must be ", must(#{type => place})]};
        false -> fitting(is_place(Text), Text)
    end;
value(optional_place, Text) ->
    case string:lowercase(Text) of
        "none" -> {ok, none};
        _ -> value(place, Text)
    end;
value(pause, Text) ->
    Milliseconds = milliseconds(Text),
    fitting(Milliseconds >= 1 andalso Milliseconds =< 10000, Milliseconds);
value(age, "0") ->
    {ok, 0};
value(age, Text) ->
    Milliseconds = period(string:lowercase(Text)),
    case Milliseconds > 0 andalso re:run(Text, "M(?![iIoOsS])", [unicode, {capture, none}]) of
        match -> {error, ["\"", Text, "\" is ambiguous: write min for minutes, or mo for months"]};
        _ -> fitting(Milliseconds >= ?SHORTEST_AGE andalso Milliseconds =< ?LONGEST_AGE, Milliseconds)
    end;
value(bytes, Text) ->
    case re:run(Text, "^([0-9]{1,15})([kmg]b)?$", [caseless, {capture, all_but_first, list}]) of
        {match, [Number | Unit]} ->
            {ok, list_to_integer(Number) * bytes(string:lowercase(lists:append(Unit)))};
        nomatch -> error
    end;
value(space, Text) ->
    case re:run(Text, "^([0-9]{1,2})%$", [{capture, all_but_first, list}]) of
        {match, [Percent]} -> {ok, {percent, list_to_integer(Percent)}};
        nomatch -> value(bytes, Text)
    end;
value(schedule, Text) ->
    case {string:lowercase(Text), rabbit_hot_backup_cron:parse(Text)} of
        {"none", _} -> {ok, none};
        {_, {ok, _}} -> {ok, Text};
        {_, {error, Reason}} -> {error, Reason}
    end;
value(count, Text) ->
    case string:to_integer(Text) of
        {Count, ""} when is_integer(Count) -> fitting(Count >= 0 andalso Count =< 100000, Count);
        _ -> error
    end;
value({one_of, Values}, Text) ->
    case [Value || Value <- Values, atom_to_list(Value) =:= Text] of
        [Value] -> {ok, Value};
        [] -> error
    end.

-spec is_place(string()) -> boolean().
%% With any scheme. The program refuses an unknown one, so backups fail instead of going elsewhere.
is_place(Text) ->
    filename:pathtype(Text) =:= absolute orelse has_scheme(Text).

-spec has_scheme(unicode:chardata()) -> boolean().
has_scheme(Text) ->
    re:run(Text, "^[^/:]+:(?![0-9])", [unicode, {capture, none}]) =:= match.

-spec has_unknown_scheme(term()) -> boolean().
%% Whether it looks remote, and is not the address of a supported store.
has_unknown_scheme(Place) ->
    is_text(Place) andalso has_scheme(Place)
        andalso re:run(Place, "^((s3|gs)://[^/]|azure://[^/?][^?]*$)", [unicode, {capture, none}]) =:= nomatch.

-spec without_query(setting(), term()) -> term().
%% The query of a misplaced URL may be a shared access signature, which must not be shown. The
%% question mark stays, so the program still refuses the value.
without_query(#{type := Type}, Value) ->
    IsAddress = (Type =:= address orelse Type =:= {or_none, address}) andalso is_text(Value),
    case IsAddress orelse (lists:member(Type, [place, optional_place]) andalso has_unknown_scheme(Value)) of
        true -> re:replace(Value, "[?].*", "?", [unicode, {return, list}]);
        false -> Value
    end.

-spec fitting(boolean(), Value) -> {ok, Value} | error.
fitting(true, Value) -> {ok, Value};
fitting(false, _) -> error.

-spec bytes(Unit :: string()) -> pos_integer().
bytes("") -> 1;
bytes("kb") -> 1024;
bytes("mb") -> 1024 * 1024;
bytes("gb") -> 1024 * 1024 * 1024.

-spec milliseconds(string()) -> integer().
%% A number of them, or a duration as RabbitMQ's configuration has it: 250ms, 1.5s, 1m30s. 0 for
%% everything else.
milliseconds(Text) ->
    case string:to_integer(Text) of
        {Number, ""} when is_integer(Number) -> Number;
        _ -> duration(string:lowercase(Text))
    end.

-spec period(string()) -> non_neg_integer().
%% As duration/1, with `min`, and with whole months and years. A number alone would be one of
%% milliseconds, which nobody means.
period(Text) ->
    case string:to_integer(Text) of
        {Count, Unit} when is_integer(Count), Unit =:= "mo" orelse Unit =:= "y" ->
            max(0, Count) * milliseconds_of(Unit);
        _ ->
            duration(lists:append(string:replace(Text, "min", "m", all)))
    end.

-spec duration(string()) -> non_neg_integer().
duration(Text) ->
    Part = "([0-9]{0,9}\\.[0-9]{1,9}|[1-9][0-9]{0,9})(ms|[fwdhms])",
    case re:run(Text, ["^(", Part, ")+$"], [unicode, {capture, none}]) of
        match ->
            {match, Parts} = re:run(Text, Part, [global, {capture, all_but_first, list}]),
            ceil(lists:sum([number(Number) * milliseconds_of(Unit) || [Number, Unit] <- Parts]));
        nomatch ->
            0
    end.

-spec number(string()) -> number().
number(Text) ->
    case lists:member($., Text) of
        true -> list_to_float("0" ++ Text);
        false -> list_to_integer(Text)
    end.

-spec milliseconds_of(Unit :: string()) -> pos_integer().
milliseconds_of("ms") -> 1;
milliseconds_of("s") -> 1000;
milliseconds_of("m") -> 60 * 1000;
milliseconds_of("h") -> 60 * 60 * 1000;
milliseconds_of("d") -> 24 * 60 * 60 * 1000;
milliseconds_of("w") -> 7 * milliseconds_of("d");
milliseconds_of("f") -> 2 * milliseconds_of("w");
milliseconds_of("mo") -> 30 * milliseconds_of("d");
milliseconds_of("y") -> 365 * milliseconds_of("d").

-spec spell_out(Milliseconds :: pos_integer()) -> binary().
%% As the program does: "6 minutes", "6 months (180 days)".
spell_out(Milliseconds) ->
    In = fun(Unit, Word) ->
                 Count = Milliseconds div milliseconds_of(Unit),
                 [integer_to_list(Count), " ", Word, ["s" || Count =/= 1]]
         end,
    [{Unit, Word} | _] =
        [Known || {Name, _} = Known <- [{"y", "year"}, {"mo", "month"}, {"w", "week"}, {"d", "day"},
                                        {"h", "hour"}, {"m", "minute"}, {"s", "second"},
                                        {"ms", "millisecond"}],
                  Milliseconds rem milliseconds_of(Name) =:= 0],
    iolist_to_binary([In(Unit, Word),
                      [[" (", In("d", "day"), ")"] || milliseconds_of(Unit) > milliseconds_of("d")]]).

-spec must(#{type := type(), _ => _}) -> iodata().
%% What it must be, in the words of priv/schema.
must(#{type := path}) -> "an absolute path, one that begins with /";
must(#{type := place} = Setting) ->
    [must(Setting#{type := path}), ", or s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX or gs://BUCKET/PREFIX"];
must(#{type := optional_place} = Setting) -> [must(Setting#{type := place}), ", or none"];
must(#{type := address}) -> "an address that begins with https:// or http://";
must(#{type := region}) -> "the name of a region, as eu-central-1";
must(#{type := days}) -> "a number of days from 1d to 9999d, as 30d";
must(#{type := delay}) -> "a time with its unit, as 30s, 90min, 1h or 2d, or 0";
must(#{type := word}) -> "one word";
must(#{type := {or_none, Type}} = Setting) -> [must(Setting#{type := Type}), ", or none"];
must(#{type := hook} = Setting) -> must(Setting#{type := path});
must(#{type := pause}) -> "from 1ms to 10s";
must(#{type := hook_timeout}) -> "from 1s to 1d";
must(#{type := age}) ->
    "a time with its unit, as 90min, 2h, 7d, 4w, 6mo or 1y (from 1min to 3650d), or 0";
must(#{type := bytes}) -> "a number of bytes, as 50MB (or KB, GB)";
must(#{type := space}) ->
    "a number of bytes, as 20GB, or a part of the file system, as 5% (up to 99%)";
must(#{type := count}) -> "a number of backups to keep, from 0 to 100000";
must(#{type := schedule}) ->
    "five fields as in crontab (minute, hour, day of the month, month, day of the week; "
        "30 2 * * * is every night at half past two) or one of @hourly, @daily, @midnight, @weekly, "
        "@monthly, @yearly, @annually, or an interval from 1s on, as @every 10s, or none";
must(#{type := {one_of, Values}}) -> lists:join(" or ", [atom_to_list(Value) || Value <- Values]).

%% ------------------------------------------------------------------
%% Values of the environment

-spec write(setting(), term()) -> binary() | integer() | boolean() | null.
%% As one would write it in rabbitmq.conf. Null: nothing is written there.
write(#{type := {one_of, _}}, Value) when is_boolean(Value) -> Value;
write(#{type := {one_of, _}}, Value) -> atom_to_binary(Value);
write(_, none) -> null;
write(#{type := count}, Count) -> Count;
write(#{type := space}, {percent, Percent}) -> iolist_to_binary([integer_to_list(Percent), "%"]);
write(#{type := Type}, Bytes) when Type =:= space; Type =:= bytes ->
    with_unit(Bytes, [{string:uppercase(Unit), bytes(Unit)} || Unit <- ["gb", "mb", "kb", ""]]);
write(#{type := Type}, Milliseconds)
  when Type =:= pause; Type =:= hook_timeout; Type =:= age ->
    with_unit(Milliseconds, [{Unit, milliseconds_of(Unit)} || Unit <- ["d", "h", "m", "s", "ms"]]);
write(_, Text) ->
    rabbit_hot_backup_compat:path(Text).

-spec with_unit(non_neg_integer(), [{Unit :: string(), Factor :: pos_integer()}]) -> binary().
%% The greatest in which it is a whole number.
with_unit(0, _) ->
    <<"0">>;
with_unit(Number, Units) ->
    [{Unit, Factor} | _] = [Known || {_, Factor} = Known <- Units, Number rem Factor =:= 0],
    iolist_to_binary([integer_to_list(Number div Factor), Unit]).

-spec is_valid(setting(), term()) -> boolean().
%% From advanced.config anything may come.
is_valid(#{type := place}, Path) -> (is_binary(Path) andalso Path =/= <<>>) orelse is_text(Path);
is_valid(#{type := Type}, Path) when Type =:= hook; Type =:= path ->
    Path =:= none orelse (is_text(Path) andalso filename:pathtype(Path) =:= absolute);
is_valid(#{type := optional_place}, Place) ->
    Place =:= none orelse (is_text(Place) andalso is_place(unicode:characters_to_list(Place)));
is_valid(#{type := address}, Address) ->
    Address =:= none
        orelse (is_text(Address)
                andalso re:run(Address, "^https?://[^/]", [unicode, {capture, none}]) =:= match);
is_valid(#{type := days}, Days) ->
    Days =:= none
        orelse (is_text(Days)
                andalso re:run(Days, "^[1-9][0-9]{0,3}d$", [unicode, {capture, none}]) =:= match);
is_valid(#{type := delay}, Delay) ->
    is_text(Delay)
        andalso re:run(Delay, "^(0|[0-9]{1,7}(s|m|min|h|d))$", [unicode, {capture, none}]) =:= match;
is_valid(#{type := word}, Word) ->
    Word =:= none
        orelse (is_text(Word) andalso re:run(Word, "^\\S+$", [unicode, {capture, none}]) =:= match);
is_valid(#{type := {or_none, Type}} = Setting, Value) ->
    Value =:= "none" orelse Value =:= <<"none">> orelse is_valid(Setting#{type := Type}, Value);
is_valid(#{type := region}, Region) ->
    Region =:= none
        orelse (is_text(Region)
                andalso re:run(Region, "^[A-Za-z0-9-]+$", [unicode, {capture, none}]) =:= match);
is_valid(#{type := Type}, Milliseconds) when Type =:= pause; Type =:= hook_timeout ->
    is_integer(Milliseconds) andalso Milliseconds >= 1;
is_valid(#{type := bytes}, Bytes) -> is_integer(Bytes) andalso Bytes >= 0;
is_valid(#{type := space}, {percent, Percent}) ->
    is_integer(Percent) andalso Percent >= 0 andalso Percent < 100;
is_valid(#{type := space}, Bytes) -> is_integer(Bytes) andalso Bytes >= 0;
is_valid(#{type := schedule}, none) -> true;
is_valid(#{type := schedule}, Text) ->
    is_text(Text) andalso element(1, rabbit_hot_backup_cron:parse(Text)) =:= ok;
is_valid(#{type := age}, Age) -> Age =:= none orelse (is_integer(Age) andalso Age >= 0);
is_valid(#{type := count}, Count) -> Count =:= none orelse (is_integer(Count) andalso Count >= 0);
is_valid(#{type := {one_of, Values}}, Value) -> lists:member(Value, Values).

-spec is_text(term()) -> boolean().
is_text(Text) when is_binary(Text) ->
    Text =/= <<>> andalso is_list(unicode:characters_to_list(Text));
is_text(Text) ->
    Text =/= [] andalso io_lib:printable_unicode_list(Text).
