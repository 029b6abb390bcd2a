%% What people are told of the settings, and how they change them while the node runs. The answers
%% are those of the HTTP API: docs/openapi.json.
-module(rabbit_hot_backup_configuration).

-export([look/0, sources/0, problems/0, check/1, change/2]).

-type json() :: #{atom() => term()}.

-spec look() -> json().
look() ->
    look(rabbit_hot_backup_parameter:read()).

-spec look(rabbit_hot_backup_parameter:parameter()) -> json().
look(Parameter) ->
    #{settings => [(period(Setting, Value))#{
                     name => Name, source => Source, settable => Settable,
                     value => written(Setting, Source, Value),
                     default => rabbit_hot_backup_setting:write(Setting, Without)}
                   || {#{name := Name, settable := Settable} = Setting, Source, Value, Without}
                          <- rabbit_hot_backup_settings:all(Parameter)],
      next_runs => next_runs(Parameter),
      problems => problems()}.

-spec period(rabbit_hot_backup_setting:setting(), Value :: term()) -> json().
%% `6m` is minutes here, and months in other tools.
period(#{type := age}, Milliseconds) when is_integer(Milliseconds), Milliseconds > 0 ->
    #{period => rabbit_hot_backup_setting:spell_out(Milliseconds)};
period(_, _) ->
    #{}.

-spec written(rabbit_hot_backup_setting:setting(), rabbit_hot_backup_settings:source(), term()) ->
          term().
%% Somebody has said that there is none, whatever the configuration has.
written(_, parameter, none) -> <<"none">>;
written(Setting, _, Value) -> rabbit_hot_backup_setting:write(Setting, Value).

-spec next_runs(rabbit_hot_backup_parameter:parameter()) -> json().
next_runs(Parameter) ->
    Runs = fun(Job) ->
                   [time(Run) || Run <- rabbit_hot_backup_settings:next_runs(Job, Parameter)]
           end,
    #{schedule => Runs(backup), 'drill.schedule' => Runs(drill)}.

-spec time(rabbit_hot_backup_cron:seconds()) -> binary().
time(Seconds) ->
    list_to_binary(calendar:system_time_to_rfc3339(Seconds, [{unit, second}, {offset, "Z"}])).

-spec sources() -> #{Name :: binary() => rabbit_hot_backup_settings:source()}.
%% Where the value of each setting comes from.
sources() ->
    maps:from_list([{Name, Source} || {#{name := Name}, Source, _, _}
                                          <- rabbit_hot_backup_settings:all(
                                               rabbit_hot_backup_parameter:read())]).

-spec problems() -> [json()].
%% Values that are not taken.
problems() ->
    sentences(rabbit_hot_backup_settings:problems()).

-spec sentences([rabbit_hot_backup_parameter:problem()]) -> [json()].
sentences(Problems) ->
    [#{name => Name, reason => <<Reason/binary, ".">>} || {Name, Reason} <- Problems].

-spec check(rabbit_hot_backup_parameter:changes()) -> json().
%% What would come of changes. A schedule that makes no sense has no runs.
check(Changes) ->
    {Changed, Problems} = rabbit_hot_backup_parameter:changed(
                            Changes, rabbit_hot_backup_parameter:read()),
    Refused = [Name || {Name, _} <- Problems],
    Runs = maps:map(fun(Name, Times) ->
                            case lists:member(atom_to_binary(Name), Refused) of
                                true -> [];
                                false -> Times
                            end
                    end, next_runs(Changed)),
    #{next_runs => Runs, problems => sentences(Problems)}.

-spec change(rabbit_hot_backup_parameter:changes(), User :: binary()) ->
          {ok, json()} | {error, rabbit_hot_backup_protocol:error()}.
%% All of them, or none. They hold on every node from now on. Who changes something at the same
%% moment on this node does not undo it.
change(Changes, User) ->
    global:trans({?MODULE, self()}, fun() -> write(Changes, User) end, [node()]).

-spec write(rabbit_hot_backup_parameter:changes(), User :: binary()) ->
          {ok, json()} | {error, rabbit_hot_backup_protocol:error()}.
write(Changes, User) ->
    case rabbit_hot_backup_parameter:changed(Changes, rabbit_hot_backup_parameter:read()) of
        {_, [{_, Reason} | _]} ->
            {error, rabbit_hot_backup_protocol:error(usage, "~ts", [Reason])};
        {Changed, []} ->
            case rabbit_hot_backup_settings_guard:write(Changed, User) of
                ok -> {ok, look(Changed)};
                error -> {error, not_written()}
            end
    end.

-spec not_written() -> rabbit_hot_backup_protocol:error().
not_written() ->
    rabbit_hot_backup_protocol:error(
      failed, "nothing is changed: the cluster's metadata cannot be written", [],
      "See whether the majority of its nodes run, and try again.").
