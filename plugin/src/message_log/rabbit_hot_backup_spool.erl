%% The spool: keeps Ra's write-ahead logs (WALs) and the members' configs by hard links until a
%% backup has stored them, and enforces the size limit and the disk guard.
%%
%% A full spool keeps what it has and drops what is new, so that the gap is one period.
-module(rabbit_hot_backup_spool).

-behaviour(rabbit_hot_backup_log_spool).

-export([list/1, release/3]).
-export([new/1, open/2, tend/1, fail/2, handle/2, answer/2]).

-record(state, {limit :: pos_integer(),
                settings :: map() | recorded,
                started = none :: integer() | none,
                configs = #{} :: #{Uid :: binary() => true},
                configs_due :: integer(),
                %% The links that count towards the size: Ra has deleted their WALs.
                kept = [] :: [binary()],
                %% The time and the files of the last seal.
                releasable = unsealed :: {integer(), [binary()]} | unsealed,
                usage = #{} :: #{spool_bytes => integer(), dropping => boolean()},
                %% Whether files were dropped since the last release.
                dropped = false :: boolean()}).

-define(FILES, rabbit_hot_backup_spool_files).
-define(LINKS, rabbit_hot_backup_raft_links).

%% In milliseconds: how often it lists the members.
-define(CONFIGS_INTERVAL, 10000).
%% The spool stops growing this far above disk_free_limit, or two WALs if that is more, and is
%% emptied at half of it.
-define(RESERVE, (256 bsl 20)).
%% Marks are written to a full spool too. This far above the limit, it loses files.
-define(EXCESS, (256 bsl 20)).

-spec list(timeout()) ->
          {ok, Started :: integer(), Files :: [map()], Uids :: [binary()]} | {error, binary()}.
%% Links any new files, then lists the spool.
list(Timeout) ->
    rabbit_hot_backup_log_spool:call(?MODULE, list, Timeout).

-spec release(Files :: [term()], Uids :: [term()], Cursor :: binary()) -> ok | {error, binary()}.
release(Files, Uids, Cursor) ->
    rabbit_hot_backup_log_spool:call(?MODULE, {release, Files, Uids, Cursor}, 10000).

%% ------------------------------------------------------------------

-spec new(Settings :: map()) -> #state{}.
new(#{max_spool := Limit} = Settings) ->
    #state{limit = Limit, settings = Settings, configs_due = erlang:monotonic_time(millisecond)}.

-spec open(Started :: integer(), #state{}) -> #state{}.
open(Started, State) ->
    State#state{started = Started,
                configs = maps:from_list([{Uid, true} || Uid <- ?LINKS:configs(message_log)])}.

-spec fail(Problem :: binary(), #state{}) -> #state{}.
fail(_, State) ->
    State.

-spec answer(term(), #state{}) -> {term(), #state{}}.
answer(list, State) ->
    {Next, _} = attempt(fun link_configs/1, {State, []}),
    Wals = [#{wal => Path, name => list_to_binary(Name)}
            || {_, {Name, _}, Path} <- ?LINKS:wals(message_log)],
    Taps = [#{tap => Path, number => Number} || {Number, Path} <- closed(taps())],
    Releasable = [Path || #{wal := Path} <- closed(Wals)] ++ [Path || #{tap := Path} <- Taps],
    {{ok, Next#state.started, Wals ++ Taps, maps:keys(Next#state.configs)},
     Next#state{releasable = {os:system_time(microsecond), Releasable}}};
answer({release, _, _, _}, #state{releasable = unsealed} = State) ->
    {{error, <<"the message log was restarted during the backup">>}, State};
answer({release, Files, Uids, Cursor}, #state{releasable = {Sealed, Releasable}} = State) ->
    #state{configs = Configs} = State,
    ok = ?FILES:write(message_log, "cursor", Cursor),
    ok = rabbit_hot_backup_log_gap:close(message_log, Sealed),
    Stored = [Path || Path <- Releasable, lists:member(Path, Files)],
    Obsolete = [?LINKS:config(message_log, Uid) || Uid <- Uids, is_map_key(Uid, Configs)],
    lists:foreach(fun prim_file:delete/1, Stored ++ Obsolete),
    {ok, State#state{releasable = {Sealed, []}, configs = maps:without(Uids, Configs),
                     dropped = false}}.

-spec taps() -> [{pos_integer(), Path :: binary()}].
taps() ->
    ?FILES:numbered(message_log, ".tap").

-spec closed([File]) -> [File].
closed([]) -> [];
closed(Files) -> lists:droplast(Files).

-spec handle(term(), #state{}) -> #state{}.
handle({configure, #{max_spool := Limit} = Settings}, #state{limit = Limit} = State) ->
    State#state{settings = Settings};
handle({configure, #{max_spool := Limit} = Settings}, State) ->
    State#state{limit = Limit, settings = Settings, kept = []};
handle({expect, Member, _} = Expectation, #state{configs = Configs} = State) ->
    Link = fun(Known) -> link_config(rabbit_hot_backup_log_compat:member_uid(Member), Known) end,
    {Next, Problems} = attempt(Link, {State, []}),
    case Problems =:= [] andalso map_size(Next#state.configs) =:= map_size(Configs) of
        true -> ?LINKS:expect_again(Expectation);
        false -> ok
    end,
    Next;
handle(_, State) ->
    State.

%% ------------------------------------------------------------------

-spec tend(#state{}) -> {rabbit_hot_backup_log_health:report(), #state{}}.
%% A step that fails does not prevent the others.
tend(State) ->
    Steps = [fun limit/1, fun record_settings/1, fun link_configs_if_due/1],
    {#state{usage = Usage} = Next, Problems} = lists:foldl(fun attempt/2, {State, []}, Steps),
    {Usage#{problem => hd(Problems ++ [none])}, Next}.

-spec attempt(fun((#state{}) -> #state{}), Result) -> Result
              when Result :: {#state{}, Problems :: [binary()]}.
attempt(Step, {State, Problems}) ->
    case ?FILES:attempt(fun() -> Step(State) end) of
        {ok, Next} -> {Next, Problems};
        {error, Problem} -> {State, Problems ++ [Problem]}
    end.

-spec record_settings(#state{}) -> #state{}.
%% For a backup of the stopped node's directory.
record_settings(#state{settings = recorded} = State) ->
    State;
record_settings(#state{settings = #{keep := Keep, pattern := Pattern}} = State) ->
    Started = State#state.started,
    ok = ?FILES:write(message_log, "settings", <<Started:64, Keep:64, Pattern/binary>>),
    State#state{settings = recorded}.

-spec link_configs_if_due(#state{}) -> #state{}.
link_configs_if_due(#state{configs_due = Due} = State) ->
    case erlang:monotonic_time(millisecond) of
        Now when Now >= Due -> link_configs(State#state{configs_due = Now + ?CONFIGS_INTERVAL});
        _ -> State
    end.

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
    Sink = rabbit_hot_backup_log_sink:current(rabbit_hot_backup_tap_writer),
    ok = rabbit_hot_backup_log_sink:allow(Sink, Room),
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
