%% The application: an ordinary plugin that `rabbitmq-plugins` enables and disables on a running
%% node.
-module(rabbit_hot_backup_app).

-behaviour(application).

-export([unload_other_version/0, start/2, prep_stop/1, stop/1]).

-spec unload_other_version() -> ok.
%% The directory of a disabled version stays in the code path, so a call from another node loads its
%% module again. This runs once the directory of this version is in front of it.
unload_other_version() ->
    try
        _ = [code:soft_purge(Module) andalso code:delete(Module)
             || {Module, _} <- code:all_loaded(),
                lists:prefix("rabbit_hot_backup", atom_to_list(Module)),
                lists:member(code:module_status(Module), [modified, removed])],
        ok
    catch
        _:_ -> ok
    end.

-spec start(application:start_type(), term()) ->
          {ok, pid()} | {error, {modules_not_loaded, term()} | logged}.
%% Loads all modules at once: an operation is known by its name only if the atom exists, and the
%% atoms of a module exist when it is loaded. After an error, the loader keeps the boot going.
start(_Type, _Arguments) ->
    try
        {ok, Modules} = application:get_key(rabbitmq_hot_backup, modules),
        case code:ensure_modules_loaded(Modules) of
            ok -> start();
            {error, Reasons} -> {error, {modules_not_loaded, Reasons}}
        end
    catch
        _:Reason:Stack ->
            logger:error("Backups are disabled: rabbitmq_hot_backup failed to start: ~0tP. Remove "
                         "the cause, then disable and enable the plugin.", [{Reason, Stack}, 30]),
            {error, logged}
    end.

-spec start() -> {ok, pid()}.
start() ->
    ok = rabbit_hot_backup_settings:take_back(),
    ok = rabbit_hot_backup_local_settings:load(),
    ok = rabbit_hot_backup_local_changes:remove_trials(),
    ok = rabbit_hot_backup_runtime_settings:start(),
    ok = rabbit_hot_backup_identity:start(),
    ok = load_nap(),
    {ok, Root} = rabbit_hot_backup_root_sup:start_link(),
    ok = rabbit_hot_backup_guard:protect(fun rabbit_hot_backup_keeper:tried/0, ok),
    ok = rabbit_hot_backup_guard:protect(fun rabbit_hot_backup_settings:warn/0, ok),
    {ok, Root}.

-spec load_nap() -> ok.
%% It lies beside the program.
load_nap() ->
    case rabbit_hot_backup_nap:load(filename:dirname(rabbit_hot_backup_settings:executable())) of
        ok -> ok;
        {error, Reason} ->
            rabbit_hot_backup_compat:log(
              info, "pauses will use busy waiting, because the native library could not be loaded: ~ts",
              [Reason])
    end.

-spec prep_stop(State) -> State.
%% Programs are ended before the processes: one that waits for a program could not be stopped.
prep_stop(State) ->
    ok = rabbit_hot_backup_compat:set_plugin_stopping(true),
    HasLastBackup = rabbit_hot_backup_guard:protect(fun rabbit_hot_backup_schedule:finish/0, false),
    ok = rabbit_hot_backup_log_control:keep_spools(not HasLastBackup),
    ok = rabbit_hot_backup_unseen:keep(),
    ok = rabbit_hot_backup_root_sup:leave(),
    ok = rabbit_hot_backup_programs:end_all(),
    ok = rabbit_hot_backup_undo_log:prepare_stop(),
    State.

-spec stop(term()) -> ok.
stop(_State) ->
    ok = rabbit_hot_backup_compat:set_plugin_stopping(false),
    ok = rabbit_hot_backup_settings:keep(),
    ok = rabbit_hot_backup_identity:stop(),
    ok = rabbit_hot_backup_prometheus:deregister(),
    ok = unload_nap(),
    rabbit_hot_backup_checkpoints:reap().

-spec unload_nap() -> ok.
%% RabbitMQ deletes the modules of a plugin that is disabled, but leaves their code as old code, and
%% the library with it.
unload_nap() ->
    _ = code:delete(rabbit_hot_backup_nap),
    _ = code:soft_purge(rabbit_hot_backup_nap),
    ok.
