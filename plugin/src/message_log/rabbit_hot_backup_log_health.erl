%% Health of the processes of both logs. Each reports into a table of its own, which can be read
%% while the process is stalled.
-module(rabbit_hot_backup_log_health).

-export([new/1, report/2, read/2, keeps_up/1]).

-export_type([report/0]).

-type report() :: #{problem := binary() | none, atom() => term()}.

%% Seconds without a report after which a process counts as stalled.
-define(STALLED, 30).
%% Marks are never dropped, so a stalled writer is replaced when its mailbox is this long.
-define(LONGEST_MAILBOX, 200000).

-spec new(Process :: atom()) -> ok.
new(Process) ->
    report(ets:new(Process, [named_table]), #{problem => none}).

-spec report(Process :: atom(), report()) -> ok.
report(Process, Report) ->
    true = ets:insert(Process, {report, erlang:monotonic_time(second), Report}),
    ok.

-spec keeps_up(Writer :: atom()) -> boolean().
keeps_up(Writer) ->
    Pid = whereis(Writer),
    case is_pid(Pid) andalso process_info(Pid, message_queue_len) of
        {_, Length} -> Length < ?LONGEST_MAILBOX;
        _ -> false
    end.

-spec read(Spool :: atom(), Writer :: atom()) -> report().
%% The spool's report, with the writer's faults.
read(Spool, Writer) ->
    OfSpool = read(Spool),
    OfWriter = read(Writer),
    Problem = case OfSpool of
                  #{problem := none} -> map_get(problem, OfWriter);
                  #{problem := Reported} -> Reported
              end,
    IsDropping = maps:get(dropping, OfSpool, false) orelse maps:get(dropping, OfWriter, false),
    OfSpool#{problem := Problem, dropping => IsDropping}.

-spec read(Process :: atom()) -> report().
read(Process) ->
    Oldest = erlang:monotonic_time(second) - ?STALLED,
    try hd(ets:lookup(Process, report)) of
        {_, Time, Report} when Time >= Oldest -> Report;
        {_, _, Report} -> Report#{problem := <<"writing to the spool has stalled">>}
    catch
        error:badarg -> #{problem => <<"a process of the log is not running">>}
    end.
