%% Upkeep: the work after a scheduled backup that grows with the number of backups, that is,
%% retention, listing and copying. With a frequent schedule it rests after each turn, so that it
%% runs after every backup while it is cheap, and once a minute when it is not.
-module(rabbit_hot_backup_upkeep).

-export([rest/1, copy_rest/2]).

-define(REST_PER_WORK, 50).
-define(LONGEST_REST, 60000).

-spec rest(Worked :: non_neg_integer()) -> Milliseconds :: non_neg_integer().
%% How long to skip upkeep after a run that took `Worked` milliseconds.
rest(Worked) ->
    case rabbit_hot_backup_settings:is_frequent() of
        true -> min(?LONGEST_REST, Worked * ?REST_PER_WORK);
        false -> 0
    end.

-spec copy_rest(Worked :: non_neg_integer(), HasPeers :: boolean()) ->
          Milliseconds :: non_neg_integer().
%% The same between two copies. A cluster backup is complete only when every member has copied it,
%% so members copy in each round, unless that takes more than half of their time.
copy_rest(Worked, true) -> min(Worked, rest(Worked));
copy_rest(Worked, false) -> rest(Worked).
