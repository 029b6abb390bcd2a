%% `rabbitmqctl hot_backup_undo`: lists recent purges and deletions, or undoes one.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.HotBackupUndoCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

-spec usage() -> binary().
usage() ->
    Arguments = [[" [", Usage, "]"] || {Usage, _} <- usage_additional()],
    iolist_to_binary(["hot_backup_undo" | Arguments]).

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"<queue>">>,
      <<"the queue that was purged or deleted; without any name, recent events are listed">>},
     {<<"--vhost <vhost>">>,
      <<"the vhost of the queue or exchange; alone, the vhost that was deleted">>},
     {<<"--exchange <name>">>, <<"the exchange that was deleted">>},
     {<<"--event <id>">>, <<"undo this event from the list instead of the last one">>},
     {<<"--since <time>">>, <<"look for events from this time on">>},
     {<<"--as <name>">>, <<"restore into a queue with another name">>},
     {<<"--dry-run">>, <<"show what would be restored, and change nothing">>},
     {<<"--again">>, <<"repeat an undo that was already done">>},
     {<<"--no-backup">>, <<"use only the existing backups">>},
     {<<"--allow-eviction">>, <<"restore even if the queue's limits would drop live messages">>},
     {<<"--hold-links">>, <<"do not declare a vhost's shovels and federation upstreams">>}].

-spec description() -> binary().
description() ->
    <<"Undoes a purge or a deletion from the hot backups">>.

-spec help_section() -> {plugin, atom()}.
help_section() ->
    {plugin, rabbitmq_hot_backup}.

-spec switches() -> [{atom(), atom()}].
switches() ->
    [{exchange, string}, {event, string}, {since, string}, {as, string},
     {again, boolean}, {backup, boolean}, {allow_eviction, boolean}, {hold_links, boolean}].

-spec merge_defaults([binary()], map()) -> {[binary()], map()}.
%% With `dry_run`, rabbitmqctl would not run the command.
merge_defaults(Arguments, Options) ->
    Defaults = #{plan => maps:get(dry_run, Options, false), backup => true},
    {Arguments, maps:merge(Defaults, maps:remove(dry_run, Options))}.

-spec validate([binary()], map()) -> ok | {validation_failure, term()}.
validate([_, _ | _], _) -> {validation_failure, too_many_args};
validate(_, _) -> ok.

-spec banner([binary()], map()) -> binary().
banner(_, _) ->
    <<"Looking for purges and deletions ...">>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run([Queue], Options) ->
    run([], maps:merge(#{queue => Queue, vhost => <<"/">>}, Options));
run([], #{plan := IsPlan, backup := BacksUp} = Options) ->
    Keys = maps:keys(rabbit_hot_backup_restore_options:undo_types()),
    Selection = maps:with(Keys, Options#{no_backup => not BacksUp}),
    IsListing = maps:with([queue, vhost, exchange], Options) =:= #{},
    case IsPlan orelse IsListing of
        true ->
            plan(Selection, Options);
        false ->
            Actor = rabbit_hot_backup_cli:actor(),
            rabbit_hot_backup_cli:start(Options, start_undo, [Selection, Actor])
    end.

-spec plan(rabbit_hot_backup:selection(), rabbit_hot_backup_cli:options()) -> term().
plan(Selection, Options) ->
    case rabbit_hot_backup_cli:call(Options, rabbit_hot_backup, plan_undo, [Selection]) of
        {answer, {ok, Objects}} -> {ok, rabbit_hot_backup_json:report(Objects)};
        {answer, {error, Error}} -> rabbit_hot_backup_cli:failure(Error);
        Other -> Other
    end.

-spec output(term(), rabbit_hot_backup_cli:options()) -> term().
output({ok, #{findings := Findings, result := #{<<"warnings">> := Warnings} = Result} = Report},
       Options) ->
    Lines = [["WARNING: ", Warning] || Warning <- Warnings]
        ++ [Line || #{<<"line">> := Line} <- Findings ++ [Result]],
    case rabbit_hot_backup_cli:is_json(Options) of
        true -> {ok, rabbit_hot_backup_cli:json(Report)};
        false -> {ok, iolist_to_binary(lists:join("\n", Lines))}
    end;
output(Other, Options) ->
    'Elixir.RabbitMQ.CLI.DefaultOutput':output(Other, Options).
