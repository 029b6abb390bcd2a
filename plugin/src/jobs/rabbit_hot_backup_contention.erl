%% Lets a user's job wait for the schedule's.
%%
%% A user does not know when the schedule has a job or the repository's lock. Refusing them
%% meanwhile would make their commands fail at random.
-module(rabbit_hot_backup_contention).

-export([start/3, lock_patience/0]).

%% In milliseconds. The program waits 30 s for the answer to job_begin.
-define(PATIENCE, 20000).
-define(POLL, 50).
%% An attempt at a cluster backup involves all members, so it is repeated less often.
-define(RETRY, 1000).

-type start() :: fun(() -> started()).
-type started() :: {ok, rabbit_hot_backup_jobs:id()} | {error, rabbit_hot_backup_protocol:error()}.

-spec start(rabbit_hot_backup_jobs:slot(), rabbit_hot_backup_jobs:actor() | none, start()) ->
          started().
%% Calls `Start` when the schedule has left the slot. Another user's job is not waited for.
start(Slot, Actor, Start) ->
    case Actor =/= rabbit_hot_backup_jobs:scheduler() of
        true -> start_when_free(Slot, Start, rabbit_hot_backup_time:now_ms() + ?PATIENCE);
        false -> Start()
    end.

-spec lock_patience() -> Milliseconds :: non_neg_integer().
%% How long a backup waits for the lock at least.
lock_patience() ->
    case rabbit_hot_backup_settings:is_frequent() of
        true -> ?PATIENCE;
        false -> 0
    end.

-spec start_when_free(rabbit_hot_backup_jobs:slot(), start(), Deadline :: integer()) -> started().
start_when_free(Slot, Start, Deadline) ->
    Scheduler = rabbit_hot_backup_jobs:scheduler(),
    IsInTime = rabbit_hot_backup_time:now_ms() < Deadline,
    case IsInTime andalso rabbit_hot_backup_jobs:running_in(Slot) of
        {ok, #{actor := Scheduler}} ->
            timer:sleep(?POLL),
            start_when_free(Slot, Start, Deadline);
        none ->
            case Start() of
                {error, #{code := busy}} ->
                    %% A job has begun just now, or still runs on another member.
                    timer:sleep(?RETRY),
                    start_when_free(Slot, Start, Deadline);
                Started ->
                    Started
            end;
        _ ->
            Start()
    end.
