%% The list of backups as a request filters it. The program does that, so the broker holds only the
%% answer.
-module(rabbit_hot_backup_mgmt_list).

-export([backups/2, filter/1]).
-import(rabbit_hot_backup_mgmt_reply, [must/1, reject/2]).

-type query() :: [{binary(), binary() | true}].

-spec backups(rabbit_hot_backup_catalogue:place(), query()) ->
          rabbit_hot_backup_mgmt_reply:answer().
%% Lists the backups that match the query, newest first.
backups(Place, Query) ->
    Criteria = maps:merge(maps:merge(filter(Query), utc_offset(Query)),
                          rabbit_hot_backup_mgmt_page:criteria(Query)),
    Select = fun(Part) ->
                     must(rabbit_hot_backup_catalogue:query(Place, maps:merge(Criteria, Part)))
             end,
    case rabbit_hot_backup_mgmt_page:range(Query) of
        all ->
            {ok_text, map_get(<<"text">>, Select(#{kind => page}))};
        {Page, Size} = Range ->
            #{<<"text">> := Text} = Counts =
                Select(#{kind => page, offset => (Page - 1) * Size, limit => Size}),
            rabbit_hot_backup_mgmt_page:of_part(Range, rabbit_hot_backup_compat:decode_json(Text),
                                                Counts)
    end.

-spec filter(query()) ->
          #{since | until => UnixMilliseconds :: integer(), from | to | tag => binary()}.
filter(Query) ->
    Texts = [{Key, rabbit_hot_backup_mgmt_page:text(atom_to_binary(Key), Query, <<>>)}
             || Key <- [from, to, tag]],
    Times = [{Key, rabbit_hot_backup_mgmt_page:time(atom_to_binary(Key), Query)}
             || Key <- [since, until]],
    maps:from_list(Texts ++ [{Key, must(Time)} || {Key, Time} <- Times, Time =/= none]).

-spec utc_offset(query()) -> #{utc_offset => Minutes :: integer()}.
utc_offset(Query) ->
    Text = rabbit_hot_backup_mgmt_page:text(<<"utc_offset">>, Query, <<>>),
    case re:run(Text, "^(-?[0-9]{1,3})?\\z", [{capture, none}]) of
        match when Text =:= <<>> -> #{};
        match -> #{utc_offset => binary_to_integer(Text)};
        nomatch -> reject("invalid utc_offset \"~ts\": expected minutes, such as -300", [Text])
    end.
