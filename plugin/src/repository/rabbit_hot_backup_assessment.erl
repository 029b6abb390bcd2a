%% Assessment: the program's verdict on a repository, from this node's point of view.
%% docs/internals/protocol.md, "Node state".
-module(rabbit_hot_backup_assessment).

-export([option/1, basis/1, find/1, relate/2, follow/2]).

-export_type([assessment/0]).

-type assessment() :: #{binary() => term()}.
%% Empty if the repository cannot be listed.

-type identity() :: rabbit_hot_backup_identity:identity() | none.

-spec option(identity()) -> iodata().
option(Identity) ->
    ["--node-state=", rabbit_hot_backup_identity:to_json(Identity)].

-spec basis(identity()) -> term().
%% An assessment is out of date when this changes, even if the repository does not.
basis(#{id := Id, timeline := Timeline}) -> {Id, maps:with([name, succeeds, joined], Timeline)};
basis(none) -> none.

-spec find([rabbit_hot_backup_program:object()]) -> assessment().
%% Extracts the assessment from the output of `list`.
find(Objects) ->
    InDoubt = [Id || #{<<"message_type">> := <<"in_doubt">>, <<"backup">> := Id} <- Objects],
    case [Object || #{<<"message_type">> := <<"assessment">>} = Object <- Objects] of
        [Assessment | _] -> Assessment#{<<"in_doubt">> => InDoubt};
        [] -> #{}
    end.

-spec relate(Backups, assessment()) -> Backups when Backups :: [rabbit_hot_backup_program:object()].
%% Sets `relation` and `only_by_id` in each readable backup.
relate(Backups, Assessment) ->
    Relations = maps:to_list(maps:get(<<"relations">>, Assessment, #{})),
    Others = maps:from_list([{Id, Relation} || {Relation, Ids} <- Relations, Id <- Ids]),
    Skipped = sets:from_list(maps:get(<<"skipped">>, Assessment, [])),
    [case Backup of
         #{<<"backup">> := Id, <<"verdict">> := _} ->
             Backup#{<<"relation">> => maps:get(Id, Others, <<"own">>),
                     <<"only_by_id">> => sets:is_element(Id, Skipped)};
         _ -> Backup
     end || Backup <- Backups].

-spec follow(assessment(), Assessed :: identity()) -> current | outdated.
%% Starts a new timeline if the program has found a backup that this node cannot have made. The node
%% may have made it, or joined a cluster, after the program was started.
follow(#{<<"foreign_sequence">> := Sequence},
       #{timeline := #{name := Name, joined := Joined}} = Assessed) ->
    _ = rabbit_hot_backup_identity:change_timeline(
          fun(#{issued := Issued, joined := IsJoined} = Timeline) ->
                  case IsJoined =/= Joined orelse lists:member(Sequence, Issued) of
                      true -> Timeline;
                      false -> rabbit_hot_backup_timeline:forked(Name, Timeline)
                  end
          end),
    case rabbit_hot_backup_identity:current() of
        Assessed -> current;
        _ -> outdated
    end;
follow(_, _) ->
    current.
