%% Keeps the controller running, and carries its messages: docs/internals/protocol.md, "The
%% controller".
%%
%% It is started once the node has booted, or for a request. One that exits or falls silent is
%% replaced. Each of its requests runs in a process of its own, so this one never waits.
-module(rabbit_hot_backup_controller).

-behaviour(gen_server).

-export([start_link/1, ask/3, await_job/1, atoms/0]).
%% Called by the other members.
-export([serve_member/2]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-type error() :: rabbit_hot_backup_protocol:error().
-type answer() :: {ok, rabbit_hot_backup_protocol:details()} | {error, error()}.

-record(running, {carrier :: rabbit_hot_backup_carrier:carrier(),
                  watch :: reference(),
                  %% The plugin's open requests, and the processes that serve the controller's.
                  askers = #{} :: #{rabbit_hot_backup_protocol:id() => gen_server:from() | ping},
                  servers = #{} :: #{pid() => rabbit_hot_backup_protocol:id()},
                  silent_ticks = 0 :: non_neg_integer()}).

-record(state, {table :: module(),
                controller = none :: #running{} | none,
                %% Since a controller last ran for a whole tick.
                failures = 0 :: non_neg_integer(),
                problems :: [rabbit_hot_backup_parameter:problem()],  % those that the log has
                logged = rabbit_hot_backup_log_throttle:new() ::
                    rabbit_hot_backup_log_throttle:digest()}).

%% In milliseconds. The first is also the delay before a controller is replaced.
-define(SHORT_TICK, 1000).
-define(TICK, 5000).
-define(POLL, 20).
%% Ticks are counted, not time, because the whole machine may have been suspended.
-define(MOST_SILENT_TICKS, 6).

-spec start_link(Table :: module()) -> {ok, pid()} | ignore | {error, term()}.
%% The table has call/2 and notice/2, for the controller's requests and notices.
start_link(Table) ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, Table, []).

-spec ask(Request :: atom(), rabbit_hot_backup_protocol:details(), timeout()) -> answer().
ask(Request, Fields, Timeout) ->
    try
        gen_server:call(?MODULE, {ask, Request, Fields}, Timeout)
    catch
        exit:{timeout, _} ->
            {error, rabbit_hot_backup_protocol:error(
                      stalled, "the backup controller of ~ts did not answer within ~b s",
                      [node(), Timeout div 1000], "Check the node's load and log.")};
        exit:_ ->
            {error, stopping()}
    end.

-spec serve_member(Request :: atom(), rabbit_hot_backup_protocol:details()) -> answer().
serve_member(Request, Fields) ->
    _ = [await_job(map_get(backup, Fields)) || Request =:= await_part],
    ask(Request, Fields, infinity).

-spec atoms() -> [atom()].
%% The controller's messages have these, which no other module names. A message creates no atom.
atoms() ->
    [unchanged_since, copy_again, make_room, demand_upkeep, expect_stop, has_deleted, instance,
     append, 'pending-copies', 'append-copies', 'release-lease'].

-spec await_job(Backup :: binary()) -> ok.
%% The coordinator's job can end before this node's, whose end tells the controller of the backup.
await_job(Backup) ->
    case rabbit_hot_backup_jobs:current() of
        #{part := #{cluster_backup := Backup}} ->
            timer:sleep(?POLL),
            await_job(Backup);
        _ ->
            ok
    end.

%% ------------------------------------------------------------------

-spec init(module()) -> {ok, #state{}}.
init(Table) ->
    process_flag(trap_exit, true),
    ok = rabbit_hot_backup_jobs:subscribe(),
    self() ! tick,
    {ok, #state{table = Table, problems = rabbit_hot_backup_settings:problems()}}.

-spec handle_call({ask, atom(), rabbit_hot_backup_protocol:details()}, gen_server:from(),
                  #state{}) -> {reply, answer(), #state{}} | {noreply, #state{}}.
handle_call({ask, Request, Fields}, From, State) ->
    case ensure_started(State) of
        {ok, Started} -> {noreply, request(Request, Fields, From, Started)};
        {error, Error, Failed} -> {reply, {error, Error}, Failed}
    end.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info(tick, State) ->
    Next = tick(log_problems(State)),
    Pause = case Next of
                #state{controller = none, failures = Failures} when Failures < 2 -> ?SHORT_TICK;
                #state{} -> ?TICK
            end,
    _ = erlang:send_after(Pause, self(), tick),
    {noreply, Next};
handle_info({job_ended, Job}, State) ->
    case rabbit_hot_backup_controller_jobs:finished_backup(Job) of
        {ok, Fields} ->
            {noreply, send({notice, backup_finished, Fields}, started_if_possible(State))};
        none ->
            {noreply, State}
    end;
handle_info({job_began, _}, State) ->
    {noreply, State};
handle_info({'EXIT', Pid, Reason}, #state{controller = #running{servers = Servers}} = State)
  when is_map_key(Pid, Servers) ->
    {noreply, served(Pid, Reason, State)};
handle_info(Message, #state{controller = #running{carrier = Carrier} = Running} = State) ->
    case rabbit_hot_backup_carrier:received(Message, Carrier) of
        {messages, Messages, Read} ->
            Heard = State#state{controller = Running#running{carrier = Read, silent_ticks = 0}},
            {noreply, lists:foldl(fun accept/2, Heard, Messages)};
        {_, Error} ->
            {noreply, lose(Error, State)};
        ignored ->
            {noreply, State}
    end;
handle_info(_, State) ->
    {noreply, State}.

-spec terminate(term(), #state{}) -> ok.
terminate(_, #state{controller = none}) -> ok;
terminate(_, #state{controller = Running}) -> stop(Running, stopping()).

-spec tick(#state{}) -> #state{}.
tick(#state{controller = none} = State) ->
    case rabbit_hot_backup_compat:is_booted() of
        true -> started_if_possible(State);
        false -> State
    end;
tick(#state{controller = #running{silent_ticks = ?MOST_SILENT_TICKS}} = State) ->
    lose(silent(), State);
tick(#state{controller = #running{silent_ticks = Ticks} = Running} = State) ->
    Counted = State#state{controller = Running#running{silent_ticks = Ticks + 1}},
    %% It may be waiting for the plugin.
    case Ticks of
        0 -> Counted#state{failures = 0};
        _ -> request(is_busy, #{}, ping, Counted)
    end.

-spec log_problems(#state{}) -> #state{}.
%% Each setting that is not taken is logged once.
log_problems(#state{problems = Known} = State) ->
    Problems = rabbit_hot_backup_settings:problems(),
    ok = rabbit_hot_backup_settings:log_problems(Problems -- Known),
    State#state{problems = Problems}.

-spec started_if_possible(#state{}) -> #state{}.
started_if_possible(State) ->
    case ensure_started(State) of
        {ok, Started} -> Started;
        {error, _, Failed} -> Failed
    end.

-spec ensure_started(#state{}) -> {ok, #state{}} | {error, error(), #state{}}.
ensure_started(#state{controller = none} = State) ->
    case rabbit_hot_backup_carrier:open({controller, rabbit_hot_backup_settings:executable()}) of
        {ok, Carrier} ->
            case rabbit_hot_backup_programs:watch(rabbit_hot_backup_carrier:process(Carrier)) of
                {ok, Watch} ->
                    {ok, State#state{controller = #running{carrier = Carrier, watch = Watch}}};
                stopping ->
                    ok = rabbit_hot_backup_carrier:close(Carrier, kill),
                    {error, stopping(), State}
            end;
        {error, Error} ->
            {error, Error, report(Error, State)}
    end;
ensure_started(State) ->
    {ok, State}.

-spec request(atom(), rabbit_hot_backup_protocol:details(), gen_server:from() | ping, #state{}) ->
          #state{}.
request(Request, Fields, From, #state{controller = #running{askers = Askers} = Running} = State) ->
    Id = erlang:unique_integer([positive]),
    send({request, Id, 0, Request, Fields},
         State#state{controller = Running#running{askers = Askers#{Id => From}}}).

-spec send(rabbit_hot_backup_protocol:message(), #state{}) -> #state{}.
%% The port queues what the controller does not read, until that is taken for silent.
send(Message, #state{controller = #running{carrier = Carrier}} = State) ->
    ok = rabbit_hot_backup_carrier:send(Carrier, Message),
    State;
send(_, State) ->
    State.

-spec accept(rabbit_hot_backup_protocol:incoming(), #state{}) -> #state{}.
accept(_, #state{controller = none} = State) ->
    State;
accept({hello, Version, Info}, State) ->
    case rabbit_hot_backup_protocol:check_release(Version, Info) of
        ok -> State;
        {error, Error} -> lose(Error, State)
    end;
accept({request, Id, _, Request, Fields}, #state{controller = Running} = State) ->
    Server = spawn_link(erlang, apply, [fun serve/3, [State#state.table, Request, Fields]]),
    State#state{controller = Running#running{servers = (Running#running.servers)#{Server => Id}}};
accept({reply, Id, Status, Fields},
       #state{controller = #running{askers = Askers} = Running} = State)
  when is_map_key(Id, Askers) ->
    ok = reply(map_get(Id, Askers), {Status, Fields}),
    State#state{controller = Running#running{askers = maps:remove(Id, Askers)}};
accept({notice, warn_hourly, #{topic := Topic, text := Text}}, State) ->
    log_hourly(warning, Topic, Text, State);
accept({notice, tell_members, #{request := Request}}, State) ->
    Arguments = [nodes(), ?MODULE, serve_member, [Request, #{}], ?TICK],
    _ = spawn(rabbit_hot_backup_release, multicall, Arguments),
    State;
accept({notice, Topic, Fields}, #state{table = Table} = State) ->
    ok = Table:notice(Topic, Fields),
    State;
accept(_, State) ->
    State.

-spec serve(module(), Request :: term(), rabbit_hot_backup_protocol:details()) -> no_return().
%% The details of an exception are dropped, because they may have the notification's URL.
serve(Table, Request, Fields) ->
    exit(try
             {answer, Table:call(Request, Fields)}
         catch
             _:Reason when is_atom(Reason) -> Reason;
             _:Reason when tuple_size(Reason) > 0 -> element(1, Reason)
         end).

-spec served(pid(), ExitReason :: term(), #state{}) -> #state{}.
served(Server, Reason, #state{controller = #running{servers = Servers} = Running} = State) ->
    {Id, Others} = maps:take(Server, Servers),
    Reply = case Reason of
                {answer, ok} -> {reply, Id, ok, #{}};
                {answer, {Status, Fields}} -> {reply, Id, Status, Fields};
                _ -> {reply, Id, error, crashed(Reason)}
            end,
    send(Reply, State#state{controller = Running#running{servers = Others}}).

-spec reply(gen_server:from() | ping, answer()) -> ok.
reply(ping, _) -> ok;
reply(From, Answer) -> gen_server:reply(From, Answer).

-spec lose(error(), #state{}) -> #state{}.
lose(Error, #state{controller = Running} = State) ->
    ok = stop(Running, Error),
    report(Error, State#state{controller = none}).

-spec stop(#running{}, error()) -> ok.
%% Jobs that it has started go on.
stop(#running{carrier = Carrier, watch = Watch, askers = Askers, servers = Servers}, Error) ->
    lists:foreach(fun(From) -> reply(From, {error, Error}) end, maps:values(Askers)),
    lists:foreach(fun(Server) -> exit(Server, shutdown) end, maps:keys(Servers)),
    ok = rabbit_hot_backup_carrier:close(Carrier, leave),
    rabbit_hot_backup_programs:forget(Watch).

-spec report(error(), #state{}) -> #state{}.
%% A single exit costs at most one round. If the replacement fails too, backups have stopped.
report(#{message := Message} = Error, #state{table = Table, failures = Failures} = State) ->
    HasSchedule = rabbit_hot_backup_settings:schedule(backup) =/= none,
    _ = [Table:notice(failed, #{step => backup, error => Error, job => 0})
         || Failures =:= 1, HasSchedule],
    Counted = State#state{failures = Failures + 1},
    Text = ["restarting the backup controller: ", Message],
    case rabbit_hot_backup_compat:is_plugin_stopping() of
        true -> State;
        false -> log_hourly(warning, Message, Text, Counted)
    end.

-spec log_hourly(logger:level(), Topic :: binary(), iodata(), #state{}) -> #state{}.
log_hourly(Level, Topic, Text, #state{logged = Logged} = State) ->
    case rabbit_hot_backup_log_throttle:add(Topic, rabbit_hot_backup_time:now_ms(), Logged) of
        {tell, _, Next} ->
            rabbit_hot_backup_compat:log(Level, "~ts", [Text]),
            State#state{logged = Next};
        {quiet, Next} ->
            State#state{logged = Next}
    end.

-spec stopping() -> error().
stopping() ->
    rabbit_hot_backup_protocol:error(cancelled, "the plugin was stopped").

-spec silent() -> error().
silent() ->
    rabbit_hot_backup_protocol:error(
      stalled, "the backup controller was silent for ~b s", [?MOST_SILENT_TICKS * ?TICK div 1000],
      "Check whether the host is short of memory or processor time.").

-spec crashed(Reason :: term()) -> error().
crashed(Reason) ->
    rabbit_hot_backup_protocol:error(failed, "the scheduled run failed: ~ts",
                                     [rabbit_hot_backup_reason:describe(Reason)]).
