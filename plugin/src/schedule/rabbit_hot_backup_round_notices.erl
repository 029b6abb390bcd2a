%% Decides when each round is notified. This is a part of the schedule's state.
%%
%% A round is notified with its result, which includes the copies of all members. There are two
%% exceptions. A failure of its steps is final. And the heartbeat of a frequent schedule cannot wait
%% for copies, so it does not while they succeed.
%%
%% No round is notified after a newer one, whose outcome it would hide.
-module(rabbit_hot_backup_round_notices).

-export([new/0, steps_ended/4, await/2, round_ended/3]).

-export_type([notices/0]).

-record(notices, {waiting = [] :: [rabbit_hot_backup_rounds:id()],  % newest first
                  %% Whether the last round that created a backup has succeeded.
                  is_healthy = false :: boolean()}).

-opaque notices() :: #notices{}.

-type decision() :: {notify | quiet, notices()}.

%% With a hung copy, a frequent schedule would add rounds without end.
-define(MOST_WAITING, 1000).

-spec new() -> notices().
new() ->
    #notices{}.

-spec steps_ended(rabbit_hot_backup_rounds:id(), OfSteps :: rabbit_hot_backup_rounds:result(),
                  IsFrequent :: boolean(), notices()) -> decision().
steps_ended(Id, #{failures := Failures}, IsFrequent, #notices{is_healthy = IsHealthy} = Notices) ->
    case Failures =/= [] orelse (IsFrequent andalso IsHealthy) of
        true -> {notify, Notices#notices{waiting = []}};
        false -> {quiet, await(Id, Notices)}
    end.

-spec await(rabbit_hot_backup_rounds:id(), notices()) -> notices().
%% The round is notified when it has its result.
await(Id, #notices{waiting = Earlier} = Notices) ->
    Notices#notices{waiting = lists:sublist([Id | Earlier], ?MOST_WAITING)}.

-spec round_ended(rabbit_hot_backup_rounds:id(), rabbit_hot_backup_rounds:result(), notices()) ->
          decision().
round_ended(Id, Result, #notices{waiting = Waiting} = Notices) ->
    Judged = with_health(Id, Result, Notices),
    case lists:splitwith(fun(Other) -> Other =/= Id end, Waiting) of
        {Newer, [Id | _]} -> {notify, Judged#notices{waiting = Newer}};
        {_, []} -> {quiet, Judged}
    end.

-spec with_health(rabbit_hot_backup_rounds:id(), rabbit_hot_backup_rounds:result(), notices()) ->
          notices().
with_health({part, _}, _, Notices) ->
    %% Only the coordinator knows the results of the other members.
    Notices#notices{is_healthy = false};
with_health(_, #{backup := none}, Notices) ->
    Notices;
with_health(_, #{failures := Failures}, Notices) ->
    Notices#notices{is_healthy = Failures =:= []}.
