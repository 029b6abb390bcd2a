%% The copy of an ordinary round of a frequent schedule: appends the new backups to the last one
%% that was copied. It runs in a process of rabbit_hot_backup_copies.
%%
%% A backup that is unchanged on all members is not copied. The copy then counts as current.
-module(rabbit_hot_backup_quick_copy).

-export([start_chain/2, run/2]).

%% Called by other members.
-export([await_comparison/1]).

-export_type([chain/0]).

-type chain() :: #{directory := binary(), since := binary(), parent := binary(),
                   covered := binary(), unchanged := [binary()]}.
%% Each backup from `since` to `covered` was copied, or is among the `unchanged` ones. `parent` is
%% the last one that was copied.

%% In milliseconds: for a comparison, for those of the other members, and for the upload.
-define(COMPARE_TIMEOUT, 60000).
-define(PEER_TIMEOUT, 3000).
-define(POLL, 50).
-define(APPEND_TIMEOUT, 3600000).
%% The members take turns, because a second contender for the lock costs requests.
-define(TURN, 400).
%% In seconds. A standby that follows the copy must see it advance.
-define(LONGEST_SKIP, 300).

-spec start_chain(Directory :: binary(), Copied :: binary()) -> chain().
start_chain(Directory, Copied) ->
    record(#{directory => Directory, since => Copied, parent => Copied, covered => Copied,
             unchanged => []}).

-spec run(Backup :: binary(), chain()) -> {ok, chain()} | declined.
%% `declined`: it needs a run of `copy`, which also reports any error.
run(Backup, #{covered := Covered} = Chain) when Backup =< Covered ->
    {ok, Chain};
run(Backup, #{parent := Parent, unchanged := Unchanged} = Chain) ->
    Request = (maps:with([parent, covered], Chain))#{
                repository => rabbit_hot_backup_settings:repository(), backup => Backup},
    case request("pending-copies", Request, ?COMPARE_TIMEOUT) of
        {ok, #{<<"pending">> := [_ | _]} = Found} ->
            case may_skip(Backup, Parent, Found) of
                true -> {ok, record(Chain#{covered := Backup, unchanged := [Backup | Unchanged]})};
                false -> append(Backup, maps:merge(Request, Found), Chain)
            end;
        _ ->
            declined
    end.

-spec await_comparison(Backup :: binary()) -> {unchanged_since, binary()} | changed.
await_comparison(Backup) ->
    await_comparison(Backup, ?PEER_TIMEOUT div ?POLL).

%% ------------------------------------------------------------------

-spec await_comparison(Backup :: binary(), Polls :: non_neg_integer()) ->
          {unchanged_since, binary()} | changed.
await_comparison(Backup, Polls) ->
    case application:get_env(rabbitmq_hot_backup, copy_comparison, {<<>>, changed}) of
        {Backup, Result} ->
            Result;
        {Earlier, _} when Earlier < Backup, Polls > 0 ->
            timer:sleep(?POLL),
            await_comparison(Backup, Polls - 1);
        _ ->
            changed
    end.

-spec may_skip(Backup :: binary(), Parent :: binary(), rabbit_hot_backup_program:object()) ->
          boolean().
%% A cluster backup is useless without any of its parts, so all members must agree.
may_skip(Backup, Parent, #{<<"unchanged">> := IsUnchanged, <<"elsewhere">> := Others}) ->
    Own = case IsUnchanged andalso period(Backup) =:= period(Parent) of
              true -> {unchanged_since, Parent};
              false -> changed
          end,
    ok = rabbit_hot_backup_compat:remember(copy_comparison, {Backup, Own}),
    Peers = lists:map(fun binary_to_atom/1, Others),
    Own =/= changed andalso
        lists:all(fun(Answer) -> Answer =:= {ok, Own} end,
                  rabbit_hot_backup_release:multicall(Peers, ?MODULE, await_comparison, [Backup],
                                                      2 * ?PEER_TIMEOUT)).

-spec period(Backup :: binary()) -> integer().
period(Backup) ->
    {ok, Milliseconds} = rabbit_hot_backup_last_copy:time_of(Backup),
    Milliseconds div 1000 div ?LONGEST_SKIP.

-spec append(Backup :: binary(), Request :: map(), chain()) -> {ok, chain()} | declined.
append(Backup, #{<<"elsewhere">> := Others} = Request, #{directory := Directory} = Chain) ->
    timer:sleep(?TURN * length([Node || Node <- Others, Node < atom_to_binary(node())])),
    case request("append-copies", Request#{destination => Directory}, ?APPEND_TIMEOUT) of
        {ok, #{<<"appended">> := true}} ->
            {ok, record(Chain#{parent := Backup, covered := Backup})};
        _ ->
            declined
    end.

-spec record(chain()) -> chain().
record(#{directory := Directory, since := Since, parent := Parent, covered := Covered} = Chain) ->
    ok = rabbit_hot_backup_last_copy:appended(Directory, Parent, Since, Covered),
    ok = rabbit_hot_backup_monitor:copy_recorded(),
    Chain.

-spec request(Command :: string(), map(), Milliseconds :: pos_integer()) -> Result :: term().
request(Command, Request, Timeout) ->
    rabbit_hot_backup_program:request(Command, Request, rabbit_hot_backup_store:all_variables(),
                                      Timeout).
