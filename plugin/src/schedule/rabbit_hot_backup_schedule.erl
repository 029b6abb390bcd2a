%% The schedule, as the rest of the plugin and the command line see it. Its logic is in the
%% controller (sidecar/controller/controller.hpp), to which these functions forward.
-module(rabbit_hot_backup_schedule).

-export([status/0, run_now/0, is_busy/0, finish/0]).
-export([start_round/0, round_result/1, await_copies/1, notification_failure/0]).
-import(rabbit_hot_backup_controller, [ask/3]).

-export_type([status/0]).

-type error() :: {error, rabbit_hot_backup_protocol:error()}.

-type status() :: #{time_zone := rabbit_hot_backup_cron:zone(),
                    suspended := boolean(),
                    backup := line(),
                    drill := line()}.

-type line() :: #{schedule := binary() | null,
                  next := rabbit_hot_backup_cron:seconds() | null,
                  running := boolean(),
                  last := #{finished := rabbit_hot_backup_cron:seconds(),
                            outcome := done | failed} | null}.
%% `last`: the last run since the controller was started.

-type failure() :: #{node := binary(), step := atom(), error := rabbit_hot_backup_protocol:error()}.

%% In milliseconds: for an answer that the controller has ready, and for the last round. That leaves
%% a second of the ten by which a stop may be delayed.
-define(ANSWER, 10000).
-define(LAST_ROUND, 9000).

-spec status() -> status().
%% The controller first looks at the settings and the clock. Without it, nothing is planned.
status() ->
    Lines = case ask(status, #{}, ?ANSWER) of
                {ok, Known} -> Known;
                {error, _} -> #{backup => unplanned(backup), drill => unplanned(drill)}
            end,
    Lines#{time_zone => rabbit_hot_backup_settings:time_zone(),
           suspended => rabbit_hot_backup_standby_state:is_standby()}.

-spec unplanned(backup | drill) -> line().
unplanned(Activity) ->
    Text = case rabbit_hot_backup_settings:schedule(Activity) of
               {ok, Written, _} -> Written;
               none -> null
           end,
    #{schedule => Text, next => null, running => false, last => null}.

-spec run_now() -> ok | error().
%% Does now what is done by schedule, hooks and retention included.
run_now() ->
    case start_round() of
        {ok, _} -> ok;
        {error, Error} -> {error, Error}
    end.

-spec start_round() -> {ok, Id :: binary()} | error().
%% The same, for a caller that wants the result.
start_round() ->
    case ask(start_round, #{}, ?ANSWER) of
        {ok, #{id := Id}} -> {ok, Id};
        {error, Error} -> {error, Error}
    end.

-spec round_result(Id :: binary()) ->
          #{backup := binary(), failures := [failure()]} | running | unknown.
%% `unknown`: the controller has restarted since.
round_result(Id) ->
    case ask(round_result, #{id => Id}, infinity) of
        {ok, #{failures := _} = Result} -> Result;
        {ok, #{running := true}} -> running;
        _ -> unknown
    end.

-spec is_busy() -> boolean().
%% Whether any step of a round is running here. It asks in the order in which they hand over.
is_busy() ->
    rabbit_hot_backup_jobs:running_in(backup) =/= none
        orelse ask(is_busy, #{}, infinity) =:= {ok, #{is_busy => true}}.

-spec notification_failure() ->
          {ok, #{time := integer(), error := rabbit_hot_backup_protocol:error()} | none} | error().
%% That of the last notification. The verdict asks this, and so learns of a silent controller.
notification_failure() ->
    case ask(notification_failure, #{}, ?ANSWER) of
        {ok, #{error := _} = Failure} -> {ok, Failure};
        {ok, #{}} -> {ok, none};
        {error, Error} -> {error, Error}
    end.

-spec await_copies(Backup :: binary()) -> ok | error().
%% Waits until all members have copied a user's backup, if it is to be copied.
await_copies(Backup) ->
    IsKnown = fun(#{kind := Kind, repository := Repository} = Job) ->
                      Kind =:= backup andalso maps:get(backup, Job, none) =:= Backup
                          andalso Repository =:= rabbit_hot_backup_settings:repository()
              end,
    ok = rabbit_hot_backup_controller:await_job(Backup),
    case rabbit_hot_backup_settings:copy_to() =/= none
        andalso lists:any(IsKnown, rabbit_hot_backup_jobs:history()) of
        true ->
            Answers = rabbit_hot_backup_release:multicall(
                        nodes_of(Backup), rabbit_hot_backup_controller, serve_member,
                        [await_part, #{backup => Backup}], infinity),
            copy_result(Answers -- [{ok, {ok, #{failures => []}}} || _ <- Answers]);
        false ->
            ok
    end.

-spec nodes_of(Backup :: binary()) -> [node()].
nodes_of(Backup) ->
    Names = [Name || {ok, #{<<"parts">> := Parts}}
                         <- [rabbit_hot_backup_catalogue:find(repository, Backup)],
                     #{<<"node">> := Name} <- Parts],
    [node() | [Node || Node <- nodes(), lists:member(atom_to_binary(Node), Names)]].

-spec copy_result(OtherAnswers :: [term()]) -> ok | error().
copy_result([]) ->
    ok;
copy_result(Answers) ->
    Reason = case [Failure || {ok, {ok, #{failures := [Failure | _]}}} <- Answers] of
                 [#{node := Node, error := #{message := Message}} | _] -> [Node, ": ", Message];
                 [] -> "a member did not answer"
             end,
    {error, rabbit_hot_backup_protocol:error(
              failed, "~ts", [Reason], "Remove the cause, and run `rabbitmq-hot-backup run-now`.")}.

-spec finish() -> HasLastBackup :: boolean().
%% Before the plugin stops, a node with a schedule makes a last backup, and copies it. So does one
%% whose logs are about to be deleted.
finish() ->
    Logs = [rabbit_hot_backup_message_log:status(), rabbit_hot_backup_undo_log:status()],
    LosesLogs = Logs =/= [off, off] andalso not rabbit_hot_backup_compat:is_plugin_enabled(),
    HasSchedule = rabbit_hot_backup_settings:schedule(backup) =/= none,
    LastBackup = case rabbit_hot_backup_standby_state:is_standby() of
                     false when LosesLogs -> always;
                     false when HasSchedule -> unless_first;
                     _ -> never
                 end,
    case ask(finish, #{last_backup => LastBackup}, ?LAST_ROUND) of
        _ when LastBackup =:= never ->
            false;
        {ok, #{backup := <<>>, failures := []}} ->
            false;
        {ok, #{backup := Backup, failures := []}} ->
            rabbit_hot_backup_compat:log(info, "backup ~ts is the last before the stop", [Backup]),
            true;
        {ok, #{backup := Backup, failures := [#{error := Error} | _]}} ->
            ok = warn_of_last_round(Error),
            Backup =/= <<>>;
        {error, Error} ->
            ok = warn_of_last_round(Error),
            false
    end.

-spec warn_of_last_round(rabbit_hot_backup_protocol:error()) -> ok.
warn_of_last_round(#{message := Message}) ->
    rabbit_hot_backup_compat:log(
      warning, "the last backup before the stop, or its copy, is incomplete: ~ts. Keep this node's "
               "data, or start it and run `rabbitmq-hot-backup run-now`.", [Message]).
