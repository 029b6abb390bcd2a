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

-type summary() :: rabbit_hot_backup_catalogue:summary().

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
    Read = fun() -> families(rabbit_hot_backup_status:document([])) end,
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

-spec families(rabbit_hot_backup_status:document()) -> [family()].
%% A family without samples is left out: what is not known is not zero.
families(#{jobs := {ok, Jobs}, is_readable := IsReadable, last_readable := Summary} = Document) ->
    Readable = {"repository_readable", gauge, "Whether the repository is readable",
                [case IsReadable of true -> 1; false -> 0 end]},
    All = [Readable | jobs(Jobs)] ++ repository(Summary, Jobs) ++ copies(Jobs) ++ log_gaps(Summary)
        ++ spool(map_get(message_log, Document)) ++ undo_spool(map_get(undo_log, Document))
        ++ memory(map_get(memory, Document)) ++ standby(map_get(standby, Document)),
    [Family || {_, _, _, [_ | _]} = Family <- All];
families(#{jobs := none}) ->
    [].

-spec copies(rabbit_hot_backup_monitor:metrics()) -> [family()].
copies(#{last_copy := State}) ->
    Points = [Point || {copied, _, #{} = Point} <- [State]],
    IsConfigured = case State of
                       off -> 0;
                       {left_to, _} -> 0;
                       _ -> 1
                   end,
    [{"copy_configured", gauge, "Whether this node is expected to make off-site copies",
      [IsConfigured]},
     {"last_copy_timestamp_seconds", gauge,
      "Start time of the newest off-site copy that omits nothing",
      [Time / 1000 || #{time := Time} <- Points]},
     {"last_copy_age_seconds", gauge, "Age of the newest off-site copy that omits nothing",
      [rabbit_hot_backup_last_copy:age(Point) / 1000 || Point <- Points]}];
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

-spec log_gaps(summary() | none) -> [family()].
log_gaps(#{<<"assessment">> := #{<<"message_log">> := #{<<"gaps">> := Gaps,
                                                        <<"unlisted_gaps">> := Unlisted}}}) ->
    [{"message_log_gaps", gauge, "Gaps in the period that the message log covers", [length(Gaps) + Unlisted]},
     {"message_log_last_gap_timestamp_seconds", gauge, "End of the message log's last gap",
      [seconds(map_get(<<"to">>, lists:last(Gaps))) || Gaps =/= []]}];
log_gaps(_) ->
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
       planned := Planned, changes := Changes}) ->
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

-spec repository(summary() | none, rabbit_hot_backup_monitor:metrics()) -> [family()].
repository(#{<<"count">> := Backups, <<"protected">> := Protected,
             <<"unreadable">> := Unreadable} = Summary, Jobs) ->
    Checks = [{Kind, {Time / 1000, IsGood}}
              || {Kind, Key} <- [{verify, <<"verified">>}, {drill, <<"booted">>}],
                 #{Key := #{<<"time">> := Time, <<"is_good">> := IsGood}} <- [Summary]]
        ++ [{copy, Check} || #{copy_check := Check} <- [Jobs]],
    Space = rabbit_hot_backup_catalogue:space(Summary),
    [{"backups", gauge, "Backups in the repository", [Backups]},
     {"backups_protected", gauge, "Protected backups in the repository", [Protected]},
     {"backups_unreadable", gauge, "Backups whose manifest cannot be read", [Unreadable]},
     {"repository_size_bytes", gauge, "Storage used by all backups",
      [Used || {ok, #{used_bytes := Used}} <- [Space]]},
     {"repository_free_bytes", gauge, "Free space on the repository's file system",
      [Free || {ok, #{free_bytes := Free}} <- [Space]]},
     {"repository_capacity_bytes", gauge, "Size of the repository's file system",
      [Total || {ok, #{total_bytes := Total}} <- [Space]]},
     {"last_check_timestamp_seconds", gauge, "Time of the last check of a backup of this node",
      [{[{kind, Job}], Time} || {Job, {Time, _}} <- Checks]},
     {"last_check_ok", gauge, "Whether the last check passed",
      [{[{kind, Job}], case IsGood of true -> 1; false -> 0 end}
       || {Job, {_, IsGood}} <- Checks]}]
        ++ newest(Summary);
repository(none, _) ->
    [].

-spec newest(summary()) -> [family()].
newest(#{<<"newest">> := Backup, <<"assessment">> := Assessment}) ->
    Now = os:system_time(millisecond) / 1000,
    Field = fun(Key) -> [Value || #{Key := Value} <- [Backup], Value =/= null] end,
    Instants = [seconds(Instant) || Instant <- Field(<<"instant">>)],
    Verified = [seconds(Instant)
                || #{<<"last_checked">> := #{<<"instant">> := Instant}} <- [Assessment]],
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
      [case Verdict of <<"degraded">> -> 1; _ -> 0 end || Verdict <- Field(<<"verdict">>)]},
     {"last_duration_seconds", gauge, "Duration of the newest backup",
      [seconds(Finished) - seconds(Started)
       || #{<<"started">> := Started, <<"finished">> := Finished} <- [Backup]]},
     {"last_size_bytes", gauge, "Size of the newest backup", Field(<<"bytes">>)},
     {"last_new_bytes", gauge, "Bytes that the newest backup added to the repository",
      Field(<<"new_bytes">>)},
     {"last_compression_ratio", gauge, "Compression ratio of the newest backup",
      Field(<<"compression_ratio">>)},
     {"last_omitted_transient_messages", gauge,
      "Transient messages of durable queues that the newest backup omits",
      [Count || #{<<"transient_omitted">> := Count} <- Field(<<"coverage">>)]},
     {"last_unflushed_queues", gauge, "Queues that the newest backup could not flush",
      [Count || #{<<"unflushed_queues">> := Count} <- Field(<<"coverage">>)]},
     {"last_pause_seconds", gauge, "How long the newest backup paused the node",
      [Pause / 1000000 || Pause <- Field(<<"pause_us">>)]}].

-spec seconds(Time :: binary()) -> float().
seconds(Time) ->
    rabbit_hot_backup_time:milliseconds(Time) / 1000.
