%% The undo log: spools what a purge or a deletion would take from any durable queue, until a backup
%% has it. docs/internals/protocol.md, "Undo log".
%%
%% The plugin only captures. The program decides what is freed, and what a backup stores.
-module(rabbit_hot_backup_undo_log).

-behaviour(rabbit_queue_decorator).

-export([configure/1, check_taps/0, prepare_stop/0, status/0, seal/2, release/1]).
-export([active_for/1]).

-export_type([status/0]).

-type status() :: off | #{exclude := binary(), spool_bytes := non_neg_integer(),
                          max_spool := pos_integer(), dropping := boolean(),
                          needs_backup := boolean(), problem := none | binary()}.
%% `exclude` is empty without a pattern. `problem`: why the log is configured but not capturing.

-type settings() :: rabbit_hot_backup_settings:undo_log().
-type queue() :: rabbit_hot_backup_compat:queue().
-type mode() :: {running, CompiledExclusion :: tuple() | none} | low_disk
              | {unsupported, binary()} | none.

-define(COMPAT, rabbit_hot_backup_log_compat).
-define(SPOOL, rabbit_hot_backup_undo_spool).
-define(TAP, rabbit_hot_backup_undo_tap).
-define(WRITER, rabbit_hot_backup_undo_writer).

-define(DECORATOR, <<"hot_backup_undo">>).

%% In milliseconds: how long each step waits for the queues or the writer.
-define(TIMEOUT, 3000).
%% A backup waits for a sweep for this many heartbeats.
-define(HEARTBEAT, 2000).
-define(HEARTBEATS, 150).

-spec configure(settings()) -> ok.
%% Applies the settings, and restarts what has failed. `off` deletes the spool. One caller at a
%% time.
configure(Settings) ->
    case current() of
        {Settings, {running, _}} -> repair(Settings);
        {Settings, low_disk} -> repair(Settings);
        {Settings, _} -> ok;
        _ -> change(Settings, ?COMPAT:unsupported(undo_log))
    end.

-spec current() -> {settings() | unknown, mode()}.
current() ->
    persistent_term:get(?MODULE, {unknown, none}).

-spec change(settings(), Unsupported :: binary() | none) -> ok.
change(off, none) ->
    turn_off(off, none);
change(Settings, none) ->
    case is_working() of
        true ->
            ok = select(Settings),
            ok = ?SPOOL:configure(Settings),
            check_taps();
        false ->
            repair(Settings)
    end;
change(Settings, Problem) ->
    persistent_term:put(?MODULE, {Settings, {unsupported, Problem}}).

-spec is_working() -> boolean().
is_working() ->
    is_pid(whereis(?SPOOL)) andalso rabbit_hot_backup_log_health:keeps_up(?WRITER).

-spec repair(settings()) -> ok.
repair(Settings) ->
    case is_working() of
        true ->
            ok;
        false ->
            case rabbit_hot_backup_spool_files:exists(undo_log) orelse ?SPOOL:has_room() of
                true -> start(Settings);
                false -> turn_off(Settings, low_disk)
            end
    end.

-spec start(settings()) -> ok.
%% The taps come first, so that a new spool covers all queues from its start.
start(Settings) ->
    ok = stop(),
    ok = select(Settings),
    ok = ?COMPAT:start_child(?WRITER, [], ?TIMEOUT),
    ok = ?COMPAT:add_decorator(?DECORATOR, ?MODULE),
    ok = install_taps(selected_queues()),
    ?COMPAT:start_child(?SPOOL, Settings, 1000).

-spec stop() -> ok.
stop() ->
    ok = ?COMPAT:remove_decorator(?DECORATOR),
    ok = ?COMPAT:stop_child(?SPOOL),
    ok = ?COMPAT:stop_child(?WRITER),
    Tapped = [Queue || {Queue, _} <- selected_queues()],
    _ = rabbit_hot_backup_inventory:ask_all(fun ?TAP:remove/2, Tapped, ?TIMEOUT),
    ok.

-spec turn_off(settings(), low_disk | none) -> ok.
turn_off(Settings, Mode) ->
    ok = stop(),
    ok = rabbit_hot_backup_spool_files:remove(undo_log),
    persistent_term:put(?MODULE, {Settings, Mode}).

-spec status() -> status().
%% Returns the log's status without blocking.
status() ->
    case current() of
        {#{} = Settings, Mode} ->
            Idle = Settings#{spool_bytes => 0, dropping => false, needs_backup => false},
            maps:merge(Idle, health(Mode));
        _ ->
            off
    end.

-spec health(mode()) -> rabbit_hot_backup_log_health:report().
health({running, _}) -> rabbit_hot_backup_log_health:read(?SPOOL, ?WRITER);
health(low_disk) -> #{problem => <<"the disk is low on space, so the spool was deleted">>};
health({unsupported, Problem}) -> #{problem => Problem}.

%% ------------------------------------------------------------------
%% Taps

-spec select(settings()) -> ok.
select(#{exclude := <<>>} = Settings) ->
    persistent_term:put(?MODULE, {Settings, {running, none}});
select(#{exclude := Pattern} = Settings) ->
    {ok, Compiled} = re:compile(Pattern),
    persistent_term:put(?MODULE, {Settings, {running, Compiled}}).

-spec is_selected(queue()) -> boolean().
is_selected(Name) ->
    case current() of
        {_, {running, none}} -> true;
        {_, {running, Exclusion}} -> not rabbit_hot_backup_message_log:matches(Name, Exclusion);
        _ -> false
    end.

-spec selected_queues() -> [{pid(), queue()}].
selected_queues() ->
    case {current(), ?COMPAT:is_before_recovery()} of
        {{_, {running, _}}, false} ->
            [{Queue, Name} || {classic, Name, Queue} <- ?COMPAT:durable_queues(),
                              is_selected(Name)];
        _ ->
            []
    end.

-spec check_taps() -> ok.
%% Afterwards exactly the selected classic queues are tapped, if they respond.
check_taps() ->
    Excluded = [Queue || {Queue, #{queue := Name}, _} <- ?WRITER:runs(?TIMEOUT),
                         not is_selected(Name)],
    ok = ?TAP:ask_all(stop, Excluded, ?TIMEOUT),
    install_taps(untapped(selected_queues())).

-spec install_taps([{pid(), queue()}]) -> ok.
install_taps(Queues) ->
    _ = rabbit_hot_backup_inventory:ask_all(fun ?TAP:ensure/2, Queues, ?TIMEOUT),
    ok.

-spec untapped([{pid(), queue()}]) -> [{pid(), queue()}].
untapped(Queues) ->
    Tapped = maps:from_list([{Queue, Run} || {Queue, Run, _} <- ?WRITER:runs(?TIMEOUT)]),
    [Entry || {Queue, _} = Entry <- Queues, not is_map_key(Queue, Tapped), is_process_alive(Queue)].

-spec active_for(Queue :: term()) -> false.
%% The decorator: see rabbit_hot_backup_message_log:active_for/1.
active_for(Queue) ->
    try
        IsNew = ?COMPAT:is_declaration(process_info(self(), current_stacktrace)),
        case rabbit_hot_backup_queue_compat:is_stored(Queue) of
            true -> capture(?COMPAT:describe(Queue), Queue, IsNew);
            false -> ok
        end,
        false
    catch
        _:_ -> false
    end.

-spec capture(rabbit_hot_backup_log_compat:queue(), Record :: tuple(), IsNew :: boolean()) -> ok.
capture({classic, Name, Queue}, _, IsNew) ->
    case is_selected(Name) of
        true -> ?TAP:install(Queue, Name, IsNew andalso Queue =:= self());
        false -> ok
    end;
capture({quorum, _, {Member, Nodes}}, Record, true) ->
    rabbit_hot_backup_raft_links:announce(?SPOOL, {Member, ?COMPAT:declaration(Record)}, Nodes);
capture(_, _, _) ->
    ok.

-spec prepare_stop() -> ok.
%% Plugins stop before the queues do. From now on, the taps hold nothing back.
prepare_stop() ->
    Flush = fun() ->
                    ok = ?WRITER:begin_closing(),
                    Changed = [Queue || {Queue, Run, _} <- ?WRITER:runs(?TIMEOUT),
                                        ?TAP:has_changed(Run)],
                    ?TAP:ask_all(flush, Changed, ?TIMEOUT)
            end,
    rabbit_hot_backup_guard:protect(Flush, ok).

%% ------------------------------------------------------------------
%% Backups

-spec seal(Instant :: integer(), rabbit_hot_backup_stream:hand_over()) -> ok | {error, term()}.
%% Afterwards the spool's complete files have every purge, deletion and discard up to this call.
seal(Instant, HandOver) ->
    case current() of
        {#{exclude := Exclude}, {running, _}} ->
            Unobserved = rabbit_hot_backup_guard:protect(fun seal_taps/0, [{<<>>, <<>>}]),
            _ = monitor(process, ?SPOOL),
            ok = ?SPOOL:request_sweep(Instant),
            case await_sweep(?HEARTBEATS, HandOver) of
                {ok, Started} -> describe_spool(Started, Exclude, Unobserved, HandOver);
                Error -> Error
            end;
        {#{}, Mode} ->
            failed(map_get(problem, health(Mode)));
        _ ->
            failed(<<"the undo log is turned off">>)
    end.

-spec seal_taps() -> Unobserved :: [queue()].
%% Without a working writer, the empty name stands for all classic queues.
seal_taps() ->
    Missing = untapped(selected_queues()),
    ok = install_taps(Missing),
    Unobserved = [Name || {_, Name} <- untapped(Missing)] ++ collect_discards(),
    ok = ?WRITER:rotate(?TIMEOUT),
    Unobserved.

-spec collect_discards() -> Unresponsive :: [queue()].
collect_discards() ->
    Buffering = [{Queue, Run, ?TAP:unsent_discards(Run)}
                 || {Queue, Run, _} <- ?WRITER:runs(?TIMEOUT), ?TAP:unsent_discards(Run) =/= none],
    ok = ?TAP:ask_all(discards, [Queue || {Queue, _, _} <- Buffering], ?TIMEOUT),
    [Name || {_, #{queue := Name} = Run, Unsent} <- Buffering,
             Unsent =/= none, ?TAP:unsent_discards(Run) =:= Unsent].

-spec await_sweep(Heartbeats :: non_neg_integer(), rabbit_hot_backup_stream:hand_over()) ->
          {ok, Started :: integer()} | {error, term()}.
await_sweep(0, _) ->
    failed(<<"the spool of the undo log does not respond">>);
await_sweep(Heartbeats, HandOver) ->
    receive
        {swept, Started} -> {ok, Started};
        {not_swept, Problem} -> failed(Problem);
        {'DOWN', _, _, {?SPOOL, _}, _} -> failed(<<"the spool of the undo log has stopped">>)
    after ?HEARTBEAT ->
            case HandOver({payload, term_to_binary([#{}]), 1}) of
                ok -> await_sweep(Heartbeats - 1, HandOver);
                Error -> Error
            end
    end.

-spec describe_spool(integer(), binary(), [queue()], rabbit_hot_backup_stream:hand_over()) ->
          ok | {error, term()}.
describe_spool(Started, Exclude, Unobserved, HandOver) ->
    Header = #{directory => rabbit_hot_backup_spool_files:directory(undo_log),
               started => Started, exclude => Exclude},
    Queues = [#{vhost => VHost, queue => Name} || {VHost, Name} <- Unobserved],
    Sink = rabbit_hot_backup_metadata:sink(HandOver),
    rabbit_hot_backup_metadata:write_all([Header | Queues], Sink).

-spec release(Cursor :: binary()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
release(Cursor) ->
    case ?SPOOL:release(Cursor) of
        ok -> ok;
        {error, Problem} -> failed(Problem)
    end.

-spec failed(binary()) -> {error, rabbit_hot_backup_protocol:error()}.
failed(Problem) ->
    {error, rabbit_hot_backup_protocol:error(failed, "~ts", [Problem])}.
