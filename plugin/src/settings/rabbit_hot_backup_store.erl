%% Object storage settings: what the program needs besides the location s3://BUCKET/PREFIX. It reads
%% them from its environment, as other S3 tools do. The variables of the copy destination are
%% described in sidecar/storage/store_settings.hpp.
%%
%% Credentials are not a setting. The program finds them through the node's environment, or in the
%% credentials file of RabbitMQ's user.
-module(rabbit_hot_backup_store).

-export([variables/0, copy_variables/0, copy_variables/2, told/0]).

-type variable() :: {Name :: string(), Value :: string()}.

-define(COPY_PREFIX, "HOT_BACKUP_COPY_").

-spec variables() -> [variable()].
%% The variables configured for the repository. Others are inherited from the node's environment.
variables() ->
    configured(repository).

-spec copy_variables() -> [variable()].
%% The copy destination's variables and location. Empty unless it has settings of its own.
copy_variables() ->
    copy_variables(rabbit_hot_backup_settings:repository(), rabbit_hot_backup_settings:copy_to()).

-spec copy_variables(Repository :: binary(), Destination :: binary() | none) -> [variable()].
copy_variables(Repository, Destination) ->
    Set = configured(copy),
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

-spec configured(repository | copy) -> [variable()].
configured(Role) ->
    [{Name, Value}
     || #{variable := {Owner, Name}} = Setting <- rabbit_hot_backup_setting_table:all(),
        Owner =:= Role, Value <- written(Setting)].

-spec written(rabbit_hot_backup_setting:setting()) -> [string()].
written(Setting) ->
    case element(2, rabbit_hot_backup_settings:configured(Setting)) of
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
     || {Name, Value} <- lists:ukeysort(1, variables() ++ copy_variables() ++ Inherited ++ Files)].
