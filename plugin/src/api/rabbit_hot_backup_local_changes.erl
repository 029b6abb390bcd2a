%% Tests and stores changes to this node's local settings (rabbit_hot_backup_local_settings).
%%
%% Only the program passes changes, with the Erlang cookie; over HTTP, only a first key. They hold
%% secrets, so they go to no other process, and no exception leaves this module with them.
-module(rabbit_hot_backup_local_changes).

-export([with_trial/2, remove_trials/0]).
-export([describe/0, content/1, store/2, replace_key/1]).

-export_type([changes/0]).

-type changes() :: #{Name :: binary() => Content :: binary() | null}.
%% `null` removes a setting.

-type failure() :: {error, rabbit_hot_backup_protocol:error()}.

-define(TRIAL, ".trial-").

-spec describe() -> #{configured := [binary()], stored := [binary()], required := [binary()],
                      required_by_files := [binary()]}.
%% The names of the settings in effect, by their source.
describe() ->
    Configured = [Name || #{name := Name} = Setting <- rabbit_hot_backup_setting_table:all(),
                          rabbit_hot_backup_local_settings:is_storable(Setting),
                          {configuration, _} <- [rabbit_hot_backup_settings:local(Setting, #{})]],
    %% The disk counts, so that `setup` replaces a file that was deleted under the running node.
    Stored = rabbit_hot_backup_local_settings:read(rabbit_hot_backup_local_settings:directory()),
    #{configured => Configured, stored => maps:keys(Stored) -- Configured,
      required => rabbit_hot_backup_settings:required(rabbit_hot_backup_parameter:read()),
      required_by_files => rabbit_hot_backup_settings:required(#{})}.

-spec content(Name :: binary()) -> {ok, binary()} | failure().
%% The value of a setting that describe/0 lists, or the content of the file that it names.
content(Name) ->
    attempt(fun() ->
                    Directory = rabbit_hot_backup_local_settings:directory(),
                    Stored = rabbit_hot_backup_local_settings:read(Directory),
                    {_, Value} = rabbit_hot_backup_settings:local(storable(Name), Stored),
                    {ok, content(Name, Value)}
            end).

-spec content(Name :: binary(), Value :: atom() | unicode:chardata()) -> binary().
content(_, Choice) when is_atom(Choice) ->
    atom_to_binary(Choice);
content(Name, Value) ->
    Text = rabbit_hot_backup_compat:path(Value),
    IsPath = rabbit_hot_backup_local_settings:is_file(Name)
        andalso filename:pathtype(Text) =:= absolute,
    case IsPath andalso prim_file:read_file(Text) of
        false -> Text;
        {ok, Content} -> Content;
        {error, Reason} -> file_failure("read", Text, Reason)
    end.

-spec with_trial(changes(), fun((rabbit_hot_backup_local_settings:stored()) -> Result)) ->
          Result | failure().
%% Calls `Test` with the settings that the changes would give. Their files exist only meanwhile.
with_trial(Changes, Test) when map_size(Changes) =:= 0 ->
    Test(rabbit_hot_backup_local_settings:current());
with_trial(Changes, Test) ->
    Trial = iolist_to_binary([rabbit_hot_backup_local_settings:directory(), ?TRIAL,
                              integer_to_list(erlang:unique_integer([positive]))]),
    Kept = maps:without(maps:keys(Changes), rabbit_hot_backup_local_settings:current()),
    Result = attempt(fun() ->
                             ok = write(Trial, Changes),
                             Test(maps:merge(Kept, rabbit_hot_backup_local_settings:read(Trial)))
                     end),
    _ = file:del_dir_r(Trial),
    Result.

-spec remove_trials() -> ok.
%% Those during which the node was killed.
remove_trials() ->
    Prefix = <<(rabbit_hot_backup_local_settings:directory())/binary, ?TRIAL>>,
    Parent = filename:dirname(Prefix),
    _ = [file:del_dir_r(Path)
         || {ok, Names} <- [file:list_dir_all(Parent)], Name <- Names,
            Path <- [filename:join(Parent, Name)],
            binary:longest_common_prefix([Path, Prefix]) =:= byte_size(Prefix)],
    ok.

-spec store(changes(), Destination :: binary()) -> ok | failure().
%% The destination is recorded for the command line, which cannot read the runtime parameter of a
%% stopped node. The lock keeps two commands from storing different keys.
store(Changes, Destination) ->
    Directory = rabbit_hot_backup_local_settings:directory(),
    Write = fun() ->
                    ok = write(Directory, Changes),
                    write_file(filename:join(Directory, "copy_to"), Destination)
            end,
    global:trans({?MODULE, self()},
                 fun() -> apply_stored(attempt(Write), maps:keys(Changes)) end, [node()]).

-spec replace_key(Content :: binary()) -> ok | failure().
%% For `key rotate`. The old keys stay beside the new one, because earlier locations may need them.
replace_key(Content) ->
    Directory = rabbit_hot_backup_local_settings:directory(),
    Stored = rabbit_hot_backup_local_settings:read(Directory),
    Keys = maps:with([<<"encryption.key_file">>, <<"copy_to.encryption.key_file">>], Stored),
    Suffix = <<".replaced-", (integer_to_binary(os:system_time(microsecond)))/binary>>,
    Replace = fun({Name, Path}) ->
                      ok = write_file(<<Path/binary, Suffix/binary>>, content(Name, Path)),
                      write_file(Path, Content)
              end,
    Write = fun() -> lists:foreach(Replace, maps:to_list(Keys)) end,
    global:trans({?MODULE, self()}, fun() -> apply_stored(attempt(Write), []) end, [node()]).

-spec apply_stored(Result, Names :: [binary()]) -> Result when Result :: ok | failure().
%% Also after a failure, so that a restart changes nothing.
apply_stored(Result, Names) ->
    ok = rabbit_hot_backup_local_settings:load(),
    ok = rabbit_hot_backup_relay:restart_program(),
    ok = rabbit_hot_backup_catalogue:changed(),
    _ = [rabbit_hot_backup_compat:log(info, "setup has changed ~ts on this node",
                                      [lists:join(", ", Names)])
         || Result =:= ok, Names =/= []],
    Result.

%% ------------------------------------------------------------------

-spec attempt(fun(() -> Result)) -> Result | failure().
attempt(Work) ->
    try
        Work()
    catch
        throw:{?MODULE, Error} ->
            {error, Error};
        _:_:Stack ->
            Functions = [{Module, Function} || {Module, Function, _, _} <- Stack],
            rabbit_hot_backup_compat:log(error, "internal error in ~0tp", [Functions]),
            {error, rabbit_hot_backup_protocol:error(failed, "~ts: internal error, see its log",
                                                     [node()])}
    end.

-spec write(Directory :: binary(), changes()) -> ok.
write(Directory, Changes) ->
    Entries = maps:to_list(Changes),
    lists:foreach(fun({Name, Content}) -> validate(storable(Name), Content) end, Entries),
    ok = written(Directory, file:make_dir(Directory), [eexist]),
    ok = written(Directory, file:change_mode(Directory, 8#700), []),
    ok = rabbit_hot_backup_term_file:sync_parent(Directory),
    lists:foreach(fun({Name, Content}) -> write_file(filename:join(Directory, Name), Content) end,
                  Entries).

-spec write_file(Path :: binary(), binary() | null) -> ok.
write_file(Path, null) ->
    ok = written(Path, file:delete(Path), [enoent]),
    rabbit_hot_backup_term_file:sync_parent(Path);
write_file(Path, Content) ->
    ok = written(Path, rabbit_hot_backup_term_file:replace(Path, Content), []),
    written(Path, file:change_mode(Path, 8#600), []).

-spec written(Path :: binary(), ok | {error, atom()}, Harmless :: [atom()]) -> ok.
written(_, ok, _) ->
    ok;
written(Path, {error, Reason}, Harmless) ->
    case lists:member(Reason, Harmless) of
        true -> ok;
        false -> file_failure("write", Path, Reason)
    end.

-spec storable(Name :: binary()) -> rabbit_hot_backup_setting:setting().
storable(Name) ->
    case [Setting || {ok, Setting} <- [rabbit_hot_backup_setting:find(Name)],
                     rabbit_hot_backup_local_settings:is_storable(Setting)] of
        [Setting] -> Setting;
        [] -> refuse("setup cannot store the setting ~ts", [Name])
    end.

-spec validate(rabbit_hot_backup_setting:setting(), binary() | null) -> ok.
validate(#{name := Name, key := Key}, _)
  when Key =:= encryption_key_file; Key =:= copy_encryption_key_file ->
    Path = filename:join(rabbit_hot_backup_local_settings:directory(), Name),
    case file:read_link_info(Path, [raw]) of
        {error, enoent} -> ok;
        {error, Reason} -> file_failure("read", Path, Reason);
        {ok, _} -> refuse("~ts already has a key, which only `key rotate` replaces", [node()])
    end;
validate(_, null) ->
    ok;
validate(#{type := {storage, path}}, _) ->
    ok;
validate(#{type := secret_url} = Setting, Url) ->
    case rabbit_hot_backup_setting:from_configuration(Setting, Url) of
        {ok, "http" ++ _} -> ok;
        _ -> refuse("notify.url must be an https:// or http:// URL", [])
    end;
validate(#{name := Name} = Setting, Text) ->
    HasSecret = rabbit_hot_backup_setting:shown(Name, Text) =/= Text,
    case rabbit_hot_backup_setting:from_configuration(Setting, Text) of
        {ok, _} when HasSecret -> refuse("~ts must not contain credentials or a query", [Name]);
        {ok, _} -> ok;
        {error, Must} -> refuse("~ts must be ~ts", [Name, Must])
    end.

-spec refuse(io:format(), [term()]) -> no_return().
refuse(Format, Arguments) ->
    throw({?MODULE, rabbit_hot_backup_protocol:error(usage, Format, Arguments)}).

-spec file_failure(Verb :: string(), Path :: binary(), Reason :: atom()) -> no_return().
file_failure(Verb, Path, Reason) ->
    throw({?MODULE, rabbit_hot_backup_protocol:error(
                      failed, "~ts cannot ~ts ~ts: ~ts",
                      [node(), Verb, Path, file:format_error(Reason)],
                      "Check the disk, and the permissions of RabbitMQ's user.")}).
