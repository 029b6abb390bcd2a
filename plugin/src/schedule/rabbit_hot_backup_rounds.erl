%% The recent rounds of this node and their results. This is a part of the schedule's state.
%%
%% A round is open until its steps, its copy and the other members' work on its backup have ended.
%% The next round waits only for the steps, so several can be open. Each then has a linked process,
%% its waiter, whose exit reason carries the result.
-module(rabbit_hot_backup_rounds).

-export([new/0, new_id/0, open/2, discard/2, conclude/4, waiter_ended/3, result/2, subscribe/3]).

-export_type([rounds/0, id/0, result/0, failure/0]).

-type id() :: binary() | {part, Backup :: binary()}.
%% `part`: this node's share of a round that another node coordinates.

-type failure() :: #{node := node(),
                     step := rabbit_hot_backup_monitor:step() | round,
                     error := rabbit_hot_backup_protocol:error()}.

-type result() :: #{backup := binary() | none, failures := [failure()]}.
%% A round without failures has succeeded.

-record(rounds, {open = #{} :: #{id() => Subscribers :: [gen_server:from()]},
                 waiters = #{} :: #{pid() => {id(), Backup :: binary() | none}},
                 results = [] :: [{id(), result()}]}).  % newest first

-opaque rounds() :: #rounds{}.

%% With a hung copy, a frequent schedule would add waiters without end.
-define(MOST_WAITERS, 1000).
%% All waiters can end at once.
-define(MOST_RESULTS, 2 * ?MOST_WAITERS).

-spec new() -> rounds().
new() ->
    #rounds{}.

-spec new_id() -> binary().
%% Random, so that a round from before a restart is never taken for a later one.
new_id() ->
    <<Number:64>> = crypto:strong_rand_bytes(8),
    iolist_to_binary(io_lib:format("~16.16.0b", [Number])).

-spec open(id(), rounds()) -> rounds().
open(Id, #rounds{open = Open} = Rounds) ->
    Rounds#rounds{open = Open#{Id => []}}.

-spec discard(binary(), rounds()) -> rounds().
%% Forgets a round that had nothing to do, as on a node that was not elected.
discard(Id, #rounds{open = Open} = Rounds) ->
    Rounds#rounds{open = maps:remove(Id, Open)}.

-spec conclude(id(), Backup :: binary() | none, Wait :: fun(() -> [failure()]), rounds()) ->
          rounds().
%% Starts the round's waiter. The caller traps exits, and passes them to waiter_ended/3.
conclude(Id, Backup, _, #rounds{waiters = Waiters} = Rounds)
  when map_size(Waiters) >= ?MOST_WAITERS ->
    Error = rabbit_hot_backup_protocol:error(
              stalled, "~b earlier rounds still wait for their copies", [?MOST_WAITERS],
              "Check the copy destination of each node."),
    Failure = #{node => node(), step => copy, error => Error},
    close(Id, #{backup => Backup, failures => [Failure]}, Rounds);
conclude(Id, Backup, Wait, #rounds{waiters = Waiters} = Rounds) ->
    Waiter = proc_lib:spawn_link(fun() -> exit({shutdown, {failures, Wait()}}) end),
    Rounds#rounds{waiters = Waiters#{Waiter => {Id, Backup}}}.

-spec waiter_ended(pid(), Reason :: term(), rounds()) -> {id(), result(), rounds()} | unknown.
waiter_ended(Pid, Reason, #rounds{waiters = Waiters} = Rounds) ->
    case maps:take(Pid, Waiters) of
        {{Id, Backup}, Others} ->
            Result = #{backup => Backup, failures => failures(Reason)},
            {Id, Result, close(Id, Result, Rounds#rounds{waiters = Others})};
        error ->
            unknown
    end.

-spec result(id(), rounds()) -> result() | running | unknown.
result(Id, #rounds{open = Open}) when is_map_key(Id, Open) ->
    running;
result(Id, #rounds{results = Results}) ->
    proplists:get_value(Id, Results, unknown).

-spec subscribe(id(), gen_server:from(), rounds()) -> rounds().
%% Answers the call with the result as soon as there is one, or with `unknown`.
subscribe(Id, From, #rounds{open = Open} = Rounds) ->
    case Open of
        #{Id := Subscribers} ->
            Rounds#rounds{open = Open#{Id := [From | Subscribers]}};
        #{} ->
            gen_server:reply(From, result(Id, Rounds)),
            Rounds
    end.

-spec failures(ExitReason :: term()) -> [failure()].
failures({shutdown, {failures, Failures}}) ->
    Failures;
failures(Reason) ->
    Error = rabbit_hot_backup_protocol:error(failed, "it was interrupted: ~ts",
                                             [rabbit_hot_backup_reason:describe(Reason)]),
    [#{node => node(), step => round, error => Error}].

-spec close(id(), result(), rounds()) -> rounds().
close(Id, Result, #rounds{open = Open, results = Results} = Rounds) ->
    lists:foreach(fun(From) -> gen_server:reply(From, Result) end, maps:get(Id, Open, [])),
    Rounds#rounds{open = maps:remove(Id, Open),
                  results = lists:sublist([{Id, Result} | Results], ?MOST_RESULTS)}.
