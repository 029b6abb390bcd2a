%% The open gap of a log: the messages that it has dropped, or may have lost in an interruption,
%% since the last backup. A backup that begins afterwards closes the gap, because it has those
%% that are still in their queues.
-module(rabbit_hot_backup_log_gap).

-export([ensure/1, remove/1, count_dropped/2, note_interruption/1, close/2, read/1]).

-type log() :: rabbit_hot_backup_spool_files:spool().

%% The counters: messages, and the time of the last loss in microseconds, or 0 without a gap.
-define(DROPPED, 1).
-define(LAST_LOSS, 2).

%% In microseconds without a loss, after which a backup is likely to close the gap.
-define(QUIET, 2000000).

-spec ensure(log()) -> ok.
ensure(Log) ->
    case counters(Log) of
        none -> persistent_term:put({?MODULE, Log}, atomics:new(2, []));
        _ -> ok
    end.

-spec remove(log()) -> ok.
remove(Log) ->
    _ = persistent_term:erase({?MODULE, Log}),
    ok.

-spec counters(log()) -> atomics:atomics_ref() | none.
counters(Log) ->
    persistent_term:get({?MODULE, Log}, none).

-spec count_dropped(log(), Messages :: non_neg_integer()) -> ok.
count_dropped(Log, Messages) ->
    Counters = counters(Log),
    ok = atomics:put(Counters, ?LAST_LOSS, os:system_time(microsecond)),
    atomics:add(Counters, ?DROPPED, Messages).

-spec note_interruption(log()) -> ok.
note_interruption(Log) ->
    count_dropped(Log, 0).

-spec close(log(), Covered :: integer()) -> ok.
%% A backup has the messages that were in their queues at this time.
close(Log, Covered) ->
    case counters(Log) of
        none -> ok;
        Counters -> close(Log, Covered, Counters)
    end.

-spec close(log(), Covered :: integer(), atomics:atomics_ref()) -> ok.
close(Log, Covered, Counters) ->
    Dropped = atomics:get(Counters, ?DROPPED),
    LastLoss = atomics:get(Counters, ?LAST_LOSS),
    HasClockGoneBack = LastLoss > os:system_time(microsecond),
    IsCovered = LastLoss =/= 0 andalso (LastLoss < Covered orelse HasClockGoneBack),
    case IsCovered andalso atomics:compare_exchange(Counters, ?LAST_LOSS, LastLoss, 0) of
        ok ->
            ok = atomics:sub(Counters, ?DROPPED, Dropped),
            rabbit_hot_backup_compat:log(info, "a backup has closed the gap in ~s, which ~s",
                                         [rabbit_hot_backup_log_compat:name(Log), cause(Dropped)]);
        _ ->
            ok
    end.

-spec cause(Dropped :: non_neg_integer()) -> iolist().
cause(0) -> "had been interrupted";
cause(Dropped) -> io_lib:format("had dropped ~b messages", [Dropped]).

-spec read(log()) -> #{dropped := non_neg_integer(), gap := none | growing | ended}.
%% A gap has `ended` when nothing was lost for a moment.
read(Log) ->
    case counters(Log) of
        none ->
            #{dropped => 0, gap => none};
        Counters ->
            #{dropped => atomics:get(Counters, ?DROPPED),
              gap => phase(atomics:get(Counters, ?LAST_LOSS))}
    end.

-spec phase(LastLoss :: integer()) -> none | growing | ended.
phase(0) ->
    none;
phase(LastLoss) ->
    case abs(os:system_time(microsecond) - LastLoss) < ?QUIET of
        true -> growing;
        false -> ended
    end.
