%% Metrics for Prometheus, where the plugin rabbitmq_prometheus is enabled:
%% docs/reference/status.md, "Metrics".
%%
%% A collector of the library `prometheus`, which comes with RabbitMQ. Plugins come and go while the
%% node runs, so the collector is registered again and again, which costs nothing.
-module(rabbit_hot_backup_prometheus).

-export([register/0, deregister/0]).

%% For the library.
-export([collect_mf/2, deregister_cleanup/1]).

-type sample() :: number() | {[{atom(), term()}], number()} | rabbit_hot_backup_monitor:histogram().

-type family() :: {Name :: string(), counter | gauge | histogram, Help :: string(), [sample()]}.

-define(PREFIX, "rabbitmq_hot_backup_").
%% Where the metrics of a node are, and the same without aggregation.
-define(REGISTRIES, [default, 'per-object']).

-spec register() -> ok.
register() ->
    case whereis(prometheus_sup) of
        undefined -> ok;
        _ -> each_registry(register_collector)
    end.

-spec deregister() -> ok.
deregister() ->
    case whereis(prometheus_sup) of
        undefined -> ok;
        _ -> each_registry(deregister_collector)
    end.

-spec each_registry(atom()) -> ok.
%% The library may be on its way out.
each_registry(Function) ->
    lists:foreach(fun(Registry) ->
                          try prometheus_registry:Function(Registry, ?MODULE)
                          catch error:_ -> ok
                          end
                  end, ?REGISTRIES).

-spec deregister_cleanup(term()) -> ok.
deregister_cleanup(_) ->
    ok.

-spec collect_mf(term(), fun((term()) -> term())) -> ok.
collect_mf(_Registry, Callback) ->
    %% An exception would fail the whole scrape.
    Read = fun() ->
                   case rabbit_hot_backup_monitor:metrics() of
                       {ok, Known} -> families(Known);
                       none -> []
                   end
           end,
    Metrics = rabbit_hot_backup_guard:protect(Read, []),
    lists:foreach(
      fun({Name, Type, Help, Samples}) ->
              Callback(prometheus_model_helpers:create_mf(
                         list_to_binary(?PREFIX ++ Name), list_to_binary(Help), Type, Samples))
      end, uptime() ++ Metrics).

-spec uptime() -> [family()].
%% Also while there is nothing else.
uptime() ->
    case rabbit_hot_backup_uptime:read() of
        {ok, #{up := Up, failures := Failures}} ->
            [{"up", gauge, "Whether the plugin's processes are running",
              [case Up of true -> 1; false -> 0 end]},
             {"restarts_total", counter,
              "Restarts of the plugin's processes after a failure", [Failures]}];
        none ->
            []
    end.

-spec families(rabbit_hot_backup_monitor:metrics()) -> [family()].
%% A family without samples is left out: what is not known is not zero.
families(Metrics) ->
    [Family || {_, _, _, [_ | _]} = Family <- jobs(Metrics) ++ repository(Metrics) ++ copies(Metrics)
                   ++ spool(rabbit_hot_backup_message_log:status()) ++ log_gaps(Metrics)
                   ++ undo_spool(rabbit_hot_backup_undo_log:status())
                   ++ memory(rabbit_hot_backup_memory:usage())
                   ++ standby(rabbit_hot_backup_standby_state:summary())].

-spec copies(rabbit_hot_backup_monitor:metrics()) -> [family()].
copies(#{last_copy := State}) ->
    Now = os:system_time(millisecond) / 1000,
    Times = [Time / 1000 || {copied, _, Time} <- [State]],
    [{"copy_configured", gauge, "Whether this node is expected to make off-site copies",
      [case State =:= none orelse Times =/= [] of true -> 1; false -> 0 end]},
     {"last_copy_timestamp_seconds", gauge, "Start time of the newest backup that was copied off-site",
      Times},
     {"last_copy_age_seconds", gauge, "Age of the newest backup that was copied off-site",
      [Now - Time || Time <- Times]}];
copies(#{}) ->
    [].

-spec spool(map() | off) -> [family()].
spool(#{spool_bytes := Bytes, max_spool := Limit, dropping := IsDropping, problem := Problem}) ->
    [{"message_log_spool_bytes", gauge, "Size of the message log's spool", [Bytes]},
     {"message_log_spool_limit_bytes", gauge, "Size at which the spool is full", [Limit]},
     {"message_log_dropping", gauge, "Whether the message log drops messages or cannot capture them",
      [case IsDropping orelse Problem =/= none of true -> 1; false -> 0 end]}];
spool(off) ->
    [].

-spec undo_spool(map() | off) -> [family()].
undo_spool(#{spool_bytes := Bytes, max_spool := Limit} = Status) ->
    Dropping = case Status of
                   #{dropping := false, problem := none} -> 0;
                   #{} -> 1
               end,
    [{"undo_log_spool_bytes", gauge, "Size of the undo log's spool", [Bytes]},
     {"undo_log_spool_limit_bytes", gauge, "Size at which the undo log's spool is full", [Limit]},
     {"undo_log_dropping", gauge, "Whether the undo log drops records or cannot capture them",
      [Dropping]}];
undo_spool(off) ->
    [].

-spec memory({Used :: non_neg_integer(), Limit :: pos_integer()} | none) -> [family()].
memory({Used, Limit}) ->
    [{"memory_bytes", gauge, "Message data that the plugin keeps in the node's memory", [Used]},
     {"memory_limit_bytes", gauge, "Memory at which the logs drop messages", [Limit]}];
memory(none) ->
    [].

-spec log_gaps(rabbit_hot_backup_monitor:metrics()) -> [family()].
log_gaps(#{logged_period := #{<<"gaps">> := Gaps, <<"unlisted_gaps">> := Unlisted}}) ->
    [{"message_log_gaps", gauge, "Gaps in the period that the message log covers", [length(Gaps) + Unlisted]},
     {"message_log_last_gap_timestamp_seconds", gauge, "End of the message log's last gap",
      [rabbit_hot_backup_listing:time(<<"to">>, lists:last(Gaps)) || Gaps =/= []]}];
log_gaps(#{}) ->
    [].

-spec standby(rabbit_hot_backup_standby_state:summary() | none) -> [family()].
standby(#{state := Phase, lag_seconds := Lag, delay_seconds := Delay, problems := Problems}) ->
    [{"standby_state", gauge, "The state of this standby",
      [{[{state, Name}], length([Name || Name =:= Phase])}
       || Name <- [waiting, following, stopped, promoted]]},
     {"standby_lag_seconds", gauge, "Age of the last backup that this standby applied",
      [Lag || Lag =/= null]},
     {"standby_delay_seconds", gauge, "Configured delay of this standby",
      [Delay || Phase =/= promoted]},
     {"standby_problems", gauge, "Known differences between this standby and the last backup it applied",
      [length(Problems) || Phase =/= promoted]}];
standby(none) ->
    [].

-spec jobs(rabbit_hot_backup_monitor:metrics()) -> [family()].
jobs(#{done := Done, failures := Failures, pauses := Pauses, running := Running,
       planned := Planned, readable := Readable, changes := Changes}) ->
    #{identity := Identities, timeline := Timelines} = rabbit_hot_backup_identity_change:unacknowledged(Changes),
    Jobs = [backup, verify, drill, restore, copy],
    [{"completed_total", counter, "Jobs that succeeded since the plugin started",
      [{[{kind, Job}], maps:get(Job, Done, 0)} || Job <- [prune | Jobs]]},
     {"failures_total", counter, "Jobs that failed since the plugin started",
      [{[{kind, Job}, {reason, Reason}], Count}
       || {{Job, Reason}, Count} <- maps:to_list(maps:merge(no_failures(), Failures))]},
     {"running", gauge, "Jobs that are running",
      [{[{kind, Job}], maps:get(Job, Running, 0)} || Job <- Jobs]},
     {"pause_seconds", histogram, "How long backups paused the node", [Pauses]},
     {"next_run_timestamp_seconds", gauge, "Time of the next scheduled run",
      [{[{kind, Job}], Time} || {Job, Time} <- maps:to_list(Planned)]},
     {"repository_readable", gauge, "Whether the repository is readable",
      [case Readable of true -> 1; false -> 0 end]},
     {"identity_changed", gauge,
      "Whether the node's data was replaced since an earlier backup and the change is unacknowledged",
      [min(1, length(Identities))]},
     {"timeline_changed", gauge,
      "Whether the node's data has backups on another timeline that is neither succeeded nor acknowledged",
      [min(1, length(Timelines))]}].

-spec no_failures() -> map().
%% A counter that appears with its first failure never rises, as Prometheus sees it.
no_failures() ->
    Reasons = [failed, busy, locked, unsupported, mismatch, stalled, usage, damaged, not_found,
               protected, hook, space, skipped],
    maps:from_list([{{Job, Reason}, 0} || Job <- [backup, verify, drill, restore, prune, copy],
                                          Reason <- Reasons]).

-spec repository(rabbit_hot_backup_monitor:metrics()) -> [family()].
repository(#{repository := #{backups := Backups, protected := Protected, unreadable := Unreadable,
                             checks := OfRepository} = Repository} = Metrics) ->
    Checks = maps:to_list(OfRepository) ++ [{copy, Check} || #{copy_check := Check} <- [Metrics]],
    Now = os:system_time(millisecond) / 1000,
    Space = maps:get(space, Repository, #{}),
    [{"backups", gauge, "Backups in the repository", [Backups]},
     {"backups_protected", gauge, "Protected backups in the repository", [Protected]},
     {"backups_unreadable", gauge, "Backups whose manifest cannot be read", [Unreadable]},
     {"repository_size_bytes", gauge, "Storage used by all backups",
      [Used || #{used_bytes := Used} <- [Space]]},
     {"repository_free_bytes", gauge, "Free space on the repository's file system",
      [Free || #{free_bytes := Free} <- [Space]]},
     {"repository_capacity_bytes", gauge, "Size of the repository's file system",
      [Total || #{total_bytes := Total} <- [Space]]},
     {"last_check_timestamp_seconds", gauge, "Time of the last check of a backup of this node",
      [{[{kind, Job}], Time} || {Job, {Time, _}} <- Checks]},
     {"last_check_ok", gauge, "Whether the last check passed",
      [{[{kind, Job}], case IsGood of true -> 1; false -> 0 end}
       || {Job, {_, IsGood}} <- Checks]}]
        ++ newest(Repository, Now);
repository(#{}) ->
    [].

-spec newest(rabbit_hot_backup_monitor:repository(), Now :: float()) -> [family()].
newest(Repository, Now) ->
    Newest = [Known || #{newest := Known} <- [Repository]],
    Instants = [Instant || #{instant := Instant} <- Newest],
    Verified = [Instant || #{newest_verified := Instant} <- [Repository]],
    [{"last_success_timestamp_seconds", gauge, "Point in time of this node's newest backup",
      Instants},
     {"last_success_age_seconds", gauge, "Age of this node's newest backup",
      [Now - Instant || Instant <- Instants]},
     {"last_verified_timestamp_seconds", gauge,
      "Point in time of this node's newest verified backup", Verified},
     {"last_verified_age_seconds", gauge,
      "Age of this node's newest verified backup",
      [Now - Instant || Instant <- Verified]},
     {"last_degraded", gauge, "Whether the newest backup lacks nodes or messages, or is not bootable",
      [case Verdict of <<"degraded">> -> 1; _ -> 0 end || #{verdict := Verdict} <- Newest]},
     {"last_duration_seconds", gauge, "Duration of the newest backup",
      [Seconds || #{seconds := Seconds} <- Newest]},
     {"last_size_bytes", gauge, "Size of the newest backup", [Bytes || #{bytes := Bytes} <- Newest]},
     {"last_new_bytes", gauge, "Bytes that the newest backup added to the repository",
      [Bytes || #{new_bytes := Bytes} <- Newest]},
     {"last_compression_ratio", gauge,
      "Compression ratio of the newest backup",
      [Ratio || #{ratio := Ratio} <- Newest]},
     {"last_omitted_transient_messages", gauge,
      "Transient messages of durable queues that the newest backup omits",
      [Count || #{coverage := #{<<"transient_omitted">> := Count}} <- Newest]},
     {"last_unflushed_queues", gauge, "Queues that the newest backup could not flush",
      [Count || #{coverage := #{<<"unflushed_queues">> := Count}} <- Newest]},
     {"last_pause_seconds", gauge, "How long the newest backup paused the node",
      [Pause / 1000000 || #{pause_us := Pause} <- Newest]}].
