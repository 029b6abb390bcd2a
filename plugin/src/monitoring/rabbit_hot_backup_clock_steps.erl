%% How far the system clock was set back since each backup. Without that, a backup from before such
%% a step would look younger than it is, and the stated loss would be too small.
%%
%% Only rabbit_hot_backup_monitor writes. A step while the node was down is unknown.
-module(rabbit_hot_backup_clock_steps).

-export([start/0, backup_made/2, since_backups/0, age/2]).

-type period() :: {FirstBackup :: binary(), Offset :: integer()}.
%% The backups from this ID on were dated with this rabbit_hot_backup_time:clock_offset/0.

%% In milliseconds. The two clocks are not read at the same moment.
-define(JITTER, 100).
-define(MOST_PERIODS, 32).

-spec start() -> ok.
start() ->
    keep(periods()).

-spec backup_made(Backup :: binary(), OffsetAtStart :: integer()) -> ok.
backup_made(Backup, OffsetAtStart) ->
    Offset = max(OffsetAtStart, rabbit_hot_backup_time:clock_offset()),
    case periods() of
        [{_, Known} | _] when abs(Offset - Known) =< ?JITTER -> ok;
        Periods -> keep(bounded([{Backup, Offset} | Periods]))
    end.

-spec since_backups() -> #{FirstBackup :: binary() => Milliseconds :: non_neg_integer()}.
%% A step forward is not deducted, because it may be a time for which the machine was suspended.
since_backups() ->
    Now = rabbit_hot_backup_time:clock_offset(),
    maps:from_list([{First, set_back(Offset - Now)} || {First, Offset} <- periods()]).

-spec age(Backup :: binary(), UnixMilliseconds :: number()) -> Milliseconds :: number().
%% How long ago a time of this backup was. It is negative if it is in the future nevertheless.
age(Backup, Time) ->
    {_, SetBack} = lists:max([Step || {First, _} = Step <- maps:to_list(since_backups()),
                                      First =< Backup]),
    os:system_time(millisecond) - Time + SetBack.

%% ------------------------------------------------------------------

-spec set_back(Milliseconds :: integer()) -> non_neg_integer().
set_back(Milliseconds) when Milliseconds > ?JITTER -> Milliseconds;
set_back(_) -> 0.

-spec bounded([period(), ...]) -> [period(), ...].
%% The two oldest become one, which makes no backup younger.
bounded(Periods) when length(Periods) > ?MOST_PERIODS ->
    [{First, One}, {_, Other} | Newer] = lists:reverse(Periods),
    lists:reverse([{First, max(One, Other)} | Newer]);
bounded(Periods) ->
    Periods.

-spec periods() -> NewestFirst :: [period(), ...].
periods() ->
    application:get_env(rabbitmq_hot_backup, clock_periods,
                        [{<<>>, rabbit_hot_backup_time:clock_offset()}]).

-spec keep([period(), ...]) -> ok.
keep(Periods) ->
    rabbit_hot_backup_compat:remember(clock_periods, Periods).
