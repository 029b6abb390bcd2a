%% Loader: lets one plugin directory serve all Erlang releases, and RabbitMQ start on any of them.
%%
%% A module loads on the release that compiled it and on some later ones, so the plugin ships
%% several builds: `ebin-25` has the modules compiled by Erlang/OTP 25. `ebin`, which RabbitMQ
%% searches, has only this module and its caller. These two load on every release, because they
%% avoid instructions that a later VM has dropped or an earlier one lacks: no function keeps the
%% result of a call across another call, and there is no fun, comprehension, binary or `try`.
-module(rabbit_hot_backup_loader).

-behaviour(application).

-export([open/0, boot/0, step/2]).
-export([start/2, prep_stop/1, stop/1]).
-export([init/1]).

-rabbit_boot_step({rabbit_hot_backup_message_log,
                   [{description, "message log"},
                    {mfa, {?MODULE, step, [rabbit_hot_backup_log_control, boot]}},
                    {cleanup, {?MODULE, step, [rabbit_hot_backup_log_control, cleanup]}},
                    {requires, core_initialized},
                    {enables, recovery}]}).
-rabbit_boot_step({rabbit_hot_backup_data_files,
                   [{mfa, {?MODULE, step, [rabbit_hot_backup_data_files, boot]}},
                    {requires, pre_boot},
                    {enables, database}]}).
-rabbit_boot_step({rabbit_hot_backup_fence,
                   [{mfa, {?MODULE, step, [rabbit_hot_backup_fence, boot]}},
                    {requires, pre_boot},
                    {enables, database}]}).
-rabbit_boot_step({rabbit_hot_backup_before_recovery,
                   [{mfa, {?MODULE, step, [rabbit_hot_backup_first_start, before_recovery]}},
                    {requires, core_initialized},
                    {enables, recovery}]}).
-rabbit_boot_step({rabbit_hot_backup_first_start,
                   [{mfa, {?MODULE, step, [rabbit_hot_backup_first_start, boot]}},
                    {requires, notify_cluster},
                    {enables, networking}]}).

%% The number of later releases on which OTP guarantees that a compiled module loads.
-define(REACH, 2).

-spec open() -> ok.
%% Adds the modules for this Erlang release to the code path, if there are any.
open() ->
    open(code:where_is_file("rabbitmq_hot_backup.app")).

-spec open(file:filename() | non_existing) -> ok.
open(non_existing) -> ok;
open(Description) ->
    open(list_to_integer(erlang:system_info(otp_release)), 0, Description).

-spec open(Release :: integer(), Distance :: non_neg_integer(), file:filename()) -> ok.
open(_, Distance, _) when Distance > ?REACH ->
    describe_less();
open(Release, Distance, Description) ->
    added(add(Release, Description), Release, Distance, Description).

-spec add(Release :: integer(), Description :: file:filename()) -> true | {error, bad_directory}.
add(Release, Description) ->
    code:add_patha(directory(Release, Description)).

-spec directory(Release :: integer(), Description :: file:filename()) -> file:filename().
directory(Release, Description) ->
    filename:dirname(Description) ++ [$- | integer_to_list(Release)].

-spec added(true | {error, bad_directory}, integer(), non_neg_integer(), file:filename()) -> ok.
added({error, _}, Release, Distance, Description) -> open(Release - 1, Distance + 1, Description);
added(true, Release, _, Description) ->
    loaded(code:ensure_loaded(rabbit_hot_backup_app), Release, Description).

-spec loaded({module, module()} | {error, term()}, integer(), file:filename()) -> ok.
loaded({module, _}, _, _) -> rabbit_hot_backup_app:unload_other_version();
loaded({error, _}, Release, Description) -> removed(code:del_path(directory(Release, Description))).

-spec removed(boolean() | {error, bad_name}) -> ok.
removed(_) ->
    describe_less().

-spec describe_less() -> ok.
%% Lists only loadable modules: RabbitMQ inspects all modules of a plugin, and reports missing ones.
describe_less() ->
    described_less(
      application:load(
        {application, rabbitmq_hot_backup,
         [{description, "RabbitMQ Hot Backup (no modules for this Erlang release)"},
          {vsn, "0"},
          {modules, [rabbit_hot_backup_loader, 'Elixir.RabbitMQ.CLI.HotBackup.Commands']},
          {applications, [kernel, stdlib, rabbit_common, rabbit]},
          {mod, {rabbit_hot_backup_loader, []}}]})).

-spec described_less(ok | {error, term()}) -> ok.
described_less(ok) -> ok;
%% Loaded by rabbitmqctl, which then finds no commands.
described_less({error, {already_loaded, _}}) -> ok.

-spec boot() -> ok.
%% Boot entry point of a sandbox broker. It runs before the rest of the plugin is loaded.
boot() ->
    boot(open()).

-spec boot(ok) -> ok.
boot(ok) ->
    rabbit_hot_backup_sandbox:boot().

-spec step(module(), atom()) -> ok.
step(Module, Step) ->
    run_step(code:ensure_loaded(Module), Step).

-spec run_step({module, module()} | {error, term()}, atom()) -> ok.
run_step({module, Module}, Step) -> Module:Step();
run_step({error, _}, _) -> ok.

%% ------------------------------------------------------------------
%% The application

-spec start(application:start_type(), term()) ->
          {ok, pid()} | {ok, pid(), idle} | {error, term()}.
start(Type, Arguments) ->
    start(code:ensure_loaded(rabbit_hot_backup_app), Type, Arguments).

-spec start({module, module()} | {error, term()}, application:start_type(), term()) ->
          {ok, pid()} | {ok, pid(), idle} | {error, term()}.
start({module, _}, Type, Arguments) -> started(rabbit_hot_backup_app:start(Type, Arguments));
start({error, _}, _, _) -> idle().

-spec started({ok, pid()} | {error, term()}) -> {ok, pid()} | {ok, pid(), idle} | {error, term()}.
started({error, {modules_not_loaded, _}}) -> idle();
started({error, logged}) -> idle(ok);
started(Started) -> Started.

-spec idle() -> {ok, pid(), idle}.
%% An application that does not start would end the boot of the whole broker.
idle() ->
    idle(error_logger:error_msg(
           "Backups are disabled: rabbitmq_hot_backup has no modules for Erlang/OTP ~ts. Install "
           "a version of the plugin that supports this release.",
           [erlang:system_info(otp_release)])).

-spec idle(ok) -> {ok, pid(), idle}.
idle(ok) ->
    started_idle(supervisor:start_link(?MODULE, [])).

-spec started_idle({ok, pid()}) -> {ok, pid(), idle}.
started_idle({ok, Supervisor}) -> {ok, Supervisor, idle}.

-spec prep_stop(State) -> State.
prep_stop(idle) -> idle;
prep_stop(State) -> rabbit_hot_backup_app:prep_stop(State).

-spec stop(term()) -> ok.
stop(idle) -> ok;
stop(State) -> rabbit_hot_backup_app:stop(State).

-spec init([]) -> {ok, {supervisor:sup_flags(), []}}.
init([]) ->
    {ok, {#{}, []}}.
