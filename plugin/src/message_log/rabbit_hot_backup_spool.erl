%% The spool: keeps Ra's write-ahead logs (WALs) and the members' configs by hard links until a backup
%% has stored them, and enforces the size limit and the disk guard.
%%
%% A full spool keeps what it has and drops what is new, so that the gap is one period.
-module(rabbit_hot_backup_spool).

-behaviour(gen_server).

-export([configure/1, expect/2, list/1, release/3]).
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

%% In milliseconds: how often it checks for a rollover, and for the config of a new member.
-define(POLL, 100).
-define(EXPECT, 1).
-define(EXPECT_ATTEMPTS, 2000).
%% In polls: how often it measures the spool, and lists the members.
-define(SCAN, 10).
-define(MEMBERS, 100).
%% The spool stops growing this far above disk_free_limit, or two WALs if that is more, and is emptied
%% at half of it.
-define(RESERVE, (256 bsl 20)).
%% Marks are written to a full spool too. This far above the limit, it loses files.
-define(EXCESS, (256 bsl 20)).

-spec configure(Settings :: map()) -> ok | {error, binary()}.
configure(Settings) ->
    call({configure, Settings}, 2000).

-spec expect(Member :: atom(), [node()]) -> ok.
%% Announces a new quorum queue, which may be deleted before the members are listed again. Never waits.
expect(Member, Nodes) ->
    _ = [erlang:send({?MODULE, Node}, {expect, Member, ?EXPECT_ATTEMPTS}, [noconnect, nosuspend]) || Node <- Nodes],
    ok.

-spec list(timeout()) -> {ok, Started :: integer(), Files :: [map()], Uids :: [binary()]} | {error, binary()}.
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
    #state{started = Started, configs = Configs} = Next = scan([fun link_configs/1], open(State)),
    Wals = [#{wal => Path, name => list_to_binary(Name)} || {_, {Name, _}, Path} <- rabbit_hot_backup_spool_files:wals()],
    Taps = [#{tap => Path, number => Number} || {Number, Path} <- closed(rabbit_hot_backup_spool_files:taps())],
    {{ok, Started, Wals ++ Taps, maps:keys(Configs)},
     Next#state{releasable = [Path || #{wal := Path} <- closed(Wals)] ++ [Path || #{tap := Path} <- Taps]}};
answer({release, Files, Uids, Cursor}, #state{releasable = Releasable, configs = Configs} = State) ->
    _ = Releasable =:= unsealed andalso throw({problem, <<"the message log was restarted during the backup">>}),
    ok = rabbit_hot_backup_spool_files:write("cursor", Cursor),
    _ = [prim_file:delete(Path) || Path <- Releasable, lists:member(Path, Files)],
    _ = [prim_file:delete(rabbit_hot_backup_spool_files:config(Uid)) || Uid <- Uids, is_map_key(Uid, Configs)],
    {ok, scan([], State#state{releasable = [], configs = maps:without(Uids, Configs), dropped = false})}.

-spec closed([File]) -> [File].
closed([]) -> [];
closed(Files) -> lists:droplast(Files).

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}} | {stop, shutdown, #state{}}.
handle_info({poll, Count}, #state{next_wal = Next} = State) ->
    _ = erlang:send_after(?POLL, self(), {poll, Count + 1}),
    case Count rem ?SCAN =:= 0 orelse bytes(Next) > 0 of
        true -> {noreply, scan([fun link_configs/1 || Count rem ?MEMBERS =:= 0], State)};
        false -> {noreply, State}
    end;
handle_info({expect, Member, Attempts}, #state{configs = Configs} = State) when Attempts > 0 ->
    Link = fun(Known) -> link_config(rabbit_hot_backup_log_compat:member_uid(Member), Known) end,
    {Next, Problems} = attempt(Link, {State, []}),
    _ = [erlang:send_after(?EXPECT, self(), {expect, Member, Attempts - 1})
         || Problems =:= [], map_size(Next#state.configs) =:= map_size(Configs)],
    {noreply, Next};
handle_info({'DOWN', _, _, {rabbit_sup, _}, _}, State) ->
    {stop, shutdown, State};
handle_info(_, State) ->
    {noreply, State}.

-spec terminate(term(), #state{}) -> term().
terminate(_, State) ->
    rabbit_hot_backup_spool_files:exists() andalso attempt(fun link_wals/1, {State, []}).

%% ------------------------------------------------------------------

-spec scan(ExtraSteps :: [fun((#state{}) -> #state{})], #state{}) -> #state{}.
%% A step that fails does not prevent the others: the limits apply even if nothing can be linked.
scan(Extra, State) ->
    {Next, Problems} = case attempt(fun open/1, {State, []}) of
                           {_, []} = Opened -> lists:foldl(fun attempt/2, Opened, [fun link_wals/1, fun limit/1, fun record_settings/1 | Extra]);
                           Failed -> Failed
                       end,
    ok = rabbit_hot_backup_log_health:report(?MODULE, (Next#state.usage)#{problem => hd(Problems ++ [none])}),
    Next.

-spec attempt(fun((#state{}) -> #state{}), Result) -> Result when Result :: {#state{}, Problems :: [binary()]}.
attempt(Step, {State, Problems}) ->
    try
        {Step(State), Problems}
    catch
        throw:{problem, Problem} -> {State, Problems ++ [Problem]};
        error:Reason -> {State, Problems ++ [<<"the spool failed: ", (rabbit_hot_backup_reason:describe(Reason))/binary>>]}
    end.

-spec open(#state{}) -> #state{}.
open(#state{started = none} = State) ->
    Started = rabbit_hot_backup_spool_files:open(),
    State#state{started = Started,
                configs = maps:from_list([{Uid, true} || Uid <- rabbit_hot_backup_spool_files:configs()])};
open(State) ->
    %% The migration to Khepri deletes the spool. The log then starts again, with a new writer.
    _ = rabbit_hot_backup_spool_files:exists() orelse exit({shutdown, spool_deleted}),
    State.

-spec record_settings(#state{}) -> #state{}.
%% For a backup of the stopped node's directory.
record_settings(#state{settings = Settings, started = Started} = State) ->
    _ = [rabbit_hot_backup_spool_files:write("settings", <<Started:64, Keep:64, Pattern/binary>>)
         || #{keep := Keep, pattern := Pattern} <- [Settings]],
    State#state{settings = recorded}.

-spec link_wals(#state{}) -> #state{}.
link_wals(State) ->
    State#state{next_wal = rabbit_hot_backup_spool_files:link_wals()}.

-spec link_configs(#state{}) -> #state{}.
link_configs(State) ->
    lists:foldl(fun link_config/2, State, [Uid || {_, Uid} <- rabbit_hot_backup_log_compat:members()]).

-spec link_config(Uid :: binary() | undefined, #state{}) -> #state{}.
link_config(Uid, #state{configs = Configs} = State) ->
    case is_binary(Uid) andalso not is_map_key(Uid, Configs) andalso rabbit_hot_backup_spool_files:link_config(Uid) of
        true -> State#state{configs = Configs#{Uid => true}};
        false -> State
    end.

-spec limit(#state{}) -> #state{}.
limit(#state{limit = Limit, kept = Kept} = State) ->
    Taps = [Path || {_, Path} <- rabbit_hot_backup_spool_files:taps()],
    Wals = rabbit_hot_backup_spool_files:retained_wals(),
    Total = bytes(Taps ++ Wals),
    Reserve = lists:max([?RESERVE | [2 * Size || {Size, _} <- rabbit_hot_backup_compat:write_ahead_logs()]]),
    Spare = case rabbit_hot_backup_log_compat:disk_headroom() of
                unknown -> Limit;
                Headroom -> Headroom - Reserve
            end,
    New = lists:reverse(Wals -- Kept),
    All = lists:reverse(closed(Taps) ++ Wals),
    IsWalDiskLow = Wals =/= [] andalso rabbit_hot_backup_spool_files:is_wal_disk_low(),
    Rules = [{All, 0} || Spare < -Reserve div 2] ++ [{New, 0} || Spare < 0]
        ++ [{[lists:last(Wals)], 0} || IsWalDiskLow] ++ [{New, Limit}, {All, Limit + ?EXCESS}],
    Left = lists:foldl(fun drop/2, Total, Rules),
    Room = min(Limit - Left, Spare),
    ok = rabbit_hot_backup_tap_writer:allow(Room),
    Dropped = State#state.dropped orelse Left < Total,
    State#state{kept = Wals, dropped = Dropped, usage = #{spool_bytes => Left, dropping => Dropped orelse Room =< 0}}.

-spec drop({Files :: [binary()], Target :: integer()}, Size :: integer()) -> integer().
%% Deletes these files in order, until the spool is no larger than the target.
drop({[Path | Others], Target}, Size) when Size > Target ->
    Bytes = bytes([Path]),
    drop({Others, Target}, case prim_file:delete(Path) of ok -> Size - Bytes; {error, _} -> Size end);
drop(_, Size) ->
    Size.

-spec bytes([binary()]) -> non_neg_integer().
bytes(Paths) ->
    lists:sum(lists:map(fun rabbit_hot_backup_spool_files:bytes/1, Paths)).
