%% A sweep: one run of the program on the undo log's spool. It finds the purges and deletions of
%% quorum queues, and frees Ra's old files. A compaction is a sweep that also frees the records of
%% messages that have left their classic queues.
%%
%% The plan decides when each is due. It is pure; times are monotonic milliseconds.
-module(rabbit_hot_backup_undo_sweep).

-export([new_plan/1, due/4, begun/3, ended/4, released/1, needs_backup/3]).
-export([measure/0, can_run/0, start_link/1, result/1]).
%% In the sweep's process.
-export([run/1]).

-export_type([plan/0, usage/0, result/0]).

-type bytes() :: non_neg_integer().

-type usage() :: #{records := bytes(), marks := bytes(), removals := bytes(), live_wals := bytes(),
                   retained_wals := [binary()]}.
%% The records are the marks and the batches.

-type result() :: swept | {compacted, Kept :: bytes(), Removals :: bytes()} | interrupted
                | {error, binary()}.
%% `interrupted`: the plugin has stopped, and ended the program.

-record(plan, {earliest :: integer(),
               next_sweep :: integer(),
               next_compaction :: integer(),
               %% The size of the WALs at the last sweep, and of the records after the last
               %% compaction.
               live_wals = unknown :: bytes() | unknown,
               kept = 0 :: bytes(),
               %% The same with the removal files.
               needed = 0 :: bytes(),
               %% What the last backup has left, for example because its repository was full.
               left = 0 :: bytes(),
               %% A backup has stored records that are not freed yet.
               release = none :: waiting | running | none}).

-opaque plan() :: #plan{}.

-define(FILES, rabbit_hot_backup_spool_files).
-define(LINKS, rabbit_hot_backup_raft_links).

%% In milliseconds.
-define(PAUSE, 200).
-define(SWEEP_INTERVAL, 5000).
-define(COMPACTION_INTERVAL, 60000).
-define(ANSWER_TIMEOUT, 1000).
-define(PROGRAM_TIMEOUT, 1800000).
%% Routine sweeps run for at most one part in this many of the time.
-define(DUTY, 25).
-define(LEAST_GROWTH, (64 bsl 20)).

-spec new_plan(Now :: integer()) -> plan().
new_plan(Now) ->
    #plan{earliest = Now, next_sweep = Now, next_compaction = Now + ?COMPACTION_INTERVAL}.

-spec due(usage(), Limit :: pos_integer(), Now :: integer(), plan()) ->
          compaction | sweep | nothing.
due(#{records := Records, live_wals := LiveWals, retained_wals := Retained}, Limit, Now, Plan) ->
    #plan{kept = Kept} = Plan,
    HasGrown = Records - Kept > min(Limit div 8, max(?LEAST_GROWTH, Kept div 2)),
    HasNewEntries = LiveWals =/= Plan#plan.live_wals,
    if
        Now < Plan#plan.earliest -> nothing;
        HasGrown; Plan#plan.release =/= none; Now >= Plan#plan.next_compaction -> compaction;
        Retained =/= [] -> sweep;
        HasNewEntries, Now >= Plan#plan.next_sweep -> sweep;
        true -> nothing
    end.

-spec begun(usage(), Compacts :: boolean(), plan()) -> plan().
begun(#{live_wals := LiveWals}, true, #plan{release = waiting} = Plan) ->
    Plan#plan{live_wals = LiveWals, release = running};
begun(#{live_wals := LiveWals}, _, Plan) ->
    Plan#plan{live_wals = LiveWals}.

-spec ended(result(), Began :: integer(), Now :: integer(), plan()) -> plan().
ended({error, _}, Began, Now, Plan) ->
    ended(interrupted, Began, Now, Plan);
ended(interrupted, _, Now, Plan) ->
    Plan#plan{earliest = Now + ?SWEEP_INTERVAL, live_wals = unknown};
ended(swept, Began, Now, Plan) ->
    Interval = max(?SWEEP_INTERVAL, ?DUTY * (Now - Began)),
    Plan#plan{earliest = Now + ?PAUSE, next_sweep = Now + Interval};
ended({compacted, Kept, Removals}, Began, Now, #plan{left = Left} = Plan) ->
    Needed = Kept + Removals,
    %% What exceeds the size before the backup has arrived since, and was not left by it.
    Next = case Plan#plan.release of
               running -> Plan#plan{release = none, left = min(Plan#plan.needed, Needed)};
               _ -> Plan#plan{left = min(Left, Needed)}
           end,
    ended(swept, Began, Now,
          Next#plan{kept = Kept, needed = Needed, next_compaction = Now + ?COMPACTION_INTERVAL}).

-spec released(plan()) -> plan().
released(Plan) ->
    Plan#plan{release = waiting}.

-spec needs_backup(usage(), Limit :: pos_integer(), plan()) -> boolean().
%% Whether half of the spool holds what only a backup can free, and not just what the last one left.
needs_backup(#{removals := Removals}, Limit, #plan{kept = Kept, left = Left} = Plan) ->
    Needed = Kept + Removals,
    Plan#plan.release =:= none andalso 2 * Needed >= Limit andalso Needed - Left > Limit div 16.

%% ------------------------------------------------------------------

-spec measure() -> usage().
measure() ->
    Directory = ?FILES:directory(undo_log),
    Paths = [filename:join(Directory, Name) || Name <- ?FILES:list(Directory)],
    Bytes = fun(Suffix) ->
                    ?FILES:total_bytes([Path || Path <- Paths, filename:extension(Path) =:= Suffix])
            end,
    Retained = ?LINKS:retained_wals(undo_log),
    Live = [Path || {_, _, Path} <- ?LINKS:wals(undo_log)] -- Retained,
    Marks = Bytes(<<".marks">>),
    #{records => Marks + Bytes(<<".batches">>), marks => Marks,
      removals => Bytes(<<".removal">>) + Bytes(<<".discards">>),
      live_wals => ?FILES:total_bytes(Live), retained_wals => Retained}.

-spec can_run() -> boolean().
%% The spool starts before the rest of the plugin, and ends after it.
can_run() ->
    is_pid(whereis(rabbit_hot_backup_programs)).

-spec start_link(Request :: map()) -> pid().
%% The process exits with a reason for result/1, and the program ends with it.
start_link(Request) ->
    spawn_link(?MODULE, run, [Request]).

-spec result(ExitReason :: term()) -> result().
result({ok, Result}) -> Result;
result({error, <<Problem/binary>>}) -> {error, Problem};
result(Reason) -> failure(rabbit_hot_backup_reason:describe(Reason)).

-spec failure(Cause :: binary()) -> result().
failure(Cause) ->
    {error, <<"cannot sweep the spool: ", Cause/binary>>}.

-spec run(Request :: map()) -> no_return().
run(#{compact := Compacts} = Request) ->
    Programs = whereis(rabbit_hot_backup_programs),
    %% Quorum queues do not depend on the writer.
    _ = case Compacts of
            true -> rabbit_hot_backup_guard:protect(fun update_inventories/0, ok);
            false -> ok
        end,
    Result = result(?FILES:attempt(fun() -> run_program(Request) end)),
    exit({ok, unless_interrupted(Result, Programs)}).

-spec unless_interrupted(result(), Programs :: pid() | undefined) -> result().
%% The spool outlives the plugin, which may already have started again.
unless_interrupted({error, _} = Error, Programs) ->
    IsRunning = is_pid(Programs) andalso not rabbit_hot_backup_compat:is_plugin_stopping()
        andalso is_process_alive(Programs),
    case IsRunning of
        true -> Error;
        false -> interrupted
    end;
unless_interrupted(Result, _) ->
    Result.

-spec update_inventories() -> ok | {error, binary()}.
%% Only an inventory proves that a message has left its queue.
update_inventories() ->
    Runs = rabbit_hot_backup_undo_writer:runs(?ANSWER_TIMEOUT),
    Changed = [Queue || {Queue, Run, true} <- Runs, rabbit_hot_backup_undo_tap:has_changed(Run)],
    ok = rabbit_hot_backup_undo_tap:ask_all(inventory, Changed, ?ANSWER_TIMEOUT),
    rabbit_hot_backup_undo_writer:rotate(?ANSWER_TIMEOUT).

-spec run_program(Request :: map()) -> result().
run_program(Request) ->
    #{members := Members, wals := WalDirectory} = rabbit_hot_backup_log_compat:ra_system(),
    Retained = ?LINKS:retained_wals(undo_log),
    Wals = [#{path => Path, name => list_to_binary(Name), retained => lists:member(Path, Retained)}
            || {_, {Name, _}, Path} <- ?LINKS:wals(undo_log)],
    Complete = Request#{directory => ?FILES:directory(undo_log),
                        members => Members, wal_directory => WalDirectory, wals => Wals},
    Options = #{lane => sweep, timeout => ?PROGRAM_TIMEOUT},
    case rabbit_hot_backup_worker:request(sweep, Complete, Options) of
        {ok, #{<<"kept_bytes">> := Kept}} -> {compacted, Kept, map_get(removals, measure())};
        {ok, #{}} -> swept;
        {error, #{message := Message}} -> failure(Message);
        timeout -> failure(<<"the program did not finish in time">>)
    end.
