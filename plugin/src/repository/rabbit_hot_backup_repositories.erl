%% Known repositories: persists the UUID of this node's repository at each path, to detect the empty
%% directory that an unmounted disk leaves.
%%
%% The record is local to this node and machine. It is not in the metadata, because a backup would
%% then add a definition that nobody declared, and a node restored elsewhere has no repository there
%% yet. It is a small file beside the data directory, like RabbitMQ's feature flags.
-module(rabbit_hot_backup_repositories).

-export([known/1, master_key/1, remember/3, remember_copies/2]).

-type id() :: binary().

-type master_key() :: binary() | none.
%% Identifies the newest master key of an encrypted repository. Not a secret.

%% The maximum number of paths. The least recently written ones are dropped.
-define(KEPT, 100).

-spec known(Path :: binary()) -> {ok, id()} | none.
%% The UUID at an absolute path, as the program spells it; `none` if unrecorded or unreadable.
known(Path) ->
    case lists:keyfind(Path, 1, read()) of
        {Path, Id, _} -> {ok, Id};
        false -> none
    end.

-spec master_key(Path :: binary()) -> master_key().
master_key(Path) ->
    case lists:keyfind(Path, 1, read()) of
        {Path, _, MasterKey} -> MasterKey;
        false -> none
    end.

-spec remember(Path :: binary(), id(), master_key()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
remember(Path, Id, MasterKey) ->
    write([{Path, Id, MasterKey} | lists:keydelete(Path, 1, read())]).

-spec remember_copies(Path :: binary(), id()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% Records a copy destination after the first entry, which `restore` reads as the last backup's.
remember_copies(Path, Id) ->
    Others = lists:keydelete(Path, 1, read()),
    {First, Rest} = lists:split(min(1, length(Others)), Others),
    write(First ++ [{Path, Id, none} | Rest]).

-spec write([{binary(), id(), master_key()}]) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% The master key is a term of its own.
write(Entries) ->
    Known = lists:sublist(Entries, ?KEPT),
    Terms = [{Place, Uuid} || {Place, Uuid, _} <- Known]
        ++ [{master_key, Place, Key} || {Place, _, Key} <- Known, Key =/= none],
    case rabbit_hot_backup_term_file:write(file(), Terms) of
        ok -> ok;
        {error, Reason} ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "cannot write ~ts: ~ts", [file(), file:format_error(Reason)],
                      "Make the directory writable for the user that RabbitMQ runs as.")}
    end.

-spec file() -> binary().
file() ->
    <<(rabbit_hot_backup_compat:data_dir())/binary, "-backup_repositories">>.

-spec read() -> [{binary(), id(), master_key()}].
read() ->
    case file:consult(file()) of
        {ok, Terms} ->
            Keys = [{Path, Key} || {master_key, Path, Key} <- Terms, is_binary(Key)],
            [{Path, Id, proplists:get_value(Path, Keys, none)}
             || {Path, Id} <- Terms, is_binary(Path), is_binary(Id)];
        {error, _} ->
            []
    end.
