%% `rabbitmqctl verify_hot_backup`: verifies a backup in the node's repository.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.VerifyHotBackupCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

-spec usage() -> binary().
usage() ->
    <<"verify_hot_backup [<backup>] [--boot | --all-nodes] [--no-wait]">>.

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"<backup>">>, <<"the backup's ID; default: the latest">>},
     {<<"--boot">>, <<"run a test restore: boot a sandbox broker from the backup and compare "
                      "its contents">>},
     {<<"--all-nodes">>, <<"also have the other nodes verify their parts of a cluster backup">>},
     {<<"--no-wait">>, <<"return as soon as the verification has started">>}].

-spec description() -> binary().
description() ->
    <<"Verifies the checksums of a backup, or runs a test restore">>.

-spec help_section() -> {plugin, atom()}.
help_section() ->
    {plugin, rabbitmq_hot_backup}.

-spec switches() -> [{atom(), atom()}].
switches() ->
    [{wait, boolean}, {boot, boolean}, {all_nodes, boolean}].

-spec merge_defaults([binary()], map()) -> {[binary()], map()}.
merge_defaults([], Options) ->
    merge_defaults([<<"latest">>], Options);
merge_defaults(Arguments, Options) ->
    {Arguments, maps:merge(#{wait => true, boot => false}, Options)}.

-spec validate([binary()], map()) -> ok | {validation_failure, term()}.
validate(_, #{boot := true, all_nodes := true}) ->
    {validation_failure, {bad_argument, <<"--boot cannot be combined with --all-nodes">>}};
validate([_], _) -> ok;
validate(_, _) -> {validation_failure, too_many_args}.

-spec banner([binary()], map()) -> binary().
banner([Backup], #{node := Node}) ->
    <<"Verifying backup ", Backup/binary, " of node ", (atom_to_binary(Node))/binary, " ...">>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run([Backup], Options) ->
    Function = case Options of
                   #{boot := true} -> start_drill;
                   #{all_nodes := true} -> start_cluster_verification;
                   #{} -> start_verification
               end,
    rabbit_hot_backup_cli:start(Options, Function, [Backup, rabbit_hot_backup_cli:actor()]).

-spec output(term(), rabbit_hot_backup_cli:options()) -> term().
output({ok, Job}, Options) ->
    case rabbit_hot_backup_cli:is_json(Options) of
        true -> {ok, rabbit_hot_backup_cli:json(Job)};
        false -> {ok, sentence(Job)}
    end;
output(Other, Options) ->
    'Elixir.RabbitMQ.CLI.DefaultOutput':output(Other, Options).

-spec sentence(map()) -> binary().
sentence(#{state := done, kind := verify, backup := Backup}) ->
    <<"Backup ", Backup/binary, " is intact">>;
sentence(#{state := done, kind := drill, backup := Backup}) ->
    <<"Backup ", Backup/binary, " passed the test restore">>;
sentence(#{id := Id}) ->
    <<"Job ", (integer_to_binary(Id))/binary, " was started; see `rabbitmqctl hot_backup_status`">>.
