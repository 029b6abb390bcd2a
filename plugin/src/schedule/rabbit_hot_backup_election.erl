%% Election: chooses the node that runs a scheduled backup in a cluster. All nodes have the
%% schedule; when it is due, one of them starts a backup of the whole cluster and the others do not.
-module(rabbit_hot_backup_election).

-export([look/0, drill/0, is_whole/0, options/0]).

-spec look() -> ours | {left_to, node()}.
%% The first of the nodes that run and have such a schedule. It asks them all, which may take
%% seconds.
look() ->
    case is_clustered() andalso rabbit_hot_backup_settings:schedules_cluster() of
        true ->
            first([Each || #{schedules_cluster := true} = Each <- about()]);
        false ->
            ours
    end.

-spec drill() -> ours | {left_to, node()}.
%% The same of a restore drill. One that is set for all nodes at once boots the cluster once. Where a
%% node's own configuration has it, that is the node that is meant.
drill() ->
    case is_clustered() andalso rabbit_hot_backup_settings:schedule_scope() =:= cluster
        andalso rabbit_hot_backup_settings:is_drilled_together() of
        true -> first(about());
        false -> ours
    end.

-spec first([rabbit_hot_backup_part:about()]) -> ours | {left_to, node()}.
%% A node that lacks its settings comes last, so that the others' backups go on.
first(Others) ->
    Own = #{node => node(), obstacle => rabbit_hot_backup_settings:backup_obstacle()},
    case lists:min([{Obstacle =/= none, Node}
                    || #{node := Node, obstacle := Obstacle} <- [Own | Others]]) of
        {_, First} when First =:= node() -> ours;
        {_, First} -> {left_to, First}
    end.

-spec is_whole() -> boolean().
%% Whether all nodes that a backup should have are there.
is_whole() ->
    not is_clustered() orelse not rabbit_hot_backup_settings:schedules_cluster()
        orelse length(about()) =:= length(rabbit_hot_backup_compat:members()).

-spec options() -> rabbit_hot_backup:options().
%% What a scheduled backup of this node, or of its cluster, is asked for with.
options() ->
    case {is_clustered(), rabbit_hot_backup_settings:schedule_scope()} of
        {true, cluster} ->
            case rabbit_hot_backup_settings:schedule_allow_missing() of
                true -> #{allow_missing => any};
                false -> #{allow_missing => []}
            end;
        _ ->
            #{this_node => true}
    end.

-spec is_clustered() -> boolean().
is_clustered() ->
    length(rabbit_hot_backup_compat:members()) > 1.

-spec about() -> [rabbit_hot_backup_part:about()].
about() ->
    rabbit_hot_backup_part:about(rabbit_hot_backup_compat:members()).
