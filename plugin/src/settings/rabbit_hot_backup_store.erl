%% Object storage settings: what the program needs besides the location s3://BUCKET/PREFIX. It reads
%% them from its environment, as other S3 tools do. The variables of the copy destination are
%% described in sidecar/storage/store_settings.hpp.
%%
%% Credentials are not a setting. The program finds them through the node's environment, or in the
%% credentials file of RabbitMQ's user.
-module(rabbit_hot_backup_store).

-export([variables/0, copy_variables/0, told/0]).

-type variable() :: {Name :: string(), Value :: string()}.

-define(SETTINGS, [{"AWS_ENDPOINT_URL_S3", "s3.endpoint"},
                   {"AWS_REGION", "s3.region"},
                   {"AWS_CA_BUNDLE", "s3.ca_file"},
                   {"AWS_PROFILE", "s3.profile"},
                   {"HOT_BACKUP_S3_PATH_STYLE", "s3.path_style"},
                   {"HOT_BACKUP_S3_SSE", "s3.sse"},
                   {"HOT_BACKUP_S3_KMS_KEY_ID", "s3.kms_key_id"},
                   {"HOT_BACKUP_S3_STORAGE_CLASS", "s3.storage_class"},
                   {"HOT_BACKUP_S3_LOCK", "s3.lock"},
                   {"AZURE_STORAGE_ACCOUNT", "azure.account"},
                   {"HOT_BACKUP_AZURE_ENDPOINT", "azure.endpoint"},
                   {"HOT_BACKUP_AZURE_CA_FILE", "azure.ca_file"},
                   {"HOT_BACKUP_AZURE_KEY_FILE", "azure.key_file"},
                   {"HOT_BACKUP_AZURE_SAS_FILE", "azure.sas_file"},
                   {"AZURE_CLIENT_ID", "azure.client_id"},
                   {"HOT_BACKUP_GS_ENDPOINT", "gs.endpoint"},
                   {"HOT_BACKUP_GS_CA_FILE", "gs.ca_file"},
                   {"HOT_BACKUP_GS_HMAC_FILE", "gs.hmac_file"},
                   {"GOOGLE_APPLICATION_CREDENTIALS", "gs.credentials_file"}]).

%% Whoever may ask the node may know these, and the variables of the settings. None is a secret.
-define(TOLD, ["AWS_ENDPOINT_URL", "AWS_ENDPOINT_URL_STS", "AWS_DEFAULT_REGION", "AWS_CONFIG_FILE",
               "AWS_SHARED_CREDENTIALS_FILE", "AWS_USE_FIPS_ENDPOINT", "AWS_USE_DUALSTACK_ENDPOINT",
               "AWS_EC2_METADATA_SERVICE_ENDPOINT_MODE"]).

-define(COPY_PREFIX, "HOT_BACKUP_COPY_").

-spec variables() -> [variable()].
%% Of the repository, as it is set. What is not is as the node's own environment has it.
variables() ->
    [{Name, Value} || {Name, Setting} <- ?SETTINGS, Value <- written(Setting)].

-spec copy_variables() -> [variable()].
%% The same of the copy destination, with its location. None unless it has settings of its own.
copy_variables() ->
    Set = [{for_copy(Name), Value} || {Name, Setting} <- ?SETTINGS,
                                      Value <- written("copy_to." ++ Setting)],
    case Set =/= [] orelse lists:any(fun(Entry) -> lists:prefix(?COPY_PREFIX, Entry) end, os:getenv()) of
        true -> with_destination(rabbit_hot_backup_settings:copy_to(), Set);
        false -> []
    end.

-spec with_destination(binary() | none, [variable()]) -> [variable()].
%% The program tells the two stores apart by their locations. If these are equal, backups must still
%% go to the repository's store.
with_destination(none, _) ->
    [];
with_destination(Destination, Set) ->
    Repository = rabbit_hot_backup_settings:repository(),
    case string:equal(string:trim(Destination, trailing, "/"), string:trim(Repository, trailing, "/")) of
        true -> [];
        false -> [{?COPY_PREFIX "TO", unicode:characters_to_list(Destination)} | Set]
    end.

-spec for_copy(Name :: string()) -> string().
for_copy("HOT_BACKUP_" ++ Name) -> ?COPY_PREFIX ++ Name;
for_copy(Name) -> ?COPY_PREFIX ++ Name.

-spec written(Setting :: string()) -> [string()].
written(Setting) ->
    case rabbit_hot_backup_settings:store(list_to_binary(Setting)) of
        Unset when Unset =:= none; Unset =:= false -> [];
        Choice when is_atom(Choice) -> [atom_to_list(Choice)];
        Text -> [unicode:characters_to_list(Text)]
    end.

-spec told() -> [{Name :: binary(), Value :: binary()}].
%% The same for a program that a person starts: it has another environment, and another home.
told() ->
    Names = ?TOLD ++ [Name || {Name, _} <- ?SETTINGS],
    Inherited = [{Name, Value} || Name <- Names ++ lists:map(fun for_copy/1, Names),
                                  Value <- [os:getenv(Name)], is_list(Value)],
    Files = [{Name, Path} || {Name, File} <- [{"AWS_SHARED_CREDENTIALS_FILE", "credentials"},
                                              {"AWS_CONFIG_FILE", "config"}],
                             Path <- [filename:join([os:getenv("HOME", "/"), ".aws", File])],
                             filelib:is_regular(Path)],
    %% The first value of a name counts.
    [{unicode:characters_to_binary(Name), unicode:characters_to_binary(Value)}
     || {Name, Value} <- lists:ukeysort(1, variables() ++ copy_variables() ++ Inherited ++ Files)].
