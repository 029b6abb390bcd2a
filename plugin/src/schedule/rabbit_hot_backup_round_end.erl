%% The end of a round: waits for the work that outlasts its steps, and reports the result.
-module(rabbit_hot_backup_round_end).

-export([await/2, notify/1]).

%% Called by the coordinator of a round, which may run another version of the plugin.
-export([await_part/1]).

-type failure() :: rabbit_hot_backup_rounds:failure().

%% In milliseconds.
-define(POLL, 200).
-define(PEER_TIMEOUT, 10000).

-spec await(OfSteps :: rabbit_hot_backup_rounds:result(), OtherMembers :: [node()]) -> [failure()].
%% Returns all failures of the round. By then, the verdict on this node reflects the round.
await(#{failures := [], backup := Backup}, Members) ->
    Requests = [{Node, erpc:send_request(Node, ?MODULE, await_part, [Backup])} || Node <- Members],
    OfCopy = await_copy(),
    OfMembers = lists:flatmap(fun await_member/1, Requests),
    ok = rabbit_hot_backup_monitor:sync(),
    OfCopy ++ OfMembers;
await(#{failures := Failures}, _) ->
    ok = rabbit_hot_backup_monitor:sync(),
    Failures.

-spec await_part(Backup :: binary()) -> [failure()].
%% Waits until this node has verified, copied and pruned its part of a scheduled backup.
await_part(Backup) ->
    ok = await_job(Backup),
    case rabbit_hot_backup_schedule:await_round({part, Backup}) of
        #{failures := Failures} -> Failures;
        unknown -> [no_result(node())]
    end.

-spec notify(rabbit_hot_backup_rounds:result()) -> ok.
notify(#{backup := Backup, failures := Failures}) ->
    rabbit_hot_backup_notifier:ended(backup, Backup, lists:map(fun notified_error/1, Failures)).

-spec await_copy() -> [failure()].
await_copy() ->
    case rabbit_hot_backup_copies:await() of
        ok -> [];
        {error, Error} -> [#{node => node(), step => copy, error => Error}]
    end.

-spec await_job(Backup :: binary()) -> ok.
%% The coordinator's job can end before this node's, whose end opens the round here.
await_job(Backup) ->
    case rabbit_hot_backup_jobs:current() of
        #{part := #{cluster_backup := Backup}} ->
            timer:sleep(?POLL),
            await_job(Backup);
        _ ->
            ok
    end.

-spec await_member({node(), erpc:request_id()}) -> [failure()].
await_member({Node, Request}) ->
    try
        erpc:receive_response(Request)
    catch
        error:{exception, undef, _} -> await_older_member(Node);
        _:_ -> [no_result(Node)]
    end.

-spec await_older_member(node()) -> [].
%% Up to 1.2.0, a member has no results, and notifies of a failed copy itself. With a frequent
%% schedule it may never be idle.
await_older_member(Node) ->
    IsBusy = rpc:call(Node, rabbit_hot_backup_schedule, is_busy, [], ?PEER_TIMEOUT) =:= true,
    case IsBusy andalso not rabbit_hot_backup_settings:is_frequent() of
        true ->
            timer:sleep(?POLL),
            await_older_member(Node);
        false ->
            []
    end.

-spec no_result(node()) -> failure().
no_result(Node) ->
    Error = rabbit_hot_backup_protocol:error(
              failed, "the node did not finish its part of the round", [],
              "It may have been stopped. See its log, and run `rabbitmq-hot-backup run-now`."),
    #{node => Node, step => round, error => Error}.

-spec notified_error(failure()) -> rabbit_hot_backup_protocol:error().
notified_error(#{node := Node, step := Step, error := Error}) when Node =:= node(), Step =/= copy ->
    Error;
notified_error(#{node := Node, step := Step, error := #{message := Message} = Error}) ->
    Place = unicode:characters_to_binary(io_lib:format("~w on ~ts: ", [Step, Node])),
    Error#{message := <<Place/binary, Message/binary>>}.
