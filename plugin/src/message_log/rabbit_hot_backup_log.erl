%% The lifecycle of the message log and the undo log, which are its callback modules.
%%
%% A log has taps in the selected classic queues, a writer that appends what they send
%% (rabbit_hot_backup_log_writer), and a spool process that keeps Ra's files and enforces the limits
%% (rabbit_hot_backup_log_spool). A queue decorator taps the queues that start later.
-module(rabbit_hot_backup_log).

-export([configure/2, suspend/1, forget/1, status/1, taps/1]).
-export([is_selected/2, selected/2, decorate/1, seal/2, failed/1]).

-export_type([parts/0, selection/0]).

-type parts() :: #{log := rabbit_hot_backup_spool_files:spool(), decorator := binary(),
                   tap := module(), writer := module(), spool := module()}.

-type selection() :: selection(Pattern :: binary()).
-type selection(Pattern) :: all | {matching | except, Pattern}.

-type settings() :: map() | off.
-type queue() :: rabbit_hot_backup_compat:queue().
-type mode() :: {running, selection(Compiled :: tuple())} | low_disk | {unsupported, binary()}
              | none.

-callback parts() -> parts().
-callback selection(Settings :: map()) -> selection().
%% The queues that the log can cover.
-callback queues() -> [rabbit_hot_backup_log_compat:queue()].
%% Whether the disk has room for the spool.
-callback has_room() -> boolean().
%% Must not wait for the writer, which starts to work only when the spool exists.
-callback install_taps([{pid(), queue()}]) -> ok.
%% Afterwards exactly the selected classic queues are tapped, if they respond.
-callback check_taps() -> ok.

-define(COMPAT, rabbit_hot_backup_log_compat).

%% In milliseconds: how long each step waits for the queues.
-define(TIMEOUT, 3000).
%% Backtracking steps for one name. A name that needs more is selected.
-define(MATCH_LIMIT, 10000).

-spec configure(module(), settings()) -> ok.
%% Applies the settings, and restarts what has failed. `off` deletes the spool. One caller at a
%% time.
configure(Module, Settings) ->
    case current(Module) of
        {Settings, {running, _}} -> repair(Module, Settings);
        {Settings, low_disk} -> repair(Module, Settings);
        {Settings, _} -> ok;
        _ -> change(Module, Settings, ?COMPAT:unsupported(part(log, Module)))
    end.

-spec suspend(module()) -> ok.
%% Stops the log, but keeps its spool for the first backup after the plugin is enabled again.
suspend(Module) ->
    Log = part(log, Module),
    ok = ?COMPAT:stop_child(part(spool, Module)),
    ok = stop_taps(Module),
    ok = rabbit_hot_backup_log_gap:note_interruption(Log),
    rabbit_hot_backup_compat:log(
      warning, "~ts is kept, because no backup has its messages. Enable the plugin again to back "
               "them up, or delete that directory.",
      [rabbit_hot_backup_spool_files:directory(Log)]),
    forget(Module).

-spec forget(module()) -> ok.
%% The VM outlives `rabbitmqctl stop_app`, but the next start of the log is no repair.
forget(Module) ->
    _ = persistent_term:erase(Module),
    ok.

-spec current(module()) -> {settings() | unknown, mode()}.
current(Module) ->
    persistent_term:get(Module, {unknown, none}).

-spec part(atom(), module()) -> term().
part(Key, Module) ->
    map_get(Key, Module:parts()).

-spec change(module(), settings(), Unsupported :: binary() | none) -> ok.
change(Module, off, none) ->
    ok = turn_off(Module, off, none),
    rabbit_hot_backup_log_gap:remove(part(log, Module));
change(Module, Settings, none) ->
    ok = rabbit_hot_backup_log_gap:ensure(part(log, Module)),
    ok = case is_working(Module) of
             true ->
                 ok = select(Module, Settings),
                 Module:check_taps();
             false ->
                 start(Module, Settings)
         end,
    case ?COMPAT:is_before_recovery() of
        true -> ok;
        false -> rabbit_hot_backup_log_spool:configure(part(spool, Module), Settings)
    end;
change(Module, Settings, Problem) ->
    persistent_term:put(Module, {Settings, {unsupported, Problem}}).

-spec is_working(module()) -> boolean().
is_working(Module) ->
    #{writer := Writer, spool := Spool} = Module:parts(),
    is_pid(whereis(Spool)) andalso rabbit_hot_backup_log_sink:keeps_up(Writer).

-spec repair(module(), settings()) -> ok.
repair(Module, Settings) ->
    case is_working(Module) of
        true ->
            ok;
        false ->
            ok = rabbit_hot_backup_log_gap:note_interruption(part(log, Module)),
            start(Module, Settings)
    end.

-spec start(module(), settings()) -> ok.
%% The taps come first, so that a new spool covers all queues from its start. A spool process that
%% has outlived its writer continues, so that quorum queues stay covered.
start(Module, Settings) ->
    #{log := Log, decorator := Decorator, writer := Writer, spool := Spool} = Module:parts(),
    case Module:has_room() of
        true ->
            ok = stop_taps(Module),
            ok = select(Module, Settings),
            ok = rabbit_hot_backup_log_writer:start(Log, Writer),
            ok = ?COMPAT:add_decorator(Decorator, Module),
            ok = Module:install_taps(selected(Module, classic)),
            rabbit_hot_backup_log_spool:ensure_started(Log, Spool, Settings);
        false ->
            turn_off(Module, Settings, low_disk)
    end.

-spec stop_taps(module()) -> ok.
stop_taps(Module) ->
    #{log := Log, decorator := Decorator, tap := Tap, writer := Writer} = Module:parts(),
    ok = ?COMPAT:remove_decorator(Decorator),
    ok = ?COMPAT:stop_child(Writer),
    Remove = fun({Queue, _}, Timeout) ->
                     ok = rabbit_hot_backup_guard:remove_tap(Queue, Tap, Timeout),
                     #{}
             end,
    _ = rabbit_hot_backup_inventory:ask_all(Remove, selected(Module, classic), ?TIMEOUT),
    rabbit_hot_backup_memory:close(Log).

-spec turn_off(module(), settings(), low_disk | none) -> ok.
turn_off(Module, Settings, Mode) ->
    ok = ?COMPAT:stop_child(part(spool, Module)),
    ok = stop_taps(Module),
    ok = rabbit_hot_backup_spool_files:remove(part(log, Module)),
    persistent_term:put(Module, {Settings, Mode}).

-spec status(module()) -> map() | off.
%% The settings, the health and the gap. Does not block.
status(Module) ->
    case current(Module) of
        {#{} = Settings, Mode} ->
            Idle = Settings#{spool_bytes => 0, dropping => false, needs_backup => false},
            #{dropping := IsFull} = Status = maps:merge(Idle, health(Module, Mode)),
            #{dropped := Dropped} = Gap = rabbit_hot_backup_log_gap:read(part(log, Module)),
            maps:merge(Status#{dropping := IsFull orelse Dropped > 0}, Gap);
        _ ->
            off
    end.

-spec health(module(), mode()) -> rabbit_hot_backup_log_health:report().
health(Module, {running, _}) ->
    rabbit_hot_backup_log_health:read(part(spool, Module), part(writer, Module));
health(_, low_disk) ->
    #{problem => <<"the disk is low on space, so the spool was deleted">>};
health(_, {unsupported, Problem}) ->
    #{problem => Problem}.

-spec seal(module(), Seal :: fun((Settings :: map()) -> Result)) -> Result | {error, term()}.
%% Calls `Seal` if the log is running.
seal(Module, Seal) ->
    case current(Module) of
        {#{} = Settings, {running, _}} -> Seal(Settings);
        {#{}, Mode} -> failed(map_get(problem, health(Module, Mode)));
        _ -> failed(<<(?COMPAT:name(part(log, Module)))/binary, " is turned off">>)
    end.

-spec failed(binary()) -> {error, rabbit_hot_backup_protocol:error()}.
failed(Problem) ->
    {error, rabbit_hot_backup_protocol:error(failed, "~ts", [Problem])}.

%% ------------------------------------------------------------------
%% Queues

-spec select(module(), Settings :: map()) -> ok.
select(Module, Settings) ->
    persistent_term:put(Module, {Settings, {running, compile(Module:selection(Settings))}}).

-spec compile(selection()) -> selection(tuple()).
compile(all) ->
    all;
compile({Sense, Pattern}) ->
    {ok, Compiled} = re:compile(Pattern),
    {Sense, Compiled}.

-spec taps(module()) -> term().
%% Changes whenever taps are installed in existing queues.
taps(Module) ->
    case current(Module) of
        {Settings, {running, _}} -> {Module:selection(Settings), whereis(part(writer, Module))};
        _ -> none
    end.

-spec is_selected(module(), queue()) -> boolean().
is_selected(Module, {_, Name}) ->
    Options = [{capture, none}, {match_limit, ?MATCH_LIMIT}, report_errors],
    case current(Module) of
        {_, {running, all}} -> true;
        {_, {running, {matching, Pattern}}} -> re:run(Name, Pattern, Options) =/= nomatch;
        {_, {running, {except, Pattern}}} -> re:run(Name, Pattern, Options) =/= match;
        _ -> false
    end.

-spec selected(module(), classic | quorum) -> [{Server :: term(), queue()}].
selected(Module, Type) ->
    case {current(Module), ?COMPAT:is_before_recovery()} of
        {{_, {running, _}}, false} ->
            [{Server, Name} || {Found, Name, Server} <- Module:queues(),
                               Found =:= Type, is_selected(Module, Name)];
        _ ->
            []
    end.

-spec decorate(Capture :: fun((IsNew :: boolean()) -> ok)) -> false.
%% The decorator's active_for/1, which RabbitMQ calls before a declared, recovered or restarted
%% queue takes messages. The result keeps the log out of the queue's record, so RabbitMQ calls no
%% other function of the decorator. This must be a tail call: a stack trace has few frames.
decorate(Capture) ->
    try
        ok = Capture(?COMPAT:is_declaration(process_info(self(), current_stacktrace))),
        false
    catch
        _:_ -> false
    end.
