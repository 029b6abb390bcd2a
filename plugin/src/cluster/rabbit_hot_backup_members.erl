%% Who takes part in a cluster backup: every member, or the reason why not.
-module(rabbit_hot_backup_members).

-export([plan/1, differ/2]).

-export_type([options/0, allowed/0, plan/0]).

-type options() :: #{allow_missing => allowed(), _ => _}.
%% `allow_missing`: nodes that may be left out when they cannot take part; `any`: all but this one.

-type allowed() :: [binary()] | any.

-type plan() :: #{members := [node()], nodes := [node(), ...], missing := [node()],
                  metadata := node() | leader, shares_replicas => boolean()}.
%% `nodes` take part; the metadata of all is stored with the part of one of them. With Khepri that
%% is the leader of the store, whichever node that is then, or a follower in its place.

-type problem() :: {node(), rabbit_hot_backup_protocol:error()}.

-spec plan(options()) -> {ok, plan()} | {error, rabbit_hot_backup_protocol:error()}.
%% Asks all members that run. It may take seconds.
plan(Options) ->
    Members = rabbit_hot_backup_compat:members(),
    Allowed = maps:get(allow_missing, Options, []),
    case Allowed =/= any andalso Allowed -- [atom_to_binary(Member) || Member <- Members] of
        [Stranger | _] ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "~ts is not a member of the cluster", [Stranger],
                      "Run `rabbitmqctl cluster_status` to list the nodes.")};
        _ ->
            plan(Members, Allowed)
    end.

-spec plan([node()], allowed()) ->
          {ok, plan()} | {error, rabbit_hot_backup_protocol:error()}.
plan(Members, Allowed) ->
    Running = rabbit_hot_backup_compat:running(),
    Asked = [Node || Node <- Members, lists:member(Node, [node() | nodes()])],
    About = rabbit_hot_backup_part:about(Asked),
    Problems = [Problem || Node <- Members, Problem <- problem(Node, Running, About)],
    Missing = [Node || {Node, _} <- Problems],
    Present = [Each || #{node := Node} = Each <- About, not lists:member(Node, Missing)],
    case [Error || {Node, Error} <- Problems,
                   Node =:= node() orelse not is_allowed(Node, Allowed)] of
        [Error | _] ->
            {error, with_way_out(Error, Members, Present)};
        [] ->
            ok = needless(Allowed, Missing),
            agreed(Members, Missing, Present)
    end.

-spec with_way_out(rabbit_hot_backup_protocol:error(), Members :: [node()],
                   Present :: [rabbit_hot_backup_part:about()]) ->
          rabbit_hot_backup_protocol:error().
%% Suggests a backup without an absent node only if the others could make one.
with_way_out(#{node := Node, hint := Remedy} = Error, Members, Present) ->
    Rest = case metadata(rabbit_hot_backup_compat:metadata_store(), Members, Present) of
               {ok, _} ->
                   [", or pass --allow-missing ", Node,
                    " to back up without the data that only it holds."];
               {error, #{message := Obstacle}} ->
                   [". --allow-missing would not help: ", Obstacle, "."]
           end,
    Error#{hint := iolist_to_binary([Remedy, Rest])};
with_way_out(Error, _, _) ->
    Error.

-spec is_allowed(node(), allowed()) -> boolean().
is_allowed(_, any) -> true;
is_allowed(Node, Allowed) -> lists:member(atom_to_binary(Node), Allowed).

-spec problem(node(), Running :: [node()], [rabbit_hot_backup_part:about()]) -> [problem()].
%% Why a node cannot take part; none if it can.
problem(Node, Running, About) ->
    IsRunning = lists:member(Node, Running) andalso lists:member(Node, [node() | nodes()]),
    case [Obstacle || #{node := Known, obstacle := Obstacle} <- About, Known =:= Node] of
        [none] ->
            [];
        [Reason] ->
            [{Node, rabbit_hot_backup_protocol:error(failed, "~ts", [Reason])}];
        [] when IsRunning ->
            [{Node, unanswered(Node, rabbit_hot_backup_release:other_version(Node))}];
        [] ->
            [{Node, absent(Node, "is down or unreachable", "Start it")}]
    end.

-spec unanswered(node(), OtherVersion :: binary() | none) -> rabbit_hot_backup_protocol:error().
unanswered(Node, none) ->
    rabbit_hot_backup_protocol:error(
      failed, "~ts is not responding, or does not run the plugin rabbitmq_hot_backup", [Node],
      "Check that node's load, or run `rabbitmq-plugins enable rabbitmq_hot_backup` on it.");
unanswered(Node, Version) ->
    Why = io_lib:format("runs version ~ts of the plugin, and ~ts version ~ts",
                        [Version, node(), rabbit_hot_backup_release:version()]),
    absent(Node, Why, "Finish the upgrade on all nodes").

-spec absent(node(), Why :: io_lib:chars(), Remedy :: string()) ->
          rabbit_hot_backup_protocol:error().
%% with_way_out/3 completes the hint.
absent(Node, Why, Remedy) ->
    Error = rabbit_hot_backup_protocol:error(
              failed, "~ts ~ts, so the cluster cannot be backed up completely", [Node, Why],
              Remedy),
    Error#{cause => <<"node_missing">>, node => atom_to_binary(Node)}.

-spec needless(allowed(), Missing :: [node()]) -> ok.
needless(any, _) ->
    ok;
needless(Allowed, Missing) ->
    _ = [rabbit_hot_backup_compat:log(warning, "~ts is allowed to be missing but is running, so "
                                               "it is included in the backup",
                                      [Node])
         || Node <- Allowed -- [atom_to_binary(Node) || Node <- Missing]],
    ok.

-spec agreed([node()], [node()], [rabbit_hot_backup_part:about()]) ->
          {ok, plan()} | {error, rabbit_hot_backup_protocol:error()}.
%% All must see each other and the same cluster.
agreed(Members, Missing, About) ->
    Nodes = lists:sort([Node || #{node := Node} <- About]),
    Apart = [{Here, There} || #{node := Here, sees := Seen} <- About, There <- Nodes -- Seen],
    Differing = [Theirs || #{members := Theirs} <- About, Theirs =/= Members],
    case {Apart, Differing} of
        {[{Here, There} | _], _} ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "~ts cannot be reached from ~ts", [There, Here],
                      "Check the network between them. `rabbitmqctl cluster_status` lists partitions.")};
        {[], [Theirs | _]} ->
            {error, differ(Members, Theirs)};
        {[], []} ->
            case metadata(rabbit_hot_backup_compat:metadata_store(), Members, About) of
                {ok, Metadata} ->
                    {ok, #{members => Members, nodes => Nodes, missing => Missing,
                           metadata => Metadata,
                           shares_replicas => lists:all(fun shares_replicas/1, About)}};
                {error, Error} ->
                    {error, Error}
            end
    end.

-spec shares_replicas(rabbit_hot_backup_part:about()) -> boolean().
shares_replicas(#{shares_replicas := Shares}) ->
    Shares.

-spec metadata(mnesia | khepri, [node()], [rabbit_hot_backup_part:about()]) ->
          {ok, node() | leader} | {error, rabbit_hot_backup_protocol:error()}.
metadata(mnesia, _, About) ->
    Disc = lists:sort([Node || #{node := Node, is_disc := true} <- About]),
    case {lists:member(node(), Disc), Disc} of
        {true, _} -> {ok, node()};
        {false, [Lowest | _]} -> {ok, Lowest};
        {false, []} ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "no running node of the cluster is a disc node", [],
                      "Start a disc node. `rabbitmqctl cluster_status` lists them.")}
    end;
metadata(khepri, Members, About) ->
    case 2 * length(About) > length(Members) of
        true -> {ok, leader};
        false ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "only ~b of the cluster's ~b members can participate, and the "
                              "metadata store needs a majority", [length(About), length(Members)],
                      "Start more nodes with this version of the plugin.")}
    end.

-spec differ([node()], [node()]) -> rabbit_hot_backup_protocol:error().
%% The members at first, and the members now.
differ(Before, Now) ->
    Change = case {Now -- Before, Before -- Now} of
                 {[Node | _], _} -> [atom_to_list(Node), " joined"];
                 {[], [Node | _]} -> [atom_to_list(Node), " left"]
             end,
    rabbit_hot_backup_protocol:error(
      failed, "the cluster changed during the backup: ~ts", [Change],
      "Start the backup again.").
