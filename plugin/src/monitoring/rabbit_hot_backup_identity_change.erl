%% Whether this node's data has been replaced, restored or cloned: its repository, or its copies,
%% have backups of another identity or timeline that nobody has acknowledged. The evidence is in the
%% backups, because a node that has lost its volume remembers nothing.
-module(rabbit_hot_backup_identity_change).

-export([pending/0, pending/1, unacknowledged/1, note_copies/1, timelines/1]).
-export([describe/2, acknowledge/1]).

-export_type([changes/0, other/0]).

-define(TIMEOUT, 30000).

-type other() :: #{identity := rabbit_hot_backup_identity:id(),
                   timeline := rabbit_hot_backup_timeline:name(),
                   backups := pos_integer(), newest := binary(), through := non_neg_integer(),
                   concurrent := boolean(), node := binary()}.
%% Another identity or timeline: docs/internals/protocol.md, "Node state".

-type changes() :: #{identity := [other()], timeline := [other()]}.
%% Each list has the oldest first.

-type assessment() :: rabbit_hot_backup_assessment:assessment().

-spec note_copies(assessment()) -> ok.
%% Records the assessment of the off-site copies: the repository may have been lost with the data.
note_copies(Assessment) ->
    rabbit_hot_backup_compat:remember(
      assessment_of_copies, maps:with([<<"other_identities">>, <<"other_timelines">>], Assessment)).

-spec pending() -> changes().
%% The unacknowledged changes, after a fresh look at the repository. Also called by other members.
pending() ->
    _ = rabbit_hot_backup_catalogue:summary(),
    pending(rabbit_hot_backup_catalogue:assessment()).

-spec pending(assessment()) -> changes().
%% The unacknowledged changes. A restore is deliberate, and acknowledges the identities it replaced.
pending(Assessment) ->
    Both = [Assessment, application:get_env(rabbitmq_hot_backup, assessment_of_copies, #{})],
    Identities = others(<<"other_identities">>, identity, Both),
    _ = [rabbit_hot_backup_identity:supersede(values(identity, Identities))
         || #{restored := true} <- [rabbit_hot_backup_identity:current()],
            Identities =/= [] orelse is_map_key(<<"last_good">>, Assessment)],
    unacknowledged(#{identity => Identities, timeline => timelines(Both)}).

-spec timelines([assessment()]) -> [other()].
%% The other timelines in any of the repositories.
timelines(Assessments) ->
    others(<<"other_timelines">>, timeline, Assessments).

-spec unacknowledged(changes()) -> changes().
unacknowledged(#{identity := Identities, timeline := Timelines}) ->
    Current = [rabbit_hot_backup_identity:current()],
    #{identity => [Other || #{id := Own, supersedes := Known} <- Current,
                            #{identity := Id} = Other <- Identities,
                            not lists:member(Id, [Own | Known])],
      timeline => [Other || #{id := Own, timeline := Timeline} <- Current,
                            #{identity := Id} = Other <- Timelines, Id =:= Own,
                            not is_settled(Other, Timeline)]}.

-spec describe(identity | timeline, [other(), ...]) -> binary().
%% Describes a change for the log and the status.
describe(identity, Others) ->
    #{identity := Identity, newest := Newest} = lists:last(Others),
    text("the identity of this node's data has changed: it is ~ts, but backup ~ts of this "
         "node has ~ts. The backups of the earlier data are kept. If the node has lost its "
         "data, run `rabbitmq-hot-backup recover` with the location of that backup. If the change "
         "is intended, run `rabbitmqctl hot_backup_status --acknowledge-identity`",
         [rabbit_hot_backup_identity:id(), Newest, Identity]);
describe(timeline, Others) ->
    #{timeline := Timeline, newest := Newest, concurrent := IsConcurrent} = lists:last(Others),
    Cause = case {is_forked(Others), IsConcurrent} of
                {true, _} ->
                    "this node found a backup under its name that it did not make, so it was "
                    "cloned or its disk was reverted";
                {false, true} ->
                    "another copy of this node's data has made backups at the same time";
                {false, false} ->
                    "this node's data was restored or copied"
            end,
    text("~ts. It is on timeline ~ts, and backup ~ts is on timeline ~ts. Retention keeps the "
         "backups of other timelines. If that timeline has ended, run "
         "`rabbitmqctl hot_backup_status --review-succession~ts`. Otherwise run "
         "`rabbitmqctl hot_backup_status --acknowledge-identity`",
         [Cause, rabbit_hot_backup_identity:timeline(), Newest, Timeline,
          [[" --timeline ", Timeline] || IsConcurrent]]).

-spec acknowledge(rabbit_hot_backup_jobs:actor()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
%% Acknowledges the changes cluster-wide. Deletes nothing, and brings no backup under retention.
acknowledge(Actor) ->
    Peers = rabbit_hot_backup_compat:running() -- [node()],
    OfPeers = rabbit_hot_backup_release:answers(Peers, ?MODULE, pending, [], ?TIMEOUT),
    All = [pending() | OfPeers],
    Results = [rabbit_hot_backup_audit:record(
                 acknowledge, Actor, #{Kind => iolist_to_binary(lists:join(" ", Names))},
                 settle(Kind, Names))
               || Kind <- [identity, timeline],
                  [_ | _] = Names <- [names(Kind, All)]],
    hd([Error || {error, _} = Error <- Results] ++ [ok]).

%% ------------------------------------------------------------------

-spec names(identity | timeline, [changes()]) -> [binary()].
names(Kind, OfMembers) ->
    lists:usort([Name || #{Kind := Others} <- OfMembers, Name <- values(Kind, Others)]).

-spec settle(identity | timeline, [binary()]) -> ok | {error, rabbit_hot_backup_protocol:error()}.
settle(identity, Ids) ->
    rabbit_hot_backup_identity:supersede(Ids);
settle(timeline, Names) ->
    rabbit_hot_backup_identity:change_timeline(
      fun(Timeline) -> rabbit_hot_backup_timeline:acknowledged(Names, Timeline) end).

-spec is_settled(other(), rabbit_hot_backup_timeline:timeline()) -> boolean().
%% The assessment may be older than a confirmation.
is_settled(#{timeline := Name, through := Last},
           #{name := Own, acknowledged := Known, succeeds := Successions}) ->
    lists:member(Name, [Own | Known])
        orelse lists:any(fun({Of, Through, _}) -> Of =:= Name andalso Through >= Last end,
                         Successions).

-spec is_forked([other()]) -> boolean().
is_forked(Others) ->
    case rabbit_hot_backup_identity:current() of
        #{timeline := #{forked_from := Name}} -> lists:member(Name, values(timeline, Others));
        none -> false
    end.

-spec others(List :: binary(), identity | timeline, [assessment()]) -> [other()].
%% Each once, from the repository that has its newest backup.
others(List, Key, Assessments) ->
    Fields = [identity, timeline, backups, newest, through, concurrent, node],
    All = [maps:from_list([{Field, map_get(atom_to_binary(Field), Other)} || Field <- Fields])
           || Assessment <- lists:reverse(Assessments), Other <- maps:get(List, Assessment, [])],
    IsOlder = fun(#{through := One}, #{through := Other}) -> One =< Other end,
    Newest = maps:from_list([{map_get(Key, Other), Other} || Other <- lists:sort(IsOlder, All)]),
    lists:sort(IsOlder, maps:values(Newest)).

-spec values(identity | timeline, [other()]) -> [binary()].
values(Key, Others) ->
    [map_get(Key, Other) || Other <- Others].

-spec text(io:format(), [term()]) -> binary().
text(Format, Arguments) ->
    unicode:characters_to_binary(io_lib:format(Format, Arguments)).
