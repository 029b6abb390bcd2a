%% `rabbitmqctl set_hot_backup`: changes a setting on all nodes of the cluster.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.SetHotBackupCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

-spec usage() -> binary().
usage() ->
    <<"set_hot_backup <setting> <value>">>.

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"<setting>">>,
      <<"its name, with or without `hot_backup.`: schedule, retention.keep_daily, ...">>},
     {<<"<value>">>, <<"as in rabbitmq.conf: \"30 2 * * *\", 7, 90min, 50MiB, true, none">>}].

-spec description() -> binary().
description() ->
    <<"Changes a backup setting on all nodes of the cluster, without a restart">>.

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
validate([_, _], _) -> ok;
validate([_, _ | _], _) -> {validation_failure, too_many_args};
validate(_, _) -> {validation_failure, not_enough_args}.

-spec banner([binary()], map()) -> binary().
banner([Name, Value], _) ->
    <<"Setting hot_backup.", (rabbit_hot_backup_parameter:setting_name(Name))/binary,
      " to \"", (rabbit_hot_backup_setting:shown(Name, Value))/binary, "\" on all nodes ...">>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run([Name, Value], Options) ->
    Setting = rabbit_hot_backup_parameter:setting_name(Name),
    rabbit_hot_backup_cli:change_setting(Options, Setting, Value).

-spec output(term(), rabbit_hot_backup_cli:options()) -> term().
output(Result, Options) ->
    rabbit_hot_backup_cli:setting_output(Result, Options).
