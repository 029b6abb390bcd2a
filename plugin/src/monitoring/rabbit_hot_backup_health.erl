%% Whether the backups of this node are what one may rely on.
-module(rabbit_hot_backup_health).

-export([last_verified/1, last_success/1, backups_left/2, age/1]).

-export_type([health/0]).

-type health() :: ok | {degraded | failed, Reason :: binary()}.

%% In milliseconds.
-define(TIMEOUT, 20000).
%% A limit above this, in seconds, would overflow the program's clock.
-define(MILLENNIUM, 1000 * 365 * 86400).

-spec last_verified(Seconds :: pos_integer()) -> health().
%% The program judges (sidecar/diagnostics/health.hpp). One at a time, because any monitoring user
%% may ask.
last_verified(Seconds) ->
    Request = (facts())#{node => node(), max_age => min(Seconds, ?MILLENNIUM)},
    Judge = fun() -> rabbit_hot_backup_program:request("health", Request, ?TIMEOUT) end,
    case rabbit_hot_backup_read_limiter:pass_health(Judge) of
        {ok, #{<<"status">> := <<"ok">>}} -> ok;
        {ok, #{<<"status">> := <<"degraded">>, <<"reason">> := Reason}} -> {degraded, Reason};
        {ok, #{<<"reason">> := Reason}} -> {failed, Reason};
        {error, #{message := Message}} -> {failed, Message};
        timeout -> {failed, <<"the health check timed out">>}
    end.

-spec facts() -> map().
facts() ->
    Error = rabbit_hot_backup_catalogue:view(
              fun({Backups, Problem}) -> Backups =:= [] andalso Problem end),
    Assessment = rabbit_hot_backup_catalogue:assessment(),
    Changes = rabbit_hot_backup_identity_change:pending(Assessment),
    #{error => Error, facts => maps:get(<<"facts">>, Assessment, <<>>), changes => Changes,
      state => rabbit_hot_backup_identity:to_json(rabbit_hot_backup_identity:current()),
      standby => rabbit_hot_backup_standby_state:is_standby()}.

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

-spec age(Seconds :: integer()) -> iodata().
age(Seconds) when Seconds >= 2 * 86400 -> io_lib:format("~b days", [Seconds div 86400]);
age(Seconds) when Seconds >= 2 * 3600 -> io_lib:format("~b hours", [Seconds div 3600]);
age(Seconds) when Seconds >= 120 -> io_lib:format("~b minutes", [Seconds div 60]);
age(Seconds) -> io_lib:format("~b seconds", [Seconds]).
