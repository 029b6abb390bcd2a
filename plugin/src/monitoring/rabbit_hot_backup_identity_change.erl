%% Whether this node's data has been replaced: its repository, or its copies, have backups of this
%% node with another identity that nobody has acknowledged. The evidence is in the backups, because
%% a node that has lost its volume remembers nothing.
-module(rabbit_hot_backup_identity_change).

-export([candidates/1, pending/1, unacknowledged/1, note_copies/1]).
-export([describe/1, acknowledge/1]).

-export_type([candidates/0, earlier/0]).

-type earlier() :: #{identity := rabbit_hot_backup_identity:id(), backups := pos_integer(),
                     newest := binary()}.
%% Another identity of this node, how many backups it has, and the ID of the newest.

-type candidates() :: #{rabbit_hot_backup_identity:id() | unrecorded =>
                            {Backups :: pos_integer(), Newest :: binary()}}.

-spec candidates([rabbit_hot_backup_program:object()]) -> candidates().
%% The backups under this node's name by identity. Cheap enough for a view of the catalogue.
candidates(Backups) ->
    lists:foldl(fun(#{<<"backup">> := Id} = Backup, Found) ->
                        Identity = maps:get(<<"identity">>, Backup, unrecorded),
                        {Count, _} = maps:get(Identity, Found, {0, Id}),
                        Found#{Identity => {Count + 1, Id}}
                end, #{}, rabbit_hot_backup_listing:named_as_node(Backups)).

-spec note_copies([rabbit_hot_backup_program:object()]) -> ok.
%% The repository may have been lost together with the data.
note_copies(Copies) ->
    application:set_env(rabbitmq_hot_backup, identities_of_copies,
                        maps:remove(unrecorded, candidates(Copies))).

-spec pending(candidates()) -> [earlier()].
%% The oldest first. A restore is deliberate, so it acknowledges what it has replaced.
pending(Candidates) ->
    case rabbit_hot_backup_identity:current() of
        #{id := Own, restored := IsRestored} ->
            Earlier = others(Own, Candidates),
            _ = [rabbit_hot_backup_identity:supersede(identities(Earlier))
                 || IsRestored, Candidates =/= #{}],
            unacknowledged(Earlier);
        none ->
            []
    end.

-spec unacknowledged([earlier()]) -> [earlier()].
unacknowledged(Earlier) ->
    [One || #{id := Own, supersedes := Acknowledged} <- [rabbit_hot_backup_identity:current()],
            #{identity := Identity} = One <- Earlier,
            not lists:member(Identity, [Own | Acknowledged])].

-spec describe([earlier(), ...]) -> binary().
%% For the log, the status and the health check.
describe(Earlier) ->
    #{identity := Identity, newest := Newest} = lists:last(Earlier),
    unicode:characters_to_binary(
      io_lib:format("the identity of this node's data has changed: it is ~ts, but backup ~ts of this "
                    "node has ~ts. The backups of the earlier data are kept. If the node has lost its "
                    "data, restore that backup. If the change is intended, run `rabbitmqctl "
                    "hot_backup_status --acknowledge-identity`",
                    [rabbit_hot_backup_identity:id(), Newest, Identity])).

-spec acknowledge(rabbit_hot_backup_jobs:actor()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% For the whole cluster. It deletes nothing.
acknowledge(Actor) ->
    Candidates = rabbit_hot_backup_catalogue:view(fun({Backups, _}) -> candidates(Backups) end),
    case identities(pending(Candidates)) of
        [] ->
            ok;
        Identities ->
            rabbit_hot_backup_audit:record(
              acknowledge, Actor, #{identity => iolist_to_binary(lists:join(" ", Identities))},
              rabbit_hot_backup_identity:supersede(Identities))
    end.

%% ------------------------------------------------------------------

-spec others(Own :: rabbit_hot_backup_identity:id(), candidates()) -> [earlier()].
others(Own, Candidates) ->
    Copies = application:get_env(rabbitmq_hot_backup, identities_of_copies, #{}),
    All = maps:merge(Copies, with_derived(Candidates)),
    [#{identity => Identity, backups => Count, newest => Newest}
     || {Newest, Identity, Count} <- lists:sort([{Last, Of, Number}
                                                 || {Of, {Number, Last}} <- maps:to_list(All)]),
        Identity =/= Own].

-spec identities([earlier()]) -> [rabbit_hot_backup_identity:id()].
identities(Earlier) ->
    [Identity || #{identity := Identity} <- Earlier].

-spec with_derived(candidates()) -> candidates().
%% The list has no identity for backups of older versions. The newest of them stands for all.
with_derived(Candidates) ->
    case maps:take(unrecorded, Candidates) of
        {{Count, Newest}, Recorded} ->
            case derived(Newest) of
                none -> Recorded;
                Identity -> maps:update_with(Identity, fun({More, Last}) -> {Count + More, max(Newest, Last)} end,
                                             {Count, Newest}, Recorded)
            end;
        error ->
            Candidates
    end.

-spec derived(Backup :: binary()) -> rabbit_hot_backup_identity:id() | none.
%% It takes a pass over the backup's metadata, so the answer is remembered.
derived(Backup) ->
    case application:get_env(rabbitmq_hot_backup, derived_identity) of
        {ok, {Backup, Identity}} ->
            Identity;
        _ ->
            case rabbit_hot_backup_catalogue:show(Backup) of
                {ok, Shown} ->
                    Identity = maps:get(<<"identity">>, Shown, none),
                    ok = application:set_env(rabbitmq_hot_backup, derived_identity, {Backup, Identity}),
                    Identity;
                {error, _} ->
                    none
            end
    end.
