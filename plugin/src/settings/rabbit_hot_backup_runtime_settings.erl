%% Runtime settings: those that an administrator has set for the whole cluster.
%%
%% They are not in RabbitMQ's metadata, where policymakers could read and change them, and exported
%% definitions would carry them to other brokers. Each node has them in memory and in a data file,
%% which is backed up and restored with the node. rabbit_hot_backup_settings_sync keeps the members
%% equal: of two revisions, the one with the higher version counts.
%%
%% The file has two terms. The first has the fingerprint of the metadata store and the revision. The
%% second says which data it belongs to; up to 2.0.0, it was a list or absent.
-module(rabbit_hot_backup_runtime_settings).

-export([start/0, applies/0, current/0, next/1, peers/0, of_peers/0]).
-export([read/0, load/0, set/1, save/1]).

-export_type([revision/0, owner/0, saved/0]).

-type revision() :: {Version :: non_neg_integer(), rabbit_hot_backup_parameter:parameter()}.

-type owner() :: #{identity => binary() | none, directory => Inode :: non_neg_integer()}.

-type saved() :: {rabbit_hot_backup_compat:store_fingerprint() | none, revision(), owner()}.

%% How long other nodes may take to answer, in milliseconds.
-define(ANSWER, 2000).

-spec start() -> ok.
%% The caller owns the table, so it ends with the application: the node may be reset, and join
%% another cluster, before the next start.
start() ->
    _ = has_broker() andalso ets:new(?MODULE, [named_table, public]),
    ok.

-spec applies() -> boolean().
%% False in a sandbox, and in a VM without RabbitMQ.
applies() ->
    application:get_env(rabbitmq_hot_backup, parameter, true) andalso has_broker().

-spec has_broker() -> boolean().
has_broker() ->
    is_pid(whereis(rabbit_event)).

-spec current() -> revision() | none.
%% Also called by other nodes.
current() ->
    try
        ets:lookup_element(?MODULE, revision, 2)
    catch
        error:badarg -> none
    end.

-spec set(revision()) -> ok.
set(Revision) ->
    true = ets:insert(?MODULE, {revision, Revision}),
    ok.

-spec next(rabbit_hot_backup_parameter:parameter()) -> revision().
%% Its version is higher than the current one, even if the clock was set back.
next(Parameter) ->
    {Version, _} = current(),
    {max(Version + 1, os:system_time(microsecond)), Parameter}.

-spec peers() -> [node()].
%% The other members of the cluster that are connected.
peers() ->
    [Node || Node <- rabbit_hot_backup_compat:members(), lists:member(Node, nodes())].

-spec of_peers() -> [revision()].
of_peers() ->
    Answers = rabbit_hot_backup_release:answers(peers(), ?MODULE, current, [], ?ANSWER),
    [Revision || Revision <- Answers, Revision =/= none].

-spec load() -> [revision()].
%% The saved revision, if it belongs to this metadata store.
load() ->
    Stores = [rabbit_hot_backup_compat:store_fingerprint(), none],
    [Revision || {Store, Revision, _} <- [read()], lists:member(Store, Stores)].

-spec read() -> saved() | none.
read() ->
    try
        {ok, Bytes} = file:read_file(file()),
        {{Store, {_, #{}} = Revision}, Used} = binary_to_term(Bytes, [used]),
        <<_:Used/binary, Rest/binary>> = Bytes,
        {Store, Revision, owner(Rest)}
    catch
        error:_ -> none
    end.

-spec owner(SecondTerm :: binary()) -> owner().
owner(<<>>) ->
    #{};
owner(Bytes) ->
    case binary_to_term(Bytes) of
        #{} = Owner -> Owner;
        _ -> #{}
    end.

-spec save(owner()) -> ok | {error, Reason :: iodata()}.
%% Writes the current revision, unless the file has it.
save(Owner) ->
    Store = rabbit_hot_backup_compat:store_fingerprint(),
    case read() =:= {Store, current(), Owner} of
        true -> ok;
        false -> write([term_to_binary({Store, current()}), term_to_binary(Owner)])
    end.

-spec write(iolist()) -> ok | {error, Reason :: iodata()}.
write(Bytes) ->
    _ = file:make_dir(rabbit_hot_backup_data_files:directory()),
    case rabbit_hot_backup_term_file:replace(file(), iolist_to_binary(Bytes)) of
        ok -> ok;
        {error, Reason} -> {error, ["cannot write ", file(), ": ", file:format_error(Reason)]}
    end.

-spec file() -> binary().
file() ->
    rabbit_hot_backup_data_files:path(settings).
