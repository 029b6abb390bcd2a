%% Object storage settings: what the program needs besides the location s3://BUCKET/PREFIX. It reads
%% them from its environment, as other S3 tools do. The variables of the copy destination are
%% described in sidecar/storage/store_settings.hpp.
%%
%% No variable holds a secret. The key and the credentials are in files, or the program inherits
%% them from the node's environment.
-module(rabbit_hot_backup_store).

-export([variables/0, all_variables/0, all_variables/2, told/0]).

-export_type([variable/0]).

-type variable() :: {Name :: string(), Value :: string()}.
-type parameter() :: rabbit_hot_backup_parameter:parameter().
-type stored() :: rabbit_hot_backup_local_settings:stored().

-define(COPY_PREFIX, "HOT_BACKUP_COPY_").
%% The program opens no store that has this variable, because it would use another endpoint.
-define(MISSING, "HOT_BACKUP_MISSING_SETTINGS").

-spec variables() -> [variable()].
%% The variables of the repository and its key. Others are inherited from the node's environment.
variables() ->
    variables(rabbit_hot_backup_parameter:read(), rabbit_hot_backup_local_settings:current()).

-spec variables(parameter(), stored()) -> [variable()].
variables(Parameter, Stored) ->
    key("RABBITMQ_HOT_BACKUP_KEY_FILE", encryption_key_file, Parameter, Stored)
        ++ [{"RABBITMQ_HOT_BACKUP_UNENCRYPTED", "true"}
            || rabbit_hot_backup_settings:allows_unencrypted(Parameter)]
        ++ configured(repository, Stored)
        ++ missing(repository, ?MISSING, Parameter, Stored).

-spec all_variables() -> [variable()].
%% Also those of the copy destination.
all_variables() ->
    all_variables(rabbit_hot_backup_parameter:read(), rabbit_hot_backup_local_settings:current()).

-spec all_variables(parameter(), stored()) -> [variable()].
all_variables(Parameter, Stored) ->
    variables(Parameter, Stored) ++ copy_variables(Parameter, Stored).

-spec copy_variables(parameter(), stored()) -> [variable()].
%% The copy destination's variables and location. Empty unless it has settings of its own.
copy_variables(Parameter, Stored) ->
    {Repository, Destination} = rabbit_hot_backup_settings:locations(Parameter),
    Missing = rabbit_hot_backup_setting_table:copy_variable(?MISSING),
    Set = key(?COPY_PREFIX "KEY_FILE", copy_encryption_key_file, Parameter, Stored)
        ++ configured(copy, Stored) ++ missing(copy, Missing, Parameter, Stored),
    case Set =/= []
        orelse lists:any(fun(Entry) -> lists:prefix(?COPY_PREFIX, Entry) end, os:getenv()) of
        true -> with_destination(Repository, Destination, Set);
        false -> []
    end.

-spec with_destination(binary(), binary() | none, [variable()]) -> [variable()].
%% The program tells the two stores apart by their locations. If these are equal, backups must still
%% go to the repository's store.
with_destination(_, none, _) ->
    [];
with_destination(Repository, Destination, Set) ->
    case string:equal(string:trim(Destination, trailing, "/"),
                      string:trim(Repository, trailing, "/")) of
        true -> [];
        false -> [{?COPY_PREFIX "TO", unicode:characters_to_list(Destination)} | Set]
    end.

-spec key(Variable :: string(), encryption_key_file | copy_encryption_key_file, parameter(),
          stored()) -> [variable()].
key(Variable, Key, Parameter, Stored) ->
    [{Variable, unicode:characters_to_list(Path)}
     || <<Path/binary>> <- [rabbit_hot_backup_settings:key_file(Key, Parameter, Stored)]].

-spec missing(repository | copy, Variable :: string(), parameter(), stored()) -> [variable()].
missing(Role, Variable, Parameter, Stored) ->
    Names = [Name || Name <- rabbit_hot_backup_settings:missing(Parameter, Stored),
                     {ok, #{variable := {Owner, _}}} <- [rabbit_hot_backup_setting:find(Name)],
                     Owner =:= Role],
    [{Variable, unicode:characters_to_list(lists:join(", ", Names))} || Names =/= []].

-spec configured(repository | copy, stored()) -> [variable()].
configured(Role, Stored) ->
    [{Name, Value}
     || #{variable := {Owner, Name}} = Setting <- rabbit_hot_backup_setting_table:all(),
        Owner =:= Role, Value <- written(Setting, Stored)].

-spec written(rabbit_hot_backup_setting:setting(), stored()) -> [string()].
written(Setting, Stored) ->
    case element(2, rabbit_hot_backup_settings:local(Setting, Stored)) of
        Unset when Unset =:= none; Unset =:= false -> [];
        Choice when is_atom(Choice) -> [atom_to_list(Choice)];
        Text -> [unicode:characters_to_list(Text)]
    end.

-spec told() -> [{Name :: binary(), Value :: binary()}].
%% The variables for a CLI that a user starts, whose environment and home differ from the node's.
told() ->
    Names = [Name || {Name, _} <- rabbit_hot_backup_setting_table:other_store_variables()]
        ++ [Name || #{variable := {repository, Name}} <- rabbit_hot_backup_setting_table:all()],
    Inherited = [{Name, Value}
                 || Own <- Names, Name <- [Own, rabbit_hot_backup_setting_table:copy_variable(Own)],
                    Value <- [os:getenv(Name)], is_list(Value)],
    Files = [{Name, Path} || {Name, File} <- [{"AWS_SHARED_CREDENTIALS_FILE", "credentials"},
                                              {"AWS_CONFIG_FILE", "config"}],
                             Path <- [filename:join([os:getenv("HOME", "/"), ".aws", File])],
                             filelib:is_regular(Path)],
    %% The first value of a name counts.
    [{unicode:characters_to_binary(Name), unicode:characters_to_binary(Value)}
     || {Name, Value} <- lists:ukeysort(1, all_variables() ++ Inherited ++ Files)].
