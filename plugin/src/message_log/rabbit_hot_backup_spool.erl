%% The spool: keeps Ra's write-ahead logs (WALs) and the members' configs by hard links until a
%% backup has stored them, and enforces the size limit and the disk guard.
%%
%% A full spool keeps what it has and drops what is new, so that the gap is one period.
-module(rabbit_hot_backup_spool).

-behaviour(gen_server).

-export([configure/1, list/1, release/3]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-record(state, {limit :: pos_integer(),
                settings :: map() | recorded,
                started = none :: integer() | none,
                configs = #{} :: #{Uid :: binary() => true},
                next_wal = [] :: [binary()],
                %% The links that count towards the size: Ra has deleted their WALs.
                kept = [] :: [binary()],
                releasable = unsealed :: [binary()] | unsealed,
                usage = #{} :: #{spool_bytes => integer(), dropping => boolean()},
                %% Whether files were dropped since the last release.
                dropped = false :: boolean()}).

-define(FILES, rabbit_hot_backup_spool_files).
-define(LINKS, rabbit_hot_backup_raft_links).

%% In milliseconds: how often it checks for a rollover.
-define(POLL, 100).
%% In polls: how often it measures the spool, and lists the members.
-define(SCAN, 10).
-define(MEMBERS, 100).
%% The spool stops growing this far above disk_free_limit, or two WALs if that is more, and is
%% emptied at half of it.
-define(RESERVE, (256 bsl 20)).
%% Marks are written to a full spool too. This far above the limit, it loses files.
-define(EXCESS, (256 bsl 20)).

-spec configure(Settings :: map()) -> ok | {error, binary()}.
configure(Settings) ->
    call({configure, Settings}, 2000).

-spec list(timeout()) ->
          {ok, Started :: integer(), Files :: [map()], Uids :: [binary()]} | {error, binary()}.
%% Links any new files, then lists the spool.
list(Timeout) ->
    call(list, Timeout).

-spec release(Files :: [term()], Uids :: [term()], Cursor :: binary()) -> ok | {error, binary()}.
release(Files, Uids, Cursor) ->
    call({release, Files, Uids, Cursor}, 10000).

-spec call(term(), timeout()) -> term().
call(Request, Timeout) ->
    try
        gen_server:call(?MODULE, Request, Timeout)
    catch
        exit:_ -> {error, <<"the spool of the message log does not respond">>}
    end.

%% ------------------------------------------------------------------

-spec init(Settings :: map()) -> {ok, #state{}}.
init(#{max_spool := Limit} = Settings) ->
    process_flag(trap_exit, true),
    _ = monitor(process, rabbit_sup),
    ok = rabbit_hot_backup_log_health:new(?MODULE),
    self() ! {poll, 0},
    {ok, #state{limit = Limit, settings = Settings}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call(Request, _, State) ->
    try answer(Request, State) of
        {Reply, Next} -> {reply, Reply, Next}
    catch
        throw:{problem, Problem} -> {reply, {error, Problem}, State}
    end.

-spec answer(term(), #state{}) -> {term(), #state{}}.
answer({configure, #{max_spool := Limit} = Settings}, #state{limit = Limit} = State) ->
    {ok, State#state{settings = Settings}};
answer({configure, #{max_spool := Limit} = Settings}, State) ->
    {ok, scan([], State#state{limit = Limit, settings = Settings, kept = []})};
answer(list, State) ->
    Next = scan([fun link_configs/1], open(State)),
    Wals = [#{wal => Path, name => list_to_binary(Name)}
            || {_, {Name, _}, Path} <- ?LINKS:wals(message_log)],
    Taps = [#{tap => Path, number => Number} || {Number, Path} <- closed(taps())],
    Releasable = [Path || #{wal := Path} <- closed(Wals)] ++ [Path || #{tap := Path} <- Taps],
    {{ok, Next#state.started, Wals ++ Taps, maps:keys(Next#state.configs)},
     Next#state{releasable = Releasable}};
answer({release, _, _, _}, #state{releasable = unsealed} = State) ->
    {{error, <<"the message log was restarted during the backup">>}, State};
answer({release, Files, Uids, Cursor}, #state{configs = Configs} = State) ->
    ok = ?FILES:write(message_log, "cursor", Cursor),
    Stored = [Path || Path <- State#state.releasable, lists:member(Path, Files)],
    Obsolete = [?LINKS:config(message_log, Uid) || Uid <- Uids, is_map_key(Uid, Configs)],
    lists:foreach(fun prim_file:delete/1, Stored ++ Obsolete),
    Released = State#state{releasable = [], configs = maps:without(Uids, Configs), dropped = false},
    {ok, scan([], Released)}.

-spec taps() -> [{pos_integer(), Path :: binary()}].
taps() ->
    ?FILES:numbered(message_log, ".tap").

-spec closed([File]) -> [File].
closed([]) -> [];
closed(Files) -> lists:droplast(Files).

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, shutdown, #state{}}.
handle_info({poll, Count}, #state{next_wal = Next} = State) ->
    _ = erlang:send_after(?POLL, self(), {poll, Count + 1}),
    HasRolledOver = ?FILES:total_bytes(Next) > 0,
    if
        Count rem ?MEMBERS =:= 0 -> {noreply, scan([fun link_configs/1], State)};
        Count rem ?SCAN =:= 0; HasRolledOver -> {noreply, scan([], State)};
        true -> {noreply, State}
    end;
handle_info({expect, Member, _} = Expectation, #state{configs = Configs} = State) ->
    Link = fun(Known) -> link_config(rabbit_hot_backup_log_compat:member_uid(Member), Known) end,
    {Next, Problems} = attempt(Link, {State, []}),
    case Problems =:= [] andalso map_size(Next#state.configs) =:= map_size(Configs) of
        true -> ?LINKS:expect_again(Expectation);
        false -> ok
    end,
    {noreply, Next};
handle_info({'DOWN', _, _, {rabbit_sup, _}, _}, State) ->
    {stop, shutdown, State};
handle_info(_, State) ->
    {noreply, State}.

-spec terminate(term(), #state{}) -> term().
terminate(_, State) ->
    ?FILES:exists(message_log) andalso attempt(fun link_wals/1, {State, []}).

%% ------------------------------------------------------------------

-spec scan(ExtraSteps :: [fun((#state{}) -> #state{})], #state{}) -> #state{}.
%% A step that fails does not prevent the others: the limits apply even if nothing can be linked.
scan(Extra, State) ->
    Steps = [fun link_wals/1, fun limit/1, fun record_settings/1 | Extra],
    {Next, Problems} = case attempt(fun open/1, {State, []}) of
                           {_, []} = Opened -> lists:foldl(fun attempt/2, Opened, Steps);
                           Failed -> Failed
                       end,
    Problem = case Problems of
                  [First | _] -> First;
                  [] -> none
              end,
    ok = rabbit_hot_backup_log_health:report(?MODULE, (Next#state.usage)#{problem => Problem}),
    Next.

-spec attempt(fun((#state{}) -> #state{}), Result) -> Result
              when Result :: {#state{}, Problems :: [binary()]}.
attempt(Step, {State, Problems}) ->
    case ?FILES:attempt(fun() -> Step(State) end) of
        {ok, Next} -> {Next, Problems};
        {error, Problem} -> {State, Problems ++ [Problem]}
    end.

-spec open(#state{}) -> #state{}.
open(#state{started = none} = State) ->
    Started = ?FILES:open(message_log),
    State#state{started = Started,
                configs = maps:from_list([{Uid, true} || Uid <- ?LINKS:configs(message_log)])};
open(State) ->
    %% The migration to Khepri deletes the spool. The log then starts again, with a new writer.
    case ?FILES:exists(message_log) of
        true -> State;
        false -> exit({shutdown, spool_deleted})
    end.

-spec record_settings(#state{}) -> #state{}.
%% For a backup of the stopped node's directory.
record_settings(#state{settings = recorded} = State) ->
    State;
record_settings(#state{settings = #{keep := Keep, pattern := Pattern}} = State) ->
    Started = State#state.started,
    ok = ?FILES:write(message_log, "settings", <<Started:64, Keep:64, Pattern/binary>>),
    State#state{settings = recorded}.

-spec link_wals(#state{}) -> #state{}.
link_wals(State) ->
    State#state{next_wal = ?LINKS:link_wals(message_log)}.

-spec link_configs(#state{}) -> #state{}.
link_configs(State) ->
    Uids = [Uid || {_, Uid} <- rabbit_hot_backup_log_compat:members()],
    lists:foldl(fun link_config/2, State, Uids).

-spec link_config(Uid :: binary() | undefined, #state{}) -> #state{}.
link_config(Uid, #state{configs = Configs} = State) ->
    case not is_map_key(Uid, Configs) andalso ?LINKS:link_config(message_log, Uid) of
        true -> State#state{configs = Configs#{Uid => true}};
        false -> State
    end.

-spec limit(#state{}) -> #state{}.
limit(#state{limit = Limit, kept = Kept} = State) ->
    Taps = [Path || {_, Path} <- taps()],
    Wals = ?LINKS:retained_wals(message_log),
    Total = ?FILES:total_bytes(Taps ++ Wals),
    WalSizes = [Size || {Size, _} <- rabbit_hot_backup_compat:write_ahead_logs()],
    Reserve = max(?RESERVE, 2 * lists:max([0 | WalSizes])),
    Spare = case rabbit_hot_backup_log_compat:disk_headroom() of
                unknown -> Limit;
                Headroom -> Headroom - Reserve
            end,
    New = lists:reverse(Wals -- Kept),
    All = lists:reverse(closed(Taps) ++ Wals),
    IsWalDiskLow = Wals =/= [] andalso ?LINKS:is_wal_disk_low(message_log),
    %% Each rule has a condition, the files that it deletes, and the size at which it stops.
    Rules = [{Spare < -Reserve div 2, All, 0},
             {Spare < 0, New, 0},
             {IsWalDiskLow, lists:sublist(lists:reverse(Wals), 1), 0},
             {true, New, Limit},
             {true, All, Limit + ?EXCESS}],
    Left = lists:foldl(fun drop/2, Total, [{Files, Target} || {true, Files, Target} <- Rules]),
    Room = min(Limit - Left, Spare),
    ok = rabbit_hot_backup_tap_writer:allow(Room),
    Dropped = State#state.dropped orelse Left < Total,
    State#state{kept = Wals, dropped = Dropped,
                usage = #{spool_bytes => Left, dropping => Dropped orelse Room =< 0}}.

-spec drop({Files :: [binary()], Target :: integer()}, Size :: integer()) -> integer().
%% Deletes these files in order, until the spool is no larger than the target.
drop({[Path | Others], Target}, Size) when Size > Target ->
    Bytes = ?FILES:bytes(Path),
    case prim_file:delete(Path) of
        ok -> drop({Others, Target}, Size - Bytes);
        {error, _} -> drop({Others, Target}, Size)
    end;
drop(_, Size) ->
    Size.
