%% Local settings: those that `setup` has stored on this node, one file each. They apply where the
%% configuration has no value. rabbit_hot_backup_local_changes writes them.
%%
%% They are beside the data directory, because the metadata is exported, the data directory is
%% backed up, and /etc may be read-only. A secret's value is its file's path, so no state holds one.
-module(rabbit_hot_backup_local_settings).

-export([load/0, current/0, revision/0]).
-export([directory/0, read/1, is_storable/1, is_file/1]).

-export_type([stored/0]).

-type stored() :: #{Name :: binary() => Value :: binary()}.

-spec load() -> ok.
load() ->
    application:set_env(rabbitmq_hot_backup, local_settings,
                        {erlang:unique_integer(), read(directory())}).

-spec current() -> stored().
current() ->
    element(2, loaded()).

-spec revision() -> integer().
%% Also changes when only the content of a file does.
revision() ->
    element(1, loaded()).

-spec loaded() -> {Revision :: integer(), stored()}.
loaded() ->
    application:get_env(rabbitmq_hot_backup, local_settings, {0, #{}}).

-spec directory() -> binary().
directory() ->
    <<(rabbit_hot_backup_compat:data_dir())/binary, "-backup_secrets">>.

-spec read(Directory :: binary()) -> stored().
read(Directory) ->
    maps:from_list([{Name, Value}
                    || #{name := Name} = Setting <- rabbit_hot_backup_setting_table:all(),
                       is_storable(Setting),
                       Value <- value(Name, filename:join(Directory, Name))]).

-spec value(Name :: binary(), Path :: binary()) -> [binary()].
value(Name, Path) ->
    case is_file(Name) of
        true -> [Path || {ok, _} <- [file:read_link_info(Path, [raw])]];
        false -> [Text || {ok, Text} <- [prim_file:read_file(Path)]]
    end.

-spec is_storable(rabbit_hot_backup_setting:setting()) -> boolean().
is_storable(#{key := Key, variable := Variable}) ->
    Variable =/= none
        orelse lists:member(Key, [encryption_key_file, copy_encryption_key_file, notify_url]).

-spec is_file(Name :: binary()) -> boolean().
%% Whether the setting names its file, instead of being the file's content.
is_file(Name) ->
    Name =:= <<"notify.url">> orelse lists:suffix("_file", binary_to_list(Name)).
