%% Whether the backups of this node are what one may rely on.
-module(rabbit_hot_backup_health).

-export([last_verified/1]).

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
    Options = #{lane => status, timeout => ?TIMEOUT},
    Judge = fun() -> rabbit_hot_backup_worker:request(health, Request, Options) end,
    case rabbit_hot_backup_read_limiter:pass_health(Judge) of
        {ok, #{<<"status">> := <<"ok">>}} -> ok;
        {ok, #{<<"status">> := <<"degraded">>, <<"reason">> := Reason}} -> {degraded, Reason};
        {ok, #{<<"reason">> := Reason}} -> {failed, Reason};
        {error, #{message := Message}} -> {failed, Message};
        timeout -> {failed, <<"the health check timed out">>}
    end.

-spec facts() -> map().
facts() ->
    ok = rabbit_hot_backup_status:refresh(),
    #{summary := #{<<"count">> := Count, <<"assessment">> := Assessment, error := Problem}} =
        rabbit_hot_backup_status:document([]),
    #{error => Count =:= 0 andalso Problem,
      facts => maps:get(<<"facts">>, Assessment, <<>>),
      changes => rabbit_hot_backup_identity_change:pending(Assessment),
      state => rabbit_hot_backup_identity:to_json(rabbit_hot_backup_identity:current()),
      standby => rabbit_hot_backup_standby_state:is_standby()}.
