%% Lets only administrators change the settings, and logs each change with its author.
%%
%% RabbitMQ also lets a policymaker write or delete the global parameter `hot_backup`. So the plugin
%% never acts on the stored value, only on the approved one (rabbit_hot_backup_approval). This
%% process sees each write on its node: it approves an administrator's for the whole cluster, and
%% reverts anybody else's. A write that no node saw, because the plugin did not run there, is
%% neither applied nor reverted: it is reported until an administrator writes the parameter again.
%%
%% Exported definitions contain the parameter. An import at boot is therefore reverted if it brings
%% back a value that was replaced at run time.
-module(rabbit_hot_backup_settings_guard).

-behaviour(gen_server).

-export([start_link/0, write/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-type parameter() :: rabbit_hot_backup_parameter:parameter().

-type phase() :: booting | running.

-type state() :: #{phase := phase(), differing := differing(),
                   store := rabbit_hot_backup_compat:store_fingerprint() | none}.

-type differing() :: parameter() | none.
%% The stored value, if it differed from the approved one at the last check.

%% How often the stored value is compared with the approved one, in milliseconds.
-define(CHECK, 5000).
%% How often the end of the boot is polled, in milliseconds.
-define(BOOT_POLL, 100).
%% The acting user of an import at boot, and also of `rabbitmqctl import_definitions`.
-define(IMPORTER, <<"rmq-internal">>).
%% The acting user in RabbitMQ's event for a reverted change.
-define(ACTOR, <<"rabbitmq_hot_backup">>).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    case rabbit_hot_backup_approval:applies() of
        true -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []);
        false -> ignore
    end.

-spec write(parameter(), User :: binary()) -> ok | error.
%% Stores and approves a value. The caller has authorized the user, and logs the change.
write(Parameter, User) ->
    try
        gen_server:call(?MODULE, {write, Parameter, User}, infinity)
    catch
        exit:_ -> error
    end.

-spec init([]) -> {ok, state()}.
%% Where no node has an approval yet, as after an upgrade of the plugin, the stored value is
%% adopted.
init([]) ->
    process_flag(trap_exit, true),
    ok = rabbit_hot_backup_parameter_compat:subscribe(rabbit_hot_backup_parameter:name()),
    Stored = rabbit_hot_backup_parameter:stored(),
    Known = rabbit_hot_backup_approval:load() ++ rabbit_hot_backup_approval:of_peers(),
    Approval = case Known of
                   [] -> {0, Stored};
                   _ -> lists:max(Known)
               end,
    ok = case rabbit_hot_backup_approval:load_superseded() of
             ok -> ok;
             none -> supersede_older_files(Approval)
         end,
    ok = rabbit_hot_backup_approval:merge_superseded(),
    ok = rabbit_hot_backup_approval:set(Approval),
    case is_approved(Stored) orelse not rabbit_hot_backup_parameter:is_imported_at_boot(Stored) of
        true -> ok;
        false -> judge(?IMPORTER, Stored, booting)
    end,
    self() ! poll_boot,
    {ok, #{phase => booting, differing => check(Stored),
           store => rabbit_hot_backup_compat:store_fingerprint()}}.

-spec supersede_older_files(rabbit_hot_backup_approval:approval()) -> ok.
%% Without a record of the replaced values, as after an upgrade, the age of the files decides.
supersede_older_files({Microseconds, Approved}) ->
    Values = rabbit_hot_backup_parameter_compat:in_boot_files_before(
               rabbit_hot_backup_parameter:name(), Microseconds div 1000000),
    Older = lists:usort([rabbit_hot_backup_parameter:from_value(Value) || Value <- Values]),
    rabbit_hot_backup_approval:supersede(Older -- [Approved]).

-spec handle_call({write, parameter(), binary()}, gen_server:from(), state()) ->
          {reply, ok | error, state()}.
handle_call({write, Parameter, User}, _, State) ->
    case store(Parameter, User) of
        ok -> {reply, approve_change(Parameter), State};
        error -> {reply, error, State}
    end.

-spec handle_cast({approved, rabbit_hot_backup_approval:approval()}, state()) -> {noreply, state()}.
handle_cast({approved, Approval}, State) ->
    ok = adopt_newest([Approval]),
    {noreply, State}.

-spec handle_info(term(), state()) -> {noreply, state()} | {stop, term(), state()}.
handle_info({parameter_written, User, Value}, #{phase := Phase} = State) ->
    ok = judge(User, rabbit_hot_backup_parameter:from_value(Value), Phase),
    {noreply, State};
handle_info(poll_boot, State) ->
    _ = case rabbit_hot_backup_parameter_compat:has_booted() of
            true ->
                %% The events of the boot's imports must come first.
                ok = rabbit_hot_backup_parameter_compat:flush(),
                self() ! booted;
            false ->
                erlang:send_after(?BOOT_POLL, self(), poll_boot)
        end,
    {noreply, State};
handle_info(booted, State) ->
    {noreply, State#{phase := running}};
handle_info(check, #{differing := Before} = State) ->
    {noreply, (follow_migration(State))#{differing := check(Before)}};
handle_info({gen_event_EXIT, _, Reason}, State) ->
    {stop, {events_lost, Reason}, State};
handle_info(_, State) ->
    {noreply, State}.

-spec terminate(term(), state()) -> ok.
terminate(_, State) ->
    _ = follow_migration(State),
    rabbit_hot_backup_parameter_compat:unsubscribe().

-spec follow_migration(state()) -> state().
%% The migration to Khepri changes the fingerprint in the data files. Only a running plugin can tell
%% that from a reset.
follow_migration(#{store := {mnesia, _} = Mnesia} = State) ->
    case rabbit_hot_backup_compat:store_fingerprint() of
        {khepri, _} = Khepri ->
            ok = rabbit_hot_backup_approval:save_if_missing(),
            %% If this fails, the next boot creates a new spool and reports a gap.
            _ = rabbit_hot_backup_spool_files:attempt(
                  fun() -> rabbit_hot_backup_spool_files:change_store(Mnesia, Khepri) end),
            State#{store := Khepri};
        _ ->
            State
    end;
follow_migration(State) ->
    State.

-spec judge(User :: binary(), parameter(), phase()) -> ok.
judge(User, Written, Phase) ->
    ok = adopt_newest(rabbit_hot_backup_approval:of_peers()),
    case is_approved(Written) of
        true -> ok;
        false -> judge(User, Written, rabbit_hot_backup_parameter:read(), Phase)
    end.

-spec judge(User :: binary(), Written :: parameter(), Approved :: parameter(), phase()) -> ok.
judge(User, Written, Approved, Phase) ->
    Result = case rabbit_hot_backup_parameter_compat:is_administrator(User) of
                 true when User =:= ?IMPORTER, Phase =:= booting -> judge_import(Written, Approved);
                 true -> approve_change(Written);
                 false -> refuse(Written, Approved)
             end,
    Changes = rabbit_hot_backup_parameter:describe(
                rabbit_hot_backup_parameter:difference(Approved, Written)),
    _ = rabbit_hot_backup_audit:record(configure, #{user => User}, #{settings => Changes}, Result),
    ok.

-spec judge_import(Written :: parameter(), Approved :: parameter()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
%% An import supersedes nothing, so an edit of the file can be taken back in the file.
judge_import(Written, Approved) ->
    case rabbit_hot_backup_approval:is_superseded(Written) of
        false ->
            approve(Written);
        true ->
            ok = revert(Written, Approved),
            {error, rabbit_hot_backup_protocol:error(
                      usage, "the definitions that are loaded at boot have an outdated value of "
                      "the global parameter hot_backup, so the newer settings are kept", [],
                      "Remove the parameter from the definitions, or export them again.")}
    end.

-spec approve_change(parameter()) -> ok.
approve_change(Parameter) ->
    ok = rabbit_hot_backup_approval:supersede([rabbit_hot_backup_parameter:read()] -- [Parameter]),
    approve(Parameter).

-spec approve(parameter()) -> ok.
approve(Parameter) ->
    Approval = rabbit_hot_backup_approval:next(Parameter),
    abcast = gen_server:abcast(rabbit_hot_backup_approval:peers(), ?MODULE, {approved, Approval}),
    adopt(Approval).

-spec adopt(rabbit_hot_backup_approval:approval()) -> ok.
adopt(Approval) ->
    ok = rabbit_hot_backup_approval:set(Approval),
    rabbit_hot_backup_log_control:refresh().

-spec revert(Written :: parameter(), Approved :: parameter()) -> ok.
%% A later write is left to be judged by its own event.
revert(Written, Approved) ->
    _ = rabbit_hot_backup_parameter:stored() =:= Written andalso store(Approved, ?ACTOR),
    ok.

-spec refuse(Written :: parameter(), Approved :: parameter()) ->
          {error, rabbit_hot_backup_protocol:error()}.
refuse(Written, Approved) ->
    ok = revert(Written, Approved),
    {error, rabbit_hot_backup_protocol:error(
              usage, "only an administrator may change the global parameter hot_backup, so the "
              "change is reverted", [],
              "Administrators who are not in RabbitMQ's user database, such as OAuth 2 users, can "
              "use PUT /api/hot-backup/settings.")}.

-spec store(parameter(), User :: binary()) -> ok | error.
%% Discards the event of this write.
store(Parameter, User) ->
    Result = rabbit_hot_backup_parameter:write(Parameter, User),
    ok = rabbit_hot_backup_parameter_compat:flush(),
    receive
        {parameter_written, User, _} -> Result
    after 0 ->
            Result
    end.

-spec check(differing()) -> differing().
%% A difference is reported when it is seen twice: the first time, its event may be on the way.
check(Before) ->
    _ = erlang:send_after(?CHECK, self(), check),
    ok = rabbit_hot_backup_approval:save_if_missing(),
    Stored = rabbit_hot_backup_parameter:stored(),
    _ = is_approved(Stored) orelse adopt_newest(rabbit_hot_backup_approval:of_peers()),
    Differing = case is_approved(Stored) of
                    true -> none;
                    false -> Stored
                end,
    ok = rabbit_hot_backup_approval:set_unconfirmed(case Differing of
                                                        Before -> Differing;
                                                        _ -> none
                                                    end),
    Differing.

-spec adopt_newest([rabbit_hot_backup_approval:approval()]) -> ok.
adopt_newest(Approvals) ->
    Current = rabbit_hot_backup_approval:current(),
    case lists:max([Current | Approvals]) of
        Current ->
            ok;
        Newer ->
            ok = adopt(Newer),
            ok = rabbit_hot_backup_approval:merge_superseded(),
            rabbit_hot_backup_approval:save_if_missing()
    end.

-spec is_approved(parameter()) -> boolean().
is_approved(Parameter) ->
    rabbit_hot_backup_parameter:read() =:= Parameter.
