%% The message log: captures what enters the selected queues into a spool, from which each backup
%% stores a slice. docs/internals/protocol.md, "Message log".
%%
%% The broker comes first: when the log cannot keep up it loses records, and the program finds the
%% gap from counts and indexes.
-module(rabbit_hot_backup_message_log).

-behaviour(rabbit_hot_backup_log).
-behaviour(rabbit_queue_decorator).

-export([status/0, seal/1, release/3]).
-export([parts/0, selection/1, queues/0, has_room/0, install_taps/1, check_taps/0]).
-export([active_for/1]).

-export_type([status/0]).

-type status() :: off | #{pattern := binary(), keep := Seconds :: non_neg_integer(),
                          spool_bytes := non_neg_integer(), max_spool := pos_integer(),
                          dropping := boolean(), problem := none | binary(), atom() => term()}.
%% `problem`: why the log is configured but not capturing. The rest is rabbit_hot_backup_log's.

-type tapped() :: {pid(), rabbit_hot_backup_compat:queue()}.

-define(LOG, rabbit_hot_backup_log).
-define(SPOOL, rabbit_hot_backup_spool).
-define(WRITER, rabbit_hot_backup_tap_writer).

%% In milliseconds: how long each step waits for the queues, the writer or the spool.
-define(TIMEOUT, 3000).

-spec status() -> status().
%% Returns the log's status without blocking.
status() ->
    ?LOG:status(?MODULE).

-spec parts() -> rabbit_hot_backup_log:parts().
parts() ->
    #{log => message_log, decorator => <<"hot_backup">>, tap => rabbit_hot_backup_tap,
      writer => ?WRITER, spool => ?SPOOL}.

-spec selection(Settings :: map()) -> rabbit_hot_backup_log:selection().
selection(#{pattern := Pattern}) ->
    {matching, Pattern}.

-spec queues() -> [rabbit_hot_backup_log_compat:queue()].
queues() ->
    rabbit_hot_backup_log_compat:queues().

-spec has_room() -> true.
%% On a full disk the spool loses files, but stays.
has_room() ->
    true.

%% ------------------------------------------------------------------
%% Taps

-spec install_taps([tapped()]) -> ok.
install_taps(Queues) ->
    _ = rabbit_hot_backup_inventory:ask_all(fun rabbit_hot_backup_tap:check/2, Queues, ?TIMEOUT),
    ok.

-spec check_taps() -> ok.
check_taps() ->
    ok = ?WRITER:retain(fun is_selected/1),
    install_taps(?LOG:selected(?MODULE, classic)).

-spec is_selected(rabbit_hot_backup_compat:queue()) -> boolean().
is_selected(Name) ->
    ?LOG:is_selected(?MODULE, Name).

-spec active_for(Queue :: term()) -> false.
active_for(Queue) ->
    Capture = fun(IsNew) -> capture(rabbit_hot_backup_log_compat:describe(Queue), IsNew) end,
    ?LOG:decorate(Capture).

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

%% ------------------------------------------------------------------
%% Backups

-spec seal(rabbit_hot_backup_stream:hand_over()) -> ok | {error, term()}.
seal(HandOver) ->
    ?LOG:seal(?MODULE, fun(Settings) -> seal(maps:with([pattern, keep], Settings), HandOver) end).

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
            ?LOG:failed(Problem)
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
        ok = ?WRITER:retain(fun is_selected/1),
        Answers = rabbit_hot_backup_inventory:ask_all(fun rabbit_hot_backup_tap:recheck/2,
                                                      ?LOG:selected(?MODULE, classic), ?TIMEOUT),
        Unmarked = [Queue || {{Queue, _}, Answer} <- Answers, IsUnmarked(Queue, Answer)],
        ?WRITER:seal(Unmarked, ?TIMEOUT)
    catch
        _:_ -> ok
    end.

-spec members(Index :: fun((atom()) -> non_neg_integer())) -> #{Uid :: binary() => map()}.
members(Index) ->
    Selected = maps:from_list([Server || {Server, _} <- ?LOG:selected(?MODULE, quorum)]),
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
        {error, Problem} -> ?LOG:failed(Problem)
    end.
