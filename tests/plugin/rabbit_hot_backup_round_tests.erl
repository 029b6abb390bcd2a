%% The rules of a scheduled round. A row is {Name, Order, Given, Script, Summary}: `Given` overrides
%% the context and the memory, and the script lists every expected step with the result that it
%% gets.
-module(rabbit_hot_backup_round_tests).

-include_lib("eunit/include/eunit.hrl").

-define(NEW, <<"new">>).
-define(OLD, <<"old">>).
-define(RULES, ["--keep-last", "1"]).
-define(PART, {part, ?NEW, peer}).
-define(NOW, 1000).
-define(LONG, 600000).
-define(BRIEF, 10000).

start_test_() ->
    IsMissed = fun(_) -> true end,
    Backup = [created(node), verified(?LONG), pruned(), hook(done)],
    table([{"elected", due, #{}, [{{elect, backup}, true}, Backup], {[], 2}},
           {"not elected", due, #{}, [{{elect, backup}, false}], nothing},
           {"missed", {missed, IsMissed}, #{}, [{{await_missed, IsMissed}, true}, Backup], {[], 2}},
           {"not missed", {missed, IsMissed}, #{}, [{{await_missed, IsMissed}, false}], nothing},
           {"drill", drill, #{}, [{{elect, drill}, true}, {drill, ok}], {[], 0}},
           {"failed drill", drill, #{}, [{{elect, drill}, true}, {drill, failure(drill)}],
            {[failure(drill)], 0}},
           {"another node's drill", drill, #{}, [{{elect, drill}, false}], nothing}]).

pruning_is_safe_test_() ->
    table([{"all parts are verified", backup, #{},
            [created(cluster), verified(?LONG), parts(?LONG, ok), pruned(), hook(done)], {[], 2}},
           {"verification is disabled", backup, #{verify => false, backlog => [?OLD]},
            [created(node), copied(), pruned(), hook(done)], {[], 2}},
           {"the backlog is verified first", backup, #{frequent => true, backlog => [?OLD]},
            [created(node), {{verify, ?OLD, 0}, ok}, verified(0), pruned(), hook(done)], {[], 2}},
           {"the backlog was deleted", backup, #{frequent => true, backlog => [?OLD]},
            [created(node), {{verify, ?OLD, 0}, deleted()}, verified(0), pruned(), hook(done)],
            {[], 2}},
           {"failed pruning is a success for the hook", backup, #{},
            [created(node), verified(?LONG), {{prune, ?RULES}, failure(prune)}, kept(), hook(done)],
            {[failure(prune)], 0}}]).

nothing_is_pruned_test_() ->
    table([{"no retention", backup, #{retention => []},
            [created(cluster), verified(?LONG), kept(), hook(done)], {[], 0}},
           {"upkeep is not due", backup, #{frequent => true, upkeep => false},
            [created(node), verified(0), {invalidate_list, ok}, hook(done)], {[], 0}},
           {"the before hook fails", backup, #{},
            [{before_hook, failure(hook)}, no_backup(failure(hook))], {[failure(hook)], 0}},
           {"the backup fails", backup, #{},
            [attempted(failure(backup)), no_backup(failure(backup))], {[failure(backup)], 0}},
           {"the backup is corrupt", backup, #{},
            [created(node), {{verify, ?NEW, ?LONG}, failure(verify)}, kept(),
             hook(failure(verify))],
            {[failure(verify)], 0}},
           {"the backup was deleted", backup, #{},
            [created(node), {{verify, ?NEW, ?LONG}, deleted()}, kept(), hook(deleted())],
            {[deleted()], 0}},
           {"the backlog is corrupt", backup, #{frequent => true, backlog => [?OLD]},
            [created(node), {{verify, ?OLD, 0}, failure(verify)}, kept(), hook(failure(verify))],
            {[failure(verify)], 0}},
           {"another check runs", backup, #{},
            [created(node), {{verify, ?NEW, ?LONG}, later}, {{defer, background, [?NEW]}, ok},
             copied(), kept(), hook(done)], {[], 0}},
           {"another check runs, frequent", backup, #{frequent => true, backlog => [?OLD]},
            [created(node), {{verify, ?OLD, 0}, later}, {{defer, next_round, [?OLD, ?NEW]}, ok},
             copied(), kept(), hook(done)], {[], 0}},
           {"a part is unverified", backup, #{},
            [created(cluster), verified(?LONG), parts(?LONG, {<<"peer">>, later}), kept(),
             hook(done)],
            {[bad_part()], 0}},
           {"a part is unverified, frequent", backup, #{frequent => true},
            [created(cluster), verified(0), parts(?BRIEF, {<<"peer">>, later}),
             {{postpone, cause(bad_part())}, ok}, kept(), hook(done)], {[], 0}},
           {"a part is corrupt, frequent", backup, #{frequent => true},
            [created(cluster), verified(0), parts(?BRIEF, {<<"peer">>, damaged}), kept(),
             hook(done)],
            {[bad_part()], 0}}]).

the_cause_decides_test() ->
    ?assert(rabbit_hot_backup_disk_full:is_cause_of(#{cause => <<"no_space">>,
                                                      message => <<"403 QuotaExceeded">>})),
    ?assertNot(rabbit_hot_backup_disk_full:is_cause_of(#{cause => <<"repository_lost">>,
                                                         message => <<"/min_free_space">>})).

full_disk_test_() ->
    Full = {failed, backup, #{code => failed, cause => <<"no_space">>, message => <<"full">>}, 7},
    table([{"retried", backup, #{},
            [attempted(Full), {make_room_on_all, true}, tl(created(node)), verified(?LONG),
             pruned(), hook(done)], {[], 2}},
           {"retried only once", backup, #{},
            [attempted(Full), {make_room_on_all, true}, tl(attempted(Full)), no_backup(Full)],
            {[Full], 0}},
           {"nothing was deleted", backup, #{},
            [attempted(Full), {make_room_on_all, false}, no_backup(Full)], {[Full], 0}},
           {"all parts are verified", make_room, #{},
            [{find_verified, ?NEW}, parts(0, ok), {{prune, ?RULES}, {ok, 2}}], {[], 2}},
           {"a part is unverified", make_room, #{frequent => true},
            [{find_verified, ?NEW}, parts(0, {<<"peer">>, later})], {[bad_part()], 0}},
           {"no verified backup", make_room, #{},
            [{find_verified, none}, {{prune, ?RULES}, {ok, 0}}], {[], 0}},
           {"no retention", make_room, #{retention => []}, [{find_verified, ?NEW}], {[], 0}}]).

part_test_() ->
    Check = {check_sharing, ?NEW, peer},
    Shared = {{copy_shared, ?NEW, peer}, ok},
    table([{"own repository", ?PART, #{sharing => {peer, true}},
            [{Check, false}, verified(?LONG), parts(?LONG, ok), pruned()], {[], 2}},
           {"a drill does not delay the copy", ?PART, #{drilling => true},
            [{Check, false}, {{copy_ahead, ?NEW}, ok}, verified(?LONG), parts(?LONG, ok), pruned()],
            {[], 2}},
           {"corrupt", ?PART, #{},
            [{Check, false}, {{verify, ?NEW, ?LONG}, failure(verify)}, kept()],
            {[failure(verify)], 0}},
           {"shared repository", ?PART, #{}, [{Check, true}, Shared, {{end_upkeep, ?NOW}, ok}],
            nothing},
           {"known to be shared", ?PART, #{upkeep => false, sharing => {peer, true}},
            [Shared, {invalidate_list, ok}], nothing},
           {"known not to be shared", ?PART, #{upkeep => false, sharing => {peer, false}},
            [verified(?LONG), {invalidate_list, ok}], {[], 0}},
           {"new coordinator", ?PART, #{upkeep => false, sharing => {other, true}},
            [{Check, false}, verified(?LONG), {invalidate_list, ok}], {[], 0}}]).

after_hook_fails_test_() ->
    Failure = {failed, hook, cause(failure(hook)), none},
    table([{"after a success", backup, #{},
            [created(node), verified(?LONG), pruned(),
             {{after_hook, ?NEW, <<"path">>, done}, Failure}],
            {[Failure], 2}},
           {"after a failed job, which it refers to", backup, #{},
            [attempted(failure(backup)), kept(),
             {{after_hook, none, <<>>, cause(failure(backup))}, Failure}],
            {[failure(backup), failure(hook)], 0}}]).

attempted(Result) -> [{before_hook, {ok, {"note", 1}}}, {{back_up, {"note", 1}}, Result}].
created(Scope) -> attempted({Scope, ?NEW, <<"path">>}).
verified(Timeout) -> [{{verify, ?NEW, Timeout}, ok}, copied()].
copied() -> {{copy, ?NEW}, ok}.
parts(Timeout, Result) -> {{await_parts, ?NEW, Timeout}, Result}.
pruned() -> [{{prune, ?RULES}, {ok, 2}}, {{end_upkeep, ?NOW}, ok}].
kept() -> [{invalidate_list, ok}, {{end_upkeep, ?NOW}, ok}].
no_backup(Failure) -> [kept(), {{after_hook, none, <<>>, cause(Failure)}, ok}].

hook(done) -> {{after_hook, ?NEW, <<"path">>, done}, ok};
hook(Failure) -> {{after_hook, ?NEW, <<"path">>, cause(Failure)}, ok}.

failure(Step) -> {failed, Step, #{code => failed, message => atom_to_binary(Step)}, 7}.
deleted() -> {failed, verify, #{code => not_found, message => <<"deleted">>}, 7}.
cause({failed, _, Error, _}) -> Error.

bad_part() ->
    Message = <<"nothing was deleted: the part of peer in backup new has not passed verification">>,
    {failed, prune, #{code => failed, message => Message,
                      hint => <<"See that node's log, and verify the backup there.">>}, none}.

table(Rows) ->
    Defaults = #{now => ?NOW, frequent => false, verify => true, retention => ?RULES,
                 drilling => false},
    [{Name,
      ?_assertEqual({stop, Summary}, play(lists:flatten(Script), ok, maps:merge(Defaults, Given),
                                          rabbit_hot_backup_round:new(Order, Given)))}
     || {Name, Order, Given, Script, Summary} <- Rows].

play([], Previous, Context, Round) ->
    rabbit_hot_backup_round:next(Previous, Context, Round);
play([{Expected, Result} | Script], Previous, Context, Round) ->
    {Step, Next} = rabbit_hot_backup_round:next(Previous, Context, Round),
    ?assertEqual(Expected, Step),
    play(Script, Result, Context, Next).

%% ------------------------------------------------------------------
%% Results

%% Returns the rounds after the waiter has ended.
concluded(Id, Wait, Rounds) ->
    Traps = process_flag(trap_exit, true),
    Waiting = rabbit_hot_backup_rounds:conclude(Id, <<"backup">>, Wait, Rounds),
    receive
        {'EXIT', Pid, Reason} ->
            process_flag(trap_exit, Traps),
            {Id, _, Closed} = rabbit_hot_backup_rounds:waiter_ended(Pid, Reason, Waiting),
            Closed
    end.

overlapping_rounds_have_their_own_results_test() ->
    [First, Second] = Ids = [rabbit_hot_backup_rounds:new_id(), rabbit_hot_backup_rounds:new_id()],
    Open = lists:foldl(fun rabbit_hot_backup_rounds:open/2, rabbit_hot_backup_rounds:new(), Ids),
    Subscribed = rabbit_hot_backup_rounds:subscribe(First, {self(), first}, Open),
    OneEnded = concluded(Second, fun() -> [] end, Subscribed),
    ?assertEqual(running, rabbit_hot_backup_rounds:result(First, OneEnded)),
    %% Only a waiter that returns can report a success.
    BothEnded = concluded(First, fun() -> exit(normal) end, OneEnded),
    ?assertMatch(#{failures := [#{step := round}]}, receive {first, Result} -> Result end),
    ?assertMatch(#{failures := []}, rabbit_hot_backup_rounds:result(Second, BothEnded)),
    ?assertEqual(unknown, rabbit_hot_backup_rounds:result(<<"other">>, BothEnded)).

%% ------------------------------------------------------------------
%% Retries

failed_on(Node, Step, Code) ->
    #{node => Node, step => Step, error => #{code => Code, message => <<>>}}.

result(Backup, Failures) ->
    #{backup => Backup, failures => Failures}.

retries_are_few_and_leave_room_for_the_next_round_test() ->
    Failed = result(none, [failed_on(a, backup, stalled), failed_on(a, hook, failed)]),
    ?assertEqual([{backup, 60}, {backup, 180}, {backup, 600}, none],
                 [rabbit_hot_backup_retry:plan(Failed, Retries, 3600) || Retries <- [0, 1, 2, 3]]),
    ?assertEqual(none, rabbit_hot_backup_retry:plan(Failed, 0, 119)).

what_will_not_pass_is_not_retried_test_() ->
    Full = #{node => a, step => backup, error => #{code => failed, cause => <<"no_space">>}},
    [?_assertEqual(none, rabbit_hot_backup_retry:plan(Result, 0, 3600))
     || Result <- [result(?NEW, []),
                   result(none, [Full]),
                   result(none, [failed_on(a, hook, failed)]),
                   result(none, [failed_on(a, backup, cancelled)]),
                   result(none, [failed_on(a, backup, mismatch)]),
                   result(?NEW, [failed_on(a, prune, failed)]),
                   result(?NEW, [failed_on(b, copy, damaged)])]].

only_the_failed_copies_are_repeated_test() ->
    Corrupt = failed_on(d, verify, damaged),
    Failed = result(?NEW, [failed_on(c, round, failed), Corrupt, failed_on(b, copy, not_found)]),
    ?assertEqual({{copy, [b, c], result(?NEW, [Corrupt])}, 60},
                 rabbit_hot_backup_retry:plan(Failed, 0, 3600)).

%% ------------------------------------------------------------------
%% Notifications

%% A row has the ends of steps and of rounds, each with the decision that is expected.
notification_test_() ->
    Good = result(?NEW, []),
    NoCopy = result(?NEW, [failed_on(b, copy, failed)]),
    NoBackup = result(none, [failed_on(a, backup, failed)]),
    Awaited = fun(Id) -> [{steps, Id, Good, quiet}, {round, Id, Good, notify}] end,
    Rows = [{"follows the result", false, [Awaited(1), Awaited(2)]},
            {"does not hide a newer failure", false,
             [{steps, 1, Good, quiet}, {steps, 2, NoBackup, notify}, {round, 2, NoBackup, quiet},
              {round, 1, Good, quiet}]},
            {"frequent: waits for the first copy, and after a failed one", true,
             [Awaited(1), {steps, 2, Good, notify}, {round, 2, NoCopy, quiet}, Awaited(3),
              {steps, 4, Good, notify}]},
            {"frequent: does not wait after a failed backup", true,
             [Awaited(1), {steps, 2, NoBackup, notify}, {round, 2, NoBackup, quiet},
              {steps, 3, Good, notify}]},
            {"frequent: waits after another node's round", true,
             [Awaited(1), {round, {part, ?OLD}, Good, quiet}, Awaited(2)]}],
    [{Name, ?_test(lists:foldl(fun(Event, Notices) -> decide(Event, IsFrequent, Notices) end,
                               rabbit_hot_backup_round_notices:new(), lists:flatten(Events)))}
     || {Name, IsFrequent, Events} <- Rows].

decide({Ended, Id, Result, Expected}, IsFrequent, Notices) ->
    {Decision, Next} =
        case Ended of
            steps -> rabbit_hot_backup_round_notices:steps_ended(Id, Result, IsFrequent, Notices);
            round -> rabbit_hot_backup_round_notices:round_ended(Id, Result, Notices)
        end,
    ?assertEqual({Ended, Id, Expected}, {Ended, Id, Decision}),
    Next.
