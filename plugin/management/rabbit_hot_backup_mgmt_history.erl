%% Resources of the API: a queue's depth across backups, and the deleted and emptied queues.
-module(rabbit_hot_backup_mgmt_history).

-export([methods/1, answer/3]).
-import(rabbit_hot_backup_mgmt_reply, [must/1]).

-type name() :: history | deleted.
-type objects() :: [rabbit_hot_backup_program:object()].

%% How long a live queue may take to tell its depth, in milliseconds.
-define(DEPTH, 5000).
-define(MOST_POINTS, 1000).

-spec methods(name()) -> [binary()].
methods(_) -> [<<"HEAD">>, <<"GET">>].

-spec answer(get, name(), rabbit_hot_backup_mgmt_resource:request()) ->
          rabbit_hot_backup_mgmt_reply:answer().
answer(get, history, #{query := Query}) ->
    VHost = rabbit_hot_backup_mgmt_page:text(<<"vhost">>, Query, <<"/">>),
    Name = rabbit_hot_backup_mgmt_page:text(<<"queue">>, Query, <<>>),
    case is_name(VHost) andalso is_name(Name) of
        true ->
            Points = rabbit_hot_backup_mgmt_page:count(<<"points">>, Query, ?MOST_POINTS),
            history(VHost, Name, Points);
        false ->
            {error, rabbit_hot_backup_protocol:error(
                      usage, "the parameter \"queue\" is missing or invalid", [],
                      "Pass queue, and vhost unless it is /, as UTF-8.")}
    end;
answer(get, deleted, #{query := Query}) ->
    Objects = case rabbit_hot_backup_mgmt_page:flag(<<"emptied">>, Query) of
                  true -> must(rabbit_hot_backup_history:queues_and_backlogs());
                  false -> must(rabbit_hot_backup_history:all_queues())
              end,
    Lost = rabbit_hot_backup_lost_queues:find(Objects),
    Paged = rabbit_hot_backup_mgmt_page:with_default_page(Query),
    Page = must(rabbit_hot_backup_mgmt_page:select(Lost, <<"name">>, Paged)),
    {ok, maps:merge(Page, gaps(Objects))}.

-spec is_name(binary()) -> boolean().
is_name(Text) ->
    Text =/= <<>> andalso unicode:characters_to_binary(Text) =:= Text.

-spec history(VHost :: binary(), Name :: binary(), Points :: pos_integer() | all) ->
          rabbit_hot_backup_mgmt_reply:answer().
history(VHost, Name, Points) ->
    Objects = must(rabbit_hot_backup_history:of_queue(VHost, Name, Points)),
    Live = occupancy({VHost, Name}),
    IsLost = fun(Backlog) -> rabbit_hot_backup_lost_queues:is_lost(Backlog, Live) end,
    Backlogs = rabbit_hot_backup_program:of_type(<<"backlog">>, Objects),
    {ok, (gaps(Objects))#{depths => rabbit_hot_backup_program:of_type(<<"depth">>, Objects),
                          falls => rabbit_hot_backup_program:of_type(<<"fall">>, Objects),
                          message_log => message_log(Objects),
                          present_messages => maps:get(messages, Live, null),
                          emptied => lists:any(IsLost, Backlogs)}}.

-spec message_log(objects()) -> term().
message_log([#{<<"message_log">> := Log} | _]) -> Log;
message_log([_ | Objects]) -> message_log(Objects);
message_log([]) -> null.

-spec occupancy(rabbit_hot_backup_compat:queue()) -> map().
%% From the queue itself: the management API's number lags behind a purge.
occupancy(Queue) ->
    case rabbit_hot_backup_queue_compat:exists(Queue) of
        true -> hd(rabbit_hot_backup_inventory:occupancy([Queue], ?DEPTH));
        false -> #{}
    end.

-spec gaps(objects()) -> #{unreadable := objects(), unread := non_neg_integer()}.
%% The backups that the answer says nothing about.
gaps(Objects) ->
    #{unreadable => rabbit_hot_backup_program:of_type(<<"passed_over">>, Objects),
      unread => lists:sum([Count || #{<<"unread">> := Count} <- Objects])}.
