%% What a request's body says: an object whose fields are all known and of the right type. A field
%% that is misspelt is refused, not ignored: it may be the `dry_run` of a deletion.
-module(rabbit_hot_backup_mgmt_body).

-export([decode/1, fields/2]).

-type type() :: text | texts | boolean | positive | {up_to, pos_integer()} | size
              | flag_or_text | flag_or_texts.

%% Texts become arguments of the program. Linux limits each to 128 KiB, and all together to 2 MiB.
-define(LONGEST_TEXT, 100000).
-define(MOST_TEXTS, 25000).

-spec decode(binary()) -> {ok, map()} | {error, rabbit_hot_backup_protocol:error()}.
decode(Body) ->
    try rabbit_hot_backup_compat:decode_json(Body) of
        Object when is_map(Object) -> {ok, Object};
        _ -> {error, not_an_object()}
    catch
        error:_ -> {error, not_an_object()}
    end.

-spec not_an_object() -> rabbit_hot_backup_protocol:error().
not_an_object() ->
    rabbit_hot_backup_protocol:error(usage, "the request body is not a JSON object").

-spec fields(#{binary() => term()}, #{atom() => type()}) -> #{atom() => term()}.
%% The fields that it has. An invalid one ends the request.
fields(Body, Types) ->
    maps:from_list([field(Key, Value, Types) || {Key, Value} <- maps:to_list(Body)]).

-spec field(binary(), Value, #{atom() => type()}) -> {atom(), Value}.
field(Key, Value, Types) ->
    case [Name || Name <- maps:keys(Types), atom_to_binary(Name) =:= Key] of
        [Name] -> {Name, checked(Key, Value, maps:get(Name, Types))};
        [] -> rabbit_hot_backup_mgmt_reply:reject("unknown field \"~ts\"", [Key])
    end.

-spec checked(Key :: binary(), Value, type()) -> Value.
checked(Key, Value, Type) ->
    case is_of(Type, Value) of
        true -> Value;
        false -> rabbit_hot_backup_mgmt_reply:reject("\"~ts\" must be ~ts", [Key, describe(Type)])
    end.

-spec is_of(type(), term()) -> boolean().
%% A text becomes an argument of a program, and such a one ends at a zero byte.
is_of(text, Value) ->
    is_binary(Value) andalso byte_size(Value) =< ?LONGEST_TEXT andalso binary:match(Value, <<0>>) =:= nomatch;
is_of(texts, Value) ->
    is_list(Value) andalso length(Value) =< ?MOST_TEXTS andalso lists:all(fun(Text) -> is_of(text, Text) end, Value);
is_of(size, Value) -> is_of(positive, Value) orelse is_of(text, Value);
is_of(flag_or_text, Value) -> is_boolean(Value) orelse is_of(text, Value);
is_of(flag_or_texts, Value) -> is_boolean(Value) orelse is_of(texts, Value);
is_of({up_to, Most}, Value) -> is_of(positive, Value) andalso Value =< Most;
is_of(boolean, Value) -> is_boolean(Value);
is_of(positive, Value) -> is_integer(Value) andalso Value > 0.

-spec describe(type()) -> string().
describe(text) -> "a string without NUL characters, of at most " ++ integer_to_list(?LONGEST_TEXT) ++ " bytes";
describe(texts) -> "an array of at most " ++ integer_to_list(?MOST_TEXTS) ++ " items, each " ++ describe(text);
describe({up_to, Most}) -> "an integer from 1 to " ++ integer_to_list(Most);
describe(size) -> "a positive number of bytes, or a size such as \"50MB\"";
describe(flag_or_text) -> "true, false or " ++ describe(text);
describe(flag_or_texts) -> "true, false or " ++ describe(texts);
describe(boolean) -> "true or false";
describe(positive) -> "a positive integer".
