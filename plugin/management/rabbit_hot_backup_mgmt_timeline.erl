%% Resource of the API: the backups over time, for charts. It has either a point for each backup, or
%% a limited number of buckets of equal length.
-module(rabbit_hot_backup_mgmt_timeline).

-export([methods/1, answer/3]).
-import(rabbit_hot_backup_mgmt_reply, [must/1]).

-define(MOST_BUCKETS, 1000).

-spec methods(timeline) -> [binary()].
methods(timeline) -> [<<"HEAD">>, <<"GET">>].

-spec answer(get, timeline, rabbit_hot_backup_mgmt_resource:request()) ->
          rabbit_hot_backup_mgmt_reply:answer().
answer(get, timeline, #{query := Query}) ->
    Criteria = case rabbit_hot_backup_mgmt_page:count(<<"buckets">>, Query, ?MOST_BUCKETS) of
                   all -> #{unless => rabbit_hot_backup_mgmt_page:text(<<"unless">>, Query, <<>>)};
                   Count -> (rabbit_hot_backup_mgmt_list:filter(Query))#{buckets => Count}
               end,
    Answer = must(rabbit_hot_backup_catalogue:query(repository, Criteria#{kind => timeline})),
    {ok_text, map_get(<<"text">>, Answer)}.
