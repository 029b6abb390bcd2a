%% The identity of this node's data: docs/reference/identity.md.
%%
%% It starts as RabbitMQ's internal_cluster_id, which is all that older backups have. An import of
%% definitions can overwrite that, and an export would carry a parameter of ours to other brokers.
%% So it is kept in a file beside the data directory, with a fingerprint of the metadata store: a
%% file that has outlived its data does not count. The members of a cluster adopt the oldest.
-module(rabbit_hot_backup_identity).

-export([start/0, stop/0, refresh/0]).
-export([current/0, id/0, is_just_restored/0, supersede/1]).
-export([timeline/0, change_timeline/1, record_recovery/1, stamp/2, to_json/1]).
-export([resolve/2]).

-export_type([id/0, identity/0, evidence/0]).

-type id() :: binary().

-type identity() :: #{id := id(),
                      since := integer(),
                      supersedes := [id()],
                      restored := boolean(),
                      clustered => boolean(),
                      directory => Inode :: non_neg_integer(),
                      timeline := rabbit_hot_backup_timeline:timeline(),
                      store := rabbit_hot_backup_compat:store_fingerprint(),
                      cluster_id := term()}.
%% `since`: Unix time in microseconds. `supersedes`: other identities that the operator has
%% acknowledged. `restored`: the data comes from a restore, and what that replaced is not known yet.
%% `clustered`, `directory`, `store` and `cluster_id`: as they were last seen.

-type evidence() :: #{store := rabbit_hot_backup_compat:store_fingerprint(),
                      cluster_id := term(),
                      is_imported := boolean(),
                      restored_as := id() | none}.
%% What a starting plugin finds. `is_imported`: the data began with this boot, and its cluster ID
%% may come from a definitions file. `restored_as`: what a restore has left in the data directory;
%% empty if the backup recorded no identity.

%% How long other members may take to answer, in milliseconds.
-define(ANSWER, 2000).

-spec start() -> ok.
%% The caller owns the table, so it ends with the application: the node may be reset before the next
%% start. A VM without RabbitMQ has no identity.
start() ->
    case rabbit_hot_backup_compat:store_fingerprint() of
        none ->
            ok;
        Store ->
            ?MODULE = ets:new(?MODULE, [named_table, public]),
            Stored = unless_replaced(read(), Store),
            Directory = rabbit_hot_backup_compat:data_dir_inode(),
            Evidence = #{store => Store, cluster_id => cluster_id(), restored_as => restored_as(),
                         is_imported => rabbit_hot_backup_compat:is_first_boot()
                             andalso rabbit_hot_backup_compat:imports_definitions_at_boot()},
            #{id := Id} = Identity = with_peers(in_directory(Directory, resolve(Stored, Evidence))),
            _ = [rabbit_hot_backup_compat:log(
                   warning, "the identity of this node's data has changed from ~ts to ~ts",
                   [Old, Id])
                 || #{id := Old} <- [Stored], Old =/= Id],
            true = ets:insert(?MODULE, {is_just_restored, restored_as() =/= none}),
            _ = store(Identity) =:= ok andalso file:delete(restore_marker()),
            ok
    end.

-spec stop() -> ok.
%% Must not call the application controller, which waits for it.
stop() ->
    _ = update(fun observed/1),
    ok.

-spec refresh() -> ok.
%% Follows an import of definitions, the migration to Khepri, and the other members.
refresh() ->
    _ = update(fun(Identity) -> with_peers(observed(Identity)) end),
    ok.

-spec current() -> identity() | none.
%% Returns this node's identity. Also called by other members.
current() ->
    try
        ets:lookup_element(?MODULE, identity, 2)
    catch
        error:badarg -> none
    end.

-spec id() -> id() | none.
id() ->
    case current() of
        #{id := Id} -> Id;
        none -> none
    end.

-spec is_just_restored() -> boolean().
%% Whether this is the plugin's first start on data that comes from a restore.
is_just_restored() ->
    current() =/= none andalso ets:lookup_element(?MODULE, is_just_restored, 2).

-spec supersede([id()]) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% Records that this data is meant to replace that of the others. A member that is down learns it
%% when it starts.
supersede(Others) ->
    update_on_all(fun(#{supersedes := Known} = Identity) ->
                          Identity#{supersedes := lists:usort(Known ++ Others), restored := false}
                  end).

-spec timeline() -> rabbit_hot_backup_timeline:name() | none.
timeline() ->
    case current() of
        #{timeline := #{name := Name}} -> Name;
        none -> none
    end.

-spec change_timeline(fun((Timeline) -> Timeline)) ->
          ok | {error, rabbit_hot_backup_protocol:error()}
              when Timeline :: rabbit_hot_backup_timeline:timeline().
%% Applies `Change` to the timeline on all members of the cluster.
change_timeline(Change) ->
    update_on_all(fun(Identity) -> maps:update_with(timeline, Change, with_peers(Identity)) end).

-spec record_recovery(Lost :: [binary()]) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% Called by `recover-cluster`. Later backups record it, unlike those of the lost nodes.
record_recovery(Lost) ->
    change_timeline(fun(Timeline) -> rabbit_hot_backup_timeline:recovered(Lost, Timeline) end).

-spec stamp(Sequence :: pos_integer(), ForkedFrom :: rabbit_hot_backup_timeline:name()) -> ok.
%% Records a backup's sequence number. A failure to write the file does not stop the backup: after a
%% restart the node disowns that backup and starts a new timeline, which deletes nothing.
stamp(Sequence, ForkedFrom) ->
    _ = update(fun(#{timeline := Timeline} = Identity) ->
                       Forked = rabbit_hot_backup_timeline:forked(ForkedFrom, Timeline),
                       Identity#{timeline := rabbit_hot_backup_timeline:stamped(Sequence, Forked)}
               end),
    ok.

-spec to_json(identity() | none) -> binary().
%% Encodes the identity for the program: docs/internals/protocol.md, "Node state".
to_json(Identity) ->
    State = case Identity of
                #{id := Id, supersedes := Others, timeline := Timeline} ->
                    (rabbit_hot_backup_timeline:to_json(Timeline))#{
                      identity => Id, supersedes => Others,
                      clustered => maps:get(clustered, Identity, false)};
                none ->
                    #{}
            end,
    iolist_to_binary(rabbit_hot_backup_compat:encode_json(State#{node => atom_to_binary(node())})).

-spec resolve(Stored :: identity() | none, evidence()) -> identity().
%% The identity of a starting node, before other members are asked.
resolve(Stored, #{restored_as := <<>>} = Evidence) ->
    (maps:remove(directory, resolve(Stored, Evidence#{restored_as := none})))#{
      timeline := restored_timeline(Stored)};
resolve(Stored, #{restored_as := Id} = Evidence) when Id =/= none ->
    Known = case Stored of
                #{id := Id, supersedes := Others} -> Others;
                _ -> []
            end,
    (new(Id, Evidence))#{restored := true, supersedes := Known,
                         timeline := restored_timeline(Stored)};
resolve(#{store := Store, cluster_id := ClusterId} = Stored,
        #{store := Store, cluster_id := ClusterId}) ->
    Stored;
resolve(#{store := Store} = Stored, #{store := Store, cluster_id := ClusterId}) ->
    %% An import that the plugin has missed, or the node has joined a cluster, whose identity wins.
    Stored#{cluster_id := ClusterId, since := os:system_time(microsecond)};
resolve(#{store := {mnesia, _}, cluster_id := ClusterId} = Stored,
        #{store := {khepri, _} = Store, cluster_id := ClusterId, is_imported := false}) ->
    Stored#{store := Store};
resolve(Stored, #{cluster_id := ClusterId, is_imported := IsImported} = Evidence) ->
    OfOtherData = [Id || #{id := Own, cluster_id := Seen} <- [Stored], Id <- [Own, Seen]],
    case is_id(ClusterId) andalso not IsImported andalso not lists:member(ClusterId, OfOtherData) of
        true -> new(ClusterId, Evidence);
        false -> new(random_id(), Evidence)
    end.

%% ------------------------------------------------------------------

-spec new(id(), evidence()) -> identity().
new(Id, #{store := Store, cluster_id := ClusterId}) ->
    #{id => Id, since => os:system_time(microsecond), supersedes => [], restored => false,
      timeline => rabbit_hot_backup_timeline:initial(), store => Store, cluster_id => ClusterId}.

-spec unless_replaced(Stored, rabbit_hot_backup_compat:store_fingerprint()) -> Stored | none.
%% Mnesia's fingerprint is the cluster's, so an empty node that joins has that of the one it
%% replaces.
unless_replaced(#{store := Store, clustered := true} = Stored, {mnesia, _} = Store) ->
    StartsEmpty = restored_as() =:= none
        andalso not rabbit_hot_backup_compat:is_booted()
        andalso rabbit_hot_backup_compat:is_first_boot(),
    case StartsEmpty of
        true -> none;
        false -> Stored
    end;
unless_replaced(Stored, _) ->
    Stored.

-spec in_directory(Inode :: non_neg_integer(), identity()) -> identity().
%% Another directory with the same metadata store is a copy, or the one that a restore moved aside.
in_directory(Inode, #{directory := Other} = Identity) when Other =/= Inode ->
    Identity#{directory := Inode, timeline := restored_timeline(Identity)};
in_directory(Inode, Identity) ->
    Identity#{directory => Inode}.

-spec restored_timeline(Replaced :: identity() | none) -> rabbit_hot_backup_timeline:timeline().
restored_timeline(#{timeline := Timeline}) -> rabbit_hot_backup_timeline:restored(Timeline);
restored_timeline(none) ->
    rabbit_hot_backup_timeline:restored(rabbit_hot_backup_timeline:initial()).

-spec is_id(term()) -> boolean().
%% An import can set the cluster ID to anything.
is_id(Id) ->
    is_binary(Id) andalso re:run(Id, "^[!-~]{1,200}\\z", [{capture, none}]) =:= match.

-spec random_id() -> id().
random_id() ->
    <<Number:128>> = crypto:strong_rand_bytes(16),
    iolist_to_binary(io_lib:format("data-~32.16.0b", [Number])).

-spec cluster_id() -> term().
cluster_id() ->
    case rabbit_hot_backup_compat:global_parameter(internal_cluster_id) of
        {ok, Id} -> Id;
        none -> none
    end.

-spec observed(identity()) -> identity().
%% While the plugin runs, the data stays the same. A store that does not answer changes nothing.
observed(Identity) ->
    maps:merge(Identity,
               maps:filter(fun(_, Value) -> Value =/= none end,
                           #{store => rabbit_hot_backup_compat:store_fingerprint(),
                             cluster_id => cluster_id()})).

-spec with_peers(identity()) -> identity().
with_peers(Own) ->
    Members = rabbit_hot_backup_compat:members(),
    Answers = rabbit_hot_backup_release:answers(peers(Members), ?MODULE, current, [], ?ANSWER),
    All = [Own | [Answer || #{id := _} = Answer <- Answers]],
    {Since, Id} = lists:min([{Time, Of} || #{since := Time, id := Of} <- All]),
    Timeline = case Own of
                   #{id := Id, timeline := Same} -> Same;
                   _ -> rabbit_hot_backup_timeline:initial()
               end,
    Own#{id := Id, since := Since, clustered => length(Members) > 1,
         timeline := rabbit_hot_backup_timeline:merged(
                       Timeline, [Peer || #{id := Of, timeline := Peer} <- Answers, Of =:= Id]),
         supersedes := lists:usort([Other || #{id := Of, supersedes := Others} <- All, Of =:= Id,
                                             Other <- Others])}.

-spec peers(Members :: [node()]) -> [node()].
peers(Members) ->
    [Node || Node <- Members, lists:member(Node, nodes())].

-spec update_on_all(fun((identity()) -> identity())) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
update_on_all(Change) ->
    Result = update(Change),
    Peers = peers(rabbit_hot_backup_compat:members()),
    _ = rabbit_hot_backup_release:multicall(Peers, ?MODULE, refresh, [], 2 * ?ANSWER),
    Result.

-spec update(fun((identity()) -> identity())) -> ok | {error, rabbit_hot_backup_protocol:error()}.
update(Change) ->
    Update = fun() ->
                     case current() of
                         none -> ok;
                         Identity -> store_if_changed(Change(Identity), Identity)
                     end
             end,
    global:trans({?MODULE, self()}, Update, [node()]).

-spec store_if_changed(New :: identity(), Old :: identity()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
store_if_changed(Same, Same) -> ok;
store_if_changed(New, _) -> store(New).

-spec store(identity()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% It applies until the plugin stops even if the file cannot be written.
store(Identity) ->
    true = ets:insert(?MODULE, {identity, Identity}),
    case read() =:= Identity orelse rabbit_hot_backup_term_file:write(file(), [Identity]) of
        {error, Reason} ->
            Error = rabbit_hot_backup_protocol:error(
                      failed, "cannot write ~ts, so the identity of this node's data may be lost "
                              "at a restart: ~ts", [file(), file:format_error(Reason)],
                      "Make the directory writable for the user that RabbitMQ runs as."),
            rabbit_hot_backup_compat:log(warning, "~ts",
                                         [rabbit_hot_backup_protocol:format_error(Error)]),
            {error, Error};
        _ ->
            ok
    end.

-spec read() -> identity() | none.
read() ->
    case file:consult(file()) of
        {ok, [#{id := Id, since := _, supersedes := _, restored := _, store := _,
                cluster_id := _} = Identity]}
          when is_binary(Id) ->
            %% Version 1.0 stored no timeline.
            maps:merge(#{timeline => rabbit_hot_backup_timeline:initial()}, Identity);
        _ ->
            none
    end.

-spec file() -> binary().
file() ->
    <<(rabbit_hot_backup_compat:data_dir())/binary, "-backup_identity">>.

-spec restored_as() -> id() | none.
restored_as() ->
    case file:read_file(restore_marker()) of
        {ok, Id} -> Id;
        _ -> none
    end.

-spec restore_marker() -> binary().
restore_marker() ->
    rabbit_hot_backup_data_files:path(identity).
