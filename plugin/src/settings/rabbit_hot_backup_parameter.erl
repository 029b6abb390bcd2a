%% The parameter: the runtime settings as an administrator wrote them. They apply to all nodes of
%% the cluster, and override each node's configuration. Invalid entries are ignored.
%%
%% RabbitMQ's global parameter `hot_backup` has no effect. Earlier releases kept the settings there,
%% so upgraded brokers, backups and exported definitions may have it.
-module(rabbit_hot_backup_parameter).

-export([read/0, global/0, delete_global/0]).
-export([setting_name/1, value/2, changed/2, problems/1, describe/1]).

-export_type([parameter/0, changes/0, problem/0]).

-type parameter() :: #{Name :: binary() => Written :: term()}.

-type changes() :: #{Name :: binary() => Written :: term()}.
%% `null` resets a setting to its configured value.

-type problem() :: {Name :: binary() | null, Reason :: binary()}.
%% The reason has no full stop.

-define(GLOBAL, hot_backup).

-spec read() -> parameter().
%% The value that applies.
read() ->
    case rabbit_hot_backup_runtime_settings:current() of
        {_, Parameter} -> Parameter;
        none -> #{}
    end.

-spec from_value(term()) -> parameter().
%% RabbitMQ keeps an object as a list of its members. Other values have no settings.
from_value(Object) when is_map(Object) ->
    from_value(maps:to_list(Object));
from_value(List) when is_list(List) ->
    maps:from_list([Member || {<<_/binary>>, _} = Member <- List]);
from_value(_) ->
    #{}.

-spec global() -> {ok, parameter()} | none.
global() ->
    case rabbit_hot_backup_compat:global_parameter(?GLOBAL) of
        {ok, Value} -> {ok, from_value(Value)};
        none -> none
    end.

-spec delete_global() -> ok | error.
delete_global() ->
    rabbit_hot_backup_compat:set_global_parameter(?GLOBAL, [], <<"rabbitmq_hot_backup">>).

%% ------------------------------------------------------------------

-spec value(rabbit_hot_backup_setting:setting(), parameter()) -> {ok, term()} | none.
%% The parameter's value for a setting, if it is present and valid.
value(#{name := Name} = Setting, Parameter) when is_map_key(Name, Parameter) ->
    case entry(Setting, maps:get(Name, Parameter)) of
        {ok, Value} -> {ok, Value};
        {error, _} -> none
    end;
value(_, _) ->
    none.

-spec entry(rabbit_hot_backup_setting:setting(), Written :: term()) ->
          {ok, term()} | {error, Reason :: binary()}.
entry(#{settable := true} = Setting, Written) ->
    rabbit_hot_backup_setting:read(Setting, Written);
entry(#{name := Name}, _) ->
    {error, <<Name/binary, " can only be set in the configuration file of each node, because it "
              "affects which programs run there or how credentials and data are used">>}.

-spec setting_name(Typed :: binary()) -> binary().
%% A name may be typed as in rabbitmq.conf.
setting_name(<<"hot_backup.", Name/binary>>) -> Name;
setting_name(Name) -> Name.

-spec changed(changes(), parameter()) -> {parameter(), [problem()]}.
%% Returns the parameter with the valid changes applied, and the errors of the invalid ones.
changed(Changes, Parameter) ->
    Named =
        maps:from_list([{setting_name(Name), Written} || {Name, Written} <- maps:to_list(Changes)]),
    applied(Named, maps:without(maps:keys(Changes) -- maps:keys(Named), Parameter)).

-spec applied(changes(), parameter()) -> {parameter(), [problem()]}.
applied(Changes, Parameter) ->
    maps:fold(fun(Name, null, {Known, Problems}) when is_map_key(Name, Known) ->
                      {maps:remove(Name, Known), Problems};
                 (Name, Written, {Known, Problems}) ->
                      case change(Name, Written) of
                          {ok, null} -> {maps:remove(Name, Known), Problems};
                          {ok, New} -> {Known#{Name => New}, Problems};
                          {error, Reason} ->
                              {maps:remove(Name, Known), Problems ++ [{Name, Reason}]}
                      end
              end, {Parameter, []}, Changes).

-spec change(Name :: binary(), Written :: term()) -> {ok, term()} | {error, Reason :: binary()}.
change(Name, Written) ->
    case {rabbit_hot_backup_setting:find(Name), Written} of
        {none, _} ->
            {error, unicode:characters_to_binary(
                      io_lib:format("unknown setting ~ts", [Name], [{chars_limit, 200}]))};
        {{ok, #{settable := true}}, null} ->
            {ok, null};
        {{ok, Setting}, _} ->
            case entry(Setting, Written) of
                %% Not `null`, which would be as configured.
                {ok, none} -> {ok, <<"none">>};
                {ok, Pattern} when Name =:= <<"message_log.queues">> ->
                    if_supported(message_log, Name, Pattern);
                {ok, true} when Name =:= <<"undo_log">> ->
                    if_supported(undo_log, Name, rabbit_hot_backup_setting:write(Setting, true));
                {ok, Value} -> {ok, rabbit_hot_backup_setting:write(Setting, Value)};
                {error, Reason} -> {error, Reason}
            end
    end.

-spec if_supported(message_log | undo_log, Name :: binary(), Value) ->
          {ok, Value} | {error, Reason :: binary()}.
if_supported(Log, Name, Value) ->
    case rabbit_hot_backup_log_compat:unsupported(Log) of
        none -> {ok, Value};
        Reason -> {error, <<Name/binary, ": ", Reason/binary>>}
    end.

-spec problems(parameter()) -> [problem()].
%% The errors of the parameter's rejected entries.
problems(Parameter) ->
    {_, Problems} = applied(Parameter, #{}),
    Problems.

-spec describe(changes()) -> binary().
%% Formats changes for the log: `max_pause = 100ms, schedule cleared`.
describe(Changes) ->
    Parts = [case Written of
                 null ->
                     [Name, " cleared"];
                 _ when is_binary(Written) ->
                     [Name, " = ", rabbit_hot_backup_setting:shown(Name, Written)];
                 _ when is_integer(Written) ->
                     [Name, " = ", integer_to_list(Written)];
                 _ when is_boolean(Written) ->
                     [Name, " = ", atom_to_list(Written)];
                 _ ->
                     [Name, " = (invalid value)"]
             end || {Name, Written} <- lists:sort(maps:to_list(Changes))],
    unicode:characters_to_binary(io_lib:format("~ts", [lists:join(", ", Parts)],
                                               [{chars_limit, 1000}])).
