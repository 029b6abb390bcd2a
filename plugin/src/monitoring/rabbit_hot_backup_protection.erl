%% Whether the broker's data is protected. The rules are those of `check`, in the program
%% (sidecar/diagnostics/protection_rules.hpp); this module gives it what the plugin has cached.
-module(rabbit_hot_backup_protection).

-export([report/0, member_report/0]).

%% Called by the program.
-export([check/1, due_after/1, facts_of_peers/0, member_reports/0]).

%% In milliseconds: for the program on any node, and for what other nodes have cached.
-define(TIMEOUT, 20000).
-define(PEER_TIMEOUT, 2000).
-define(CHECK_TIMEOUT, 600000).

-spec report() -> map().
%% Creates the protection report, in the caller's process. In a cluster, it covers all members.
report() ->
    case member_report() of
        #{<<"member">> := _} = Own -> judge(#{members => with_peers(Own)});
        Own -> Own
    end.

-spec member_reports() -> #{node() => map() | down | timeout}.
member_reports() ->
    with_peers(member_report()).

-spec member_report() -> map().
%% The report about this node alone. The other members call it.
member_report() ->
    Error = rabbit_hot_backup_catalogue:view(fun({_, Problem}) -> Problem end),
    Space = case rabbit_hot_backup_catalogue:space() of
                {ok, Known} -> Known;
                unknown -> #{}
            end,
    Cache = maps:merge(Space#{node => node(), repository => rabbit_hot_backup_settings:repository(),
                              error => Error, copy => copy(rabbit_hot_backup_last_copy:evidence())},
                       maps:with([<<"facts">>], rabbit_hot_backup_catalogue:assessment())),
    judge(Cache#{as_member => true}).

-spec with_peers(Own :: map()) -> #{node() => map() | down | timeout}.
%% Up to 1.2.0, a member has only report/0, which is about itself.
with_peers(Own) ->
    Peers = rabbit_hot_backup_compat:members() -- [node()],
    Answers = ask([Peer || Peer <- Peers, lists:member(Peer, nodes())], member_report),
    Older = [Peer || {Peer, {error, {exception, undef, [{?MODULE, _, _, _} | _]}}} <- Answers],
    Known = maps:from_list(Answers ++ ask(Older, report)),
    Reports = [{Peer, peer_report(maps:get(Peer, Known, down))} || Peer <- Peers],
    maps:from_list([{node(), Own} | Reports]).

-spec ask([node()], Function :: atom()) -> [{node(), Answer :: term()}].
ask(Nodes, Function) ->
    lists:zip(Nodes, erpc:multicall(Nodes, ?MODULE, Function, [], ?TIMEOUT)).

-spec peer_report(Answer :: term()) -> map() | down | timeout.
peer_report({ok, Report}) -> Report;
peer_report({error, {erpc, timeout}}) -> timeout;
peer_report(_) -> down.

-spec judge(Request :: map()) -> map().
judge(Request) ->
    case rabbit_hot_backup_program:request("protection", Request, ?TIMEOUT) of
        {ok, Report} ->
            Report;
        {error, #{message := Message, hint := Hint}} ->
            without_program(Message, Hint);
        timeout ->
            without_program(<<"the check timed out">>, <<"Run `rabbitmq-hot-backup check`.">>)
    end.

-spec check(MaxAge :: pos_integer() | null) -> Report :: binary() | timeout | unavailable.
%% Tests the storage for `check`. The page, the health route and the metrics learn the result.
check(MaxAge) ->
    _ = rabbit_hot_backup_recovery:review(),
    Copy = rabbit_hot_backup_last_copy:read(),
    Request = #{node => node(), max_age => MaxAge,
                copy => copy(rabbit_hot_backup_last_copy:evidence())},
    case rabbit_hot_backup_program:request("self-check", Request,
                                           rabbit_hot_backup_store:all_variables(),
                                           ?CHECK_TIMEOUT) of
        {ok, #{<<"report">> := Report} = Found} ->
            %% A copy that has ended meanwhile has the newer facts.
            _ = [learn_of_copy(Found) || rabbit_hot_backup_last_copy:read() =:= Copy],
            ok = learn_of_repository(Found),
            Report;
        timeout ->
            timeout;
        _ ->
            unavailable
    end.

-spec learn_of_copy(Found :: rabbit_hot_backup_program:object()) -> ok.
learn_of_copy(#{<<"copy_facts">> := <<>>}) ->
    rabbit_hot_backup_last_copy:assessed(unknown);
learn_of_copy(#{<<"copy_facts">> := Facts}) ->
    rabbit_hot_backup_last_copy:assessed({ok, #{<<"facts">> => Facts}});
learn_of_copy(#{}) ->
    ok.

-spec learn_of_repository(Found :: rabbit_hot_backup_program:object()) -> ok.
%% A change of permissions does not make the catalogue list the repository again.
learn_of_repository(#{<<"unreadable">> := IsUnreadable}) ->
    case is_map_key(<<"unreadable">>, rabbit_hot_backup_catalogue:assessment()) of
        IsUnreadable ->
            ok;
        _ ->
            ok = rabbit_hot_backup_catalogue:forget(),
            rabbit_hot_backup_monitor:round_ended()
    end.

-spec due_after(rabbit_hot_backup_cron:seconds()) -> rabbit_hot_backup_cron:seconds() | none.
due_after(Time) ->
    case rabbit_hot_backup_settings:schedule(backup) of
        {ok, _, Schedule} ->
            Offset = rabbit_hot_backup_cron:offset(rabbit_hot_backup_settings:time_zone()),
            rabbit_hot_backup_cron:next(Schedule, Time, Offset);
        none ->
            none
    end.

-spec facts_of_peers() -> [binary()].
facts_of_peers() ->
    {Answers, _} = rpc:multicall(nodes(), rabbit_hot_backup_catalogue, assessment, [],
                                 ?PEER_TIMEOUT),
    [Facts || #{<<"facts">> := Facts} <- Answers].

-spec copy(map() | rabbit_hot_backup_last_copy:state()) -> map() | off | none | unknown.
copy({left_to, Node}) ->
    case rpc:call(Node, rabbit_hot_backup_last_copy, evidence, [], ?PEER_TIMEOUT) of
        Evidence when is_map(Evidence); Evidence =:= none -> Evidence;
        _ -> unknown
    end;
copy(Evidence) ->
    Evidence.

-spec without_program(Message :: binary(), Hint :: binary()) -> map().
without_program(Message, Hint) ->
    #{verdict => unprotected, standby => rabbit_hot_backup_standby_state:is_standby(),
      problems => [#{code => plugin_problem, severity => failed, message => Message, hint => Hint}],
      accepted => [], outcome => null, last_backup => null, last_drill => null, last_copy => null}.
