%% Whether the backups of this node are what one may rely on.
-module(rabbit_hot_backup_health).

-export([last_verified/1, last_success/1, backups_left/2, age/1]).

-export_type([health/0]).

-type health() :: ok | {degraded | failed, Reason :: binary()}.

-spec last_verified(Seconds :: pos_integer()) -> health().
%% Applies an age limit to the program's verdict, or to a standby's lag beyond its delay.
last_verified(Seconds) ->
    case rabbit_hot_backup_standby_runner:status() of
        #{state := Phase} = Standby when Phase =/= promoted -> check_standby(Standby, Seconds);
        _ -> check_backups(Seconds)
    end.

-spec check_standby(rabbit_hot_backup_standby_runner:status(), Seconds :: pos_integer()) -> health().
check_standby(#{state := stopped, reason := Reason}, _) ->
    failed("the standby has stopped following: ~ts", [Reason]);
check_standby(#{error := #{message := Message}}, _) ->
    failed("the standby cannot follow: ~ts", [Message]);
check_standby(#{alarms := [Alarm | _]}, _) ->
    failed("the standby accepts no messages because of a ~ts alarm", [Alarm]);
check_standby(#{lag_seconds := null}, _) ->
    failed("the standby has not applied a backup yet", []);
check_standby(#{lag_seconds := Lag, delay_seconds := Delay}, Seconds) when Lag > Delay + Seconds ->
    failed("the standby's lag is ~ts", [age(round(Lag))]);
check_standby(#{problems := [Problem | _]}, _) ->
    {degraded, <<"the standby does not match its backup: ", Problem/binary>>};
check_standby(#{follower := null}, _) ->
    {degraded, <<"no follower is running on the standby">>};
check_standby(_, _) ->
    ok.

-spec check_backups(Seconds :: pos_integer()) -> health().
check_backups(Seconds) ->
    case rabbit_hot_backup_catalogue:view(fun({Backups, Error}) -> Backups =:= [] andalso Error end) of
        #{message := Message} ->
            failed("the backups cannot be listed: ~ts", [Message]);
        _ ->
            Assessment = rabbit_hot_backup_catalogue:assessment(),
            case rabbit_hot_backup_identity_change:failure(rabbit_hot_backup_identity_change:pending(Assessment)) of
                none -> judge(Assessment, Seconds);
                Change -> {failed, Change}
            end
    end.

-spec judge(rabbit_hot_backup_assessment:assessment(), Seconds :: pos_integer()) -> health().
judge(#{<<"failure">> := Failure}, _) ->
    {failed, Failure};
judge(#{<<"last_checked">> := #{<<"backup">> := Id} = Checked, <<"last_good">> := Newest}, Seconds) ->
    Future = [Backup || Backup <- [Newest, Checked],
                        os:system_time(second) < rabbit_hot_backup_listing:time(<<"plausible_from">>, Backup)],
    case {Future, age_of(Checked), Checked} of
        {[#{<<"backup">> := Dated, <<"instant">> := Instant} | _], _, _} ->
            failed("backup ~ts of this node is dated in the future, ~ts: check the clock", [Dated, Instant]);
        {[], Age, _} when Age > Seconds ->
            failed("the newest verified backup of this node, ~ts, is ~ts old", [Id, age(Age)]);
        {[], _, #{<<"degraded">> := Problems}} ->
            {degraded, <<"backup ", Id/binary, " ", Problems/binary>>};
        _ ->
            ok
    end;
judge(_, _) ->
    failed("there is no verified backup of this node", []).

-spec last_success([rabbit_hot_backup_program:object()]) -> #{atom() => term()} | null.
%% The newest of these backups that is of this node, with its age and verdict.
last_success(Backups) ->
    case newest(Backups) of
        {ok, #{<<"backup">> := Id, <<"instant">> := Instant, <<"verdict">> := Verdict,
               <<"problems">> := Problems} = Backup} ->
            #{backup => Id, instant => Instant, age_seconds => max(0, age_of(Backup)),
              verdict => Verdict, problems => Problems,
              missing => [#{node => Node} || #{<<"node">> := Node} <- maps:get(<<"missing">>, Backup, [])]};
        none ->
            null
    end.

-spec backups_left([rabbit_hot_backup_program:object()],
                   {ok, rabbit_hot_backup_catalogue:space()} | unknown) ->
          {ok, non_neg_integer()} | unknown.
%% How many more backups there is space for, if they add as much as those of this node have, on
%% average.
backups_left(Backups, {ok, #{free_bytes := Free, total_bytes := Total}}) ->
    Left = max(0, Free - rabbit_hot_backup_settings:min_free_bytes(Total)),
    Added = [new_bytes(Backup) || Backup <- rabbit_hot_backup_listing:of_node(Backups)],
    case lists:sum(Added) of
        0 -> unknown;
        Sum -> {ok, Left * length(Added) div Sum}
    end;
backups_left(_, unknown) ->
    unknown.

-spec age_of(rabbit_hot_backup_program:object()) -> integer().
%% In seconds.
age_of(Backup) ->
    os:system_time(second) - floor(rabbit_hot_backup_listing:instant(Backup)).

-spec newest([rabbit_hot_backup_program:object()]) ->
          {ok, rabbit_hot_backup_program:object()} | none.
newest(Backups) ->
    rabbit_hot_backup_listing:newest(rabbit_hot_backup_listing:of_node(Backups)).

-spec new_bytes(rabbit_hot_backup_program:object()) -> non_neg_integer().
%% Of a cluster's backup this repository has the parts that are `here`.
new_bytes(#{<<"parts">> := Parts}) ->
    lists:sum([Bytes || #{<<"state">> := <<"here">>, <<"new_bytes">> := Bytes} <- Parts]);
new_bytes(#{<<"new_bytes">> := Bytes}) ->
    Bytes.

-spec failed(io:format(), [term()]) -> {failed, binary()}.
failed(Format, Arguments) ->
    {failed, unicode:characters_to_binary(io_lib:format(Format, Arguments))}.

-spec age(Seconds :: integer()) -> iodata().
age(Seconds) when Seconds >= 2 * 86400 -> io_lib:format("~b days", [Seconds div 86400]);
age(Seconds) when Seconds >= 2 * 3600 -> io_lib:format("~b hours", [Seconds div 3600]);
age(Seconds) when Seconds >= 120 -> io_lib:format("~b minutes", [Seconds div 60]);
age(Seconds) -> io_lib:format("~b seconds", [Seconds]).
