%% `rabbitmqctl restore_queue`: restores a queue from the node's repository into the node.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.RestoreQueueCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

-spec extra_options() -> [{Key :: atom(), boolean | string, Usage :: binary(), Help :: binary()}].
%% Keys of rabbit_hot_backup_restore_options that are passed on as they are given.
extra_options() ->
    [{since, string, <<"--since <time>">>,
      <<"replay the messages of the period that begins at this time">>},
     {until, string, <<"--until <time>">>, <<"the end of that period; default: now">>},
     {as_of, string, <<"--as-of <time>">>,
      <<"restore a quorum queue as it was at this time, from the message log">>},
     {entered_only, boolean, <<"--entered-only">>,
      <<"with --since: leave out the messages that were already waiting">>},
     {skip_retries, boolean, <<"--no-skip-retries">>,
      <<"with --since: restore a message that was retried each time it entered the queue">>},
     {keep_deadlines, boolean, <<"--no-keep-deadlines">>,
      <<"start each TTL again; by default messages expire at their original times">>},
     {consumed, boolean, <<"--no-consumed">>,
      <<"with --since: leave out what only Raft logs and the undo log have">>},
     {allow_eviction, boolean, <<"--allow-eviction">>,
      <<"restore even if the queue's limits would drop live messages">>},
     {allow_minority, boolean, <<"--allow-minority">>,
      <<"read a quorum queue or stream from a minority of its members">>},
     {keep_dead_lettering, boolean, <<"--keep-dead-lettering">>,
      <<"with --as: keep the dead lettering, TTL and length limits">>},
     {messages_only, boolean, <<"--messages-only">>, <<"declare nothing">>},
     {via_exchange, string, <<"--via-exchange <name>">>,
      <<"republish through this exchange; with '', through each message's original one">>},
     {to_origin, boolean, <<"--to-origin">>,
      <<"return dead letters to the queues that they died in">>},
     {exclude_queues, string, <<"--exclude-queues <pattern>">>,
      <<"skip the queues that match this one pattern">>}].

-spec usage() -> binary().
usage() ->
    iolist_to_binary(
      ["restore_queue [--vhost <vhost>] <queue> [--backup <id> | --at <time>] "
       "[--missing | --append] [--as <name>] [--source <node>] [--no-wait]"
       | [[" [", Usage, "]"] || {_, _, Usage, _} <- extra_options()]]).

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"<queue>">>, <<"the queue's name in the backup, or a shell pattern">>},
     {<<"--backup <id>">>, <<"the backup to restore from; default: the latest">>},
     {<<"--at <time>">>, <<"use the newest backup at or before this time">>},
     {<<"--missing">>, <<"also restore what an earlier restore delivered, if the queue lacks it">>},
     {<<"--append">>, <<"restore all messages, even those that the queue has or has had">>},
     {<<"--as <name>">>, <<"restore into a queue with another name, without bindings">>},
     {<<"--source <node>">>, <<"use a backup of another broker">>},
     {<<"--no-wait">>, <<"return as soon as the restore has started">>}
     | [{Usage, Help} || {_, _, Usage, Help} <- extra_options()]].

-spec description() -> binary().
description() ->
    <<"Restores a queue and its messages from a hot backup">>.

-spec help_section() -> {plugin, atom()}.
help_section() ->
    {plugin, rabbitmq_hot_backup}.

-spec switches() -> [{atom(), atom()}].
switches() ->
    [{wait, boolean}, {backup, string}, {at, string}, {missing, boolean}, {append, boolean},
     {as, string}, {source, string} | [{Key, Type} || {Key, Type, _, _} <- extra_options()]].

-spec merge_defaults([binary()], map()) -> {[binary()], map()}.
merge_defaults(Arguments, Options) ->
    {Arguments, maps:merge(#{vhost => <<"/">>, backup => <<"latest">>, wait => true,
                             missing => false, append => false}, Options)}.

-spec validate([binary()], map()) -> ok | {validation_failure, term()}.
validate([], _) -> {validation_failure, not_enough_args};
validate([_], #{missing := true, append := true}) ->
    {validation_failure, {bad_argument, <<"--missing and --append cannot be combined">>}};
validate([_], _) -> ok;
validate(_, _) -> {validation_failure, too_many_args}.

-spec banner([binary()], map()) -> binary().
banner([Queue], #{vhost := VHost}) ->
    <<"Restoring queue ", Queue/binary, " in vhost ", VHost/binary, " ...">>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run([Queue], #{vhost := VHost, backup := Backup} = Options) ->
    Extra = [Key || {Key, _, _, _} <- extra_options(), is_map_key(Key, Options)],
    Selection = (maps:with([at, as, source, missing, append | Extra], Options))#{
                  queues => [queue_argument(VHost, Queue)]},
    rabbit_hot_backup_cli:start(Options, start_restore,
                                [Backup, Selection, rabbit_hot_backup_cli:actor()]).

-spec queue_argument(VHost :: binary(), Pattern :: binary()) -> binary().
%% See sidecar/transfer/source/queue_argument.hpp. The backup may lack the queue, and then even a
%% plain `shop/orders` could match a queue of the default vhost.
queue_argument(VHost, Pattern) ->
    case VHost =:= <<"/">> andalso re:run(Pattern, "[/*?[]") =:= nomatch of
        true -> <<"//", Pattern/binary>>;
        false -> <<VHost/binary, "[/]", Pattern/binary>>
    end.

-spec output(term(), rabbit_hot_backup_cli:options()) -> term().
output({ok, Job}, Options) ->
    case rabbit_hot_backup_cli:is_json(Options) of
        true -> {ok, rabbit_hot_backup_cli:json(Job)};
        false -> {ok, iolist_to_binary(report(Job, Options))}
    end;
output(Other, Options) ->
    'Elixir.RabbitMQ.CLI.DefaultOutput':output(Other, Options).

-spec report(map(), rabbit_hot_backup_cli:options()) -> iodata().
report(#{state := done,
         result := #{<<"backup">> := Backup, <<"messages">> := Messages,
                     <<"warnings">> := Warnings, <<"source">> := Source}} = Job, Options) ->
    From = case rabbit_hot_backup_restore_options:has_period(maps:with([since, as_of], Options)) of
               true -> "the backups";
               false -> ["backup ", Backup]
           end,
    [[["WARNING: ", Warning, "\n"] || Warning <- Warnings],
     finding_lines(Job),
     "Restored ", integer_to_list(Messages), " message", ["s" || Messages =/= 1], " from ",
     From, " of ", maps:values(maps:with([<<"node">>, <<"cluster">>], Source))];
report(#{id := Id}, _) ->
    ["Job ", integer_to_list(Id), " was started; see `rabbitmqctl hot_backup_status`"].

-spec finding_lines(Job :: map()) -> iodata().
finding_lines(#{findings := Findings}) when is_list(Findings) ->
    [[Line, "\n"] || #{<<"line">> := Line} <- Findings];
finding_lines(#{}) ->
    [].
