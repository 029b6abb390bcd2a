%% Whether the broker's data is protected. The rules are those of `check`, in the program
%% (sidecar/diagnostics/protection_rules.hpp); this module gives it what the plugin has cached.
-module(rabbit_hot_backup_protection).

-export([report/0, member_report/0]).

%% Called by the program.
-export([check/1, due_after/1, facts_of_peers/0, member_reports/0]).

-type peer_report() :: map() | down | timeout | binary().
%% A binary is the version of a member of another release.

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

-spec member_reports() -> #{node() => peer_report()}.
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
    judge(Cache).

-spec with_peers(Own :: map()) -> #{node() => peer_report()}.
with_peers(Own) ->
    {Peers, Down} = lists:partition(fun(Peer) -> lists:member(Peer, nodes()) end,
                                    rabbit_hot_backup_compat:members() -- [node()]),
    Answers = rabbit_hot_backup_release:multicall(Peers, ?MODULE, member_report, [], ?TIMEOUT),
    Reports = [{Peer, peer_report(Peer, Answer)} || {Peer, Answer} <- lists:zip(Peers, Answers)],
    maps:from_list([{node(), Own} | Reports] ++ [{Peer, down} || Peer <- Down]).

-spec peer_report(node(), Answer :: term()) -> peer_report().
peer_report(_, {ok, Report}) ->
    Report;
peer_report(_, {error, {erpc, timeout}}) ->
    timeout;
peer_report(Peer, _) ->
    case rabbit_hot_backup_release:other_version(Peer) of
        none -> down;
        Version -> Version
    end.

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

-spec check(MaxAge :: pos_integer() | null) ->
          {ok, Report :: binary()} | {error, rabbit_hot_backup_protocol:error()} | timeout
        | left_to_caller.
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
            {ok, Report};
        {ok, #{}} ->
            %% The copies were made with a user's credentials.
            left_to_caller;
        Failure ->
            Failure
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
    Answers = rabbit_hot_backup_release:answers(nodes(), rabbit_hot_backup_catalogue, assessment,
                                                [], ?PEER_TIMEOUT),
    [Facts || #{<<"facts">> := Facts} <- Answers].

-spec copy(map() | rabbit_hot_backup_last_copy:state()) -> map() | off | none | unknown.
copy({left_to, Node}) ->
    case rabbit_hot_backup_release:call(Node, rabbit_hot_backup_last_copy, evidence, [],
                                        ?PEER_TIMEOUT) of
        Evidence when is_map(Evidence); Evidence =:= none -> Evidence;
        _ -> unknown
    end;
copy(Evidence) ->
    Evidence.

-spec without_program(Message :: binary(), Hint :: binary()) -> map().
without_program(Message, Hint) ->
    #{verdict => unprotected, standby => rabbit_hot_backup_standby_state:is_standby(),
      problems => [#{code => plugin_problem, severity => failed, message => Message, hint => Hint,
                     acceptance => never}],
      accepted => [], outcome => null, last_backup => null, last_drill => null, last_copy => null}.
