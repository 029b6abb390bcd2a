%% The process that appends what a log's taps send to its spool. No queue ever waits for it. The
%% callback module has the file format, and gives the process its name.
%%
%% It starts before the queues do, and writes once the spool exists. At a shutdown it ends after the
%% last tapped queue.
-module(rabbit_hot_backup_log_writer).

-behaviour(gen_server).

-export([start/2]).
-export([init/1, handle_continue/2, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-type log() :: rabbit_hot_backup_spool_files:spool().

%% Runs before any tap. `IsContinuous` tells whether the node has never run without the log.
-callback new(rabbit_hot_backup_log_sink:sink(), IsContinuous :: boolean()) -> State :: term().
%% Opens the first file, and records the start.
-callback open(Started :: integer(), IsContinuous :: boolean(), State) -> State.
%% Gets what the taps send, casts, {call, From, Request}, `flush`, and a `tick` each second.
-callback handle(Message :: term(), State) -> State.
-callback problem(State :: term()) -> binary() | none.
-callback has_runs(State :: term()) -> boolean().
%% Completes the files at a shutdown. Returns whether they are all on disk.
-callback finish(State :: term()) -> boolean().

-record(state, {log :: log(),
                module :: module(),
                sink :: rabbit_hot_backup_log_sink:sink(),
                is_open = false :: boolean(),
                %% Whether it has handled something since its last full garbage collection.
                has_garbage = false :: boolean(),
                files :: term()}).

-define(FILES, rabbit_hot_backup_spool_files).

%% In milliseconds.
-define(TICK, 1000).
-define(SHUTDOWN, 3000).

-spec start(log(), module()) -> ok.
start(Log, Module) ->
    rabbit_hot_backup_log_compat:start_child(Module, ?MODULE, {Log, Module}, ?SHUTDOWN).

-spec init({log(), module()}) -> {ok, #state{}, {continue, {integer(), boolean()}}}.
init({Log, Module}) ->
    process_flag(trap_exit, true),
    _ = process_flag(message_queue_data, off_heap),
    %% In words: room for a batch, which garbage collections would otherwise copy repeatedly.
    _ = process_flag(min_heap_size, 1 bsl 16),
    _ = process_flag(min_bin_vheap_size, 1 bsl 19),
    _ = monitor(process, rabbit_sup),
    ok = rabbit_hot_backup_log_health:new(Module),
    Sink = rabbit_hot_backup_log_sink:new(Log, Module),
    IsBoot = rabbit_hot_backup_log_compat:is_before_recovery(),
    State = #state{log = Log, module = Module, sink = Sink,
                   files = Module:new(Sink, IsBoot andalso was_stopped_cleanly(Log))},
    {ok, State, {continue, {os:system_time(microsecond), IsBoot}}}.

-spec was_stopped_cleanly(log()) -> boolean().
was_stopped_cleanly(Log) ->
    ?FILES:attempt(fun() -> ?FILES:was_stopped_cleanly(Log) end) =:= {ok, true}.

-spec handle_continue({Started :: integer(), IsBoot :: boolean()}, #state{}) ->
          {noreply, #state{}} | {stop, shutdown, #state{}}.
%% The spool process may have replaced the old spool meanwhile.
handle_continue({Started, IsBoot}, #state{log = Log, module = Module, files = Files} = State) ->
    receive
        {'$gen_cast', spool_exists} ->
            Opened = Module:open(Started, IsBoot andalso was_stopped_cleanly(Log), Files),
            handle_info(tick, State#state{is_open = true, files = Opened});
        {'EXIT', _, _} ->
            {stop, shutdown, State}
    end.

-spec handle_call(term(), gen_server:from(), #state{}) -> {noreply, #state{}}.
handle_call(Request, From, State) ->
    {noreply, handle({call, From, Request}, State)}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(Request, State) ->
    {noreply, handle(Request, State)}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, shutdown, #state{}}.
handle_info({'DOWN', _, _, {rabbit_sup, _}, _}, State) ->
    {stop, shutdown, State};
handle_info(tick, #state{module = Module, files = Files} = State) ->
    _ = erlang:send_after(?TICK, self(), tick),
    ok = rabbit_hot_backup_log_health:report(Module, #{problem => Module:problem(Files)}),
    {noreply, collect_garbage(State#state{files = Module:handle(tick, Files)})};
handle_info(Message, State) ->
    {noreply, handle(Message, State)}.

-spec handle(term(), #state{}) -> #state{}.
handle({mark, Mark, Size}, #state{sink = Sink} = State) ->
    ok = rabbit_hot_backup_log_sink:mark_received(Sink, Size),
    handle(Mark, State);
handle(Message, #state{module = Module, files = Files} = State) ->
    State#state{files = Module:handle(Message, Files), has_garbage = true}.

-spec collect_garbage(#state{}) -> #state{}.
%% An idle process would keep the bodies that it has written.
collect_garbage(#state{has_garbage = true} = State) ->
    true = erlang:garbage_collect(),
    State#state{has_garbage = false};
collect_garbage(State) ->
    State.

-spec terminate(term(), #state{}) -> term().
terminate(_, #state{is_open = false}) ->
    ok;
terminate(Reason, State) ->
    IsNodeStopping = Reason =:= shutdown andalso whereis(rabbit_sup) =:= undefined,
    case IsNodeStopping of
        true -> finish(State);
        false -> handle(flush, State)
    end.

-spec finish(#state{}) -> ok.
%% The supervisor limits the wait for the last queue.
finish(#state{log = Log, module = Module, files = Files} = State) ->
    Timeout = case Module:has_runs(Files) of true -> infinity; false -> 0 end,
    receive
        Message -> finish(handle(Message, State))
    after Timeout ->
            case Module:finish(Files) of
                true -> ?FILES:record_clean_stop(Log);
                false -> ok
            end
    end.
