%% The message log: captures what enters the selected queues into a spool, from which each backup
%% stores a slice. docs/internals/protocol.md, "Message log".
%%
%% The broker comes first: when the log cannot keep up it loses records, and the program finds the
%% gap from counts and indexes.
-module(rabbit_hot_backup_message_log).

-behaviour(rabbit_queue_decorator).

-export([configure/1, check_taps/0, status/0, matches/2, seal/1, release/3]).
-export([active_for/1]).

-export_type([status/0]).

-type status() :: off | #{pattern := binary(), keep := Seconds :: non_neg_integer(),
                          spool_bytes := non_neg_integer(), max_spool := pos_integer(),
                          dropping := boolean(), problem := none | binary()}.
%% `problem`: why the log is configured but not capturing.

-type settings() :: rabbit_hot_backup_settings:message_log().

-define(DECORATOR, <<"hot_backup">>).
-define(SPOOL, rabbit_hot_backup_spool).
-define(WRITER, rabbit_hot_backup_tap_writer).

%% In milliseconds: how long each step waits for the queues, the writer or the spool.
-define(TIMEOUT, 3000).
%% Backtracking steps for one name. A name that needs more is selected.
-define(MATCH_LIMIT, 10000).

-spec configure(settings()) -> ok.
%% Applies the settings, and restarts what has failed. `off` deletes the spool. One caller at a
%% time.
configure(Settings) ->
    case current() of
        {Settings, Selector} when Settings =:= off; is_binary(Selector) -> ok;
        {Settings, _} -> repair(Settings);
        _ -> change(Settings, rabbit_hot_backup_log_compat:unsupported(message_log))
    end.

-spec current() -> {settings() | unknown, CompiledPatternOrProblem :: tuple() | binary() | none}.
current() ->
    persistent_term:get(?MODULE, {unknown, none}).

-spec change(settings(), Unsupported :: binary() | none) -> ok.
change(off, none) ->
    ok = stop_writer(),
    ok = rabbit_hot_backup_log_compat:stop_child(?SPOOL),
    ok = rabbit_hot_backup_spool_files:remove(message_log),
    persistent_term:put(?MODULE, {off, none});
change(#{pattern := Pattern} = Settings, none) ->
    {ok, Compiled} = re:compile(Pattern),
    ok = persistent_term:put(?MODULE, {Settings, Compiled}),
    _ = case whereis(?WRITER) of
            undefined -> [];
            _ -> check_taps()
        end,
    ok = repair(Settings),
    _ = case rabbit_hot_backup_log_compat:is_before_recovery() of
            true -> ok;
            false -> ?SPOOL:configure(Settings)
        end,
    ok;
change(Settings, Problem) ->
    persistent_term:put(?MODULE, {Settings, Problem}).

-spec repair(settings()) -> ok.
%% The taps come first, so that a new spool covers all queues from its start.
repair(Settings) ->
    HasSpool = whereis(?SPOOL) =/= undefined,
    case HasSpool andalso rabbit_hot_backup_log_health:keeps_up(?WRITER) of
        true ->
            ok;
        false ->
            ok = stop_writer(),
            ok = rabbit_hot_backup_log_compat:start_child(?WRITER, [], ?TIMEOUT),
            ok = rabbit_hot_backup_log_compat:add_decorator(?DECORATOR, ?MODULE),
            _ = check_taps(),
            case HasSpool of
                true -> ok;
                false -> rabbit_hot_backup_log_compat:start_child(?SPOOL, Settings, 1000)
            end
    end.

-spec stop_writer() -> ok.
stop_writer() ->
    ok = rabbit_hot_backup_log_compat:remove_decorator(?DECORATOR),
    ok = rabbit_hot_backup_log_compat:stop_child(?WRITER),
    _ = rabbit_hot_backup_inventory:ask_all(fun rabbit_hot_backup_tap:remove/2, selected(classic),
                                            ?TIMEOUT),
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
    case {current(), rabbit_hot_backup_log_compat:is_before_recovery()} of
        {{#{}, _}, false} ->
            [{Server, Name} || {Found, Name, Server} <- rabbit_hot_backup_log_compat:queues(),
                               Found =:= Type, is_selected(Name)];
        _ ->
            []
    end.

-spec is_selected(rabbit_hot_backup_compat:queue()) -> boolean().
is_selected(Name) ->
    {#{}, Pattern} = current(),
    matches(Name, Pattern).

-spec matches(rabbit_hot_backup_compat:queue(), CompiledPattern :: term()) -> boolean().
matches({_, Name}, Pattern) ->
    Options = [{capture, none}, {match_limit, ?MATCH_LIMIT}, report_errors],
    re:run(Name, Pattern, Options) =/= nomatch.

-spec active_for(Queue :: term()) -> false.
%% RabbitMQ calls this before a declared, recovered or restarted queue takes messages. The result
%% keeps this module out of the queue's record, so RabbitMQ calls no other function of the
%% decorator.
active_for(Queue) ->
    try
        Stack = process_info(self(), current_stacktrace),
        IsNew = rabbit_hot_backup_log_compat:is_declaration(Stack),
        ok = capture(rabbit_hot_backup_log_compat:describe(Queue), IsNew),
        false
    catch
        _:_ -> false
    end.

-spec capture(rabbit_hot_backup_log_compat:queue(), IsNew :: boolean()) -> ok.
%% Another process stores the record of a promoted mirror.
capture({classic, Name, Queue}, IsNew) ->
    case is_selected(Name) andalso is_process_alive(Queue) of
        true -> rabbit_hot_backup_tap:install(Queue, Name, IsNew andalso Queue =:= self());
        false -> ok
    end;
capture({quorum, _, {Member, Nodes}}, true) ->
    rabbit_hot_backup_raft_links:announce(?SPOOL, Member, Nodes);
capture(_, _) ->
    ok.

-spec status() -> status().
%% Returns the log's status without blocking.
status() ->
    case current() of
        {#{} = Settings, <<Problem/binary>>} ->
            Settings#{spool_bytes => 0, problem => Problem, dropping => false};
        {#{} = Settings, _} ->
            #{dropping := IsFull} = Health = rabbit_hot_backup_log_health:read(?SPOOL, ?WRITER),
            maps:merge(Settings#{spool_bytes => 0},
                       Health#{dropping := IsFull orelse rabbit_hot_backup_tap:is_dropping()});
        _ ->
            off
    end.

%% ------------------------------------------------------------------
%% Backups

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
            Configs = [describe_member(Uid, Members) || Uid <- Uids],
            First = Header#{directory => rabbit_hot_backup_spool_files:directory(message_log),
                            started => Started},
            Sink = rabbit_hot_backup_metadata:sink(HandOver),
            rabbit_hot_backup_metadata:write_all([First | Files ++ Configs], Sink);
        {error, Problem} ->
            failed(Problem)
    end.

-spec describe_member(Uid :: binary(), #{binary() => map()}) -> map().
describe_member(Uid, Members) ->
    Known = maps:get(Uid, Members, #{}),
    Known#{uid => Uid, config => rabbit_hot_backup_raft_links:config(message_log, Uid)}.

-spec seal_taps() -> ok.
%% Without a working writer, the quorum queues are still covered.
seal_taps() ->
    IsUnmarked = fun(Queue, #{state := <<"no_answer">>}) -> rabbit_hot_backup_tap:is_held(Queue);
                    (_, Answer) -> is_map_key(asleep, Answer)
                 end,
    try
        Answers = check_taps(fun rabbit_hot_backup_tap:recheck/2),
        Unmarked = [Queue || {{Queue, _}, Answer} <- Answers, IsUnmarked(Queue, Answer)],
        ?WRITER:seal(Unmarked, ?TIMEOUT)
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
