%% The message log: captures what enters the selected queues into a spool, from which each backup
%% stores a slice. docs/internals/protocol.md, "Message log".
%%
%% The broker comes first: when the log cannot keep up it loses records, and the program finds the
%% gap from counts and indexes.
-module(rabbit_hot_backup_message_log).

-behaviour(rabbit_queue_decorator).

-export([configure/1, check_taps/0, status/0, is_stored_in/1, seal/1, release/3]).
-export([active_for/1]).

-export_type([status/0]).

-type status() :: off | #{pattern := binary(), keep := Seconds :: non_neg_integer(),
                          spool_bytes := non_neg_integer(), max_spool := pos_integer(),
                          dropping := boolean(), problem := none | binary()}.
%% `problem`: why the log is configured but not capturing.

-type settings() :: rabbit_hot_backup_settings:message_log().

-define(SPOOL, rabbit_hot_backup_spool).
-define(WRITER, rabbit_hot_backup_tap_writer).

%% In milliseconds: how long each step waits for the queues, the writer or the spool.
-define(TIMEOUT, 3000).
%% Backtracking steps for one name. A name that needs more is selected.
-define(MATCH_LIMIT, 10000).
%% Marks are never dropped, so a stalled writer is replaced when its mailbox is this long.
-define(LONGEST_MAILBOX, 200000).

-spec configure(settings()) -> ok.
%% Applies the settings, and restarts what has failed. `off` deletes the spool. One caller at a time.
configure(Settings) ->
    case current() of
        {Settings, Selector} when Settings =:= off; is_binary(Selector) -> ok;
        {Settings, _} -> repair(Settings);
        _ -> change(Settings, rabbit_hot_backup_log_compat:unsupported())
    end.

-spec current() -> {settings() | unknown, CompiledPatternOrProblem :: tuple() | binary() | none}.
current() ->
    persistent_term:get(?MODULE, {unknown, none}).

-spec change(settings(), Unsupported :: binary() | none) -> ok.
change(off, none) ->
    ok = stop_writer(),
    ok = rabbit_hot_backup_log_compat:stop_child(?SPOOL),
    ok = rabbit_hot_backup_spool_files:remove(),
    persistent_term:put(?MODULE, {off, none});
change(#{pattern := Pattern} = Settings, none) ->
    {ok, Compiled} = re:compile(Pattern),
    ok = persistent_term:put(?MODULE, {Settings, Compiled}),
    _ = whereis(?WRITER) =/= undefined andalso check_taps(),
    ok = repair(Settings),
    _ = rabbit_hot_backup_log_compat:is_before_recovery() orelse ?SPOOL:configure(Settings),
    ok;
change(Settings, Problem) ->
    persistent_term:put(?MODULE, {Settings, Problem}).

-spec repair(settings()) -> ok.
%% The taps come first, so that a new spool covers all queues from its start.
repair(Settings) ->
    HasSpool = whereis(?SPOOL) =/= undefined,
    case [process_info(Writer, message_queue_len) || HasSpool, Writer <- [whereis(?WRITER)], is_pid(Writer)] of
        [{_, Length}] when Length < ?LONGEST_MAILBOX ->
            ok;
        _ ->
            ok = stop_writer(),
            ok = rabbit_hot_backup_log_compat:start_child(?WRITER, [], ?TIMEOUT),
            ok = rabbit_hot_backup_log_compat:add_decorator(?MODULE),
            _ = check_taps(),
            _ = HasSpool orelse rabbit_hot_backup_log_compat:start_child(?SPOOL, Settings, 1000),
            ok
    end.

-spec stop_writer() -> ok.
stop_writer() ->
    ok = rabbit_hot_backup_log_compat:remove_decorator(),
    ok = rabbit_hot_backup_log_compat:stop_child(?WRITER),
    _ = rabbit_hot_backup_inventory:ask_all(fun rabbit_hot_backup_tap:remove/2, selected(classic), ?TIMEOUT),
    ok.

-spec check_taps() -> [{{pid(), rabbit_hot_backup_compat:queue()}, map()}].
%% Afterwards exactly the selected classic queues are tapped.
check_taps() ->
    check_taps(fun rabbit_hot_backup_tap:check/2).

-spec check_taps(Check :: function()) -> [{{pid(), rabbit_hot_backup_compat:queue()}, map()}].
check_taps(Check) ->
    ok = ?WRITER:retain(fun is_selected/1),
    rabbit_hot_backup_inventory:ask_all(Check, selected(classic), ?TIMEOUT).

-spec selected(classic | quorum) -> [{Server :: term(), rabbit_hot_backup_compat:queue()}].
selected(Type) ->
    [{Server, Name} || {#{}, _} <- [current()], not rabbit_hot_backup_log_compat:is_before_recovery(),
                       {Found, Name, Server} <- rabbit_hot_backup_log_compat:queues(),
                       Found =:= Type, is_selected(Name)].

-spec is_selected(rabbit_hot_backup_compat:queue()) -> boolean().
is_selected({_, Name}) ->
    {#{}, Pattern} = current(),
    re:run(Name, Pattern, [{capture, none}, {match_limit, ?MATCH_LIMIT}, report_errors]) =/= nomatch.

-spec active_for(Queue :: term()) -> false.
%% RabbitMQ calls this before a declared, recovered or restarted queue takes messages. The result keeps
%% this module out of the queue's record, so RabbitMQ calls no other function of the decorator.
active_for(Queue) ->
    try
        IsNew = rabbit_hot_backup_log_compat:is_declaration(process_info(self(), current_stacktrace)),
        _ = case rabbit_hot_backup_log_compat:describe(Queue) of
                {classic, Name, Pid} ->
                    %% Another process stores the record of a promoted mirror.
                    is_selected(Name) andalso is_process_alive(Pid)
                        andalso rabbit_hot_backup_tap:install(Pid, Name, IsNew andalso Pid =:= self());
                {quorum, _, {Member, Nodes}} when IsNew -> ?SPOOL:expect(Member, Nodes);
                _ -> ok
            end,
        false
    catch
        _:_ -> false
    end.

-spec status() -> status().
%% Returns the log's status without blocking.
status() ->
    case current() of
        {#{} = Settings, Selector} ->
            [Spool, _] = Reports = lists:map(fun rabbit_hot_backup_log_health:read/1, [?SPOOL, ?WRITER]),
            Problems = [Selector || is_binary(Selector)] ++ [Text || #{problem := <<Text/binary>>} <- Reports],
            Settings#{spool_bytes => maps:get(spool_bytes, Spool, 0), problem => hd(Problems ++ [none]),
                      dropping => maps:get(dropping, Spool, false) orelse rabbit_hot_backup_tap:is_dropping()};
        _ ->
            off
    end.

%% ------------------------------------------------------------------
%% Backups

-spec is_stored_in(Repository :: binary()) -> boolean().
%% Whether the log is stored in this repository. A backup to any other must not consume the spool.
is_stored_in(Repository) ->
    Parts = fun(Place) -> [Part || Part <- filename:split(Place), Part =/= <<".">>] end,
    status() =/= off andalso Parts(Repository) =:= Parts(rabbit_hot_backup_settings:repository()).

-spec seal(rabbit_hot_backup_stream:hand_over()) -> ok | {error, term()}.
seal(HandOver) ->
    case current() of
        {#{}, <<Problem/binary>>} -> failed(Problem);
        {#{} = Settings, _} -> seal(maps:with([pattern, keep], Settings), HandOver);
        _ -> failed(<<"the message log is turned off">>)
    end.

-spec seal(Header :: map(), rabbit_hot_backup_stream:hand_over()) -> ok | {error, term()}.
%% The indexes are read first, so that the listed WALs have their entries.
seal(Header, HandOver) ->
    Before = members(fun rabbit_hot_backup_log_compat:member_index/1),
    ok = seal_taps(),
    case ?SPOOL:list(?TIMEOUT) of
        {ok, Started, Files, Uids} ->
            Members = maps:merge(members(fun(_) -> 0 end), Before),
            Configs = [(maps:get(Uid, Members, #{}))#{uid => Uid, config => rabbit_hot_backup_spool_files:config(Uid)}
                       || Uid <- Uids],
            First = Header#{directory => rabbit_hot_backup_spool_files:directory(), started => Started},
            rabbit_hot_backup_metadata:write_all([First | Files ++ Configs], rabbit_hot_backup_metadata:sink(HandOver));
        {error, Problem} ->
            failed(Problem)
    end.

-spec seal_taps() -> ok.
%% Without a working writer, the quorum queues are still covered.
seal_taps() ->
    IsUnmarked = fun(Queue, #{state := <<"no_answer">>}) -> rabbit_hot_backup_tap:is_held(Queue);
                    (_, Answer) -> is_map_key(asleep, Answer)
                 end,
    try
        ?WRITER:seal([Queue || {{Queue, _}, Answer} <- check_taps(fun rabbit_hot_backup_tap:recheck/2),
                               IsUnmarked(Queue, Answer)], ?TIMEOUT)
    catch
        _:_ -> ok
    end.

-spec members(Index :: fun((atom()) -> non_neg_integer())) -> #{Uid :: binary() => map()}.
members(Index) ->
    Selected = maps:from_list([Server || {Server, _} <- selected(quorum)]),
    maps:from_list([{Uid, case Selected of
                              #{Member := Nodes} ->
                                  #{exists => true, index => Index(Member),
                                    members => [atom_to_binary(Node) || Node <- Nodes]};
                              #{} ->
                                  #{exists => true}
                          end} || {Member, Uid} <- rabbit_hot_backup_log_compat:members()]).

-spec release(Files :: [term()], DeletedMembers :: [term()], Cursor :: binary()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
release(Files, Uids, Cursor) ->
    case ?SPOOL:release(Files, Uids, Cursor) of
        ok -> ok;
        {error, Problem} -> failed(Problem)
    end.

-spec failed(binary()) -> {error, rabbit_hot_backup_protocol:error()}.
failed(Problem) ->
    {error, rabbit_hot_backup_protocol:error(failed, "~ts", [Problem])}.
