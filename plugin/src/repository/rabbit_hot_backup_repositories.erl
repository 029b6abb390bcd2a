%% Which repository this node has at which path, over restarts: by its UUID, so that an empty
%% directory in the place of a disk that is not mounted is noticed.
%%
%% It is of this node on this machine and no part of its metadata: a definition that appears with a
%% backup would be one that nobody has declared, and a node that is restored elsewhere has no
%% repository there yet. So it is a small file beside the data directory, where RabbitMQ keeps its
%% feature flags, too.
-module(rabbit_hot_backup_repositories).

-export([known/1, master_key/1, remember/3, remember_copies/2]).

-type id() :: binary().

-type master_key() :: binary() | none.
%% Identifies the newest master key of an encrypted repository. Not a secret.

%% Paths that were not written to for the longest time are forgotten beyond this.
-define(KEPT, 100).

-spec known(Path :: binary()) -> {ok, id()} | none.
%% The path is absolute, as the program writes it. What cannot be read is not known.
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
%% The first entry stays first: `restore` takes it for the repository of the last backup.
remember_copies(Path, Id) ->
    Others = lists:keydelete(Path, 1, read()),
    {First, Rest} = lists:split(min(1, length(Others)), Others),
    write(First ++ [{Path, Id, none} | Rest]).

-spec write([{binary(), id(), master_key()}]) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% The master key is a term of its own, which earlier versions skip.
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
