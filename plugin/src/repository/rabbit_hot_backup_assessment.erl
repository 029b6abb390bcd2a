%% Assessment: the program's verdict on a repository, from this node's point of view.
%% docs/internals/protocol.md, "Node state".
-module(rabbit_hot_backup_assessment).

-export([option/1, basis/1, follow/2]).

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
