%% Resource of the API: the backups over time, for charts. It has either a point for each backup, or
%% a limited number of buckets of equal length.
-module(rabbit_hot_backup_mgmt_timeline).

-export([methods/1, answer/3]).

-type entry() :: rabbit_hot_backup_program:object().
-type dated() :: {UnixMilliseconds :: integer(), entry()}.
-type json() :: #{atom() => term()}.

-define(MOST_BUCKETS, 1000).
-define(MOST_TAGS, 100).

-spec methods(timeline) -> [binary()].
methods(timeline) -> [<<"HEAD">>, <<"GET">>].

-spec answer(get, timeline, rabbit_hot_backup_mgmt_resource:request()) ->
          rabbit_hot_backup_mgmt_reply:answer().
answer(get, timeline, #{query := Query}) ->
    {Stamp, {Entries, _}} = rabbit_hot_backup_catalogue:index(repository),
    Readable = [Entry || #{<<"instant">> := _} = Entry <- Entries],
    case rabbit_hot_backup_mgmt_page:count(<<"buckets">>, Query, ?MOST_BUCKETS) of
        all ->
            IsChanged = Stamp =/= rabbit_hot_backup_mgmt_page:text(<<"unless">>, Query, <<>>),
            {ok, #{stamp => Stamp, changed => IsChanged,
                   backups => [point(Entry) || IsChanged, Entry <- lists:reverse(Readable)]}};
        Count -> {ok, summary(Readable, Count, rabbit_hot_backup_mgmt_list:filter(Query))}
    end.

-spec point(entry()) -> map().
point(Entry) ->
    Keys = [<<"backup">>, <<"instant">>, <<"bytes">>, <<"pause_us">>, <<"verified">>],
    maps:merge(maps:with(Keys, Entry),
               maps:from_list([{<<"foreign">>, Kind} || Kind <- foreign(Entry)])).

-spec foreign(entry()) -> [atom()].
%% How the backup's origin differs from this node, if at all.
foreign(#{<<"relation">> := Own}) when Own =:= <<"own">>; Own =:= <<"inherited">> -> [];
foreign(#{<<"relation">> := <<"other_identity">>}) -> [identity];
foreign(#{<<"relation">> := <<"other_timeline">>}) -> [timeline];
foreign(#{<<"relation">> := <<"concurrent_timeline">>}) -> [concurrent_timeline];
foreign(_) -> [node].

-spec summary([entry()], Buckets :: pos_integer(), rabbit_hot_backup_mgmt_list:filter()) -> json().
summary([], _, _) ->
    #{since => null, until => null, first => null, last => null, total_count => 0, tags => [],
      buckets => []};
summary(Entries, Count, Filter) ->
    Dated = lists:keysort(1, [{rabbit_hot_backup_time:milliseconds(Instant), Entry}
                              || #{<<"instant">> := Instant} = Entry <- Entries]),
    {{First, _}, {Last, _}} = {hd(Dated), lists:last(Dated)},
    {Since, Until} = {maps:get(since, Filter, First), maps:get(until, Filter, Last)},
    Wanted = [Pair
              || {_, Entry} = Pair <- Dated, rabbit_hot_backup_mgmt_list:matches(Filter, Entry)],
    Times = #{since => Since, until => Until, first => First, last => Last},
    (maps:map(fun(_, Time) -> rabbit_hot_backup_json:time(Time) end, Times))#{
      total_count => length(Entries),
      tags => lists:sublist(lists:usort([Tag || #{<<"tags">> := Tags} <- Entries, Tag <- Tags]),
                            ?MOST_TAGS),
      buckets => buckets(Wanted, Since, Until, (Until - Since) div Count + 1)}.

-spec buckets([dated()], Since :: integer(), Until :: integer(), Width :: integer()) -> [json()].
buckets([], _, _, _) ->
    [];
buckets([{First, _} | _] = Dated, Since, Until, Width) ->
    Start = First - (First - Since) rem Width,
    End = min(Until, Start + Width - 1),
    {Inside, Later} = lists:splitwith(fun({Time, _}) -> Time =< End end, Dated),
    [bucket(Start, End, [Entry || {_, Entry} <- Inside]) | buckets(Later, Since, Until, Width)].

-spec bucket(Start :: integer(), End :: integer(), [entry()]) -> json().
bucket(Start, End, Entries) ->
    #{<<"backup">> := Id, <<"instant">> := Instant, <<"bytes">> := Bytes,
      <<"messages">> := Messages} =
        lists:last(Entries),
    #{since => rabbit_hot_backup_json:time(Start), until => rabbit_hot_backup_json:time(End),
      backup => Id, instant => Instant, bytes => Bytes, messages => Messages,
      count => length(Entries),
      damaged => length([Outcome || #{<<"verified">> := Outcome} <- Entries,
                                    Outcome =/= null, Outcome =/= <<"intact">>]),
      foreign => length(lists:flatmap(fun foreign/1, Entries)),
      pause_us => case [Pause || #{<<"pause_us">> := Pause} <- Entries, Pause =/= null] of
                      [] -> null;
                      Pauses -> lists:max(Pauses)
                  end}.
