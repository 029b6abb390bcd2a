%% The end of a round: waits for the work that outlasts its steps, and reports the result.
-module(rabbit_hot_backup_round_end).

-export([await/3, repeat_copies/3, await_job/1, no_result/1, notify/1]).

-type failure() :: rabbit_hot_backup_rounds:failure().

%% In milliseconds.
-define(POLL, 200).

-spec await(OfSteps :: rabbit_hot_backup_rounds:result(), OtherMembers :: [node()],
            Schedule :: module()) -> [failure()].
%% Returns all failures of the round. By then, the verdict on this node reflects the round.
%% `Schedule` answers on the other members, with await_part/1.
await(#{failures := [], backup := Backup}, Members, Schedule) ->
    Requests = [{Node, rabbit_hot_backup_release:send_request(Node, Schedule, await_part, [Backup])}
                || Node <- Members],
    OfCopy = await_copy(),
    OfMembers = lists:flatmap(fun await_member/1, Requests),
    ok = rabbit_hot_backup_monitor:sync(),
    ok = rabbit_hot_backup_acceptance:round_ended(),
    OfCopy ++ OfMembers;
await(#{failures := Failures}, _, _) ->
    ok = rabbit_hot_backup_monitor:sync(),
    Failures.

-spec repeat_copies(Backup :: binary(), [node()], Schedule :: module()) -> [failure()].
%% `Schedule` answers on these nodes, with copy_again/1.
repeat_copies(Backup, Nodes, Schedule) ->
    Answers = rabbit_hot_backup_release:multicall(Nodes, Schedule, copy_again, [Backup], infinity),
    lists:flatmap(fun({_, {ok, Failures}}) -> Failures;
                     ({Node, _}) -> [no_result(Node)]
                  end, lists:zip(Nodes, Answers)).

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
        _:_ -> [no_result(Node)]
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
    Place = unicode:characters_to_binary(io_lib:format("~ts on ~ts: ", [Step, Node])),
    Error#{message := <<Place/binary, Message/binary>>}.
