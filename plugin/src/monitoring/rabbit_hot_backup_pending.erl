%% Pending messages: those that a node restore has left in the data directory, because RabbitMQ may
%% drop them at startup. The program delivers them (sidecar/transfer/restore/pending_delivery.hpp).
%%
%% rabbit_hot_backup_first_start runs the attempts of the boot. This module's process runs the later
%% ones, until the directory is gone.
-module(rabbit_hot_backup_pending).

-export([path/1, exists/0, new_boot/0, set_phase/1, peers/0, attempt/2, record/1, start_link/0]).
-export([failure/0, finished_backup/0]).

%% Called by other members.
-export([status/0]).

-export_type([phase/0, outcome/0]).

-type phase() :: booting | recovered | attempted | finished.
%% Of this node's boot. `recovered`: its queues run. `attempted`: it only waits for other members.
%% `finished`: it may have clients.

-type outcome() :: #{problem := binary(), backup => binary(), may_succeed_soon := boolean()}.
%% The problem is empty after a success.

-type status() :: #{phase := phase(), files => [binary()], outcome => outcome() | none,
                    age => Milliseconds :: integer()}.

%% In milliseconds.
-define(PEER_TIMEOUT, 3000).
-define(GRACE, 30000).
-define(LATE_ATTEMPT, 3600000).
-define(BOOT_POLL, 100).
-define(FIRST_PAUSE, 1000).
-define(LONGEST_PAUSE, 30000).
-define(RECENT, 24 * 3600000).

-spec directory() -> binary().
directory() ->
    filename:join(rabbit_hot_backup_data_files:directory(), <<"hot_backup_pending">>).

-spec path(Name :: string()) -> binary().
path(Name) ->
    filename:join(directory(), Name).

-spec exists() -> boolean().
exists() ->
    filelib:is_dir(directory()).

%% ------------------------------------------------------------------
%% The state of this boot

-spec new_boot() -> ok.
%% Call it before the queues recover.
new_boot() ->
    UpBefore = case exists() of
                   true -> [Peer || {Peer, #{phase := Phase}} <- peers(), Phase =/= booting];
                   false -> []
               end,
    persistent_term:put(?MODULE, (initial_state())#{up_before := UpBefore}).

-spec initial_state() -> map().
initial_state() ->
    #{phase => booting, up_before => [], outcome => none, since => erlang:system_time(millisecond)}.

-spec state() -> map().
state() ->
    persistent_term:get(?MODULE, initial_state()).

-spec set_phase(phase()) -> ok.
set_phase(Phase) ->
    persistent_term:put(?MODULE, (state())#{phase := Phase}).

-spec status() -> status().
status() ->
    #{phase := Phase, outcome := Outcome, since := Since} = state(),
    Names = case file:list_dir(directory()) of
                {ok, Listed} -> Listed;
                {error, _} -> []
            end,
    #{phase => Phase, files => lists:map(fun unicode:characters_to_binary/1, Names),
      outcome => Outcome, age => erlang:system_time(millisecond) - Since}.

-spec peers() -> [{node(), status()}].
%% The other members that are connected.
peers() ->
    [{Peer, status_of(Peer)} || Peer <- rabbit_hot_backup_compat:members(),
                                lists:member(Peer, nodes())].

-spec status_of(node()) -> status().
status_of(Peer) ->
    Status = case rabbit_hot_backup_release:call(Peer, ?MODULE, status, [], ?PEER_TIMEOUT) of
                 #{} = Answer -> Answer;
                 {badrpc, _} -> #{phase => booting}
             end,
    %% It may run without the plugin.
    case rpc:call(Peer, rabbit, is_running, [], ?PEER_TIMEOUT) of
        true -> Status#{phase := finished};
        _ -> Status
    end.

%% ------------------------------------------------------------------
%% Attempts

-spec attempt(HasServed :: boolean(), Milliseconds :: non_neg_integer()) -> outcome() | busy.
%% Members take turns, because they may have the same messages.
attempt(HasServed, Milliseconds) ->
    Run = fun() -> run(HasServed, Milliseconds) end,
    case global:trans({?MODULE, self()}, Run, [node() | nodes()], 0) of
        aborted -> busy;
        Outcome -> Outcome
    end.

-spec run(HasServed :: boolean(), Milliseconds :: non_neg_integer()) -> outcome().
run(HasServed, Milliseconds) ->
    #{up_before := UpBefore, since := Since} = state(),
    Peers = peers(),
    Request = #{node => node(), directory => directory(), boot => integer_to_binary(Since),
                has_served => HasServed, milliseconds => Milliseconds,
                has_alarm => rabbit_hot_backup_delivery_compat:blocking_alarms() =/= [],
                absent => rabbit_hot_backup_compat:members() -- [node() | nodes()],
                others_serve => lists:member(finished, [Phase || {_, #{phase := Phase}} <- Peers]),
                up_before => UpBefore,
                files => maps:from_list([{Peer, Names} || {Peer, #{files := Names}} <- Peers])},
    Options = #{variables => [], timeout => Milliseconds + ?GRACE},
    case rabbit_hot_backup_worker:request('finish-restore', Request, Options) of
        {ok, #{<<"backup">> := Backup, <<"delivered">> := Delivered, <<"problem">> := Problem,
               <<"may_succeed_soon">> := MaySucceed}} ->
            ok = log_delivered(Delivered, Backup),
            #{backup => Backup, problem => Problem, may_succeed_soon => MaySucceed};
        {error, #{message := Message}} ->
            unfinished(Message);
        timeout ->
            unfinished(<<"the delivery of its messages timed out">>)
    end.

-spec unfinished(Problem :: binary()) -> outcome().
unfinished(Problem) ->
    #{problem => Problem, may_succeed_soon => true}.

-spec log_delivered(non_neg_integer(), Backup :: binary()) -> ok.
log_delivered(0, _) ->
    ok;
log_delivered(Count, Backup) ->
    rabbit_hot_backup_compat:log(info, "delivered ~b transient or overdue messages of backup ~ts",
                                 [Count, Backup]).

-spec record(outcome()) -> ok.
%% Keeps the outcome for `check`, and logs a new problem.
record(Outcome) ->
    #{outcome := Earlier} = State = state(),
    ok = persistent_term:put(?MODULE, State#{outcome := Outcome}),
    case failure() of
        #{error := Error} when Outcome =/= Earlier ->
            rabbit_hot_backup_compat:log(error, "~ts",
                                         [rabbit_hot_backup_protocol:format_error(Error)]);
        _ ->
            ok
    end.

-spec failure() -> #{time := integer(), error := rabbit_hot_backup_protocol:error()} | none.
failure() ->
    #{outcome := Outcome, since := Since} = state(),
    case Outcome =/= none andalso map_get(problem, Outcome) =/= <<>> andalso exists() of
        true -> #{time => Since, error => error_of(Outcome)};
        false -> none
    end.

-spec error_of(outcome()) -> rabbit_hot_backup_protocol:error().
error_of(#{problem := Problem} = Outcome) ->
    Hint = io_lib:format(
             "The node retries: start any nodes that are down, and clear any alarms. If that does "
             "not help, run `rabbitmq-hot-backup restore ~ts --into ~ts` with `--all --overdue` "
             "for overdue messages, or `--queue QUEUE --missing` for transient ones, which may "
             "repeat consumed messages. Then remove ~ts.",
             [maps:get(backup, Outcome, <<"ID">>), node(), directory()]),
    #{code => failed, message => <<"the node restore is not finished: ", Problem/binary>>,
      hint => unicode:characters_to_binary(Hint)}.

-spec finished_backup() -> Id :: binary().
%% The backup whose pending messages all running members have delivered, in a recent boot. Empty if
%% there is none.
finished_backup() ->
    Statuses = [status() | [Status || {_, Status} <- peers()]],
    Outcomes = [Outcome || #{outcome := #{} = Outcome, age := Age} <- Statuses, Age < ?RECENT],
    Problems = [Problem || #{problem := Problem} <- Outcomes, Problem =/= <<>>],
    case {Problems, [Backup || #{backup := Backup} <- Outcomes, Backup =/= <<>>]} of
        {[], [Backup | _]} -> Backup;
        _ -> <<>>
    end.

%% ------------------------------------------------------------------
%% After the boot

-spec start_link() -> {ok, pid()} | ignore.
start_link() ->
    case rabbit_hot_backup_guard:protect(fun exists/0, false) of
        true -> {ok, proc_lib:spawn_link(fun await_boot/0)};
        false -> ignore
    end.

-spec await_boot() -> ok.
await_boot() ->
    case rabbit_hot_backup_compat:is_booted() of
        true ->
            _ = file:delete(path("unserved")),
            retry(?FIRST_PAUSE);
        false ->
            timer:sleep(?BOOT_POLL),
            await_boot()
    end.

-spec retry(Pause :: pos_integer()) -> ok.
retry(Pause) ->
    Failed = unfinished(<<"the plugin could not run the program">>),
    case rabbit_hot_backup_guard:protect(fun() -> attempt(true, ?LATE_ATTEMPT) end, Failed) of
        busy ->
            ok;
        Outcome ->
            _ = file:del_dir(directory()),
            ok = record(unless_links_remain(Outcome))
    end,
    timer:sleep(Pause),
    case exists() of
        true -> retry(min(2 * Pause, ?LONGEST_PAUSE));
        false -> ok
    end.

-spec unless_links_remain(outcome()) -> outcome().
unless_links_remain(Outcome) ->
    case filelib:is_file(path("links.json")) of
        true -> Outcome#{problem := <<"its shovels and upstreams could not be held, and may take "
                                      "the original's messages: delete them now">>};
        false -> Outcome
    end.
