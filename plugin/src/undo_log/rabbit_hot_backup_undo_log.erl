%% The undo log: spools what a purge or a deletion would take from any durable queue, until a backup
%% has it. docs/internals/protocol.md, "Undo log".
%%
%% The plugin only captures. The program decides what is freed, and what a backup stores.
-module(rabbit_hot_backup_undo_log).

-behaviour(rabbit_hot_backup_log).
-behaviour(rabbit_queue_decorator).

-export([status/0, spool_limit/0, prepare_stop/0, seal/2, release/1]).
-export([parts/0, selection/1, queues/0, has_room/0, install_taps/1, check_taps/0]).
-export([active_for/1]).

-export_type([status/0]).

-type status() :: off | #{exclude := binary(), spool_bytes := non_neg_integer(),
                          max_spool := pos_integer(), dropping := boolean(),
                          needs_backup := boolean(), problem := none | binary(), atom() => term()}.
%% `exclude` is empty without a pattern. `problem`: why the log is configured but not capturing.
%% The rest is rabbit_hot_backup_log's.

-type queue() :: rabbit_hot_backup_compat:queue().

-define(COMPAT, rabbit_hot_backup_log_compat).
-define(LOG, rabbit_hot_backup_log).
-define(SPOOL, rabbit_hot_backup_undo_spool).
-define(TAP, rabbit_hot_backup_undo_tap).
-define(WRITER, rabbit_hot_backup_undo_writer).

%% In milliseconds: how long each step waits for the queues or the writer.
-define(TIMEOUT, 3000).
%% A backup waits for a sweep for this many heartbeats.
-define(HEARTBEAT, 2000).
-define(HEARTBEATS, 150).

-spec status() -> status().
%% Returns the log's status without blocking.
status() ->
    case ?LOG:status(?MODULE) of
        %% The spool has not reported its limit.
        #{max_spool := none} = Status -> Status#{max_spool := ?SPOOL:default_limit(unknown, 0)};
        Status -> Status
    end.

-spec spool_limit() -> Bytes :: pos_integer().
%% For `setup`: the limit that applies, or that would if the log were turned on now.
spool_limit() ->
    case {status(), rabbit_hot_backup_settings:undo_log_max_spool()} of
        {#{max_spool := Limit}, _} -> Limit;
        {off, none} -> ?SPOOL:default_limit(?COMPAT:disk_headroom(), 0);
        {off, Limit} -> Limit
    end.

-spec parts() -> rabbit_hot_backup_log:parts().
parts() ->
    #{log => undo_log, decorator => <<"hot_backup_undo">>, tap => ?TAP, writer => ?WRITER,
      spool => ?SPOOL}.

-spec selection(Settings :: map()) -> rabbit_hot_backup_log:selection().
selection(#{exclude := <<>>}) -> all;
selection(#{exclude := Pattern}) -> {except, Pattern}.

-spec queues() -> [rabbit_hot_backup_log_compat:queue()].
queues() ->
    ?COMPAT:durable_queues().

-spec has_room() -> boolean().
%% An existing spool is deleted only when the disk has even less.
has_room() ->
    rabbit_hot_backup_spool_files:exists(undo_log) orelse ?SPOOL:has_room().

%% ------------------------------------------------------------------
%% Taps

-spec check_taps() -> ok.
check_taps() ->
    Excluded = [Queue || {Queue, #{queue := Name}, _} <- ?WRITER:runs(?TIMEOUT),
                         not ?LOG:is_selected(?MODULE, Name)],
    ok = ?TAP:ask_all(stop, Excluded, ?TIMEOUT),
    install_taps(untapped(?LOG:selected(?MODULE, classic))).

-spec install_taps([{pid(), queue()}]) -> ok.
install_taps(Queues) ->
    _ = rabbit_hot_backup_inventory:ask_all(fun ?TAP:ensure/2, Queues, ?TIMEOUT),
    ok.

-spec untapped([{pid(), queue()}]) -> [{pid(), queue()}].
untapped(Queues) ->
    Tapped = maps:from_list([{Queue, Run} || {Queue, Run, _} <- ?WRITER:runs(?TIMEOUT)]),
    [Entry || {Queue, _} = Entry <- Queues, not is_map_key(Queue, Tapped), is_process_alive(Queue)].

-spec active_for(Queue :: term()) -> false.
active_for(Queue) ->
    Capture = fun(IsNew) ->
                      case rabbit_hot_backup_queue_compat:is_stored(Queue) of
                          true -> capture(?COMPAT:describe(Queue), Queue, IsNew);
                          false -> ok
                      end
              end,
    ?LOG:decorate(Capture).

-spec capture(rabbit_hot_backup_log_compat:queue(), Record :: tuple(), IsNew :: boolean()) -> ok.
capture({classic, Name, Queue}, _, IsNew) ->
    case ?LOG:is_selected(?MODULE, Name) of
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
                    ok = rabbit_hot_backup_undo_sink:begin_closing(),
                    Changed = [Queue || {Queue, Run, _} <- ?WRITER:runs(?TIMEOUT),
                                        ?TAP:needs_flush(Run)],
                    ?TAP:ask_all(flush, Changed, ?TIMEOUT)
            end,
    rabbit_hot_backup_guard:protect(Flush, ok).

%% ------------------------------------------------------------------
%% Backups

-spec seal(Instant :: integer(), rabbit_hot_backup_stream:hand_over()) -> ok | {error, term()}.
%% Afterwards the spool's complete files have every purge, deletion and discard up to this call.
seal(Instant, HandOver) ->
    ?LOG:seal(?MODULE, fun(#{exclude := Exclude}) -> seal(Instant, Exclude, HandOver) end).

-spec seal(Instant :: integer(), Exclude :: binary(), rabbit_hot_backup_stream:hand_over()) ->
          ok | {error, term()}.
seal(Instant, Exclude, HandOver) ->
    Unobserved = rabbit_hot_backup_guard:protect(fun seal_taps/0, [{<<>>, <<>>}]),
    _ = monitor(process, ?SPOOL),
    ok = ?SPOOL:request_sweep(Instant),
    case await_sweep(?HEARTBEATS, HandOver) of
        {ok, Started} -> describe_spool(Started, Exclude, Unobserved, HandOver);
        Error -> Error
    end.

-spec seal_taps() -> Unobserved :: [queue()].
%% Without a working writer, the empty name stands for all classic queues.
seal_taps() ->
    Missing = untapped(?LOG:selected(?MODULE, classic)),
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
    ?LOG:failed(<<"the spool of the undo log does not respond">>);
await_sweep(Heartbeats, HandOver) ->
    receive
        {swept, Started} -> {ok, Started};
        {not_swept, Problem} -> ?LOG:failed(Problem);
        {'DOWN', _, _, {?SPOOL, _}, _} -> ?LOG:failed(<<"the spool of the undo log has stopped">>)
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
               started => Started, exclude => Exclude,
               expiry_policy => rabbit_hot_backup_guard:protect(fun ?COMPAT:has_expiry_policy/0,
                                                                true)},
    Queues = [#{vhost => VHost, queue => Name} || {VHost, Name} <- Unobserved],
    Sink = rabbit_hot_backup_metadata:sink(HandOver),
    rabbit_hot_backup_metadata:write_all([Header | Queues], Sink).

-spec release(Cursor :: binary()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
release(Cursor) ->
    case ?SPOOL:release(Cursor) of
        ok -> ok;
        {error, Problem} -> ?LOG:failed(Problem)
    end.
