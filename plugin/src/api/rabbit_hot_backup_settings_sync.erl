%% Loads and saves the runtime settings, and keeps them equal on the members of a cluster.
%%
%% A restored or copied data directory has the settings of the original, which may still be running.
%% So it keeps `copy_to` only if a file beside that directory says that this node has had that
%% destination before.
%%
%% Up to 2.0.0, the settings were also in the global parameter `hot_backup`. That is deleted once no
%% member needs it.
-module(rabbit_hot_backup_settings_sync).

-behaviour(gen_server).

-export([start_link/0, change/1, adopt/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-type parameter() :: rabbit_hot_backup_parameter:parameter().
-type revision() :: rabbit_hot_backup_runtime_settings:revision().
-type result(Value) :: {ok, Value} | {error, rabbit_hot_backup_protocol:error()}.

-type state() :: #{store := rabbit_hot_backup_compat:store_fingerprint() | none,
                   loaded := [parameter()], ignored => parameter()}.
%% `loaded`: what the file had when this process started. `ignored`: the value of the global
%% parameter that the log has reported.

-define(SETTINGS, rabbit_hot_backup_runtime_settings).
-define(DESTINATION, <<"copy_to">>).

%% How often the other members are asked for a change that this node has missed, in milliseconds.
-define(CHECK, 5000).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    case ?SETTINGS:applies() of
        true -> gen_server:start_link({local, ?MODULE}, ?MODULE, [], []);
        false -> ignore
    end.

-spec change(rabbit_hot_backup_parameter:changes()) -> result(parameter()).
%% Applies all changes or none, and waits for the connected members. The caller has authorized the
%% user, and logs the change.
change(Changes) ->
    try gen_server:call(?MODULE, {change, Changes}, infinity) of
        {ok, {_, Parameter} = Revision} ->
            _ = rabbit_hot_backup_release:multicall(?SETTINGS:peers(), ?MODULE, adopt, [Revision],
                                                    ?CHECK),
            {ok, Parameter};
        {error, Error} ->
            {error, Error}
    catch
        exit:_ -> not_changed("the plugin is not running", "Enable it, and try again.")
    end.

-spec adopt(revision()) -> ok.
%% Called by the member that has made a change.
adopt(Revision) ->
    gen_server:call(?MODULE, {adopt, Revision}, ?CHECK).

-spec init([]) -> {ok, state()}.
init([]) ->
    process_flag(trap_exit, true),
    Saved = [{Revision, Owner} || {_, Revision, Owner} <- [?SETTINGS:read()],
                                  is_own(Revision, Owner)],
    Own = [inherited(Revision, Owner) || {Revision, Owner} <- Saved],
    Running = [?SETTINGS:current() || ?SETTINGS:current() =/= none],
    ok = ?SETTINGS:set(lists:max([{0, #{}} | Running ++ Own ++ ?SETTINGS:of_peers()])),
    ok = save_or_warn(),
    _ = [warn_of_dropped_destination(Destination)
         || {{_, #{?DESTINATION := Destination}} = Revision, _} <- Saved,
            Own =/= [Revision], not is_map_key(?DESTINATION, rabbit_hot_backup_parameter:read())],
    Loaded = [Parameter || {{_, Parameter}, _} <- Saved],
    {ok, check(#{store => rabbit_hot_backup_compat:store_fingerprint(), loaded => Loaded})}.

-spec handle_call({change, rabbit_hot_backup_parameter:changes()} | {adopt, revision()},
                  gen_server:from(), state()) ->
          {reply, result(revision()) | ok, state()}.
handle_call({adopt, Revision}, _, State) ->
    {reply, adopt_newest([Revision]), State};
handle_call({change, Changes}, _, State) ->
    ok = adopt_newest(?SETTINGS:of_peers()),
    case rabbit_hot_backup_parameter:changed(Changes, rabbit_hot_backup_parameter:read()) of
        {Changed, []} ->
            {reply, commit(Changed), State};
        {_, [{_, Reason} | _]} ->
            {reply, {error, rabbit_hot_backup_protocol:error(usage, "~ts", [Reason])}, State}
    end.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), state()) -> {noreply, state()}.
handle_info(check, State) ->
    {noreply, check(follow_migration(State))};
handle_info(_, State) ->
    {noreply, State}.

-spec terminate(term(), state()) -> state().
terminate(_, State) ->
    follow_migration(State).

%% ------------------------------------------------------------------
%% The saved settings

-spec is_own(revision(), rabbit_hot_backup_runtime_settings:owner()) -> boolean().
%% The file may have outlived a reset. But the store's fingerprint also changes with a migration to
%% Khepri, or a restore under another name.
is_own({_, Parameter} = Revision, Owner) ->
    HasSameData = case Owner of
                      #{identity := Identity} -> Identity =:= rabbit_hot_backup_identity:id();
                      #{} -> rabbit_hot_backup_parameter:global() =:= {ok, Parameter}
                  end,
    HasSameData orelse ?SETTINGS:load() =:= [Revision].

-spec inherited(revision(), rabbit_hot_backup_runtime_settings:owner()) -> revision().
%% The version stays, and the larger map is the greater term. So the destination comes back if
%% another member still has it.
inherited({Version, #{?DESTINATION := Destination} = Parameter} = Revision, Owner)
  when is_binary(Destination), Destination =/= <<"none">> ->
    Directory = rabbit_hot_backup_compat:data_dir_inode(),
    IsCopy = rabbit_hot_backup_identity:is_just_restored()
        orelse maps:get(directory, Owner, Directory) =/= Directory,
    case IsCopy andalso not lists:member(Destination, known_destinations()) of
        true -> {Version, maps:remove(?DESTINATION, Parameter)};
        false -> Revision
    end;
inherited(Revision, _) ->
    Revision.

-spec warn_of_dropped_destination(Destination :: binary()) -> ok.
warn_of_dropped_destination(Destination) ->
    rabbit_hot_backup_compat:log(
      warning, "this node does not copy its backups to ~ts, because its data was restored or "
      "copied from another node. To choose a destination, run `rabbitmq-hot-backup setup "
      "--copy-to DESTINATION`", [rabbit_hot_backup_setting:shown(?DESTINATION, Destination)]).

-spec save() -> ok | {error, Reason :: iodata()}.
save() ->
    ok = remember_destination(rabbit_hot_backup_parameter:read()),
    ?SETTINGS:save(#{identity => rabbit_hot_backup_identity:id(),
                     directory => rabbit_hot_backup_compat:data_dir_inode()}).

-spec save_or_warn() -> ok.
%% The next check tries again.
save_or_warn() ->
    case save() of
        ok ->
            ok;
        {error, Reason} ->
            rabbit_hot_backup_compat:log(
              warning, "~ts. After a restart, this node may have outdated settings", [Reason])
    end.

-spec remember_destination(parameter()) -> ok.
%% If this fails, only a restored node forgets its destination, and says so.
remember_destination(#{?DESTINATION := Destination}) ->
    Known = known_destinations(),
    _ = lists:member(Destination, Known)
        orelse rabbit_hot_backup_term_file:write(destinations_file(), [Destination | Known]),
    ok;
remember_destination(#{}) ->
    ok.

-spec known_destinations() -> [term()].
known_destinations() ->
    case file:consult(destinations_file()) of
        {ok, Destinations} -> Destinations;
        {error, _} -> []
    end.

-spec destinations_file() -> binary().
destinations_file() ->
    <<(rabbit_hot_backup_compat:data_dir())/binary, "-backup_destinations">>.

-spec follow_migration(state()) -> state().
%% The migration to Khepri changes the fingerprint in the data files. Only a running plugin can tell
%% that from a reset.
follow_migration(#{store := {mnesia, _} = Mnesia} = State) ->
    case rabbit_hot_backup_compat:store_fingerprint() of
        {khepri, _} = Khepri ->
            _ = save(),
            %% If this fails, the next boot creates a new spool and reports a gap.
            _ = rabbit_hot_backup_spool_files:attempt(
                  fun() -> rabbit_hot_backup_spool_files:change_store(Mnesia, Khepri) end),
            State#{store := Khepri};
        _ ->
            State
    end;
follow_migration(State) ->
    State.

%% ------------------------------------------------------------------
%% The members

-spec commit(parameter()) -> result(revision()).
commit(Parameter) ->
    case has_quorum() of
        true -> replace(?SETTINGS:current(), ?SETTINGS:next(Parameter));
        false -> not_changed("most members of the cluster cannot be reached",
                             "Check that a majority of the nodes is running, and try again.")
    end.

-spec replace(Previous :: revision(), New :: revision()) -> result(revision()).
replace(Previous, New) ->
    ok = ?SETTINGS:set(New),
    case save() of
        ok ->
            ok = rabbit_hot_backup_log_control:refresh(),
            {ok, New};
        {error, Reason} ->
            ok = ?SETTINGS:set(Previous),
            not_changed(Reason, "Check the free space and the permissions of the data directory.")
    end.

-spec has_quorum() -> boolean().
%% A change in a minority could later replace the majority's. This is the rule of the broker's own
%% metadata, which with Mnesia needs no majority.
has_quorum() ->
    case rabbit_hot_backup_compat:store_fingerprint() of
        {mnesia, _} -> true;
        _ -> 2 * (length(?SETTINGS:peers()) + 1) > length(rabbit_hot_backup_compat:members())
    end.

-spec not_changed(Reason :: iodata(), Hint :: string()) ->
          {error, rabbit_hot_backup_protocol:error()}.
not_changed(Reason, Hint) ->
    {error, rabbit_hot_backup_protocol:error(failed, "no settings were changed: ~ts", [Reason],
                                             Hint)}.

-spec check(state()) -> state().
check(State) ->
    _ = erlang:send_after(?CHECK, self(), check),
    OfPeers = ?SETTINGS:of_peers(),
    ok = adopt_newest(OfPeers),
    _ = save(),
    HaveAllAnswered = length(OfPeers) + 1 =:= length(rabbit_hot_backup_compat:members()),
    check_global(rabbit_hot_backup_parameter:global(), HaveAllAnswered, State).

-spec check_global({ok, parameter()} | none, IsUnneeded :: boolean(), state()) -> state().
check_global(none, _, State) ->
    maps:remove(ignored, State);
check_global({ok, Global}, _, #{ignored := Global} = State) ->
    State;
check_global({ok, Global}, IsUnneeded, #{loaded := Loaded} = State) ->
    case lists:member(Global, [rabbit_hot_backup_parameter:read() | Loaded]) of
        true ->
            _ = IsUnneeded andalso rabbit_hot_backup_parameter:delete_global(),
            State;
        false ->
            rabbit_hot_backup_compat:log(
              warning, "the global parameter hot_backup is ignored. Change settings with "
              "`rabbitmqctl set_hot_backup` or in rabbitmq.conf, and run `rabbitmqctl "
              "clear_global_parameter hot_backup`", []),
            State#{ignored => Global}
    end.

-spec adopt_newest([revision()]) -> ok.
adopt_newest(Revisions) ->
    Current = ?SETTINGS:current(),
    case lists:max([Current | Revisions]) of
        Current ->
            ok;
        Newer ->
            ok = ?SETTINGS:set(Newer),
            ok = save_or_warn(),
            rabbit_hot_backup_log_control:refresh()
    end.
