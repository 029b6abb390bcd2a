%% `rabbitmqctl delete_hot_backup`: deletes a backup from the node's repository.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.DeleteHotBackupCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

-spec usage() -> binary().
usage() ->
    <<"delete_hot_backup <backup> [--all-nodes]">>.

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"<backup>">>, <<"the backup's ID, or latest">>},
     {<<"--all-nodes">>, <<"delete a cluster backup from the repositories of all its nodes">>}].

-spec description() -> binary().
description() ->
    <<"Deletes a backup from the node's repository">>.

-spec help_section() -> {plugin, atom()}.
help_section() ->
    {plugin, rabbitmq_hot_backup}.

-spec switches() -> [{atom(), atom()}].
switches() ->
    [{all_nodes, boolean}].

-spec merge_defaults([binary()], map()) -> {[binary()], map()}.
merge_defaults(Arguments, Options) ->
    {Arguments, Options}.

-spec validate([binary()], map()) -> ok | {validation_failure, term()}.
validate([_], _) -> ok;
validate([], _) -> {validation_failure, not_enough_args};
validate(_, _) -> {validation_failure, too_many_args}.

-spec banner([binary()], map()) -> binary().
banner([Backup], _) ->
    <<"Deleting backup ", Backup/binary, " ...">>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run([Backup], #{all_nodes := true} = Options) ->
    rabbit_hot_backup_cli:change_backup(Options, delete_on_all_nodes, [Backup]);
run([Backup], Options) ->
    rabbit_hot_backup_cli:change_backup(Options, delete, [Backup]).

-spec output(term(), rabbit_hot_backup_cli:options()) -> term().
output(Result, Options) ->
    'Elixir.RabbitMQ.CLI.DefaultOutput':output(Result, Options).
