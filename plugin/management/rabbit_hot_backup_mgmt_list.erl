%% The list of backups as a request filters it. All of this runs in the request's process, on a copy
%% of the catalogue's index, so that no query can delay the schedule.
-module(rabbit_hot_backup_mgmt_list).

-export([backups/2, filter/1, matches/2, listed/1]).
-import(rabbit_hot_backup_mgmt_reply, [must/1, reject/2]).

-export_type([filter/0]).

-type query() :: [{binary(), binary() | true}].
-type object() :: rabbit_hot_backup_program:object().
-type error() :: {error, rabbit_hot_backup_protocol:error()}.

-type filter() :: #{since | until => UnixMilliseconds :: integer(), from | to | tag => binary()}.

-spec backups(rabbit_hot_backup_catalogue:place(), query()) ->
          rabbit_hot_backup_mgmt_reply:answer().
%% Lists the backups that match the query, newest first.
backups(Place, Query) ->
    {_, Index} = rabbit_hot_backup_catalogue:index(Place),
    Entries = must(listed(Index)),
    Filter = filter(Query),
    Matching = [Entry || Entry <- lists:reverse(Entries), matches(Filter, Entry)],
    select(Place, Matching, utc_offsets(Query), Query).

-spec select(rabbit_hot_backup_catalogue:place(), Entries :: [object()], Offsets :: [integer()],
             query()) -> rabbit_hot_backup_mgmt_reply:answer().
%% Sorting needs all fields of all backups. Otherwise only those of the page are fetched.
select(Place, Entries, Offsets, Query) ->
    Fetch = fun(Some) ->
                    rabbit_hot_backup_catalogue:fetch(Place, [Id || #{<<"backup">> := Id} <- Some])
            end,
    {Items, Complete} = case lists:keymember(<<"sort">>, 1, Query) of
                            true -> {Fetch(Entries), fun(Backups) -> Backups end};
                            false -> {Entries, Fetch}
                        end,
    Show = fun(Selected) -> rabbit_hot_backup_json:backups(lists:reverse(Complete(Selected))) end,
    Labels = fun(Backup) -> labels(Backup, Offsets) end,
    case rabbit_hot_backup_mgmt_page:select(Items, Labels, Query) of
        {ok, #{items := Selected} = Page} ->
            Shown = Show(Selected),
            {ok, Page#{items := Shown, item_count := length(Shown)}};
        {ok, Selected} when is_list(Selected) ->
            {ok, Show(Selected)};
        {error, Error} ->
            {error, Error}
    end.

-spec filter(query()) -> filter().
filter(Query) ->
    Texts = [{Key, rabbit_hot_backup_mgmt_page:text(atom_to_binary(Key), Query, <<>>)}
             || Key <- [from, to, tag]],
    Times = [{Key, rabbit_hot_backup_mgmt_page:time(atom_to_binary(Key), Query)}
             || Key <- [since, until]],
    maps:from_list([{Key, Text} || {Key, Text} <- Texts, Text =/= <<>>]
                   ++ [{Key, must(Time)} || {Key, Time} <- Times, Time =/= none]).

-spec matches(filter(), object()) -> boolean().
matches(Filter, Backup) ->
    lists:all(fun({Key, Value}) -> meets(Key, Value, Backup) end, maps:to_list(Filter)).

-spec meets(atom(), binary() | integer(), object()) -> boolean().
%% An unreadable backup has no time.
meets(from, From, #{<<"backup">> := Id}) -> Id >= From;
meets(to, To, #{<<"backup">> := Id}) -> Id =< To;
meets(tag, Tag, #{<<"tags">> := Tags}) -> lists:member(Tag, Tags);
meets(since, Time, #{<<"instant">> := Instant}) ->
    rabbit_hot_backup_time:milliseconds(Instant) >= Time;
meets(until, Time, #{<<"instant">> := Instant}) ->
    rabbit_hot_backup_time:milliseconds(Instant) =< Time;
meets(_, _, _) -> false.

-spec utc_offsets(query()) -> [Minutes :: integer()].
%% The query's UTC offset, as a list of at most one element.
utc_offsets(Query) ->
    Text = rabbit_hot_backup_mgmt_page:text(<<"utc_offset">>, Query, <<>>),
    case re:run(Text, "^(-?[0-9]{1,3})?\\z", [{capture, none}]) of
        match when Text =:= <<>> -> [];
        match -> [binary_to_integer(Text)];
        nomatch -> reject("invalid utc_offset \"~ts\": expected minutes, such as -300", [Text])
    end.

-spec labels(object(), Offsets :: [integer()]) -> [binary()].
%% What the filter searches: the ID, the tags, and the time as the page shows it.
labels(#{<<"backup">> := Id} = Backup, Offsets) ->
    [Id | maps:get(<<"tags">>, Backup, [])]
        ++ [clock_time(floor(rabbit_hot_backup_listing:instant(Backup)), Offset)
            || is_map_key(<<"instant">>, Backup), Offset <- Offsets].

-spec clock_time(UnixSeconds :: integer(), Offset :: integer()) -> binary().
clock_time(Seconds, Offset) ->
    <<Date:10/binary, "T", Time:8/binary, Zone/binary>> =
        list_to_binary(calendar:system_time_to_rfc3339(Seconds, [{offset, Offset * 60}])),
    iolist_to_binary([Date, " ", Time, " UTC" | [Zone || Offset =/= 0]]).

-spec listed(rabbit_hot_backup_catalogue:listing()) -> {ok, [object()]} | error().
%% Keeps a partial listing, which marks its faulty entries. No repository means no backups yet.
listed({[], #{code := not_found}}) -> {ok, []};
listed({[], Error}) when Error =/= undefined -> {error, Error};
listed({Objects, _}) -> {ok, Objects}.
