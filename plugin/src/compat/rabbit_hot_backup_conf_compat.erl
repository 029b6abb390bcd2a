%% Resolves the paths in rabbitmq.conf that contain $(NAME). Only the node knows its environment.
-module(rabbit_hot_backup_conf_compat).

-export([setting_files/1]).

-type conf_file() :: #{role := binary(), path := binary(), atom() => term()}.

-type settings() :: #{Name :: string() => Value :: string()}.

%% Ends a circular reference.
-define(MOST_REFERENCES, 16).

-spec setting_files([conf_file()]) ->
          [rabbit_hot_backup_compat:place()].
%% Only existing paths are returned, because another value may be a password. The program reports a
%% setting that stays unresolved, for example because a file has become invalid since the boot.
setting_files(Configuration) ->
    try
        Settings = settings([File || #{role := Role, content := _} = File <- Configuration,
                                     is_conf(Role)]),
        [#{role => unicode:characters_to_binary(Name), path => rabbit_hot_backup_compat:path(Path)}
         || {Name, Value} <- maps:to_list(Settings),
            "/" ++ _ = Path <- [expand(Value, Settings, ?MOST_REFERENCES)],
            Path =/= Value, filelib:is_file(Path)]
    catch
        error:_ -> []
    end.

-spec is_conf(Role :: binary()) -> boolean().
is_conf(<<"conf.d/", _/binary>>) -> true;
is_conf(Role) -> Role =:= <<"rabbitmq.conf">>.

-spec settings([conf_file()]) -> settings().
%% Uses RabbitMQ's own parser, which follows `include`.
settings(Files) ->
    case lists:any(fun may_have_variable/1, Files) of
        true ->
            maps:from_list([{lists:append(lists:join(".", Key)), Value}
                            || #{path := Path} <- Files,
                               {[_ | _] = Key, Value}
                                   <- cuttlefish_conf:file(unicode:characters_to_list(Path)),
                               io_lib:char_list(Value)]);
        false ->
            #{}
    end.

-spec may_have_variable(conf_file()) -> boolean().
may_have_variable(#{content := Content}) ->
    re:run(Content, "^[^#\\n]*\\$\\(|^\\h*include", [multiline]) =/= nomatch.

-spec expand(string(), settings(), non_neg_integer()) -> string().
%% Another setting has precedence over an environment variable.
expand(Value, _, 0) ->
    Value;
expand(Value, Settings, Left) ->
    case re:run(Value, "^(.*?)(\\$\\((.+?)\\))(.*)$", [unicode, {capture, all_but_first, list}]) of
        {match, [Before, Reference, Name, After]} ->
            Replacement = maps:get(Name, Settings, os:getenv(Name, Reference)),
            expand(Before ++ Replacement ++ After, Settings, Left - 1);
        nomatch ->
            Value
    end.
