%% The undo log's spool: enforces the size limit and the disk guard, and decides when the program
%% sweeps. docs/internals/protocol.md, "Undo log".
%%
%% The limits do not depend on the program: they also hold if every sweep fails.
-module(rabbit_hot_backup_undo_spool).

-behaviour(rabbit_hot_backup_log_spool).

-export([request_sweep/1, release/1, has_room/0, default_limit/2]).
-export([new/1, open/2, tend/1, fail/2, handle/2]).

-type settings() :: rabbit_hot_backup_settings:undo_log().

-record(sweep, {process :: pid(), began :: integer(), callers :: [pid()]}).

-record(state, {settings :: settings(),
                %% Applies unless the settings have a limit. It never shrinks, because a growing
                %% backlog fills the disk just when the spool is needed.
                default_limit = 0 :: non_neg_integer(),
                %% When the spool was created, and where the members' files are linked.
                origin = none :: {Started :: integer(), Links :: binary()} | none,
                sweep = none :: #sweep{} | none,
                %% They wait for the next sweep.
                callers = [] :: [pid()],
                %% Of the last backup that asked for one.
                instant = 0 :: integer(),
                plan :: rabbit_hot_backup_undo_sweep:plan(),
                failures = 0 :: non_neg_integer(),
                sweep_problem = none :: binary() | none}).

-define(FILES, rabbit_hot_backup_spool_files).
-define(LINKS, rabbit_hot_backup_raft_links).
-define(SWEEP, rabbit_hot_backup_undo_sweep).

%% The spool stops growing this far above disk_free_limit, and is deleted at half of that.
-define(RESERVE, (256 bsl 20)).
%% The default limit: its step and its maximum, and its value for a disk that is not measured.
-define(LIMIT_STEP, (16 bsl 20)).
-define(LARGEST_LIMIT, (2 bsl 30)).
-define(UNMEASURED_LIMIT, (256 bsl 20)).
%% Marks are written to a full spool too. If they alone exceed this, it is deleted.
-define(MOST_MARKS, (256 bsl 20)).
%% Discarded messages may keep a quarter of the spool, up to this size.
-define(MOST_DISCARDS, (256 bsl 20)).
%% Write-ahead logs (WALs) that may wait for a sweep, even if they exceed the limit.
-define(WAITING_WALS, 2).
%% After this many sweeps in a row have failed, the links to the members' files are given up.
-define(MOST_FAILURES, 10).

-spec request_sweep(Instant :: integer()) -> ok.
%% The caller receives {swept, Started} after a sweep that began after this call, even a failed one.
%% That sweep completes the discards of quorum queues up to the backup's instant, in microseconds.
request_sweep(Instant) ->
    gen_server:cast(?MODULE, {sweep, self(), Instant}).

-spec release(Cursor :: binary()) -> ok | {error, binary()}.
%% Records what a backup has stored, which the next sweep frees.
release(Cursor) ->
    case ?FILES:attempt(fun() -> ?FILES:write(undo_log, "cursor", Cursor) end) of
        {ok, ok} ->
            ok = rabbit_hot_backup_log_gap:close(undo_log, covered(Cursor)),
            gen_server:cast(?MODULE, released);
        Error ->
            Error
    end.

-spec covered(Cursor :: binary()) -> Time :: integer().
%% The backup has the messages that entered before this time.
covered(<<_Framing:64, _Instant:64, Covered:64, _/binary>>) -> Covered;
covered(_) -> 0.

-spec has_room() -> boolean().
%% Whether the disk has enough space for a new spool.
has_room() ->
    spare_bytes(1) > 0.

-spec default_limit(Headroom :: integer() | unknown, Spooled :: non_neg_integer()) -> pos_integer().
%% A spooled message is also in its queue, and the backup that drains the spool often goes to the
%% same disk. A quarter leaves as much for each of those, and for growth.
default_limit(unknown, _) ->
    ?UNMEASURED_LIMIT;
default_limit(Headroom, Spooled) ->
    Steps = (Headroom + Spooled - ?RESERVE) div 4 div ?LIMIT_STEP,
    min(?LARGEST_LIMIT, max(1, Steps) * ?LIMIT_STEP).

-spec spare_bytes(IfUnknown :: integer()) -> integer().
spare_bytes(IfUnknown) ->
    case rabbit_hot_backup_log_compat:disk_headroom() of
        unknown -> IfUnknown;
        Headroom -> Headroom - ?RESERVE
    end.

%% ------------------------------------------------------------------

-spec new(settings()) -> #state{}.
new(Settings) ->
    #state{settings = Settings, plan = ?SWEEP:new_plan(now_ms())}.

-spec open(Started :: integer(), #state{}) -> #state{}.
open(Started, State) ->
    State#state{origin = {Started, ?LINKS:member_links(undo_log)}}.

-spec fail(Problem :: binary(), #state{}) -> #state{}.
fail(Problem, #state{callers = Callers} = State) ->
    lists:foreach(fun(Caller) -> Caller ! {not_swept, Problem} end, Callers),
    State#state{callers = []}.

-spec handle(term(), #state{}) -> #state{}.
handle({configure, Settings}, State) ->
    State#state{settings = Settings};
handle({sweep, Caller, Instant}, #state{callers = Callers} = State) ->
    State#state{callers = [Caller | Callers], instant = Instant};
handle(released, #state{plan = Plan} = State) ->
    State#state{plan = ?SWEEP:released(Plan)};
handle({expect, {Member, Declaration}, _} = Expectation, State) ->
    case ?FILES:attempt(fun() -> record_member(Member, Declaration) end) of
        {ok, false} -> ?LINKS:expect_again(Expectation);
        _ -> ok
    end,
    State;
handle({'EXIT', Process, Reason}, #state{sweep = #sweep{process = Process}} = State) ->
    end_sweep(?SWEEP:result(Reason), State);
handle(_, State) ->
    State.

%% ------------------------------------------------------------------

-spec record_member(Member :: atom(), Declaration :: binary()) -> IsRecorded :: boolean().
%% The name may still belong to the member of a deleted queue, which has no config or is recorded.
record_member(Member, Declaration) ->
    case rabbit_hot_backup_log_compat:member_uid(Member) of
        undefined ->
            false;
        Uid ->
            Path = ?FILES:path(undo_log, <<"members/", Uid/binary, ".declaration">>),
            {Record, _} = ?FILES:record(Declaration),
            ?FILES:inode(Path) =:= none
                andalso ?LINKS:link_config(undo_log, Uid)
                andalso ?FILES:must("write to", file:write_file(Path, Record, [raw])) =:= ok
    end.

-spec tend(#state{}) -> {rabbit_hot_backup_log_health:report(), #state{}}.
tend(#state{plan = Plan, sweep_problem = Problem} = Previous) ->
    #{records := Records, removals := Removals, live_wals := LiveWals} = Usage = ?SWEEP:measure(),
    Default = default_limit(rabbit_hot_backup_log_compat:disk_headroom(), Records + Removals),
    State = Previous#state{default_limit = max(Previous#state.default_limit, Default)},
    Limit = limit(State),
    Spare = spare_bytes(Limit + LiveWals),
    ok = enforce_limits(Usage, Limit, Spare),
    %% At a rollover, Ra needs as much again for segments.
    Usable = Spare - LiveWals,
    Room = min(Limit - Records, Usable),
    Sink = rabbit_hot_backup_log_sink:current(rabbit_hot_backup_undo_writer),
    ok = rabbit_hot_backup_log_sink:allow(Sink, Room),
    ok = rabbit_hot_backup_guard:protect(fun() -> allow_discards(Usage, Limit, Usable) end, ok),
    Health = #{problem => Problem, spool_bytes => Records + Removals, dropping => Room =< 0,
               max_spool => Limit, needs_backup => ?SWEEP:needs_backup(Usage, Limit, Plan)},
    {Health, sweep_if_due(Usage, Usable, State)}.

-spec limit(#state{}) -> pos_integer().
limit(#state{settings = #{max_spool := none}, default_limit = Limit}) -> Limit;
limit(#state{settings = #{max_spool := Limit}}) -> Limit.

-spec allow_discards(rabbit_hot_backup_undo_sweep:usage(), pos_integer(), integer()) -> ok.
%% Discards leave the second half of the spool, and most of the room for marks, to purges.
allow_discards(#{records := Records, marks := Marks} = Usage, Limit, Usable) ->
    Room = case Marks > ?MOST_MARKS div 8 of
               true -> 0;
               false -> capacity(Usage, Limit, Usable) div 2 - Records
           end,
    Sink = rabbit_hot_backup_undo_sink:current(),
    rabbit_hot_backup_undo_sink:allow_discards(Sink, Room, discard_room(Usage, Limit, Usable)).

-spec discard_room(rabbit_hot_backup_undo_sweep:usage(), pos_integer(), integer()) -> integer().
discard_room(Usage, Limit, Usable) ->
    min(?MOST_DISCARDS, capacity(Usage, Limit, Usable) div 4).

-spec capacity(rabbit_hot_backup_undo_sweep:usage(), pos_integer(), integer()) -> integer().
capacity(#{records := Records}, Limit, Usable) ->
    max(0, min(Limit, Records + Usable)).

-spec enforce_limits(rabbit_hot_backup_undo_sweep:usage(), pos_integer(), Spare :: integer()) -> ok.
enforce_limits(#{marks := Marks}, _, Spare) when Spare < -?RESERVE div 2; Marks > ?MOST_MARKS ->
    ok = ?FILES:remove(undo_log),
    exit({shutdown, spool_deleted});
enforce_limits(#{retained_wals := Retained}, Limit, _) ->
    AreTooMany = length(Retained) > ?WAITING_WALS andalso ?FILES:total_bytes(Retained) > Limit,
    %% Right after a rollover, one retained WAL takes no more space than Ra has just used.
    case AreTooMany orelse (length(Retained) > 1 andalso ?LINKS:is_wal_disk_low(undo_log)) of
        true -> lists:foreach(fun prim_file:delete/1, Retained);
        false -> ok
    end.

-spec sweep_if_due(rabbit_hot_backup_undo_sweep:usage(), Usable :: integer(), #state{}) -> #state{}.
sweep_if_due(Usage, Usable, #state{sweep = none, callers = Callers, plan = Plan} = State) ->
    #state{settings = #{exclude := Exclude}, origin = {Started, Links}} = State,
    Limit = limit(State),
    Now = now_ms(),
    Due = ?SWEEP:due(Usage, Limit, Now, Plan),
    case (Due =/= nothing orelse Callers =/= []) andalso ?SWEEP:can_run() of
        true ->
            Compacts = Due =:= compaction,
            Process = ?SWEEP:start_link(#{started => Started, links => Links, exclude => Exclude,
                                          room => max(0, Usable), compact => Compacts,
                                          discard_room => discard_room(Usage, Limit, Usable),
                                          seal => State#state.instant}),
            Sweep = #sweep{process = Process, began = Now, callers = Callers},
            State#state{sweep = Sweep, callers = [], plan = ?SWEEP:begun(Usage, Compacts, Plan)};
        false ->
            State
    end;
sweep_if_due(_, _, State) ->
    State.

-spec end_sweep(rabbit_hot_backup_undo_sweep:result(), #state{}) -> #state{}.
end_sweep(Result, #state{sweep = Sweep, plan = Plan, origin = {Started, _}} = State) ->
    #sweep{began = Began, callers = Callers} = Sweep,
    lists:foreach(fun(Caller) -> Caller ! {swept, Started} end, Callers),
    count_failure(Result, State#state{sweep = none,
                                      plan = ?SWEEP:ended(Result, Began, now_ms(), Plan)}).

-spec count_failure(rabbit_hot_backup_undo_sweep:result(), #state{}) -> #state{}.
%% A sweep that fails halfway has linked new files, but has not let go of the deleted ones.
count_failure({error, Problem}, #state{failures = ?MOST_FAILURES, origin = {_, Links}} = State) ->
    _ = ?FILES:attempt(fun() -> ?FILES:remove_tree(filename:join(Links, "files")) end),
    State#state{sweep_problem = Problem};
count_failure({error, Problem}, #state{failures = Failures} = State) ->
    State#state{sweep_problem = Problem, failures = Failures + 1};
count_failure(interrupted, State) ->
    State;
count_failure(_, State) ->
    State#state{sweep_problem = none, failures = 0}.

-spec now_ms() -> integer().
now_ms() ->
    erlang:monotonic_time(millisecond).
