%% `rabbitmqctl protect_hot_backup`: protects a backup from deletion and retention, on all nodes.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.ProtectHotBackupCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

-spec usage() -> binary().
usage() ->
    <<"protect_hot_backup <backup> [--reason <text>]">>.

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"<backup>">>, <<"the backup's ID, or latest">>},
     {<<"--reason <text>">>, <<"the reason to record with the protection">>}].

-spec description() -> binary().
description() ->
    <<"Protects a backup from deletion and retention, on all nodes">>.

-spec help_section() -> {plugin, atom()}.
help_section() ->
    {plugin, rabbitmq_hot_backup}.

-spec switches() -> [{atom(), atom()}].
switches() ->
    [{reason, string}].

-spec merge_defaults([binary()], map()) -> {[binary()], map()}.
merge_defaults(Arguments, Options) ->
    {Arguments, Options}.

-spec validate([binary()], map()) -> ok | {validation_failure, term()}.
validate([_], _) -> ok;
validate([], _) -> {validation_failure, not_enough_args};
validate(_, _) -> {validation_failure, too_many_args}.

-spec banner([binary()], map()) -> binary().
banner([Backup], _) ->
    <<"Protecting backup ", Backup/binary, " ...">>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run([Backup], Options) ->
    rabbit_hot_backup_cli:change_backup(Options, protect,
                                        [Backup, maps:get(reason, Options, <<>>)]).

-spec output(term(), rabbit_hot_backup_cli:options()) -> term().
output(Result, Options) ->
    'Elixir.RabbitMQ.CLI.DefaultOutput':output(Result, Options).
