%% What a backup keeps of a node besides its metadata: versions, places, configuration files.
-module(rabbit_hot_backup_describe).

-include_lib("kernel/include/file.hrl").

-export([info/0, describe/0, file/2]).

-export_type([config_file/0]).

-type config_file() ::
        #{role := binary(), path := binary(), content := binary(), mode := non_neg_integer(),
          mtime := integer()}
      | #{role := binary(), path := binary(), error := binary()}.
%% A file that cannot be read is named with the reason: a backup tells what it lacks.

%% A longer file is no configuration. It keeps the whole description far below the longest message.
-define(LONGEST_FILE, 4 * 1024 * 1024).

-spec info() -> rabbit_hot_backup_protocol:details().
%% What the plugin says in its hello.
info() ->
    Data = case rabbit_hot_backup_identity:current() of
               none -> #{};
               Identity -> #{state => rabbit_hot_backup_identity:to_json(Identity)}
           end,
    Data#{
      plugin_version => rabbit_hot_backup_compat:plugin_version(),
      node => atom_to_binary(node()),
      cluster => rabbit_hot_backup_compat:cluster_name(),
      rabbitmq_version => rabbit_hot_backup_compat:rabbitmq_version(),
      erlang_version => list_to_binary(erlang:system_info(otp_release)),
      metadata_store => rabbit_hot_backup_compat:metadata_store(),
      members => [atom_to_binary(Node) || Node <- rabbit_hot_backup_compat:members()]}.

-spec describe() -> rabbit_hot_backup_protocol:details().
%% A port program lives for months: what it heard in the hello may be wrong by now.
describe() ->
    ok = rabbit_hot_backup_identity:refresh(),
    Configuration = [file(Role, Path)
                     || {Role, Path} <- rabbit_hot_backup_compat:configuration_files()],
    #{identity => info(),
      federation_name => rabbit_hot_backup_compat:federation_name(),
      disc_node => rabbit_hot_backup_compat:is_disc_node(),
      plugins => rabbit_hot_backup_compat:plugins(),
      data_dir => rabbit_hot_backup_compat:data_dir(),
      data_dir_inode => rabbit_hot_backup_compat:data_dir_inode(),
      boot_id => boot_id(),
      disk_free_limit => rabbit_hot_backup_compat:disk_free_limit(),
      limits => rabbit_hot_backup_compat:limits(),
      directories => rabbit_hot_backup_compat:directories(),
      node_files => rabbit_hot_backup_compat:node_files(),
      flag_files => flag_files(),
      warnings => rabbit_hot_backup_late_writes:warnings() ++ rabbit_hot_backup_features:warnings(),
      setting_files => rabbit_hot_backup_conf_compat:setting_files(Configuration),
      configuration => Configuration}.

-spec flag_files() -> [rabbit_hot_backup_compat:place()].
%% The files that the VM's flags and environment name. `erl` removes -args_file from the arguments.
flag_files() ->
    Flags = lists:append([flag_files(Flag, Values) || {Flag, Values} <- init:get_arguments()]),
    Resolver = [{"ERL_INETRC", os:getenv("ERL_INETRC")},
                {"inetrc", application:get_env(kernel, inetrc, false)}],
    ArgsFiles = [{"args_file", File}
                 || Name <- ["ERL_AFLAGS", "ERL_FLAGS", "ERL_ZFLAGS", "RABBITMQ_SERVER_ERL_ARGS",
                             "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS", "RABBITMQ_SERVER_START_ARGS"],
                    {match, Matches} <- [re:run(os:getenv(Name, ""), "-args_file\\s+(\\S+)",
                                                [global, unicode, {capture, [1], list}])],
                    [File] <- Matches],
    [#{role => unicode:characters_to_binary(Role),
       path => rabbit_hot_backup_compat:path(filename:absname(File))}
     || {Role, [_ | _] = File} <- Flags ++ Resolver ++ ArgsFiles].

-spec flag_files(Flag :: atom(), Values :: [string()]) -> [{string(), string()}].
flag_files(Flag, Files) when Flag =:= config; Flag =:= ssl_dist_optfile ->
    [{atom_to_list(Flag), File} || File <- Files];
flag_files(ssl_dist_opt, [Option, Value | Rest]) ->
    [{Option, Value} || lists:suffix("file", Option)] ++ flag_files(ssl_dist_opt, Rest);
flag_files(_, _) ->
    [].

-spec boot_id() -> binary().
%% Of the kernel: all containers of a machine have the same. Empty where there is none.
boot_id() ->
    case file:read_file("/proc/sys/kernel/random/boot_id") of
        {ok, Line} -> string:trim(Line);
        {error, _} -> <<>>
    end.

-spec file(Role :: binary(), file:filename_all()) -> config_file().
file(Role, Path) ->
    Entry = #{role => Role, path => rabbit_hot_backup_compat:path(filename:absname(Path))},
    case file:read_file_info(Path, [{time, posix}]) of
        {ok, #file_info{type = regular, size = Size}} when Size > ?LONGEST_FILE ->
            Entry#{error => <<"it is larger than 4 MiB">>};
        {ok, #file_info{type = regular, mode = Mode, mtime = Time}} ->
            case file:read_file(Path) of
                {ok, Content} ->
                    Entry#{content => Content, mode => Mode band 8#7777, mtime => Time};
                {error, Reason} ->
                    Entry#{error => unicode:characters_to_binary(file:format_error(Reason))}
            end;
        {ok, _} ->
            Entry#{error => <<"it is not a regular file">>};
        {error, Reason} ->
            Entry#{error => unicode:characters_to_binary(file:format_error(Reason))}
    end.
