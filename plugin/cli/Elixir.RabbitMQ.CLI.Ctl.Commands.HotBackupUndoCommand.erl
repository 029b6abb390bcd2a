%% `rabbitmqctl hot_backup_undo`: lists the recent events, or undoes some. docs/undo.md.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.HotBackupUndoCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

%% Without --verbose. Applications declare queues and bindings all the time.
-define(MOST_ADDITIONS, 10).

-spec usage() -> binary().
usage() ->
    Arguments = [[" [", Usage, "]"] || {Usage, _} <- usage_additional()],
    iolist_to_binary(["hot_backup_undo" | Arguments]).

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"<queue> ...">>,
      <<"queue names or patterns; if nothing is selected, the recent events are listed">>},
     {<<"--vhost <vhost>">>,
      <<"the vhost of the queues, the exchange or --all; alone, the vhost that was deleted">>},
     {<<"--exchange <name>">>, <<"the exchange that was deleted">>},
     {<<"--user <name>">>, <<"restore this user and its permissions">>},
     {<<"--event <id>,...">>, <<"undo these events from the list">>},
     {<<"--all">>, <<"undo all events from --since on, except guesses and revoked access">>},
     {<<"--since <time>">>, <<"look for events from this time on">>},
     {<<"--until <time>">>, <<"look for events up to this time">>},
     {<<"--restore-access">>, <<"with --all, also restore users and permissions">>},
     {<<"--verbose">>, <<"show the details after the result">>},
     {<<"--as <name>">>, <<"restore into a queue with another name">>},
     {<<"--dry-run">>, <<"show what would be restored, and change nothing">>},
     {<<"--yes">>, <<"also restore a guess, which may repeat processed messages">>},
     {<<"--again">>, <<"repeat an undo that was already done">>},
     {<<"--no-backup">>, <<"use only the existing backups">>},
     {<<"--allow-eviction">>, <<"restore even if the queue's limits would drop live messages">>},
     {<<"--hold-links">>, <<"do not declare a vhost's shovels and federation upstreams">>}].

-spec description() -> binary().
description() ->
    <<"Undoes purges, deletions, discards and changed definitions from the hot backups">>.

-spec help_section() -> {plugin, atom()}.
help_section() ->
    {plugin, rabbitmq_hot_backup}.

-spec switches() -> [{atom(), atom()}].
switches() ->
    [{exchange, string}, {event, string}, {since, string}, {as, string},
     {user, string}, {until, string}, {all, boolean}, {restore_access, boolean}, {verbose, boolean},
     {again, boolean}, {backup, boolean}, {allow_eviction, boolean}, {hold_links, boolean},
     {yes, boolean}].

-spec merge_defaults([binary()], map()) -> {[binary()], map()}.
%% With `dry_run`, rabbitmqctl would not run the command.
merge_defaults(Arguments, Options) ->
    Defaults = #{plan => maps:get(dry_run, Options, false), backup => true, verbose => false},
    {Arguments, maps:merge(Defaults, maps:remove(dry_run, Options))}.

-spec validate([binary()], map()) -> ok.
%% rabbitmqctl passes on only the last value of an option, which would silently omit events.
validate(_, _) ->
    case [Word || "--event" ++ _ = Word <- init:get_plain_arguments()] of
        [_, _ | _] ->
            io:put_chars(standard_error, "WARNING: only the last --event is used; "
                                         "separate several IDs with commas\n");
        _ ->
            ok
    end.

-spec banner([binary()], map()) -> binary().
banner(_, _) ->
    <<"Looking for purges and deletions ...">>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run(Queues, #{backup := BacksUp} = Options) ->
    Keys = maps:keys(rabbit_hot_backup_restore_options:undo_types()),
    Given = maps:with(Keys, Options#{no_backup => not BacksUp}),
    undo(with_queues(Queues, with_events(Given)), Options).

-spec with_queues([binary()], rabbit_hot_backup:selection()) -> rabbit_hot_backup:selection().
with_queues([], Selection) -> Selection;
with_queues([Queue], Selection) -> maps:merge(#{queue => Queue, vhost => <<"/">>}, Selection);
with_queues(Queues, Selection) -> maps:merge(#{queues => Queues, vhost => <<"/">>}, Selection).

-spec with_events(rabbit_hot_backup:selection()) -> rabbit_hot_backup:selection().
with_events(Selection) ->
    case binary:split(maps:get(event, Selection, <<>>), <<",">>, [global]) of
        [_] -> Selection;
        Ids -> maps:remove(event, Selection#{events => Ids})
    end.

-spec undo(rabbit_hot_backup:selection(), rabbit_hot_backup_cli:options()) -> term().
undo(Selection, #{plan := IsPlan, verbose := IsVerbose} = Options) ->
    IsListing = maps:with([queue, queues, vhost, exchange, user, event, events], Selection) =:= #{}
        andalso not maps:get(all, Selection, false),
    case IsPlan orelse IsListing of
        true ->
            plan(Selection, Options);
        false ->
            Ended = rabbit_hot_backup_cli:run_job(Options#{brief => not IsVerbose}, start_undo,
                                                  [Selection, rabbit_hot_backup_cli:actor()]),
            with_report(rabbit_hot_backup_cli:outcome(Ended), Ended, Options)
    end.

-spec with_report(Outcome :: term(), Ended :: term(), rabbit_hot_backup_cli:options()) -> term().
%% An incomplete undo fails, but still says what it has restored, and how to restore the rest.
with_report({error, Code, Reason}, {ok, #{result := #{<<"result">> := _}} = Job}, Options) ->
    case Reason of
        %% It would only repeat the findings.
        <<"not undone: ", _/binary>> -> {error, Code, text(lines(Job, Options))};
        _ -> {error, Code, text(lines(Job, Options) ++ [Reason])}
    end;
with_report(Outcome, _, _) ->
    Outcome.

-spec plan(rabbit_hot_backup:selection(), rabbit_hot_backup_cli:options()) -> term().
plan(Selection, Options) ->
    case rabbit_hot_backup_cli:call(Options, rabbit_hot_backup, plan_undo, [Selection]) of
        {answer, {ok, Objects}} -> {ok, rabbit_hot_backup_json:report(Objects)};
        {answer, {error, Error}} -> rabbit_hot_backup_cli:failure(Error);
        Other -> Other
    end.

-spec output(term(), rabbit_hot_backup_cli:options()) -> term().
output({ok, Report}, Options) ->
    case rabbit_hot_backup_cli:is_json(Options) of
        true -> {ok, rabbit_hot_backup_cli:json(Report)};
        false -> {ok, text(lines(Report, Options))}
    end;
output(Other, Options) ->
    'Elixir.RabbitMQ.CLI.DefaultOutput':output(Other, Options).

-spec lines(Report :: map(), rabbit_hot_backup_cli:options()) -> [iodata()].
lines(#{findings := Findings, result := #{<<"result">> := Sentences} = Result},
      #{plan := IsPlan, verbose := IsVerbose}) ->
    {Notable, Others} = lists:partition(fun is_notable/1, Findings),
    {Additions, Details} = lists:partition(fun is_addition/1, Others),
    Brief = Sentences ++ warnings(Result, lines_of(Notable)) ++ additions(Additions, IsVerbose)
        ++ lists:map(fun describe/1, Notable),
    case IsPlan orelse IsVerbose of
        true -> Brief ++ lines_of(Details ++ [Result]);
        false -> Brief
    end;
%% The list, or an undo on an older node.
lines(#{findings := Findings, result := Result}, _) ->
    warnings(Result, []) ++ lines_of(Findings) ++ other_events(Result) ++ lines_of([Result])
        ++ lists:map(fun describe/1, maps:get(<<"advice">>, Result, [])).

-spec is_notable(rabbit_hot_backup_program:object()) -> boolean().
is_notable(#{<<"message_type">> := <<"queue_result">>, <<"complete">> := IsComplete}) ->
    not IsComplete;
is_notable(#{<<"message_type">> := <<"definition">>, <<"state">> := State}) ->
    State =/= <<"missing">> andalso State =/= <<"same">>;
is_notable(#{<<"message_type">> := Type}) ->
    Type =:= <<"not_undone">> orelse Type =:= <<"advice">>.

-spec is_addition(rabbit_hot_backup_program:object()) -> boolean().
is_addition(#{<<"message_type">> := Type}) ->
    Type =:= <<"addition">>.

-spec additions([rabbit_hot_backup_program:object()], IsVerbose :: boolean()) -> [iodata()].
additions(Additions, false) when length(Additions) > ?MOST_ADDITIONS ->
    lists:map(fun describe/1, lists:sublist(Additions, ?MOST_ADDITIONS))
        ++ [["--verbose shows all ", integer_to_list(length(Additions)), " additions."]];
additions(Additions, _) ->
    lists:map(fun describe/1, Additions).

-spec describe(rabbit_hot_backup_program:object()) -> iodata().
describe(#{<<"line">> := Line, <<"command">> := Command}) when is_binary(Command) ->
    [Line, "\n  ", Command];
describe(#{<<"line">> := Line}) ->
    Line;
describe(#{<<"state">> := State, <<"kind">> := Kind, <<"name">> := Name, <<"detail">> := Detail}) ->
    re:replace([State, ": ", Kind, " ", Name, ": ", Detail], "\\p{Cc}", " ",
               [global, unicode, {return, binary}]).

-spec other_events(Result :: map()) -> [iodata()].
%% Only the rows of purges, deletions and drops begin with an ID.
other_events(Result) ->
    [["also: ", Line] || Line <- lines_of(maps:get(<<"other_events">>, Result, []))].

-spec warnings(Result :: map(), Shown :: [binary()]) -> [iodata()].
warnings(#{<<"findings_omitted">> := Count} = Result, Shown) ->
    warnings(maps:remove(<<"findings_omitted">>, Result), Shown)
        ++ [["WARNING: ", integer_to_list(Count), " lines of this job's output were not kept"]];
warnings(#{<<"warnings">> := Warnings}, Shown) ->
    [["WARNING: ", Warning] || Warning <- Warnings -- Shown].

-spec lines_of([rabbit_hot_backup_program:object()]) -> [binary()].
lines_of(Objects) ->
    [Line || #{<<"line">> := Line} <- Objects].

-spec text([iodata()]) -> binary().
text(Lines) ->
    iolist_to_binary(lists:join("\n", Lines)).
