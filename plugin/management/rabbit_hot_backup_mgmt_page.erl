%% Sorts, filters and cuts lists as the lists of the management API are: `sort`, `sort_reverse`,
%% `name`, `use_regex`, `page`, `page_size`.
%%
%% With `page` the answer is an object with the `items` of that page and the counts, otherwise the
%% array of all. What is in a backup may be too long for that: of such a list there are only pages,
%% which the program makes. An invalid parameter ends the request.
-module(rabbit_hot_backup_mgmt_page).

%% Of a list that is here.
-export([select/3, with_default_page/1]).

%% Of one that the program has.
-export([options/1, range/1, criteria/1, text/3, flag/2, count/3, time/2, of_part/3]).
-import(rabbit_hot_backup_mgmt_reply, [reject/2]).

-export_type([range/0]).

-define(PAGE_SIZE, 100).
-define(LARGEST_PAGE, 500).
%% Bounds the backtracking of a regular expression in one text.
-define(MATCH_STEPS, 100000).
%% Of the filter `name`: its bytes, and its time for a whole list in milliseconds.
-define(LONGEST_NAME, 1000).
-define(FILTER_TIME, 3000).

-type item() :: #{binary() => term()}.

-spec select([item()], Key :: binary(), [{binary(), binary() | true}]) ->
          {ok, [item()] | #{atom() => term()}} | {error, rabbit_hot_backup_protocol:error()}.
%% `name` is looked for in the field `Key`. Without `sort` the order stays as it is.
select(Items, Key, Query) ->
    Matches = matcher(Query),
    Range = range(Query),
    Matching = [Item || Item <- Items, Matches(maps:get(Key, Item, <<>>))],
    cut(Range, sort(Matching, Query), length(Items)).

-spec with_default_page(Query) -> Query when Query :: [{binary(), binary() | true}].
%% Asks for the first page, unless the query names one.
with_default_page(Query) ->
    case lists:keymember(<<"page">>, 1, Query) of
        true -> Query;
        false -> [{<<"page">>, <<"1">>} | Query]
    end.

-spec options([{binary(), binary() | true}]) -> {range(), Options :: [iodata()]}.
%% The part that is asked for, as options of `show --list`. Without `page` it is the first.
options(Query) ->
    {Page, Size} = Range = range(with_default_page(Query)),
    Filter = value(<<"name">>, Query, <<>>),
    Sort = value(<<"sort">>, Query, <<>>),
    case unicode:characters_to_binary([Filter, Sort]) of
        Text when is_binary(Text) ->
            Options = [["--offset=", integer_to_list((Page - 1) * Size)],
                       ["--limit=", integer_to_list(Size)]]
                ++ filter_options(Filter, value(<<"use_regex">>, Query, <<>>))
                ++ sort_options(Sort, value(<<"sort_reverse">>, Query, <<>>)),
            {Range, Options};
        _ ->
            reject("\"name\" is not valid UTF-8", [])
    end.

-spec flag(Key :: binary(), [{binary(), binary() | true}]) -> boolean().
flag(Key, Query) ->
    case proplists:get_value(Key, Query, <<"false">>) of
        <<"true">> -> true;
        <<"false">> -> false;
        _ -> reject("\"~ts\" must be true or false", [Key])
    end.

-spec count(Key :: binary(), [{binary(), binary() | true}], Most :: pos_integer()) ->
          pos_integer() | all.
count(Key, Query, Most) ->
    case lists:keymember(Key, 1, Query) andalso number(value(Key, Query, <<>>)) of
        false -> all;
        {ok, Number} when Number =< Most -> Number;
        _ -> reject("\"~ts\" must be an integer from 1 to ~b", [Key, Most])
    end.

-spec time(Key :: binary(), [{binary(), binary() | true}]) ->
          {ok, UnixMilliseconds :: integer()} | none | {error, rabbit_hot_backup_protocol:error()}.
%% A `+` that was not escaped has become a blank.
time(Key, Query) ->
    Text = text(Key, Query, <<>>),
    case Text =/= <<>> andalso rabbit_hot_backup_time:parse(re:replace(Text, " ([0-9:]+)$", "+\\1", [{return, binary}])) of
        false -> none;
        {ok, Time} -> {ok, Time};
        error -> {error, rabbit_hot_backup_protocol:error(
                           usage, "invalid time \"~ts\" in the parameter \"~ts\"", [Text, Key],
                           "Use RFC 3339, such as 2026-12-18T14:05:00Z or 2026-12-18T14:05:00+01:00.")}
    end.

-spec text(Key :: binary(), [{binary(), binary() | true}], Default :: binary()) -> binary().
%% A parameter that becomes an argument of the program.
text(Key, Query, Default) ->
    without_zero(value(Key, Query, Default)).

-spec filter_options(binary(), binary()) -> [iodata()].
filter_options(<<>>, _) -> [];
filter_options(Filter, UseRegex) ->
    [["--filter=", without_zero(Filter)]] ++ ["--regex" || UseRegex =:= <<"true">>].

-spec sort_options(binary(), binary()) -> [iodata()].
sort_options(<<>>, _) -> [];
sort_options(Sort, Reverse) ->
    [["--sort=", without_zero(Sort)]] ++ ["--reverse" || Reverse =:= <<"true">>].

-spec without_zero(binary()) -> binary().
%% An argument of a program ends at a zero byte. Nothing has the name that takes its place.
without_zero(Text) ->
    binary:replace(Text, <<0>>, <<16#FFFF/utf8>>, [global]).

-spec of_part(range(), [item()], Counts :: #{binary() => term()}) ->
          {ok, #{atom() => term()}} | {error, rabbit_hot_backup_protocol:error()}.
%% The page that those options have given.
of_part({Page, Size}, Items, #{<<"total">> := Total, <<"matched">> := Matched}) ->
    page(Page, Size, Items, Matched, Total).

-spec criteria([{binary(), binary() | true}]) -> #{atom() => binary() | boolean()}.
%% The filter and the order, for a query of the catalogue.
criteria(Query) ->
    #{name => name(Query),
      use_regex => value(<<"use_regex">>, Query, <<>>) =:= <<"true">>,
      sort => value(<<"sort">>, Query, <<>>),
      sort_reverse => value(<<"sort_reverse">>, Query, <<>>) =:= <<"true">>}.

-spec name([{binary(), binary() | true}]) -> binary().
name(Query) ->
    Name = value(<<"name">>, Query, <<>>),
    case unicode:characters_to_binary(Name) of
        _ when byte_size(Name) > ?LONGEST_NAME ->
            reject("\"name\" is longer than ~b bytes", [?LONGEST_NAME]);
        Name ->
            Name;
        _ ->
            reject("\"name\" is not valid UTF-8", [])
    end.

-spec matcher([{binary(), binary() | true}]) -> fun((binary()) -> boolean()).
matcher(Query) ->
    case criteria(Query) of
        #{name := <<>>} ->
            fun(_) -> true end;
        #{name := Name, use_regex := true} ->
            pattern(Name);
        #{name := Name} ->
            Part = string:lowercase(Name),
            fun(Text) -> string:find(string:lowercase(Text), Part) =/= nomatch end
    end.

-spec pattern(binary()) -> fun((binary()) -> boolean()).
pattern(Name) ->
    Deadline = erlang:monotonic_time(millisecond) + ?FILTER_TIME,
    case re:compile(Name, [caseless, unicode]) of
        {ok, Pattern} ->
            fun(Text) -> is_match(Text, Pattern, Deadline) end;
        {error, {Reason, Position}} ->
            reject("\"name\" is not a valid regular expression: ~ts (at character ~b)",
                   [Reason, Position])
    end.

-spec is_match(binary(), Pattern :: tuple(), Deadline :: integer()) -> boolean().
is_match(Text, Pattern, Deadline) ->
    case erlang:monotonic_time(millisecond) < Deadline
        andalso re:run(Text, Pattern, [{capture, none}, {match_limit, ?MATCH_STEPS}, report_errors]) of
        match -> true;
        nomatch -> false;
        _ -> throw({error, too_expensive()})
    end.

-spec too_expensive() -> rabbit_hot_backup_protocol:error().
too_expensive() ->
    rabbit_hot_backup_protocol:error(usage, "the regular expression in \"name\" is too expensive",
                                     [], "Avoid nested repetition, such as (.*)*.").

-spec sort([item()], [{binary(), binary() | true}]) -> [item()].
%% By a field, or by a field of a field: `cut.pause_us`. What an item does not have comes first.
sort(Items, Query) ->
    case value(<<"sort">>, Query, <<>>) of
        <<>> ->
            Items;
        Sort ->
            Path = binary:split(Sort, <<".">>, [global]),
            Sorted = lists:keysort(1, [{field(Path, Item), Item} || Item <- Items]),
            Ascending = [Item || {_, Item} <- Sorted],
            case value(<<"sort_reverse">>, Query, <<>>) of
                <<"true">> -> lists:reverse(Ascending);
                _ -> Ascending
            end
    end.

-spec field([binary()], term()) -> term().
%% Numbers come before all other terms.
field([], null) -> 0;
field([], Value) -> Value;
field([Key | Keys], Item) ->
    case Item of
        #{Key := Value} -> field(Keys, Value);
        _ -> 0
    end.

-type range() :: all | {Page :: pos_integer(), Size :: pos_integer()}.

-spec range([{binary(), binary() | true}]) -> range().
range(Query) ->
    case value(<<"page">>, Query, none) of
        none -> all;
        Page -> range(Page, value(<<"page_size">>, Query, integer_to_binary(?PAGE_SIZE)))
    end.

-spec range(Page :: binary() | true, Size :: binary() | true) -> range().
range(PageText, SizeText) ->
    case {number(PageText), number(SizeText)} of
        {{ok, Page}, {ok, Size}} when Size =< ?LARGEST_PAGE ->
            {Page, Size};
        _ ->
            reject("page and page_size must be positive integers, and page_size at most ~b",
                   [?LARGEST_PAGE])
    end.

-spec number(binary() | true) -> {ok, pos_integer()} | error.
number(Text) ->
    try binary_to_integer(Text) of
        Number when Number > 0 -> {ok, Number};
        _ -> error
    catch
        error:badarg -> error
    end.

-spec cut(range(), [item()], Total :: non_neg_integer()) ->
          {ok, [item()] | #{atom() => term()}} | {error, rabbit_hot_backup_protocol:error()}.
cut(all, Items, _) ->
    {ok, Items};
cut({Page, Size}, Items, Total) ->
    First = (Page - 1) * Size,
    Filtered = length(Items),
    Shown = case First < Filtered of
                true -> lists:sublist(Items, First + 1, Size);
                false -> []
            end,
    page(Page, Size, Shown, Filtered, Total).

-spec page(pos_integer(), pos_integer(), [item()], non_neg_integer(), non_neg_integer()) ->
          {ok, #{atom() => term()}} | {error, rabbit_hot_backup_protocol:error()}.
page(Page, Size, Shown, Filtered, Total) ->
    Pages = (Filtered + Size - 1) div Size,
    case Page =:= 1 orelse Page =< Pages of
        true ->
            {ok, #{total_count => Total, filtered_count => Filtered, item_count => length(Shown),
                   page => Page, page_size => Size, page_count => Pages, items => Shown}};
        false ->
            {error, rabbit_hot_backup_protocol:error(
                      usage, "page ~b does not exist: the page count is ~b", [Page, Pages])}
    end.

-spec value(binary(), [{binary(), binary() | true}], Default) -> binary() | Default.
value(Key, Query, Default) ->
    case lists:keyfind(Key, 1, Query) of
        {_, Value} when is_binary(Value) -> Value;
        _ -> Default
    end.
