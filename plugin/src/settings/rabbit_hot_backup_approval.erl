%% The approved value of the global parameter `hot_backup`: the last one that an administrator
%% wrote.
%%
%% A policymaker can write any global parameter, so the approved value cannot be kept in one. Each
%% node has it in memory and in a file of its data directory, so that it is backed up and restored
%% with the metadata. The file has the fingerprint of the metadata store, and does not count after a
%% reset. Of two approvals the one with the higher version counts.
%%
%% The values that were replaced at run time are remembered as hashes, to recognize an outdated
%% export. They are a second term in the file.
-module(rabbit_hot_backup_approval).

-export([start/0, applies/0, current/0, next/1, of_peers/0, peers/0]).
-export([load/0, set/1, save_if_missing/0]).
-export([unconfirmed/0, set_unconfirmed/1]).
-export([superseded/0, is_superseded/1, supersede/1, load_superseded/0, merge_superseded/0]).

-export_type([approval/0]).

-type approval() :: {Version :: non_neg_integer(), rabbit_hot_backup_parameter:parameter()}.

-type hashes() :: ordsets:ordset(non_neg_integer()).

%% How long other nodes may take to answer, in milliseconds.
-define(ANSWER, 2000).

-spec start() -> ok.
%% The caller owns the table, so it ends with the application: the node may be reset, and join
%% another cluster, before the next start. A VM without RabbitMQ has none.
start() ->
    _ = rabbit_hot_backup_parameter_compat:has_events()
        andalso ets:new(?MODULE, [named_table, public]),
    ok.

-spec applies() -> boolean().
%% Whether the runtime parameter applies. False in a sandbox, and in a VM without RabbitMQ.
applies() ->
    application:get_env(rabbitmq_hot_backup, parameter, true)
        andalso rabbit_hot_backup_parameter_compat:has_events().

-spec current() -> approval() | none.
%% Returns this node's approval. Also called by other nodes.
current() ->
    lookup(approval).

-spec unconfirmed() -> rabbit_hot_backup_parameter:parameter() | none.
%% A stored value whose author is unknown.
unconfirmed() ->
    lookup(unconfirmed).

-spec set_unconfirmed(rabbit_hot_backup_parameter:parameter() | none) -> ok.
set_unconfirmed(Parameter) ->
    true = ets:insert(?MODULE, {unconfirmed, Parameter}),
    ok.

-spec superseded() -> hashes().
%% Also called by other nodes.
superseded() ->
    case lookup(superseded) of
        none -> [];
        Hashes -> Hashes
    end.

-spec is_superseded(rabbit_hot_backup_parameter:parameter()) -> boolean().
is_superseded(Parameter) ->
    lists:member(hash(Parameter), superseded()).

-spec supersede([rabbit_hot_backup_parameter:parameter()]) -> ok.
%% The next set/1 saves them.
supersede(Parameters) ->
    add_superseded([hash(Parameter) || Parameter <- Parameters]).

-spec load_superseded() -> ok | none.
load_superseded() ->
    case read() of
        {_, Hashes} when is_list(Hashes) -> add_superseded(Hashes);
        _ -> none
    end.

-spec merge_superseded() -> ok.
%% Adds those of the other nodes.
merge_superseded() ->
    Answers = rabbit_hot_backup_release:answers(peers(), ?MODULE, superseded, [], ?ANSWER),
    add_superseded(lists:append(Answers)).

-spec add_superseded([non_neg_integer()]) -> ok.
add_superseded(Hashes) ->
    true = ets:insert(?MODULE, {superseded, lists:usort(Hashes ++ superseded())}),
    ok.

-spec hash(rabbit_hot_backup_parameter:parameter()) -> non_neg_integer().
%% The same in every Erlang release.
hash(Parameter) ->
    erlang:phash2(Parameter, 1 bsl 32).

-spec lookup(approval | unconfirmed | superseded) -> term().
lookup(Key) ->
    try
        ets:lookup_element(?MODULE, Key, 2)
    catch
        error:badarg -> none
    end.

-spec next(rabbit_hot_backup_parameter:parameter()) -> approval().
%% Creates an approval with a higher version than the current one, even if the clock was set back.
next(Parameter) ->
    {Version, _} = current(),
    {max(Version + 1, os:system_time(microsecond)), Parameter}.

-spec peers() -> [node()].
%% The other members of the cluster that are connected.
peers() ->
    [Node || Node <- rabbit_hot_backup_compat:members(), lists:member(Node, nodes())].

-spec of_peers() -> [approval()].
of_peers() ->
    Answers = rabbit_hot_backup_release:answers(peers(), ?MODULE, current, [], ?ANSWER),
    [Approval || Approval <- Answers, Approval =/= none].

-spec load() -> [approval()].
%% Loads the approval from the file, if it is readable and belongs to this metadata store.
load() ->
    [Approval || {Approval, _} <- [read()]].

-spec read() -> {approval(), hashes() | none} | none.
read() ->
    try
        {ok, Bytes} = file:read_file(file()),
        {{Store, {_, _} = Approval}, Used} = binary_to_term(Bytes, [used]),
        true = lists:member(rabbit_hot_backup_compat:store_fingerprint(), [Store, none]),
        case Bytes of
            <<_:Used/binary>> -> {Approval, none};
            <<_:Used/binary, Hashes/binary>> -> {Approval, binary_to_term(Hashes)}
        end
    catch
        error:_ -> none
    end.

-spec is_saved() -> boolean().
is_saved() ->
    read() =:= {current(), superseded()}.

-spec set(approval()) -> ok.
%% Sets and saves the approval. It applies even if the file cannot be written.
set(Approval) ->
    true = ets:insert(?MODULE, {approval, Approval}),
    case is_saved() orelse save(Approval) of
        {error, Reason} ->
            rabbit_hot_backup_compat:log(
              warning,
              "cannot write ~ts: ~ts. After a restart, this node may need an administrator "
              "to confirm the settings", [file(), file:format_error(Reason)]);
        _ ->
            ok
    end.

-spec save_if_missing() -> ok.
%% The migration to Khepri changes the fingerprint.
save_if_missing() ->
    _ = is_saved() orelse save(current()),
    ok.

-spec save(approval()) -> ok | {error, file:posix() | badarg | terminated | system_limit}.
save(Approval) ->
    _ = file:make_dir(rabbit_hot_backup_data_files:directory()),
    Temporary = <<(file())/binary, "~">>,
    Bytes = [term_to_binary({rabbit_hot_backup_compat:store_fingerprint(), Approval}),
             term_to_binary(superseded())],
    case file:write_file(Temporary, Bytes, [raw, sync]) of
        ok -> file:rename(Temporary, file());
        {error, Reason} -> {error, Reason}
    end.

-spec file() -> binary().
file() ->
    rabbit_hot_backup_data_files:path(settings).
