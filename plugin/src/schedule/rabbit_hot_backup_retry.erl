%% Decides whether, when and how a scheduled round that has failed is retried.
%%
%% A round that has its backup repeats only its failed copies: each additional backup would displace
%% an older one from `keep_last`.
-module(rabbit_hot_backup_retry).

-export([plan/3]).

-export_type([task/0]).

-type task() :: backup | {copy, [node(), ...], Rest :: rabbit_hot_backup_rounds:result()}.
%% `Rest`: the round's result without the failures that the copies of these nodes would resolve.

%% Before each retry, in seconds. After a minute, the pause budget is whole again.
-define(DELAYS, [60, 180, 600]).

-spec plan(rabbit_hot_backup_rounds:result(), EarlierRetries :: non_neg_integer(),
           SecondsUntilNextRound :: integer()) -> {task(), Seconds :: pos_integer()} | none.
plan(_, Retries, _) when Retries >= length(?DELAYS) ->
    none;
plan(Result, Retries, UntilNextRound) ->
    Delay = lists:nth(Retries + 1, ?DELAYS),
    %% The next round would be skipped if the retry were still running.
    IsNextRoundNear = UntilNextRound < 2 * Delay,
    case task(Result) of
        none -> none;
        _ when IsNextRoundNear -> none;
        Task -> {Task, Delay}
    end.

-spec task(rabbit_hot_backup_rounds:result()) -> task() | none.
task(#{backup := none, failures := [#{step := backup, error := Error} | _]}) ->
    case may_pass(Error) of
        true -> backup;
        false -> none
    end;
task(#{backup := none}) ->
    none;
task(#{failures := Failures} = Result) ->
    case lists:partition(fun needs_copy/1, Failures) of
        {[], _} ->
            none;
        {OfCopies, Others} ->
            Nodes = lists:usort([Node || #{node := Node} <- OfCopies]),
            {copy, Nodes, Result#{failures := Others}}
    end.

-spec needs_copy(rabbit_hot_backup_rounds:failure()) -> boolean().
%% The step `round` fails if a member was stopped before it had finished.
needs_copy(#{step := Step, error := Error}) ->
    (Step =:= copy orelse Step =:= round) andalso may_pass(Error).

-spec may_pass(rabbit_hot_backup_protocol:error()) -> boolean().
%% `not_found` includes a disk that is not mounted. For a full one, the round has already applied
%% the retention and tried again.
may_pass(#{code := Code} = Error) ->
    lists:member(Code, [failed, busy, locked, stalled, not_found])
        andalso not rabbit_hot_backup_disk_full:is_cause_of(Error).
