%% How a frequent schedule gives way to the broker and to the destination.
%%
%% Upkeep is the work after a backup that grows with the number of backups, that is, retention and
%% listing. It rests after each turn, so that it runs after every backup while it is cheap, and once
%% a minute when it is not.
-module(rabbit_hot_backup_upkeep).

-export([rest/1, rest_after_backup/1, patience_with_copies/0]).

-define(REST_PER_WORK, 50).
-define(LONGEST_REST, 60000).
%% A backup that ends within this time needs no rest.
-define(BRIEF_BACKUP, 1000).
-define(REST_PER_BACKUP, 3).

-spec rest(Worked :: non_neg_integer()) -> Milliseconds :: non_neg_integer().
%% How long to skip upkeep after a run that took `Worked` milliseconds.
rest(Worked) ->
    if_frequent(Worked * ?REST_PER_WORK).

-spec rest_after_backup(Worked :: integer()) -> Milliseconds :: non_neg_integer().
%% Backups of a large broker then take about a quarter of its time.
rest_after_backup(Worked) ->
    if_frequent(max(0, Worked - ?BRIEF_BACKUP) * ?REST_PER_BACKUP).

-spec patience_with_copies() -> Milliseconds :: non_neg_integer().
%% How long the next backup waits for the copies of the last one.
patience_with_copies() ->
    if_frequent(?LONGEST_REST).

-spec if_frequent(Milliseconds :: non_neg_integer()) -> non_neg_integer().
if_frequent(Milliseconds) ->
    case rabbit_hot_backup_settings:is_frequent() of
        true -> min(?LONGEST_REST, Milliseconds);
        false -> 0
    end.
