%% Log throttle: logs a recurring event, such as a backup every minute, the first time and then once
%% an hour, with the number of occurrences in between. Reads no clock.
-module(rabbit_hot_backup_log_throttle).

-export([new/0, add/3, forget/2]).

-export_type([digest/0]).

-type digest() :: #{Event :: term() => {Told :: integer(), Since :: non_neg_integer()}}.
%% For each event: when it was last logged, in milliseconds, and its occurrences since.

-define(HOUR, 3600000).

-spec new() -> digest().
new() ->
    #{}.

-spec add(Event :: term(), Milliseconds :: integer(), digest()) ->
          {tell, Others :: non_neg_integer(), digest()} | {quiet, digest()}.
%% Records an occurrence. `Others` counts those since the last log entry, excluding this one.
add(Event, Now, Digest) ->
    case Digest of
        #{Event := {Told, Since}} when Now - Told < ?HOUR ->
            {quiet, Digest#{Event := {Told, Since + 1}}};
        #{Event := {_, Since}} ->
            {tell, Since, Digest#{Event := {Now, 0}}};
        #{} ->
            {tell, 0, Digest#{Event => {Now, 0}}}
    end.

-spec forget(Event :: term(), digest()) -> digest().
%% Resets an event, so that its next occurrence is logged.
forget(Event, Digest) ->
    maps:remove(Event, Digest).
