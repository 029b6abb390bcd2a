%% Compares what the configuration files contain now with the settings in effect, for `check`.
-module(rabbit_hot_backup_file_settings).

-export([compare/3]).

-type difference() :: #{name := binary(), kind := invalid | needs_restart | unapplied | overridden,
                        written => binary(), running => binary(), is_loaded => boolean()}.
%% The values of a setting that only a file can set are omitted, because they may be secret.

-spec compare(Names :: [binary()], Values :: [binary()], AdvancedConfig :: [binary()]) ->
          #{differences := [difference()]}.
%% The program has read the names and values from rabbitmq.conf and conf.d.
compare(Names, Values, AdvancedConfig) ->
    Conf = maps:from_list(lists:zip(Names, Values)),
    Advanced = [Entry || File <- AdvancedConfig, {ok, [[_ | _] = Config]} <- [file:consult(File)],
                         {rabbitmq_hot_backup, [_ | _] = Entries} <- Config, Entry <- Entries],
    All = rabbit_hot_backup_settings:all(rabbit_hot_backup_parameter:read()),
    #{differences => [Difference#{name => Name}
                      || {#{name := Name} = Setting, _, _, _} = Running <- All,
                         Term <- written(Setting, Conf, Advanced),
                         not defers_to_setup(Setting, Term),
                         Difference <- difference(Term, Running)]}.

-spec defers_to_setup(rabbit_hot_backup_setting:setting(), Written :: term()) -> boolean().
%% A file that spells out the default does not override a stored value.
defers_to_setup(#{name := Name, default := Default} = Setting, Written) ->
    is_map_key(Name, rabbit_hot_backup_local_settings:current())
        andalso rabbit_hot_backup_setting:from_configuration(Setting, Written) =:= {ok, Default}
        andalso rabbit_hot_backup_settings:local(Setting, #{}) =:= {default, Default}.

-spec written(rabbit_hot_backup_setting:setting(), #{binary() => binary()}, list()) -> [term()].
%% An entry of advanced.config takes precedence, and replaces a whole list of retention rules.
written(#{name := Name, key := Key}, Conf, Advanced) ->
    case {Key, lists:keyfind(case Key of {List, _} -> List; _ -> Key end, 1, Advanced)} of
        {{_, Rule}, {_, Rules}} -> [Term || is_list(Rules), {Each, Term} <- Rules, Each =:= Rule];
        {_, {_, Term}} -> [Term];
        _ -> [Text || {ok, Text} <- [maps:find(<<"hot_backup.", Name/binary>>, Conf)]]
    end.

-spec difference(term(), {rabbit_hot_backup_setting:setting(), rabbit_hot_backup_settings:source(),
                          term(), term()}) ->
          [map()].
difference(Term, {#{settable := IsSettable} = Setting, Source, Value, Loaded}) ->
    Running = text(Setting, Value),
    case rabbit_hot_backup_setting:from_configuration(Setting, Term) of
        {ok, Parsed} ->
            case text(Setting, rabbit_hot_backup_setting:without_secrets(Setting, Parsed)) of
                Running ->
                    [];
                _ when not IsSettable ->
                    [#{kind => needs_restart}];
                Written ->
                    [#{kind => case Source of parameter -> overridden; _ -> unapplied end,
                       written => Written, running => Running,
                       is_loaded => Written =:= text(Setting, Loaded)}]
            end;
        {error, _} ->
            [#{kind => invalid}]
    end.

-spec text(rabbit_hot_backup_setting:setting(), term()) -> binary().
%% Equal values have the same text, however they were written.
text(#{type := Type}, 0) when Type =:= count; Type =:= age ->
    <<"none">>;
text(#{type := secret_url}, Url) when Url =/= none ->
    rabbit_hot_backup_compat:path(Url);
text(Setting, Value) ->
    case rabbit_hot_backup_setting:write(Setting, Value) of
        null -> <<"none">>;
        Number when is_integer(Number) -> integer_to_binary(Number);
        Switch when is_boolean(Switch) -> atom_to_binary(Switch);
        Text -> Text
    end.
