%% `rabbitmqctl hot_backup`: makes a backup of the node.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.HotBackupCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

-spec usage() -> binary().
usage() ->
    <<"hot_backup [--no-wait] [--repository <directory>] [--new-repository] [--this-node] "
      "[--allow-missing <nodes>] [--full] [--transient] [--tag <tags>]">>.

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"--no-wait">>, <<"return as soon as the backup has started">>},
     {<<"--repository <directory>">>, <<"the repository to write to; default: hot_backup.repository">>},
     {<<"--new-repository">>, <<"initialize a new repository to replace a lost one">>},
     {<<"--this-node">>, <<"back up only the target node, not its whole cluster">>},
     {<<"--allow-missing <nodes>">>, <<"comma-separated nodes that are down and may be skipped; "
                                       "data that only they hold is not backed up">>},
     {<<"--full">>, <<"read and store all data again instead of reusing earlier backups">>},
     {<<"--transient">>, <<"include transient messages; default: hot_backup.transient_messages">>},
     {<<"--tag <tags>">>, <<"comma-separated tags for the backup">>}].

-spec description() -> binary().
description() ->
    <<"Creates an online, point-in-time backup of the node or its cluster, including messages">>.

-spec help_section() -> {plugin, atom()}.
help_section() ->
    {plugin, rabbitmq_hot_backup}.

-spec switches() -> [{atom(), atom()}].
switches() ->
    [{wait, boolean}, {repository, string}, {new_repository, boolean}, {this_node, boolean},
     {allow_missing, string}, {full, boolean}, {transient, boolean}, {tag, string}].

-spec merge_defaults([binary()], map()) -> {[binary()], map()}.
merge_defaults(Arguments, Options) ->
    {Arguments, maps:merge(#{wait => true}, Options)}.

-spec validate([binary()], map()) -> ok | {validation_failure, term()}.
validate([], #{repository := <<"/", _/binary>>}) -> ok;
validate([], #{repository := <<"s3://", _/binary>>}) -> ok;
validate([], #{repository := <<"azure://", _/binary>>}) -> ok;
validate([], #{repository := <<"gs://", _/binary>>}) -> ok;
validate([], #{repository := _}) ->
    {validation_failure, {bad_argument, <<"the repository must be an absolute path, "
                                          "s3://BUCKET/PREFIX, azure://CONTAINER/PREFIX or "
                                          "gs://BUCKET/PREFIX">>}};
validate([], _) -> ok;
validate(_, _) -> {validation_failure, too_many_args}.

-spec banner([binary()], map()) -> binary().
banner(_, #{node := Node}) ->
    <<"Backing up ", (atom_to_binary(Node))/binary, " ...">>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run(_, Options) ->
    Missing = [{allow_missing, binary:split(Nodes, <<",">>, [global])}
               || #{allow_missing := Nodes} <- [Options]],
    Tags = [{tags, binary:split(Names, <<",">>, [global])} || #{tag := Names} <- [Options]],
    Transient = [{transient, true} || #{transient := true} <- [Options]],
    Wanted = maps:merge(maps:with([repository, new_repository, this_node, full], Options),
                        maps:from_list([{actor, rabbit_hot_backup_cli:actor()}
                                        | Missing ++ Tags ++ Transient])),
    rabbit_hot_backup_cli:start(Options, start_backup, [Wanted]).

-spec output(term(), rabbit_hot_backup_cli:options()) -> term().
output({ok, Job}, Options) ->
    case rabbit_hot_backup_cli:is_json(Options) of
        true -> {ok, rabbit_hot_backup_cli:json(Job)};
        false -> {ok, sentence(Job)}
    end;
output(Other, Options) ->
    'Elixir.RabbitMQ.CLI.DefaultOutput':output(Other, Options).

-spec sentence(map()) -> binary().
sentence(#{state := done, backup := Backup, repository := Repository, notices := Notices}) ->
    iolist_to_binary(["Backup ", Backup, " completed, stored in ", Repository
                      | [["\n", string:titlecase(Level), ": ", rabbit_hot_backup_notices:text(Notice)]
                         || #{level := Level} = Notice <- Notices]]);
sentence(#{id := Id}) ->
    <<"Job ", (integer_to_binary(Id))/binary, " was started; see `rabbitmqctl hot_backup_status`">>.
