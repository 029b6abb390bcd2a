%% `rabbitmqctl hot_backup_status`: what the plugin does on the node, and how it is.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.HotBackupStatusCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, usage_doc_guides/0, description/0, help_section/0, scopes/0,
         switches/0, aliases/0, formatter/0, merge_defaults/2, validate/2, banner/2, run/2,
         output/2]).

-spec usage() -> binary().
usage() ->
    <<"hot_backup_status [--seen] [--acknowledge-identity]">>.

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"--seen">>, <<"you have taken note of the last failure: it is not shown again">>},
     {<<"--acknowledge-identity">>,
      <<"the node's data was replaced on purpose: the change of its identity is no longer reported">>}].

-spec usage_doc_guides() -> [binary()].
usage_doc_guides() ->
    [].

-spec description() -> binary().
description() ->
    <<"Shows what hot backups do on the node now, when the next one is due, how old the last one is, "
      "and what failed last">>.

-spec help_section() -> {plugin, atom()}.
help_section() ->
    {plugin, rabbitmq_hot_backup}.

-spec scopes() -> [atom()].
scopes() ->
    [ctl, diagnostics].

-spec switches() -> [{atom(), atom()}].
switches() ->
    [{seen, boolean}, {acknowledge_identity, boolean}].

-spec aliases() -> [{atom(), atom()}].
aliases() ->
    [].

-spec formatter() -> module().
formatter() ->
    'Elixir.RabbitMQ.CLI.Formatters.String'.

-spec merge_defaults([binary()], map()) -> {[binary()], map()}.
merge_defaults(Arguments, Options) ->
    {Arguments, Options}.

-spec validate([binary()], map()) -> ok | {validation_failure, term()}.
validate([], _) -> ok;
validate(_, _) -> {validation_failure, too_many_args}.

-spec banner([binary()], map()) -> binary().
banner(_, #{node := Node}) ->
    <<"Hot backups of node ", (atom_to_binary(Node))/binary>>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run(Arguments, #{acknowledge_identity := true} = Options) ->
    case rabbit_hot_backup_cli:call(Options, rabbit_hot_backup_identity_change, acknowledge,
                                    [rabbit_hot_backup_cli:actor()]) of
        {answer, ok} -> run(Arguments, maps:remove(acknowledge_identity, Options));
        {answer, {error, Error}} -> rabbit_hot_backup_cli:failure(Error);
        Other -> Other
    end;
run(_, Options) ->
    case {rabbit_hot_backup_cli:call(Options, rabbit_hot_backup_overview, status, []), Options} of
        {{answer, #{unseen_failure := #{'when' := Time}}} = Answer, #{seen := true}} ->
            case rabbit_hot_backup_cli:call(Options, rabbit_hot_backup_unseen, seen,
                                            [milliseconds(Time), rabbit_hot_backup_cli:actor()]) of
                {answer, ok} -> Answer;
                Other -> Other
            end;
        {Answer, _} ->
            Answer
    end.

-spec milliseconds(binary()) -> integer().
milliseconds(Time) ->
    calendar:rfc3339_to_system_time(binary_to_list(Time), [{unit, millisecond}]).

-spec output(term(), rabbit_hot_backup_cli:options()) -> term().
output({answer, Status}, Options) ->
    case rabbit_hot_backup_cli:is_json(Options) of
        true -> {ok, rabbit_hot_backup_cli:json(Status)};
        false -> {ok, unicode:characters_to_binary(lists:join("\n", lines(Status)))}
    end;
output(Other, Options) ->
    'Elixir.RabbitMQ.CLI.DefaultOutput':output(Other, Options).

-spec lines(map()) -> [iodata()].
lines(#{version := Version, program := Program, repository := Repository, running := Running,
        schedule := Schedule, last_success := Success, backups_left := Left,
        sources := Sources, problems := Problems} = Status) ->
    #{backup := Backup, next_backup := NextBackup, drill := Drill, next_drill := NextDrill} = Schedule,
    Planned = fun(_, _) when map_get(suspended, Schedule) -> "off until the standby is promoted";
                 (Text, Next) -> schedule(Text, Next)
              end,
    [["Version: ", Version],
     ["Program: ", program(Program)],
     ["Repository: ", repository(Repository), left(Left)],
     ["Schedule: ", Planned(Backup, NextBackup)],
     ["Restore drills: ", Planned(Drill, NextDrill)],
     ["Last success: ", success(Success)]]
        ++ [Line || #{standby := #{} = Standby} <- [Status], Line <- standby(Standby)]
        ++ [["Identity: ", Identity] || #{identity := <<Identity/binary>>} <- [Status]]
        ++ [["WARNING: ", Message, "."] || #{identity_change := #{message := Message}} <- [Status]]
        ++ [["Retention keeps every backup of the last ", Period]
            || #{retention_period := <<Period/binary>>} <- [Status]]
        ++ case Running of
               [] -> ["Running: nothing"];
               _ -> [["Running: ", job(Job)] || Job <- Running]
           end
        ++ [["Last failure: ", last_failure(Status)]]
        ++ [[Title, lists:join(", ", Names)]
            || {Source, Title} <- [{parameter, "Set for all nodes: "},
                                   {configuration, "Set in the configuration: "}],
               Names <- [[Name || {Name, From} <- lists:sort(maps:to_list(Sources)), From =:= Source]],
               Names =/= []]
        ++ [["Not taken: ", Reason] || #{reason := Reason} <- Problems].

-spec standby(map()) -> [iodata()].
standby(#{state := promoted} = Standby) ->
    [["Standby: promoted", [[", with the state of ", Time] || #{instant := <<Time/binary>>} <- [Standby]]]];
standby(#{state := State, problems := Problems} = Standby) ->
    Age = fun(Seconds) -> rabbit_hot_backup_health:age(trunc(Seconds)) end,
    [["Standby: ", atom_to_list(State),
      [[", source ", Source] || #{source := <<Source/binary>>} <- [Standby]],
      [[", lag ", Age(Lag)] || #{lag_seconds := Lag} <- [Standby], is_number(Lag)],
      [[", delay ", Age(Delay)] || #{delay_seconds := Delay} <- [Standby], Delay > 0],
      [", no follower is running" || #{state := following, follower := null} <- [Standby]]]]
        ++ [["Standby stopped: ", Reason] || #{reason := <<Reason/binary>>} <- [Standby]]
        ++ [["Standby failure: ", rabbit_hot_backup_protocol:format_error(Error)]
            || #{error := #{} = Error} <- [Standby]]
        ++ [["Standby problem: ", Problem] || Problem <- Problems].

-spec program(map()) -> iodata().
program(#{state := State, error := null}) -> atom_to_binary(State);
program(#{state := State, error := Error}) ->
    [atom_to_binary(State), ": ", rabbit_hot_backup_protocol:format_error(Error)].

-spec repository(map()) -> iodata().
repository(#{path := Path} = Repository) ->
    [Path,
     [", encrypted" || #{encrypted := true} <- [Repository]],
     [[", ", rabbit_hot_backup_cli:size_text(Free), " free"]
      || #{free_bytes := Free} <- [Repository], is_integer(Free)]].

-spec left(non_neg_integer() | null) -> iodata().
left(null) -> "";
left(1) -> ", enough for one more backup";
left(Backups) -> [", enough for ", integer_to_list(Backups), " more backups"].

-spec schedule(binary() | null, Next :: binary() | null) -> iodata().
schedule(null, _) -> "none";
schedule(Schedule, Next) -> [Schedule, ", next at ", Next].

-spec success(map() | null) -> iodata().
success(null) ->
    "none, there is no backup of this node";
success(#{backup := Backup, age_seconds := Age}) ->
    ["backup ", Backup, ", ", rabbit_hot_backup_health:age(Age), " ago"].

-spec last_failure(map()) -> iodata().
last_failure(#{unseen_failure := #{kind := Kind, 'when' := Time, message := Message, hint := Hint}}) ->
    [atom_to_list(Kind), " at ", Time, ": ", Message, ". ", [[Hint, " "] || Hint =/= <<>>],
     "(`rabbitmqctl hot_backup_status --seen` when you have taken note.)"];
last_failure(_) ->
    "none that is new".

-spec job(map()) -> iodata().
job(#{id := Id, kind := Kind, phase := Phase, bytes_done := Done}) ->
    ["job ", integer_to_list(Id), ", ", atom_to_list(Kind)]
        ++ [[", ", Phase] || Phase =/= null]
        ++ [[", ", rabbit_hot_backup_cli:size_text(Done)] || is_integer(Done), Done > 0].
