%% Settings API: reports and changes settings at runtime. Results follow docs/openapi.json.
-module(rabbit_hot_backup_configuration).

-export([look/0, check/2, test/2, change/1]).

-type json() :: #{atom() => term()}.

-type runs() :: #{Setting :: atom() => [rabbit_hot_backup_cron:seconds()]}.

-spec look() -> json().
look() ->
    look(rabbit_hot_backup_parameter:read()).

-spec look(rabbit_hot_backup_parameter:parameter()) -> json().
look(Parameter) ->
    Runs = next_runs(Parameter),
    #{settings => [(period(Setting, Value))#{
                     name => Name, source => Source, settable => Settable,
                     value => written(Setting, Source, Value),
                     default => rabbit_hot_backup_setting:write(Setting, Without)}
                   || {#{name := Name, settable := Settable} = Setting, Source, Value, Without}
                          <- rabbit_hot_backup_settings:all(Parameter)],
      next_runs => times(Runs, utc),
      next_runs_local => times(Runs, time_zone(Parameter)),
      problems => problems()}.

-spec period(rabbit_hot_backup_setting:setting(), Value :: term()) -> json().
%% `6m` is minutes here, and months in other tools.
period(#{type := age}, Milliseconds) when is_integer(Milliseconds), Milliseconds > 0 ->
    #{period => rabbit_hot_backup_quantity:spell_out(Milliseconds)};
period(_, _) ->
    #{}.

-spec written(rabbit_hot_backup_setting:setting(), rabbit_hot_backup_settings:source(), term()) ->
          term().
%% The parameter explicitly turns the setting off, overriding the configuration.
written(_, parameter, none) -> <<"none">>;
written(Setting, _, Value) -> rabbit_hot_backup_setting:write(Setting, Value).

-spec next_runs(rabbit_hot_backup_parameter:parameter()) -> runs().
next_runs(Parameter) ->
    #{schedule => rabbit_hot_backup_settings:next_runs(backup, Parameter),
      'drill.schedule' => rabbit_hot_backup_settings:next_runs(drill, Parameter)}.

-spec time_zone(rabbit_hot_backup_parameter:parameter()) -> rabbit_hot_backup_cron:zone().
time_zone(Parameter) ->
    Settings = rabbit_hot_backup_settings:all(Parameter),
    [Zone] = [Value || {#{name := <<"time_zone">>}, _, Value, _} <- Settings],
    Zone.

-spec times(runs(), rabbit_hot_backup_cron:zone()) -> json().
%% In RFC 3339, with the UTC offset that the zone has at each time.
times(Runs, Zone) ->
    Offset = rabbit_hot_backup_cron:offset(Zone),
    maps:map(fun(_, Times) -> [time(Time, Offset(Time)) || Time <- Times] end, Runs).

-spec time(rabbit_hot_backup_cron:seconds(), SecondsAheadOfUtc :: integer()) -> binary().
time(Seconds, Ahead) ->
    Offset = case Ahead of
                 0 -> "Z";
                 _ -> Ahead
             end,
    list_to_binary(calendar:system_time_to_rfc3339(Seconds, [{unit, second}, {offset, Offset}])).

-spec problems() -> [json()].
%% Describes the setting values that are rejected.
problems() ->
    sentences(rabbit_hot_backup_settings:problems()).

-spec sentences([rabbit_hot_backup_parameter:problem()]) -> [json()].
sentences(Problems) ->
    [#{name => Name, reason => <<(string:trim(Reason, trailing, "."))/binary, ".">>}
     || {Name, Reason} <- Problems].

-spec check(rabbit_hot_backup_parameter:changes(), TestsStorage :: boolean()) -> json().
%% Validates and previews changes without applying them. An invalid schedule has no runs.
check(Changes, TestsStorage) ->
    check(Changes, rabbit_hot_backup_local_settings:current(), TestsStorage).

-spec test(rabbit_hot_backup_parameter:changes(), rabbit_hot_backup_local_changes:changes()) ->
          json() | {error, rabbit_hot_backup_protocol:error()}.
%% For `setup`: tests the storage, as if the local settings were changed too.
test(Changes, Local) ->
    rabbit_hot_backup_local_changes:with_trial(Local,
                                               fun(Stored) -> check(Changes, Stored, true) end).

-spec check(rabbit_hot_backup_parameter:changes(), rabbit_hot_backup_local_settings:stored(),
            TestsStorage :: boolean()) -> json().
check(Changes, Stored, TestsStorage) ->
    {Changed, Problems} = rabbit_hot_backup_parameter:changed(
                            Changes, rabbit_hot_backup_parameter:read()),
    Refused = [Name || {Name, _} <- Problems],
    Runs = maps:map(fun(Name, Times) ->
                            case lists:member(atom_to_binary(Name), Refused) of
                                true -> [];
                                false -> Times
                            end
                    end, next_runs(Changed)),
    Settings = rabbit_hot_backup_settings:all(Changed),
    Values = [{Setting, Value} || {#{name := Name} = Setting, _, Value, _} <- Settings,
                                  not lists:member(Name, Refused)],
    {Tested, Unusable} = rabbit_hot_backup_storage_test:check(
                           [rabbit_hot_backup_parameter:setting_name(Name)
                            || Name <- maps:keys(Changes)],
                           Values, rabbit_hot_backup_store:all_variables(Changed, Stored),
                           TestsStorage),
    #{next_runs => times(Runs, utc), next_runs_local => times(Runs, time_zone(Changed)),
      periods => maps:from_list([{Name, rabbit_hot_backup_quantity:spell_out(Value)}
                                 || {#{name := Name, type := Type}, Value} <- Values,
                                    lists:member(Type, [age, pause, hook_timeout]),
                                    is_integer(Value), Value > 0]),
      tested => Tested, problems => sentences(Problems ++ Unusable)}.

-spec change(rabbit_hot_backup_parameter:changes()) ->
          {ok, json()} | {error, rabbit_hot_backup_protocol:error()}.
%% Applies all changes or none, cluster-wide.
change(Changes) ->
    case check_privacy(Changes) of
        ok -> store(Changes);
        {error, Error} -> {error, Error}
    end.

-spec check_privacy(rabbit_hot_backup_parameter:changes()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
%% Invalid changes are rejected when they are stored.
check_privacy(Changes) ->
    Old = rabbit_hot_backup_parameter:read(),
    case rabbit_hot_backup_parameter:changed(Changes, Old) of
        {Changed, []} -> rabbit_hot_backup_storage_test:check_privacy(Old, Changed);
        {_, _} -> ok
    end.

-spec store(rabbit_hot_backup_parameter:changes()) ->
          {ok, json()} | {error, rabbit_hot_backup_protocol:error()}.
store(Changes) ->
    case rabbit_hot_backup_settings_sync:change(Changes) of
        {ok, Changed} -> {ok, look(Changed)};
        {error, Error} -> {error, Error}
    end.
