%% `rabbitmqctl hot_backup_status`: what the plugin does on the node, and how it is.
-module('Elixir.RabbitMQ.CLI.Ctl.Commands.HotBackupStatusCommand').

-behaviour('Elixir.RabbitMQ.CLI.CommandBehaviour').

-export([usage/0, usage_additional/0, description/0, help_section/0, scopes/0, switches/0,
         merge_defaults/2, validate/2, banner/2, run/2, output/2]).

-spec usage() -> binary().
usage() ->
    <<"hot_backup_status [--seen] [--acknowledge-identity] [--review-succession [--timeline <timeline>]] "
      "[--confirm-succession <token>]">>.

-spec usage_additional() -> [{binary(), binary()}].
usage_additional() ->
    [{<<"--seen">>, <<"acknowledge the last failure, so that it is no longer shown">>},
     {<<"--acknowledge-identity">>,
      <<"acknowledge that the node's data was replaced, restored or cloned on purpose">>},
     {<<"--review-succession">>, <<"list what retention would delete if it also applied to earlier timelines">>},
     {<<"--timeline <timeline>">>, <<"review only this timeline; required if it ran concurrently">>},
     {<<"--confirm-succession <token>">>, <<"apply retention to the timelines of that review">>}].

-spec description() -> binary().
description() ->
    <<"Shows running jobs, the schedule, the age of the last backup and copy, and the last failure">>.

-spec help_section() -> {plugin, atom()}.
help_section() ->
    {plugin, rabbitmq_hot_backup}.

-spec scopes() -> [atom()].
scopes() ->
    [ctl, diagnostics].

-spec switches() -> [{atom(), atom()}].
switches() ->
    [{seen, boolean}, {acknowledge_identity, boolean}, {review_succession, boolean}, {timeline, string},
     {confirm_succession, string}].

-spec merge_defaults([binary()], map()) -> {[binary()], map()}.
merge_defaults(Arguments, Options) ->
    {Arguments, Options}.

-spec validate([binary()], map()) -> ok | {validation_failure, term()}.
validate([], #{review_succession := true, confirm_succession := _}) ->
    {validation_failure, {bad_argument, <<"--review-succession and --confirm-succession cannot be combined">>}};
validate([], #{timeline := _} = Options) when not is_map_key(review_succession, Options) ->
    {validation_failure, {bad_argument, <<"--timeline needs --review-succession">>}};
validate([], _) -> ok;
validate(_, _) -> {validation_failure, too_many_args}.

-spec banner([binary()], map()) -> binary().
banner(_, #{node := Node}) ->
    <<"Hot backups of node ", (atom_to_binary(Node))/binary>>.

-spec run([binary()], rabbit_hot_backup_cli:options()) -> term().
run(_, #{acknowledge_identity := true} = Options) ->
    change(acknowledge_identity, rabbit_hot_backup_identity_change, acknowledge, [], Options);
run(_, #{confirm_succession := Token} = Options) ->
    change(confirm_succession, rabbit_hot_backup_succession, confirm, [Token], Options);
run(_, #{review_succession := true} = Options) ->
    case rabbit_hot_backup_cli:call(Options, rabbit_hot_backup_succession, review,
                                    [maps:get(timeline, Options, earlier)]) of
        {answer, {ok, Review}} -> {answer, Review};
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

-spec change(Option :: atom(), module(), Function :: atom(), [term()], rabbit_hot_backup_cli:options()) -> term().
%% Continues with the other options afterwards.
change(Option, Module, Function, Arguments, Options) ->
    case rabbit_hot_backup_cli:call(Options, Module, Function, Arguments ++ [rabbit_hot_backup_cli:actor()]) of
        {answer, ok} -> run([], maps:remove(Option, Options));
        {answer, {error, Error}} -> rabbit_hot_backup_cli:failure(Error);
        Other -> Other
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
lines(#{timelines := Timelines, deletions := Deletions, token := Token}) ->
    [["Timeline ", Name, ": ", backups(Count), ", up to ", Newest,
      [". WARNING: it ran concurrently with this one. Make sure that its broker has stopped." || IsConcurrent]]
     || #{timeline := Name, backups := Count, newest := Newest, concurrent := IsConcurrent} <- Timelines]
        ++ ["The current retention rules would delete nothing now." || Deletions =:= []]
        ++ [["Retention would delete ", backups(length(Ids)), " in ", Location, ":", [["\n  ", Id] || Id <- Ids]]
            || #{repository := Location, backups := Ids} <- Deletions]
        ++ ["The other backups then expire as new ones are made. To confirm, run:",
            ["  rabbitmqctl hot_backup_status --confirm-succession ", Token]];
lines(#{version := Version, program := Program, repository := Repository, running := Running,
        schedule := Schedule, last_success := Success, backups_left := Left,
        sources := Sources, problems := Problems, settings := #{time_zone := Zone}} = Status) ->
    #{backup := Backup, next_backup := NextBackup, drill := Drill, next_drill := NextDrill} = Schedule,
    Planned = fun(_, _) when map_get(suspended, Schedule) -> "off until the standby is promoted";
                 (Text, Next) -> schedule(Text, Next, Zone)
              end,
    [["Version: ", Version],
     ["Program: ", program(Program)],
     ["Repository: ", repository(Repository), left(Left)],
     ["Schedule: ", Planned(Backup, NextBackup)],
     ["Restore drills: ", Planned(Drill, NextDrill)],
     ["Last success: ", success(Success)]]
        ++ last_copy(Status)
        ++ [Line || #{message_log := #{} = Log} <- [Status], Line <- message_log(Log)]
        ++ undo_log(Status)
        ++ [Line || #{standby := #{} = Standby} <- [Status], Line <- standby(Standby)]
        ++ [["Identity: ", Identity] || #{identity := <<Identity/binary>>} <- [Status]]
        ++ [["Timeline: ", Timeline] || #{timeline := <<Timeline/binary>>} <- [Status]]
        ++ [["WARNING: ", Message, "."]
            || Change <- [identity_change, timeline_change], #{Change := #{message := Message}} <- [Status]]
        ++ [["In doubt: parts of the unfinished cluster backup ", Id] || Id <- maps:get(in_doubt, Status, [])]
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
        ++ [["Ignored setting: ", Reason] || #{reason := Reason} <- Problems].

-spec backups(pos_integer()) -> iodata().
backups(1) -> "1 backup";
backups(Count) -> [integer_to_list(Count), " backups"].

-spec message_log(map()) -> [iodata()].
message_log(#{pattern := Pattern, spool_bytes := Bytes, max_spool_bytes := Limit} = Log) ->
    [["Message log: queues matching ", Pattern, ", spool ", rabbit_hot_backup_cli:size_text(Bytes),
      " of ", rabbit_hot_backup_cli:size_text(Limit)]]
        ++ [["Message log covers: ", rabbit_hot_backup_cli:time_text(From), " to ",
             rabbit_hot_backup_cli:time_text(To), ", gaps: ", integer_to_list(length(Gaps) + Unlisted)]
            || #{coverage := #{<<"from">> := From, <<"to">> := To, <<"gaps">> := Gaps,
                               <<"unlisted_gaps">> := Unlisted}} <- [Log]]
        ++ ["WARNING: the message log is dropping messages." || #{dropping := true} <- [Log]]
        ++ [["WARNING: the message log is not capturing: ", Problem] || #{problem := <<Problem/binary>>} <- [Log]].

-spec undo_log(Status :: map()) -> [iodata()].
undo_log(#{undo_log := #{spool_bytes := Bytes, max_spool_bytes := Limit} = Log}) ->
    Queues = case Log of
                 #{exclude := null} -> "on";
                 #{exclude := Pattern} -> ["on except for queues matching ", Pattern]
             end,
    [["Undo log: ", Queues, ", spool ", rabbit_hot_backup_cli:size_text(Bytes),
      " of ", rabbit_hot_backup_cli:size_text(Limit)]
     | undo_log_warnings(Log)];
undo_log(#{}) ->
    [].

-spec undo_log_warnings(map()) -> [iodata()].
undo_log_warnings(#{problem := Problem}) when is_binary(Problem) ->
    [["WARNING: the undo log is not capturing: ", Problem]];
undo_log_warnings(#{dropping := true}) ->
    ["WARNING: the undo log is dropping records."];
undo_log_warnings(#{}) ->
    [].

-spec standby(map()) -> [iodata()].
standby(#{state := promoted} = Standby) ->
    [["Standby: promoted", [[", with data as of ", rabbit_hot_backup_cli:time_text(Time)]
                            || #{instant := <<Time/binary>>} <- [Standby]]]];
standby(#{state := State, problems := Problems} = Standby) ->
    Age = fun(Seconds) -> rabbit_hot_backup_cli:age_text(trunc(Seconds)) end,
    [["Standby: ", atom_to_list(State),
      [[", source ", Source] || #{source := <<Source/binary>>} <- [Standby]],
      [[", lag ", Age(Lag)] || #{lag_seconds := Lag} <- [Standby], is_number(Lag)],
      [[", delay ", Age(Delay)] || #{delay_seconds := Delay} <- [Standby], Delay > 0],
      [", no follower is running" || #{state := following, follower := null} <- [Standby]]]]
        ++ [["Standby stopped: ", Reason] || #{reason := <<Reason/binary>>} <- [Standby]]
        ++ [["Standby failure: ", rabbit_hot_backup_protocol:format_error(Error)]
            || #{error := #{} = Error} <- [Standby]]
        ++ [["Standby blocked: ", Alarm, " alarm"] || Alarm <- maps:get(alarms, Standby, [])]
        ++ [["Standby warning: ", Notice] || Notice <- maps:get(notices, Standby, [])]
        ++ [["Standby problem: ", Problem] || Problem <- Problems].

-spec program(map()) -> iodata().
program(#{state := State, error := null}) -> atom_to_binary(State);
program(#{state := State, error := Error}) ->
    [atom_to_binary(State), ": ", rabbit_hot_backup_protocol:format_error(Error)].

-spec repository(map()) -> iodata().
repository(#{path := Path} = Repository) ->
    [Path,
     [", encrypted" || #{encrypted := true} <- [Repository]],
     [", unencrypted" || #{encrypted := false} <- [Repository]],
     [[", ", rabbit_hot_backup_cli:size_text(Free), " free"]
      || #{free_bytes := Free} <- [Repository], is_integer(Free)]].

-spec left(non_neg_integer() | null) -> iodata().
left(null) -> "";
left(1) -> ", enough for one more backup";
left(Backups) when Backups > 1000 -> ", enough for over 1000 more backups";
left(Backups) -> [", enough for ", integer_to_list(Backups), " more backups"].

-spec schedule(binary() | null, Next :: binary() | null, Zone :: atom() | binary()) -> iodata().
schedule(null, _, _) ->
    "none";
schedule(Schedule, Next, Zone) ->
    [Schedule, [[", next at ", rabbit_hot_backup_cli:time_text(Next)] || Next =/= null],
     " (the schedule is in ", zone(Zone), ")"].

-spec zone(atom() | binary()) -> iodata().
zone(local) -> "the node's time zone";
zone(utc) -> "UTC";
zone(Name) -> io_lib:format("~ts", [Name]).

-spec last_copy(map()) -> [iodata()].
%% No line unless copies are configured.
last_copy(#{last_copy := #{backup := Backup, age_seconds := Age}, settings := #{copy_to := To}}) ->
    Complete = case Age of
                   null -> "incomplete";
                   _ -> ["complete as of ", rabbit_hot_backup_cli:loss_text(Age), " ago"]
               end,
    [["Last copy: backup ", Backup, ", ", Complete, ", in ", To]];
last_copy(#{copied_by := Node}) when Node =/= null ->
    [["Last copy: see node ", atom_to_binary(Node), ", which makes the copies"]];
last_copy(#{last_copy := null, settings := #{copy_to := <<To/binary>>}}) ->
    [["Last copy: none yet in ", To]];
last_copy(_) ->
    [].

-spec success(map() | null) -> iodata().
success(null) ->
    "none, this node has no backup";
success(#{backup := Backup, age_seconds := Age} = Success) ->
    ["backup ", Backup, ", ", rabbit_hot_backup_cli:age_text(Age), " ago",
     [[", ", Verdict, ": ", string:replace(lists:join(", ", Problems), "_", " ", all)]
      || #{verdict := Verdict, problems := [_ | _] = Problems} <- [Success]],
     [[" (without ", lists:join(", ", [Node || #{node := Node} <- Missing]), ")"]
      || #{missing := [_ | _] = Missing} <- [Success]]].

-spec last_failure(map()) -> iodata().
last_failure(#{unseen_failure := #{kind := Kind, 'when' := Time, message := Message, hint := Hint}}) ->
    [atom_to_list(Kind), " at ", rabbit_hot_backup_cli:time_text(Time), ": ", Message, ". ",
     [[Hint, " "] || Hint =/= <<>>],
     "(Acknowledge it with `rabbitmqctl hot_backup_status --seen`.)"];
last_failure(_) ->
    "none unacknowledged".

-spec job(map()) -> iodata().
job(#{id := Id, kind := Kind, phase := Phase, bytes_done := Done}) ->
    ["job ", integer_to_list(Id), ", ", atom_to_list(Kind)]
        ++ [[", ", Phase] || Phase =/= null]
        ++ [[", ", rabbit_hot_backup_cli:size_text(Done)] || is_integer(Done), Done > 0].
