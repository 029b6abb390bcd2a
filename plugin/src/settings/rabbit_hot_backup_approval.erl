%% The approved value of the global parameter `hot_backup`: the last one that an administrator
%% wrote.
%%
%% A policymaker can write any global parameter, so the approved value cannot be kept in one. Each
%% node has it in memory and in a file of its data directory, so that it is backed up and restored
%% with the metadata. The file has the fingerprint of the metadata store, and does not count after a
%% reset. Of two approvals the one with the higher version counts.
-module(rabbit_hot_backup_approval).

-export([start/0, applies/0, current/0, next/1, of_peers/0, peers/0]).
-export([load/0, set/1, save_if_missing/0]).
-export([unconfirmed/0, set_unconfirmed/1]).

-export_type([approval/0]).

-type approval() :: {Version :: non_neg_integer(), rabbit_hot_backup_parameter:parameter()}.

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

-spec lookup(approval | unconfirmed) -> term().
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
    {Answers, _} = rpc:multicall(peers(), ?MODULE, current, [], ?ANSWER),
    [Approval || {Version, _} = Approval <- Answers, is_integer(Version)].

-spec load() -> [approval()].
%% Loads the approval from the file, if it is readable and belongs to this metadata store.
load() ->
    try
        {ok, Bytes} = file:read_file(file()),
        {Store, {_, _} = Approval} = binary_to_term(Bytes),
        [Approval || lists:member(rabbit_hot_backup_compat:store_fingerprint(), [Store, none])]
    catch
        error:_ -> []
    end.

-spec set(approval()) -> ok.
%% Sets and saves the approval. It applies even if the file cannot be written.
set(Approval) ->
    true = ets:insert(?MODULE, {approval, Approval}),
    case load() =:= [Approval] orelse save(Approval) of
        {error, Reason} ->
            rabbit_hot_backup_compat:log(
              warning,
              "cannot write ~ts: ~ts. After a restart, this node may need an administrator "
              "to confirm the settings", [file(), file:format_error(Reason)]);
        _ ->
            ok
    end.

-spec save_if_missing() -> ok.
%% The migration to Khepri changes the fingerprint, and may remove the file.
save_if_missing() ->
    _ = load() =:= [current()] orelse save(current()),
    ok.

-spec save(approval()) -> ok | {error, file:posix() | badarg | terminated | system_limit}.
save(Approval) ->
    Temporary = <<(file())/binary, "~">>,
    Bytes = term_to_binary({rabbit_hot_backup_compat:store_fingerprint(), Approval}),
    case file:write_file(Temporary, Bytes, [raw, sync]) of
        ok -> file:rename(Temporary, file());
        {error, Reason} -> {error, Reason}
    end.

-spec file() -> binary().
file() ->
    <<(rabbit_hot_backup_compat:data_dir())/binary, "/hot_backup_settings">>.
