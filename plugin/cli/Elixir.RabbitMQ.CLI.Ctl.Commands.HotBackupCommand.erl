%% `rabbitmqctl hot_backup`: makes a backup of the node.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.HotBackupCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

-spec usage() -> binary().
usage() ->
    <<"hot_backup [--no-wait] [--repository <directory>] [--new-repository] [--this-node] "
      "[--allow-missing <nodes> | --no-allow-missing] [--full] [--transient | --no-transient] "
      "[--tag <tags>]">>.

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"--no-wait">>, <<"return as soon as the backup has started">>},
     {<<"--repository <directory>">>, <<"the repository to write to; default: hot_backup.repository">>},
     {<<"--new-repository">>, <<"initialize a new repository to replace a lost one">>},
     {<<"--this-node">>, <<"back up only the target node, not its whole cluster">>},
     {<<"--allow-missing <nodes>">>, <<"skip only these comma-separated nodes if they are down, "
                                       "and succeed; default: skip any, and exit with 70">>},
     {<<"--no-allow-missing">>, <<"create no backup of the cluster if a node is down">>},
     {<<"--full">>, <<"read and store all data again instead of reusing earlier backups">>},
     {<<"--transient">>, <<"include transient messages; default, unless "
                           "hot_backup.transient_messages is false">>},
     {<<"--no-transient">>, <<"omit transient messages">>},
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
     {allow_missing, string}, {no_allow_missing, boolean}, {full, boolean}, {transient, boolean},
     {tag, string}].

-spec merge_defaults([binary()], map()) -> {[binary()], map()}.
merge_defaults(Arguments, Options) ->
    {Arguments, maps:merge(#{wait => true}, Options)}.

-spec validate([binary()], map()) -> ok | {validation_failure, term()}.
validate([], #{allow_missing := _, no_allow_missing := true}) ->
    {validation_failure,
     {bad_argument, <<"--allow-missing and --no-allow-missing cannot be used together">>}};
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
    Given = maps:with([repository, new_repository, this_node, full, transient], Options),
    Wanted = Given#{actor => rabbit_hot_backup_cli:actor(), manual => true,
                    allow_missing => allowed_missing(Options), tags => tags(Options)},
    Created = rabbit_hot_backup_cli:start(Options, start_backup, [Wanted]),
    check_complete(await_copies(Created, Options), Options).

-spec await_copies(term(), rabbit_hot_backup_cli:options()) -> term().
%% The next command may promote a standby, or discard the machine.
await_copies({ok, #{state := done, backup := Backup}} = Created, Options) ->
    case rabbit_hot_backup_cli:call(Options, rabbit_hot_backup_schedule, await_copies, [Backup]) of
        {answer, ok} ->
            Created;
        {answer, {error, #{message := Reason} = Error}} ->
            Message = <<"backup ", Backup/binary, " was created, but its off-site copy is not "
                        "confirmed: ", Reason/binary>>,
            rabbit_hot_backup_cli:failure(Error#{message := Message});
        Other ->
            Other
    end;
await_copies(Other, _) ->
    Other.

-spec allowed_missing(rabbit_hot_backup_cli:options()) -> rabbit_hot_backup_members:allowed().
allowed_missing(#{allow_missing := Nodes}) -> binary:split(Nodes, <<",">>, [global]);
allowed_missing(#{no_allow_missing := true}) -> [];
allowed_missing(#{}) -> any.

-spec tags(rabbit_hot_backup_cli:options()) -> [binary()].
tags(#{tag := Names}) -> binary:split(Names, <<",">>, [global]);
tags(#{}) -> [].

-spec check_complete(term(), rabbit_hot_backup_cli:options()) -> term().
%% A backup without a node is a success only if the operator has named that node.
check_complete({ok, #{state := done, backup := Backup, notices := Notices}} = Result, Options)
  when not is_map_key(allow_missing, Options) ->
    case [Notice || #{kind := <<"missing_nodes">>} = Notice <- Notices] of
        [] ->
            Result;
        [#{message := Message, hint := Hint} | _] ->
            Created = <<"backup ", Backup/binary, " was created, but ", Message/binary>>,
            rabbit_hot_backup_cli:failure(#{code => failed, message => Created, hint => Hint})
    end;
check_complete(Result, _) ->
    Result.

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
