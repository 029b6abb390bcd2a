%% Lost queues: compares what `history` found in the backups with the live queues.
-module(rabbit_hot_backup_lost_queues).

-export([find/1, is_lost/2]).

-type object() :: rabbit_hot_backup_program:object().

%% Asking a queue wakes it from hibernation. Beyond this number, the statistics select those to ask.
-define(MOST_ASKED, 100).
%% How long queues and nodes may take to answer, in milliseconds.
-define(TIMEOUT, 2000).

-spec find([object()]) -> [object()].
%% Returns the lost queues, each with its `kind`. Without backlogs, the program's order is kept.
find(Objects) ->
    Deleted = [Queue#{<<"kind">> => <<"deleted">>}
               || Queue <- rabbit_hot_backup_program:of_type(<<"queue">>, Objects),
                  not rabbit_hot_backup_queue_compat:exists(name(Queue))],
    Emptied = emptied(rabbit_hot_backup_program:of_type(<<"backlog">>, Objects)),
    IsNewer = fun(#{<<"instant">> := One}, #{<<"instant">> := Other}) -> One >= Other end,
    lists:merge(IsNewer, Deleted, lists:sort(IsNewer, Emptied)).

-spec is_lost(Backlog :: object(), Occupancy :: map()) -> boolean().
%% The limits are the program's: sidecar/contents/history/queue_losses.hpp.
is_lost(#{<<"lost_below">> := Limit}, #{messages := Messages, consumers := 0}) -> Messages < Limit;
is_lost(#{<<"lost_below_with_consumers">> := Limit}, #{messages := Messages}) -> Messages < Limit;
is_lost(_, _) -> false.

-spec emptied(Backlogs :: [object()]) -> [object()].
%% The first lost backlog of each queue.
emptied(Backlogs) ->
    Names = lists:usort([name(Backlog) || Backlog <- suspects(Backlogs)]),
    Live = maps:from_list(
             rabbit_hot_backup_inventory:ask_all(fun rabbit_hot_backup_queue_compat:occupancy/2,
                                                 Names, ?TIMEOUT)),
    Lost =
        [{name(Backlog), Backlog#{<<"kind">> => <<"emptied">>, <<"present_messages">> => Messages}}
         || Backlog <- Backlogs,
            #{messages := Messages} = Occupancy <- [maps:get(name(Backlog), Live, #{})],
            is_lost(Backlog, Occupancy)],
    [maps:without([<<"lost_below">>, <<"lost_below_with_consumers">>], Backlog)
     || {_, Backlog} <- lists:ukeysort(1, Lost)].

-spec suspects(Backlogs :: [object()]) -> [object()].
suspects(Backlogs) when length(Backlogs) =< ?MOST_ASKED ->
    Backlogs;
suspects(Backlogs) ->
    Depths = rabbit_hot_backup_statistics:depths([node() | nodes()], ?TIMEOUT),
    [Backlog || #{<<"lost_below">> := Limit} = Backlog <- Backlogs,
                maps:get(name(Backlog), Depths, 0) < Limit].

-spec name(object()) -> rabbit_hot_backup_compat:queue().
name(#{<<"vhost">> := VHost, <<"name">> := Name}) ->
    {VHost, Name}.
