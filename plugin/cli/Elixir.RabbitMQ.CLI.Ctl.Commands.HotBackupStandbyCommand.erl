%% `rabbitmqctl hot_backup_standby`: promotes or resumes a warm standby.
%%
%% `rehearse` is an action because rabbitmqctl handles --dry-run itself, and then runs nothing.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.HotBackupStandbyCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

-spec usage() -> binary().
usage() ->
    <<"hot_backup_standby <rehearse | promote | resume> [--as-is] [--no-keep-deadlines] "
      "[--at <time>] [--new-source]">>.

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"rehearse">>,
      <<"only show a promotion's point in time, what would be missing, and the duration">>},
     {<<"--no-keep-deadlines">>,
      <<"promote: a TTL counts from the arrival at the standby, which is faster">>},
     {<<"--as-is">>, <<"promote: apply no newer backup, and keep what clients have changed">>},
     {<<"--at <time>">>, <<"promote: use the last backup at or before this time">>},
     {<<"--new-source">>,
      <<"resume: follow the primary's new data, which replaces the standby's">>}].

-spec description() -> binary().
description() ->
    <<"Promotes a warm standby, or resumes one that has stopped">>.

-spec help_section() -> {plugin, atom()}.
help_section() ->
    {plugin, rabbitmq_hot_backup}.

-spec switches() -> [{atom(), atom()}].
switches() ->
    [{as_is, boolean}, {keep_deadlines, boolean}, {at, string}, {new_source, boolean}].

-spec merge_defaults([binary()], map()) -> {[binary()], map()}.
merge_defaults(Arguments, Options) ->
    {Arguments, Options}.

-spec validate([binary()], map()) -> ok | {validation_failure, term()}.
validate([Action], _)
  when Action =:= <<"rehearse">>; Action =:= <<"promote">>; Action =:= <<"resume">> ->
    ok;
validate([Action], _) ->
    {validation_failure,
     {bad_argument, <<"invalid action ", Action/binary, ": use rehearse, promote or resume">>}};
validate([], _) -> {validation_failure, not_enough_args};
validate(_, _) -> {validation_failure, too_many_args}.

-spec banner([binary()], map()) -> binary().
banner([<<"resume">>], _) -> <<"Resuming the standby ...">>;
banner([<<"rehearse">>], _) -> <<"Rehearsing the promotion of the standby ...">>;
banner(_, _) -> <<"Promoting the standby ...">>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run([<<"rehearse">>], Options) ->
    run([<<"promote">>], Options#{dry_run => true});
run([Action], Options) ->
    Status = rabbit_hot_backup_cli:call(Options, rabbit_hot_backup_standby_runner, status, []),
    Alarms = case Status of
                 {answer, #{alarms := Active}} -> Active;
                 _ -> []
             end,
    Warning = "WARNING: the standby accepts no messages until its ~ts alarm clears~n",
    lists:foreach(fun(Alarm) -> io:format(standard_error, Warning, [Alarm]) end, Alarms),
    Wanted = maps:with([dry_run, as_is, keep_deadlines, at, new_source], Options),
    rabbit_hot_backup_cli:call(Options, rabbit_hot_backup_failover, run,
                               [binary_to_atom(Action), Wanted, rabbit_hot_backup_cli:actor()]).

-spec output(term(), rabbit_hot_backup_cli:options()) -> term().
output({answer, {ok, #{<<"problems">> := [_ | _]} = Summary}}, _)
  when map_get(<<"state">>, Summary) =:= <<"promoted">>; is_map_key(<<"dry_run">>, Summary) ->
    rabbit_hot_backup_cli:failure(#{code => damaged, message => text(Summary), hint => <<>>});
output({answer, {ok, Summary}}, Options) ->
    case rabbit_hot_backup_cli:is_json(Options) of
        true -> {ok, rabbit_hot_backup_cli:json(Summary)};
        false -> {ok, text(Summary)}
    end;
output({answer, {error, Error}}, _) ->
    rabbit_hot_backup_cli:failure(Error);
output(Result, Options) ->
    'Elixir.RabbitMQ.CLI.DefaultOutput':output(Result, Options).

-spec text(rabbit_hot_backup_program:object()) -> binary().
text(#{<<"state">> := State, <<"problems">> := Problems, <<"omissions">> := Omissions,
       <<"notices">> := Notices} = Summary) ->
    Lines = [["Standby: ", State]]
        ++ [["Backup: ", Id, ", as of ", rabbit_hot_backup_cli:time_text(Time)]
            || #{<<"backup">> := <<Id/binary>>, <<"instant">> := Time} <- [Summary]]
        ++ [io_lib:format("A promotion would deliver ~b messages, and take about ~b s",
                          [Messages, Seconds])
            || #{<<"to_deliver">> := Messages, <<"expected_seconds">> := Seconds} <- [Summary]]
        ++ [["Warning: ", Warning] || Warning <- Omissions ++ Notices]
        ++ [["Problem: ", Problem] || Problem <- Problems]
        ++ ["The backup schedule has resumed. The first copy and drill are running."
            || #{<<"recovery">> := #{<<"resumed">> := true}} <- [Summary]]
        ++ [Line || #{<<"recovery">> := #{<<"report">> := Report}} <- [Summary], Line <- Report],
    unicode:characters_to_binary(
      lists:join("\n", [re:replace(Line, "\\p{Cc}", " ", [global, unicode]) || Line <- Lines])).
