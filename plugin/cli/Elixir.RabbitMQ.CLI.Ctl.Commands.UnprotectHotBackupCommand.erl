%% `rabbitmqctl unprotect_hot_backup`: removes the protection of a backup, on all nodes.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.UnprotectHotBackupCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

-spec usage() -> binary().
usage() ->
    <<"unprotect_hot_backup <backup>">>.

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"<backup>">>, <<"the backup's ID, or latest">>}].

-spec description() -> binary().
description() ->
    <<"Removes the protection of a backup, on all nodes">>.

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
banner([Backup], _) ->
    <<"Unprotecting backup ", Backup/binary, " ...">>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run([Backup], Options) ->
    rabbit_hot_backup_cli:change_backup(Options, unprotect, [Backup]).

-spec output(term(), rabbit_hot_backup_cli:options()) -> term().
output(Result, Options) ->
    'Elixir.RabbitMQ.CLI.DefaultOutput':output(Result, Options).
