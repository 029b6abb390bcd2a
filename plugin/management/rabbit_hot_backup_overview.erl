%% Everything that is to be seen of the plugin at a glance: what runs, where backups go, what is
%% set, what went wrong last. docs/openapi.json has the fields.
-module(rabbit_hot_backup_overview).

-export([status/0]).

-type part() :: #{atom() => term()}.

-spec status() -> part().
status() ->
    #{jobs := Running, port := Port, repository := Path} = rabbit_hot_backup:status(),
    Space = rabbit_hot_backup_catalogue:space(),
    {Error, LastSuccess, Left} =
        rabbit_hot_backup_catalogue:view(
          fun({Backups, Problem}) ->
                  {Problem, rabbit_hot_backup_health:last_success(Backups),
                   rabbit_hot_backup_health:backups_left(Backups, Space)}
          end),
    Assessment = rabbit_hot_backup_catalogue:assessment(),
    Changes = rabbit_hot_backup_identity_change:pending(Assessment),
    Copy = rabbit_hot_backup_last_copy:read(),
    #{node => node(),
      version => rabbit_hot_backup_compat:plugin_version(),
      identity => text(rabbit_hot_backup_identity:id()),
      identity_change => change(identity, [], Changes),
      timeline => text(rabbit_hot_backup_identity:timeline()),
      timeline_change => change(timeline, [concurrent], Changes),
      in_doubt => [Id || Running =:= [], Id <- maps:get(<<"in_doubt">>, Assessment, [])],
      message_log => message_log(rabbit_hot_backup_message_log:status(), Assessment),
      undo_log => undo_log(rabbit_hot_backup_undo_log:status()),
      standby => standby(rabbit_hot_backup_standby_runner:status()),
      repository => repository(Path, Space, Error),
      program => rabbit_hot_backup_json:program(Port),
      running => [rabbit_hot_backup_json:job_in_list(Job) || Job <- Running],
      last_failure => last_failure(rabbit_hot_backup_monitor:last_failure()),
      schedule => schedule(rabbit_hot_backup_schedule:status()),
      retention => rabbit_hot_backup_settings:written_retention(),
      retention_period => case rabbit_hot_backup_settings:retention() of
                              [{keep_within, Period} | _] -> rabbit_hot_backup_quantity:spell_out(Period);
                              _ -> null
                          end,
      settings => settings(),
      unseen_failure => unseen_failure(rabbit_hot_backup_unseen:last()),
      last_success => LastSuccess,
      last_copy => last_copy(Copy),
      copied_by => case Copy of
                       {left_to, Node} -> Node;
                       _ -> null
                   end,
      backups_left => case Left of
                          {ok, Number} -> Number;
                          unknown -> null
                      end,
      sources => rabbit_hot_backup_configuration:sources(),
      problems => rabbit_hot_backup_configuration:problems()}.

-spec repository(Path :: binary(), {ok, rabbit_hot_backup_catalogue:space()} | unknown,
                 rabbit_hot_backup_protocol:error() | undefined) -> part().
repository(Path, Space, Error) ->
    {Free, Total} = case Space of
                        {ok, #{free_bytes := FreeBytes, total_bytes := TotalBytes}} ->
                            {FreeBytes, TotalBytes};
                        unknown -> {null, null}
                    end,
    #{path => Path,
      encrypted => case rabbit_hot_backup_catalogue:is_encrypted() of
                       unknown -> null;
                       Encrypted -> Encrypted
                   end,
      free_bytes => Free,
      total_bytes => Total,
      error => case Error of
                   undefined -> null;
                   _ -> rabbit_hot_backup_json:error(Error)
               end}.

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
last_copy({copied, Backup, Time}) ->
    #{backup => Backup, timestamp => rabbit_hot_backup_json:time(Time),
      age_seconds => max(0, os:system_time(millisecond) - Time) div 1000};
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
