%% Whether the broker's data is protected. The rules are those of `check`, in the program
%% (sidecar/diagnostics/protection_rules.hpp); it judges the status document.
-module(rabbit_hot_backup_protection).

-export([report/0, member_reports/0, check/1, review_copies/0]).

%% Called by other members.
-export([member_report/0]).

-type peer_report() :: map() | down | timeout | binary().
%% A binary is the version of a member of another release.

%% In milliseconds: for the program on any node.
-define(TIMEOUT, 20000).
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
%% The report about this node alone.
member_report() ->
    ok = rabbit_hot_backup_status:refresh(),
    judge(#{node => node()}).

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
    Options = #{lane => status, timeout => ?TIMEOUT},
    case rabbit_hot_backup_worker:request(protection, Request, Options) of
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
    Request = #{node => node(), max_age => MaxAge},
    Options = #{variables => rabbit_hot_backup_store:all_variables(), timeout => ?CHECK_TIMEOUT},
    case rabbit_hot_backup_worker:request('self-check', Request, Options) of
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

-spec review_copies() -> ok.
%% After a user has deleted copies, no member may count from one of those.
review_copies() ->
    Members = rabbit_hot_backup_compat:running(),
    _ = rabbit_hot_backup_release:multicall(Members, ?MODULE, check, [null], 3 * ?TIMEOUT),
    ok.

-spec learn_of_copy(Found :: rabbit_hot_backup_program:object()) -> ok.
learn_of_copy(#{<<"copy_facts">> := <<>>}) ->
    rabbit_hot_backup_last_copy:assessed(unknown);
learn_of_copy(#{<<"remaining_copy">> := #{} = Remaining} = Found) ->
    ok = rabbit_hot_backup_last_copy:rewind(Remaining),
    ok = rabbit_hot_backup_monitor:copy_recorded(),
    %% Otherwise an unchanged backup would count as copied.
    _ = rabbit_hot_backup_controller:ask(review_copies, #{}, ?TIMEOUT),
    learn_of_copy(maps:remove(<<"remaining_copy">>, Found));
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

-spec without_program(Message :: binary(), Hint :: binary()) -> map().
without_program(Message, Hint) ->
    #{verdict => unprotected, standby => rabbit_hot_backup_standby_state:is_standby(),
      problems => [#{code => plugin_problem, severity => failed, message => Message, hint => Hint,
                     acceptance => never}],
      accepted => [], outcome => null, last_backup => null, last_drill => null, last_copy => null}.
