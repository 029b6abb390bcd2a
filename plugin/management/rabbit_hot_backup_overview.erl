%% Everything that is to be seen of the plugin at a glance: what runs, where backups go, what is
%% set, what went wrong last. docs/openapi.json has the fields.
-module(rabbit_hot_backup_overview).

-export([status/0]).

-type part() :: #{atom() => term()}.

-spec status() -> part().
status() ->
    ok = rabbit_hot_backup_status:refresh(),
    #{summary := Summary, running := Running, jobs := Jobs, last_copy := Copy,
      configuration := #{settings := Settings, problems := Problems}} = Document =
        rabbit_hot_backup_status:document([work, plan]),
    #{<<"assessment">> := Assessment} = Summary,
    Changes = rabbit_hot_backup_identity_change:pending(Assessment),
    #{node => node(),
      version => rabbit_hot_backup_compat:plugin_version(),
      identity => text(rabbit_hot_backup_identity:id()),
      identity_change => change(identity, [], Changes),
      timeline => text(rabbit_hot_backup_identity:timeline()),
      timeline_change => change(timeline, [concurrent], Changes),
      in_doubt => [Id || Running =:= [], Id <- maps:get(<<"in_doubt">>, Assessment, [])],
      message_log => message_log(map_get(message_log, Document), Assessment),
      undo_log => undo_log(map_get(undo_log, Document)),
      standby => standby(map_get(follower, Document)),
      repository => repository(map_get(repository, Document), Summary),
      program => rabbit_hot_backup_json:program(map_get(program, Document)),
      running => [rabbit_hot_backup_json:job_in_list(Job) || Job <- Running],
      last_failure => last_failure(rabbit_hot_backup_monitor:last_failure(Jobs)),
      schedule => schedule(map_get(schedule, Document)),
      retention => rabbit_hot_backup_settings:written_retention(),
      retention_period => case rabbit_hot_backup_settings:retention() of
                              [{keep_within, Period} | _] -> rabbit_hot_backup_quantity:spell_out(Period);
                              _ -> null
                          end,
      settings => settings(),
      unseen_failure => unseen_failure(map_get(unseen_failure, Document)),
      last_success => last_success(Summary),
      last_copy => last_copy(Copy),
      copied_by => case Copy of
                       {left_to, Node} -> Node;
                       _ -> null
                   end,
      backups_left => backups_left(Summary, rabbit_hot_backup_catalogue:space(Summary)),
      sources => maps:from_list([{Name, Source} || #{name := Name, source := Source} <- Settings]),
      problems => Problems}.

-spec repository(Path :: binary(), rabbit_hot_backup_catalogue:summary()) -> part().
repository(Path, #{<<"repository">> := Repository, error := Error}) ->
    #{path => Path,
      was_used => rabbit_hot_backup_repositories:known(Path) =/= none,
      encrypted => maps:get(<<"encrypted">>, Repository, null),
      free_bytes => maps:get(<<"free_bytes">>, Repository, null),
      total_bytes => maps:get(<<"total_bytes">>, Repository, null),
      error => case Error of
                   undefined -> null;
                   _ -> rabbit_hot_backup_json:error(Error)
               end}.

-spec last_success(rabbit_hot_backup_catalogue:summary()) -> part() | null.
%% The newest backup of this node, with its age and verdict.
last_success(#{<<"newest">> := #{<<"backup">> := Id, <<"instant">> := Instant,
                                 <<"verdict">> := Verdict, <<"problems">> := Problems} = Backup}) ->
    Age = os:system_time(second) - rabbit_hot_backup_time:milliseconds(Instant) div 1000,
    Missing = [#{node => Node} || #{<<"node">> := Node} <- maps:get(<<"missing">>, Backup, [])],
    #{backup => Id, instant => Instant, age_seconds => Age, verdict => Verdict,
      problems => Problems, missing => Missing};
last_success(#{}) ->
    null.

-spec backups_left(rabbit_hot_backup_catalogue:summary(),
                   {ok, rabbit_hot_backup_catalogue:space()} | unknown) ->
          non_neg_integer() | null.
%% How many more backups there is space for, if they add as much as those of this node have, on
%% average.
backups_left(#{<<"own">> := Count, <<"own_new_bytes">> := Added},
             {ok, #{free_bytes := Free, total_bytes := Total}}) when Added > 0 ->
    Left = max(0, Free - rabbit_hot_backup_settings:min_free_bytes(Total)),
    Left * Count div Added;
backups_left(_, _) ->
    null.

-spec change(identity | timeline, Fields :: [atom()], rabbit_hot_backup_identity_change:changes()) ->
          part() | null.
change(Kind, Fields, Changes) ->
    case map_get(Kind, Changes) of
        [] -> null;
        Others -> #{earlier => [maps:with([Kind, backups, newest | Fields], Other) || Other <- Others],
                    message => rabbit_hot_backup_identity_change:describe(Kind, Others)}
    end.

-spec message_log(map() | off, rabbit_hot_backup_assessment:assessment()) -> part() | null.
message_log(off, _) ->
    null;
message_log(#{keep := Keep, max_spool := Limit, problem := Problem} = Log, Assessment) ->
    (maps:with([pattern, spool_bytes, dropping], Log))#{
      keep_seconds => Keep, max_spool_bytes => Limit, problem => text(Problem),
      coverage => maps:get(<<"message_log">>, Assessment, null)}.

-spec undo_log(map() | off) -> part() | null.
undo_log(off) ->
    null;
undo_log(#{exclude := Exclude, spool_bytes := Bytes, max_spool := Limit, dropping := IsDropping,
           problem := Problem}) ->
    Pattern = case Exclude of
                  <<>> -> null;
                  _ -> Exclude
              end,
    #{exclude => Pattern, spool_bytes => Bytes, max_spool_bytes => Limit,
      dropping => IsDropping, problem => text(Problem)}.

-spec standby(rabbit_hot_backup_standby_runner:status() | none) -> part() | null.
standby(none) ->
    null;
standby(#{instant_ms := Instant, error := Error} = Status) ->
    Known = maps:map(fun(_, <<>>) -> null; (_, Value) -> Value end, maps:remove(instant_ms, Status)),
    Known#{instant => case Instant of
                          null -> null;
                          _ -> rabbit_hot_backup_json:time(Instant)
                      end,
           error := case Error of
                        none -> null;
                        _ -> rabbit_hot_backup_json:error(Error)
                    end}.

-spec last_failure(rabbit_hot_backup_monitor:failure() | none) -> part() | null.
last_failure(none) ->
    null;
last_failure(#{job := Job, time := Time, error := Error}) ->
    #{kind => Job, finished => rabbit_hot_backup_json:time(Time),
      error => rabbit_hot_backup_json:error(Error)}.

-spec unseen_failure(rabbit_hot_backup_monitor:failure() | none) -> part() | null.
unseen_failure(none) ->
    null;
unseen_failure(#{job := Job, time := Time, error := Error} = Failure) ->
    Details = maps:remove(code, rabbit_hot_backup_json:error(Error)),
    Details#{job => maps:get(id, Failure, null), kind => Job,
             'when' => rabbit_hot_backup_json:time(Time)}.

-spec last_copy(rabbit_hot_backup_last_copy:state()) -> part() | null.
last_copy({copied, Backup, #{time := Time} = Point}) ->
    #{backup => Backup, timestamp => rabbit_hot_backup_json:time(Time),
      age_seconds => ceil(rabbit_hot_backup_last_copy:age(Point) / 1000)};
last_copy({copied, Backup, none}) ->
    #{backup => Backup, timestamp => null, age_seconds => null};
last_copy(_) ->
    null.

-spec schedule(rabbit_hot_backup_schedule:status()) -> part().
schedule(#{backup := Backup, drill := Drill, suspended := IsSuspended}) ->
    #{suspended => IsSuspended,
      backup => maps:get(schedule, Backup),
      next_backup => next(Backup),
      drill => maps:get(schedule, Drill),
      next_drill => next(Drill)}.

-spec next(#{next := rabbit_hot_backup_cron:seconds() | null, atom() => term()}) -> binary() | null.
next(#{next := null}) -> null;
next(#{next := Seconds}) -> rabbit_hot_backup_json:time(Seconds * 1000).

-spec settings() -> part().
settings() ->
    #{max_pause => rabbit_hot_backup_settings:max_pause(),
      rate_limit => rabbit_hot_backup_settings:rate_limit(),
      compression => rabbit_hot_backup_settings:compression(),
      transient_messages => rabbit_hot_backup_settings:transient_messages(),
      copy_to => text(rabbit_hot_backup_settings:copy_to()),
      stall_timeout => rabbit_hot_backup_settings:stall_timeout(),
      time_zone => rabbit_hot_backup_settings:time_zone(),
      verify_after_backup => rabbit_hot_backup_settings:verify_after_backup(),
      min_free_space => space(rabbit_hot_backup_settings:min_free_space()),
      hook_before => text(rabbit_hot_backup_settings:hook(before)),
      hook_after => text(rabbit_hot_backup_settings:hook('after')),
      hook_timeout => rabbit_hot_backup_settings:hook_timeout()}.

-spec space(non_neg_integer() | {percent, 0..99}) -> non_neg_integer() | binary().
space({percent, Percent}) -> <<(integer_to_binary(Percent))/binary, "%">>;
space(Bytes) -> Bytes.

-spec text(binary() | none) -> binary() | null.
text(none) -> null;
text(Text) -> Text.
