%% Health of the message log's processes. Each reports into a table of its own, which can be read
%% while the process is stalled.
-module(rabbit_hot_backup_log_health).

-export([new/1, report/2, read/1]).

-type report() :: #{problem := binary() | none, atom() => term()}.

%% Seconds without a report after which a process counts as stalled.
-define(STALLED, 30).

-spec new(Process :: atom()) -> ok.
new(Process) ->
    report(ets:new(Process, [named_table]), #{problem => none}).

-spec report(Process :: atom(), report()) -> ok.
report(Process, Report) ->
    true = ets:insert(Process, {report, erlang:monotonic_time(second), Report}),
    ok.

-spec read(Process :: atom()) -> report().
read(Process) ->
    Oldest = erlang:monotonic_time(second) - ?STALLED,
    try hd(ets:lookup(Process, report)) of
        {_, Time, Report} when Time >= Oldest -> Report;
        {_, _, Report} -> Report#{problem := <<"writing to the spool has stalled">>}
    catch
        error:badarg -> #{problem => <<"a process of the message log is not running">>}
    end.
