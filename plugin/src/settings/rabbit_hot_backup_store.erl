%% Object storage settings: what the program needs besides the location s3://BUCKET/PREFIX. It reads
%% them from its environment, as other S3 tools do.
%%
%% Credentials are not a setting. The program finds them through the node's environment, or in the
%% credentials file of RabbitMQ's user.
-module(rabbit_hot_backup_store).

-export([variables/0, told/0]).

%% Whoever may ask the node may know these. None of them is a secret.
-define(TOLD, ["AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL", "AWS_REGION", "AWS_DEFAULT_REGION",
               "AWS_CA_BUNDLE", "AWS_PROFILE", "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE",
               "HOT_BACKUP_S3_PATH_STYLE", "HOT_BACKUP_S3_LOCK"]).

-spec variables() -> [{Name :: string(), Value :: string()}].
%% As it is set. What is not is as the node's own environment has it.
variables() ->
    [{Name, Value} || {Name, Setting} <- [{"AWS_ENDPOINT_URL_S3", s3_endpoint},
                                          {"AWS_REGION", s3_region},
                                          {"AWS_CA_BUNDLE", s3_ca_file},
                                          {"HOT_BACKUP_S3_LOCK", s3_lock},
                                          {"HOT_BACKUP_S3_PATH_STYLE", s3_path_style}],
                      Value <- written(rabbit_hot_backup_settings:store(Setting))].

-spec written(none | boolean() | string() | binary()) -> [string()].
written(Off) when Off =:= none; Off =:= false -> [];
written(true) -> ["true"];
written(Text) -> [unicode:characters_to_list(Text)].

-spec told() -> [{Name :: binary(), Value :: binary()}].
%% The same for a program that a person starts: it has another environment, and another home.
told() ->
    Set = variables(),
    Inherited = [{Name, Value} || Name <- ?TOLD, not lists:keymember(Name, 1, Set),
                                  Value <- [os:getenv(Name)], is_list(Value)],
    Home = filename:join(os:getenv("HOME", "/"), ".aws/credentials"),
    All = Set ++ Inherited,
    Files = [{"AWS_SHARED_CREDENTIALS_FILE", Home}
             || not lists:keymember("AWS_SHARED_CREDENTIALS_FILE", 1, All),
                filelib:is_regular(Home)],
    [{unicode:characters_to_binary(Name), unicode:characters_to_binary(Value)}
     || {Name, Value} <- All ++ Files].
