%% Health of the processes of both logs. Each reports into a table of its own, which can be read
%% while the process is stalled.
-module(rabbit_hot_backup_log_health).

-export([new/1, report/2, read/2]).

-export_type([report/0]).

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

-spec read(Spool :: atom(), Writer :: atom()) -> report().
%% The spool's report, with the writer's problem.
read(Spool, Writer) ->
    case read(Spool) of
        #{problem := none} = Report -> Report#{problem := map_get(problem, read(Writer))};
        Report -> Report
    end.

-spec read(Process :: atom()) -> report().
read(Process) ->
    Oldest = erlang:monotonic_time(second) - ?STALLED,
    try hd(ets:lookup(Process, report)) of
        {_, Time, Report} when Time >= Oldest -> Report;
        {_, _, Report} -> Report#{problem := <<"writing to the spool has stalled">>}
    catch
        error:badarg -> #{problem => <<"a process of the log is not running">>}
    end.
