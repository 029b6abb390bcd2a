%% Setting values: parses, validates and formats each type of rabbit_hot_backup_setting_table, both
%% in rabbitmq.conf and in the runtime parameter.
%%
%% The schema passes the values of rabbitmq.conf on as text, so this is their only parser.
-module(rabbit_hot_backup_setting).

-export([find/1]).
-export([read/2, from_configuration/2, write/2, must/1]).
-export([is_text/1, has_unknown_scheme/1, without_secrets/2, shown/2]).

-export_type([setting/0, key/0, type/0]).

-type key() :: atom() | {retention | copy_retention, Rule :: atom()}.
%% The key of a setting in the application environment.

-type setting() :: #{name := binary(), key := key(), type := type(), default := term(),
                     settable := boolean(), variable := {repository | copy, string()} | none,
                     section := atom(), description := string()}.
%% `settable`: by the runtime parameter, that is, by every administrator.

-type type() :: place | optional_place | hook | pause | hook_timeout | age | bytes | space
              | schedule | zone | count | tags | vhosts | period | delay | pattern | capacity
              | optional_capacity | secret_url | {one_of, [atom()]} | {storage, storage_type()}.

-type storage_type() :: path | address | region | days | word | sse | storage_class.
%% The program receives these as text, and reads "none" as not set.

%% The maximum length of a value, in characters: that of a path. Other values are much shorter.
-define(LONGEST, 4096).

-define(HIDDEN, <<"(hidden)">>).

%% The credentials in a URL. A secret key may contain slashes.
-define(CREDENTIALS, "(?<=://)([^/]*:.*|[^/]*)(?=@)").

-define(MINUTE, 60000).
-define(DAY, 86400000).

-spec find(Name :: binary() | key()) -> {ok, setting()} | none.
find(Wanted) ->
    case [Setting || #{name := Name, key := Key} = Setting <- rabbit_hot_backup_setting_table:all(),
                     Name =:= Wanted orelse Key =:= Wanted] of
        [Setting] -> {ok, Setting};
        [] -> none
    end.

%% ------------------------------------------------------------------
%% Written values

-spec read(setting(), Written :: term()) -> {ok, term()} | {error, Reason :: binary()}.
%% Parses a value of the runtime parameter into its application environment form. Also accepts
%% numbers and booleans. An error names the setting and its valid values, without a full stop.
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

-spec from_configuration(setting(), term()) -> {ok, term()} | {error, Must :: iodata()}.
%% rabbitmq.conf gives text; advanced.config may also give the value itself, or any other term. The
%% error does not repeat the value, which may hold a secret.
from_configuration(#{type := Type} = Setting, Term) ->
    case {is_verbatim(Type, Term),
          is_text(Term) andalso text(unicode:characters_to_binary(Term))} of
        {true, _} ->
            {ok, Term};
        {false, {ok, Text}} ->
            case value(Type, Text) of
                {ok, Value} -> {ok, Value};
                {error, Reason}
                  when Type =:= schedule; Type =:= zone; Type =:= age; Type =:= pattern ->
                    {error, ["corrected: ", Reason]};
                _ -> {error, must(Setting)}
            end;
        {false, _} ->
            {error, must(Setting)}
    end.

-spec refusal(io:format(), [term()]) -> binary().
%% Truncates the error, because the rejected value may be as long as a request.
refusal(Format, Arguments) ->
    unicode:characters_to_binary(io_lib:format(Format, Arguments, [{chars_limit, 1000}])).

-spec text(term()) -> {ok, string()} | error.
%% Converts a value to a string, without surrounding whitespace and quotes.
text(Number) when is_integer(Number) -> {ok, integer_to_list(Number)};
text(Switch) when is_boolean(Switch) -> {ok, atom_to_list(Switch)};
text(Bytes) when is_binary(Bytes), byte_size(Bytes) =< 4 * ?LONGEST ->
    case unicode:characters_to_list(Bytes) of
        Text when is_list(Text) ->
            Trimmed = unquoted(string:trim(Text)),
            case lists:all(fun is_visible/1, Trimmed) andalso length(Trimmed) =< ?LONGEST of
                true -> {ok, Trimmed};
                false -> error
            end;
        _ ->
            error
    end;
text(_) -> error.

-spec unquoted(string()) -> string().
unquoted([Quote | [_ | _] = Rest] = Text) when Quote =:= $"; Quote =:= $' ->
    case lists:last(Rest) of
        Quote -> string:trim(lists:droplast(Rest));
        _ -> Text
    end;
unquoted(Text) ->
    Text.

-spec is_visible(char()) -> boolean().
%% A tab may be between the fields of a schedule.
is_visible(Character) ->
    Character =:= $\t orelse (Character >= $\s andalso Character =/= $\d).

-spec value(type(), string()) -> {ok, term()} | error | {error, Reason :: iodata()}.
value(Type, Text) ->
    case {Type, string:lowercase(Text)} of
        {{storage, _}, "none"} -> {ok, "none"};
        {_, "none"} when Type =:= optional_place; Type =:= hook; Type =:= schedule; Type =:= period;
                         Type =:= tags; Type =:= vhosts; Type =:= pattern; Type =:= secret_url;
                         Type =:= optional_capacity ->
            {ok, none};
        {_, "none"} when Type =:= age; Type =:= count; Type =:= delay -> parse(Type, "0");
        _ -> parse(Type, Text)
    end.

-spec parse(type(), string()) -> {ok, term()} | error | {error, Reason :: iodata()}.
parse(Type, Text) when Type =:= place; Type =:= optional_place ->
    case has_unknown_scheme(Text) of
        %% It is not repeated: it may hold a password or a signature.
        true ->
            {error,
             ["the scheme is unknown or the address malformed; without credentials, it must be ",
              must(#{type => place})]};
        false ->
            fitting(is_place(Text), Text)
    end;
parse(hook, Text) ->
    fitting(filename:pathtype(Text) =:= absolute, Text);
parse(secret_url, Text) ->
    fitting(re:run(Text, "^(/|https?://(?!/)[!-~]+$)", [unicode, {capture, none}]) =:= match, Text);
parse(pause, Text) ->
    %% As an integer, it may have a sign.
    duration(re:replace(Text, "^[+](?=[0-9]+$)", "", [unicode, {return, list}]), 1, 1, 10000);
parse(hook_timeout, Text) ->
    duration(Text, 0, 1000, ?DAY);
parse(age, "0") ->
    {ok, 0};
parse(age, "15m") ->
    %% Up to 2.0.0, `setup` stored this, and printed it for rabbitmq.conf. Rejecting it would stop
    %% the retention of 8,640 backups a day.
    {ok, 15 * ?MINUTE};
parse(age, Text) ->
    Age = duration(Text, 0, ?MINUTE, 3650 * ?DAY),
    case Age =/= error andalso rabbit_hot_backup_quantity:is_ambiguous(Text) of
        true -> {error, ["\"", Text, "\" is ambiguous: write min for minutes, or mo for months"]};
        false -> Age
    end;
parse(period, Text) ->
    fitting(duration(Text, 0, ?MINUTE, 9999 * ?DAY) =/= error, Text);
parse(delay, Text) ->
    fitting(duration(Text, 1000, 0, 30 * ?DAY) =/= error, Text);
parse(bytes, Text) ->
    rabbit_hot_backup_quantity:size(Text);
parse(Type, Text) when Type =:= capacity; Type =:= optional_capacity ->
    case parse(bytes, Text) of
        {ok, 0} -> error;
        Size -> Size
    end;
parse(pattern, Text) ->
    Pattern = unicode:characters_to_binary(Text),
    case re:compile(Pattern) of
        {ok, _} ->
            fitting(Text =/= "", Pattern);
        {error, {Reason, At}} ->
            {error, io_lib:format("invalid regular expression: ~s at offset ~b", [Reason, At])}
    end;
parse(space, Text) ->
    case re:run(Text, "^([0-9]{1,2}) *%$", [unicode, {capture, all_but_first, list}]) of
        {match, [Percent]} -> {ok, {percent, list_to_integer(Percent)}};
        nomatch -> parse(bytes, Text)
    end;
parse(schedule, Text) ->
    as(Text, rabbit_hot_backup_cron:parse(Text));
parse(zone, Text) ->
    case parse({one_of, [local, utc]}, Text) of
        {ok, Zone} -> {ok, Zone};
        error -> as(unicode:characters_to_binary(Text), rabbit_hot_backup_time_zone:load(Text))
    end;
parse(count, Text) ->
    case string:to_integer(Text) of
        {Count, ""} when is_integer(Count) -> fitting(Count >= 0 andalso Count =< 100000, Count);
        _ -> error
    end;
parse(tags, Text) ->
    Tags = [string:trim(Tag) || Tag <- string:split(Text, ",", all)],
    IsTag = fun(Tag) ->
                    re:run(Tag, "^[^\\x00-\\x20\\x7f-\\xa0]{1,64}\\z", [unicode]) =/= nomatch
            end,
    fitting(lists:all(IsTag, Tags), unicode:characters_to_binary(lists:join(",", Tags)));
parse(vhosts, Text) ->
    Names = [string:trim(Name) || Name <- string:split(Text, ",", all)],
    fitting(not lists:member("", Names), unicode:characters_to_binary(lists:join(",", Names)));
parse({one_of, Values}, Text) ->
    case [Value || Value <- Values, atom_to_list(Value) =:= string:lowercase(Text)] of
        [Value] -> {ok, Value};
        [] -> error
    end;
parse({storage, days}, Text) ->
    case duration(Text, 0, ?DAY, 9999 * ?DAY) of
        {ok, Time} -> fitting(Time rem ?DAY =:= 0, integer_to_list(Time div ?DAY) ++ "d");
        error -> error
    end;
parse({storage, Type}, Text) ->
    Patterns = #{path => "^/", address => "^https?://[^/]", region => "^[A-Za-z0-9-]+$",
                 word => "^\\S+$", sse => "^(AES256|aws:kms|aws:kms:dsse)$",
                 storage_class => "^(?!(GLACIER|DEEP_ARCHIVE)$)[A-Z0-9_-]+$"},
    fitting(re:run(Text, maps:get(Type, Patterns), [unicode, {capture, none}]) =:= match, Text).

-spec duration(string(), DefaultUnit :: Ms, Least :: Ms, Most :: Ms) -> {ok, Ms} | error
              when Ms :: non_neg_integer().
duration(Text, DefaultUnit, Least, Most) ->
    case rabbit_hot_backup_quantity:duration(Text, DefaultUnit) of
        {ok, Time} -> fitting(Time >= Least andalso Time =< Most, Time);
        error -> error
    end.

-spec as(Value, {ok, term()} | {error, Reason}) -> {ok, Value} | {error, Reason}.
as(Value, {ok, _}) -> {ok, Value};
as(_, {error, Reason}) -> {error, Reason}.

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
    is_text(Place) andalso has_scheme(Place) andalso not is_store_address(Place).

-spec is_store_address(unicode:chardata()) -> boolean().
is_store_address(Place) ->
    IsSupported = re:run(Place, "^((s3|gs)://[^/]|azure://[^/?][^?]*$)", [unicode]) =/= nomatch,
    HasCredentials = re:run(Place, ?CREDENTIALS, [unicode]) =/= nomatch,
    IsSupported andalso not HasCredentials.

-spec without_secrets(setting(), term()) -> term().
%% A URL may contain a key or a signature, which must not be shown. The `@` or `?` stays, so the
%% program still refuses the value.
without_secrets(#{type := Type}, Value) ->
    IsAddress = Type =:= {storage, address} andalso is_text(Value),
    IsPlace = Type =:= place orelse Type =:= optional_place,
    case IsAddress orelse (IsPlace andalso has_unknown_scheme(Value)) of
        true -> unicode:characters_to_list(masked(unicode:characters_to_binary(Value)));
        false -> Value
    end.

-spec shown(Name :: binary(), Written :: binary()) -> binary().
%% The displayable form of a value that a user typed. Hides secrets, even under a misspelled name.
shown(Name, Written) ->
    case binary:match(Name, <<"notify">>) of
        nomatch when Name =:= <<"message_log.queues">>; Name =:= <<"undo_log.exclude">> -> Written;
        nomatch -> masked(Written);
        _ -> ?HIDDEN
    end.

-spec masked(binary()) -> binary().
masked(Text) ->
    WithoutCredentials = re:replace(Text, ?CREDENTIALS, ?HIDDEN),
    re:replace(WithoutCredentials, "[?].*", "?", [{return, binary}]).

-spec fitting(boolean(), Value) -> {ok, Value} | error.
fitting(true, Value) -> {ok, Value};
fitting(false, _) -> error.

-spec must(#{type := type(), _ => _}) -> iodata().
%% The valid values, to follow "must be".
must(#{type := place}) ->
    "an absolute path, s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX or gs://BUCKET/PREFIX";
must(#{type := optional_place}) -> [must(#{type => place}), ", or none"];
must(#{type := Type}) when Type =:= hook; Type =:= {storage, path} -> "an absolute path, or none";
must(#{type := {storage, address}}) -> "a URL that starts with https:// or http://, or none";
must(#{type := {storage, region}}) -> "a region name, such as eu-central-1, or none";
must(#{type := {storage, days}}) -> "a whole number of days from 1d to 9999d, such as 30d, or none";
must(#{type := {storage, word}}) -> "a name without spaces, or none";
must(#{type := {storage, sse}}) -> "AES256, aws:kms, aws:kms:dsse or none";
must(#{type := {storage, storage_class}}) ->
    "a storage class with instant retrieval, such as STANDARD_IA, or none";
must(#{type := secret_url}) ->
    "an https:// or http:// URL, the absolute path of a file with one, or none";
must(#{type := period}) -> "a duration from 1min to 9999d, such as 30d, or none";
must(#{type := delay}) -> "a duration from 0 to 30d, such as 30s, 90min or 1h";
must(#{type := pause}) -> "from 1ms to 10s";
must(#{type := hook_timeout}) -> "a duration from 1s to 1d";
must(#{type := age}) ->
    "a duration from 1min to 3650d, such as 90min, 2h, 7d, 4w, 6mo or 1y, or none";
must(#{type := bytes}) -> "a number of bytes, such as 50MiB";
must(#{type := capacity}) -> "a size above 0, such as 2GiB";
must(#{type := optional_capacity}) -> [must(#{type => capacity}), ", or none"];
must(#{type := pattern}) -> "a regular expression, such as ^orders, or none";
must(#{type := space}) ->
    "a size, such as 20GiB, or a percentage of the file system from 0% to 99%";
must(#{type := count}) -> "a number of backups to keep, from 0 to 100000, or none";
must(#{type := tags}) -> "tags of 1 to 64 characters without spaces, separated by commas, or none";
must(#{type := vhosts}) -> "vhost names or shell patterns, separated by commas, or none";
must(#{type := zone}) -> "local, UTC or a time zone name, such as Europe/Berlin";
must(#{type := schedule}) -> "a cron expression, such as 30 2 * * *, @daily or @every 6h, or none";
must(#{type := {one_of, Values}}) -> lists:join(" or ", [atom_to_list(Value) || Value <- Values]).

%% ------------------------------------------------------------------
%% Values of the environment

-spec write(setting(), term()) -> binary() | integer() | boolean() | null.
%% Formats a value as in rabbitmq.conf; `null` if it is unset.
write(#{type := {one_of, _}}, Value) when is_boolean(Value) -> Value;
write(#{type := {one_of, _}}, Value) -> atom_to_binary(Value);
write(_, none) -> null;
write(#{type := secret_url}, _) -> ?HIDDEN;
write(#{type := zone}, Zone) when is_atom(Zone) -> atom_to_binary(Zone);
write(#{type := count}, Count) -> Count;
write(#{type := space}, {percent, Percent}) -> iolist_to_binary([integer_to_list(Percent), "%"]);
write(#{type := Type}, Bytes)
  when Type =:= space; Type =:= bytes; Type =:= capacity; Type =:= optional_capacity ->
    rabbit_hot_backup_quantity:size_text(Bytes);
write(#{type := Type}, Milliseconds) when Type =:= pause; Type =:= hook_timeout; Type =:= age ->
    rabbit_hot_backup_quantity:duration_text(Milliseconds);
write(_, Text) ->
    rabbit_hot_backup_compat:path(Text).

-spec is_verbatim(type(), term()) -> boolean().
%% Whether a term of the environment is a value as it stands. A place with an unknown scheme is one:
%% the program rejects it, so that backups fail instead of going elsewhere.
is_verbatim(place, <<"/", _/binary>>) -> true;
is_verbatim(Type, Place) when Type =:= place; Type =:= optional_place ->
    {Type, Place} =:= {optional_place, none}
        orelse (is_text(Place) andalso re:run(Place, "^[\"']", [unicode]) =:= nomatch
                andalso is_place(unicode:characters_to_list(Place)));
is_verbatim({storage, _}, Term) -> Term =:= none;
is_verbatim(optional_capacity, Term) -> Term =:= none orelse is_verbatim(capacity, Term);
is_verbatim(Type, none) when is_atom(Type) ->
    lists:member(Type, [hook, schedule, period, age, count, tags, vhosts, pattern, secret_url]);
is_verbatim(capacity, Bytes) -> is_integer(Bytes) andalso Bytes >= 1;
is_verbatim(Type, Milliseconds) when Type =:= pause; Type =:= hook_timeout ->
    is_integer(Milliseconds) andalso Milliseconds >= 1;
is_verbatim(space, {percent, Percent}) ->
    is_integer(Percent) andalso Percent >= 0 andalso Percent < 100;
is_verbatim(Type, Number) when Type =:= bytes; Type =:= space; Type =:= age; Type =:= count ->
    is_integer(Number) andalso Number >= 0;
is_verbatim(zone, Zone) -> Zone =:= local orelse Zone =:= utc;
is_verbatim({one_of, Values}, Value) -> lists:member(Value, Values);
is_verbatim(_, _) -> false.

-spec is_text(term()) -> boolean().
is_text(Text) when is_binary(Text) ->
    Text =/= <<>> andalso is_list(unicode:characters_to_list(Text));
is_text(Text) ->
    Text =/= [] andalso io_lib:printable_unicode_list(Text).
