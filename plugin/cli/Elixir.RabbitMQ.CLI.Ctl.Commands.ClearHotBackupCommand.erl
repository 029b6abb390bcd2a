%% `rabbitmqctl clear_hot_backup`: resets a setting to the value in each node's configuration.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.ClearHotBackupCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

-spec usage() -> binary().
usage() ->
    <<"clear_hot_backup <setting>">>.

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"<setting>">>, <<"a setting that was changed with `rabbitmqctl set_hot_backup`">>}].

-spec description() -> binary().
description() ->
    <<"Resets a backup setting to the value in each node's config file, without a restart">>.

-spec help_section() -> {plugin, atom()}.
help_section() ->
    {plugin, rabbitmq_hot_backup}.

-spec switches() -> [{atom(), atom()}].
switches() ->
    [].

-spec merge_defaults([binary()], map()) -> {[binary()], map()}.
merge_defaults(Arguments, Options) ->
    {Arguments, Options}.

-spec validate([binary()], map()) -> ok | {validation_failure, term()}.
validate([_], _) -> ok;
validate([], _) -> {validation_failure, not_enough_args};
validate(_, _) -> {validation_failure, too_many_args}.

-spec banner([binary()], map()) -> binary().
banner([Name], _) ->
    <<"Clearing hot_backup.", (rabbit_hot_backup_parameter:setting_name(Name))/binary,
      " on all nodes ...">>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run([Name], Options) ->
    Setting = rabbit_hot_backup_parameter:setting_name(Name),
    rabbit_hot_backup_cli:change_setting(Options, Setting, null).

-spec output(term(), rabbit_hot_backup_cli:options()) -> term().
output(Result, Options) ->
    rabbit_hot_backup_cli:setting_output(Result, Options).
