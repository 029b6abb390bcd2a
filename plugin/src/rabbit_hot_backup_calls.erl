%% The request table: all that the program can ask of the plugin outside a session.
%% docs/internals/protocol.md, "The request table".
%%
%% sidecar/controller/node.hpp says what the controller's requests mean, and the headers in
%% sidecar/broker/ those of commands.
-module(rabbit_hot_backup_calls).

-export([call/2, notice/2]).

-type fields() :: rabbit_hot_backup_protocol:details().
-type answer() :: ok | {ok, map()} | {error, map()}.

%% In milliseconds.
-define(COPY_UPKEEP_INTERVAL, 5 * 60000).
-define(INSPECT_TIMEOUT, 60000).
-define(NOTIFY_TIMEOUT, 45000).
-define(PEER_TIMEOUT, 1000).
-define(SURVEY_TIMEOUT, 60000).

-spec call(Request :: term(), fields()) -> term().
%% The controller's requests, which return an answer(). First, facts.
call(settings, _) ->
    {ok, settings()};
call(storage_options, _) ->
    {ok, storage_options()};
call(spools, _) ->
    {ok, spools()};
call(next_due, #{activity := Activity, since := Since}) ->
    %% The controller learns of a schedule that was just removed at its next look.
    case rabbit_hot_backup_settings:due_after(Activity, Since) of
        none -> {ok, #{time => Since + 1}};
        Time -> {ok, #{time => Time}}
    end;
%% Jobs.
call(back_up, #{retry := Retry}) ->
    rabbit_hot_backup_controller_jobs:back_up(Retry);
call(verify, #{backup := Backup, patience := Patience} = Fields) ->
    Actor = maps:get(actor, Fields, rabbit_hot_backup_jobs:scheduler()),
    rabbit_hot_backup_controller_jobs:verify(Backup, Actor, Patience);
call(drill, #{backup := Backup}) ->
    rabbit_hot_backup_controller_jobs:drill(Backup);
call(copy, #{destination := Destination, arguments := Arguments}) ->
    rabbit_hot_backup_controller_jobs:copy(Destination, Arguments);
%% Workers.
call(work, #{lane := Lane, location := Location, request := Request, fields := Json} = Fields) ->
    Options = (maps:with([timeout], Fields))#{lane => {Lane, Location}},
    Decoded = rabbit_hot_backup_compat:decode_json(Json),
    rabbit_hot_backup_worker:in_time(rabbit_hot_backup_worker:request(Request, Decoded, Options));
call(notify, #{event := Event, previous := Previous}) ->
    notify(Event#{node => node()}, Previous, rabbit_hot_backup_settings:notification());
%% The repository.
call(check_space, _) ->
    rabbit_hot_backup_space:check();
call(list, _) ->
    ok = rabbit_hot_backup_catalogue:changed(),
    list(rabbit_hot_backup_catalogue:readable_summary());
call(find, #{backup := Backup}) ->
    ok = rabbit_hot_backup_catalogue:changed(),
    case rabbit_hot_backup_catalogue:find(repository, Backup) of
        {ok, #{} = Listed} -> {ok, maps:with([<<"parts">>, <<"manifest">>], Listed)};
        _ -> ok
    end;
call(unverified_part, #{backup := Backup}) ->
    ok = rabbit_hot_backup_catalogue:changed(),
    unverified_part(rabbit_hot_backup_contents:unverified(Backup));
call(review_list, _) ->
    ok = rabbit_hot_backup_catalogue:changed(),
    ok = rabbit_hot_backup_monitor:round_ended(),
    rabbit_hot_backup_monitor:sync();
call(conclude_round, #{steps_have_passed := HavePassed}) ->
    ok = rabbit_hot_backup_monitor:sync(),
    _ = [rabbit_hot_backup_acceptance:round_ended() || HavePassed],
    ok;
%% The destination.
call(probe, #{destination := Destination}) ->
    Assessed = rabbit_hot_backup_catalogue:assess(Destination),
    _ = [rabbit_hot_backup_identity_change:note_copies(Found) || {ok, Found} <- [Assessed]],
    {ok, #{responds => Assessed =/= timeout orelse filename:pathtype(Destination) =/= absolute}};
call(record_listing, #{destination := Destination}) ->
    ok = rabbit_hot_backup_last_copy:assessed(rabbit_hot_backup_catalogue:assess(Destination)),
    rabbit_hot_backup_monitor:copy_recorded();
call(record_failure, _) ->
    rabbit_hot_backup_last_copy:assessed(unknown);
call(record_copy, #{destination := Destination, backup := Backup}) ->
    ok = rabbit_hot_backup_last_copy:copied(Destination, Backup),
    rabbit_hot_backup_monitor:copy_recorded();
call(record_appends, #{destination := Destination, backup := Id, since := Since, until := Until}) ->
    ok = rabbit_hot_backup_last_copy:appended(Destination, Id, Since, Until),
    rabbit_hot_backup_monitor:copy_recorded();
call(record_copier, #{destination := Destination, node := Name}) ->
    ok = case binary_to_existing_atom(Name) of
             Own when Own =:= node() -> rabbit_hot_backup_last_copy:take_over(Destination);
             Member -> rabbit_hot_backup_last_copy:left_to(Member)
         end,
    rabbit_hot_backup_monitor:copy_recorded();
%% The other members.
call(elect, #{activity := backup}) ->
    {ok, #{node => elected(rabbit_hot_backup_election:look())}};
call(elect, #{activity := drill}) ->
    {ok, #{node => elected(rabbit_hot_backup_election:drill())}};
call(members, _) ->
    {ok, #{are_all_running => rabbit_hot_backup_election:is_whole(),
           running => [Node || rabbit_hot_backup_settings:schedule_scope() =:= cluster,
                               Node <- rabbit_hot_backup_compat:running(), Node =/= node()]}};
call(member, #{node := Name}) ->
    About = rabbit_hot_backup_part:about([binary_to_existing_atom(Name)]),
    {ok, #{makes_copies => [Member || #{makes_copies := false} = Member <- About] =:= []}};
call(ask_member, #{node := Name, request := Request, backup := Backup} = Fields) ->
    case rabbit_hot_backup_release:call(binary_to_existing_atom(Name), rabbit_hot_backup_controller,
                                        serve_member, [Request, #{backup => Backup}],
                                        maps:get(timeout, Fields, infinity)) of
        {badrpc, _} -> {error, rabbit_hot_backup_protocol:error(failed, "no answer")};
        Answer -> Answer
    end;
%% The requests of commands and workers. First, the status.
call(is_running, _) ->
    whereis(rabbit_hot_backup_jobs) =/= undefined;
call(is_standby, _) ->
    rabbit_hot_backup_standby_state:is_standby();
call(status, #{sections := Sections}) ->
    rabbit_hot_backup_status:document(Sections);
call(protection, _) ->
    rabbit_hot_backup_protection:report();
call(member_reports, _) ->
    rabbit_hot_backup_protection:member_reports();
call(self_check, #{max_age := MaxAge}) ->
    rabbit_hot_backup_protection:check(MaxAge);
call(due_after, #{time := Time}) ->
    rabbit_hot_backup_settings:due_after(backup, Time);
call(limits, _) ->
    rabbit_hot_backup_compat:limits();
call(cluster_name, _) ->
    rabbit_hot_backup_compat:cluster_name();
call(members_of_cluster, _) ->
    rabbit_hot_backup_compat:members();
%% Settings.
call(configuration, _) ->
    rabbit_hot_backup_configuration:look();
call(locations, _) ->
    #{repository => rabbit_hot_backup_settings:repository(),
      copy_to => text(rabbit_hot_backup_settings:copy_to()),
      key_file => text(rabbit_hot_backup_settings:key_file())};
call(store_variables, _) ->
    rabbit_hot_backup_store:told();
call(retention, _) ->
    rabbit_hot_backup_prune_options:configured();
call(compare_settings, #{names := Names, values := Values, term_files := Files}) ->
    rabbit_hot_backup_file_settings:compare(Names, Values, Files);
call(change_settings, #{changes := Changes, user := User}) ->
    rabbit_hot_backup:change_settings(Changes, #{user => User});
%% Setup.
call(capabilities, _) ->
    capabilities();
call(survey, #{locations := Locations}) ->
    rabbit_hot_backup_worker:request(survey, #{node => node(), locations => Locations},
                                     #{variables => [], timeout => ?SURVEY_TIMEOUT});
call(local_settings, _) ->
    rabbit_hot_backup_local_changes:describe();
call(local_content, #{setting := Setting}) ->
    rabbit_hot_backup_local_changes:content(Setting);
call(store_local, #{local := Local, copy_to := Destination}) ->
    rabbit_hot_backup_local_changes:store(Local, Destination);
call(test_settings, #{changes := Changes, local := Local}) ->
    rabbit_hot_backup_configuration:test(Changes, Local);
call(test_settings, #{changes := Changes}) ->
    rabbit_hot_backup_configuration:check(Changes, true);
call(preview_retention, #{location := Location, rules := Rules, changes := Changes} = Fields) ->
    rabbit_hot_backup_prune_options:preview(Location, Rules, Changes, maps:get(local, Fields, #{}));
%% Rounds and jobs.
call(start_round, #{actor := Actor}) ->
    %% The caller repeats the request while a round is running.
    case rabbit_hot_backup_schedule:start_round() of
        {error, #{code := busy}} = Busy -> Busy;
        Result -> rabbit_hot_backup_audit:record(run_now, Actor, #{}, Result)
    end;
call(round_result, #{id := Id}) ->
    rabbit_hot_backup_schedule:round_result(Id);
call(await_copies, #{backup := Backup}) ->
    rabbit_hot_backup_schedule:await_copies(Backup);
call(scheduled_scope, _) ->
    rabbit_hot_backup_election:options();
call(is_backing_up, _) ->
    rabbit_hot_backup_jobs:current() =/= none;
call(start_backup, #{options := Options, actor := Actor}) ->
    rabbit_hot_backup:start_backup(Options#{actor => Actor});
call(start_drill, #{backup := Backup, user := User}) ->
    rabbit_hot_backup:start_drill(Backup, #{user => User});
call(job, #{id := Id}) ->
    rabbit_hot_backup:job(Id);
call(cancel, #{id := Id}) ->
    rabbit_hot_backup:cancel(Id);
%% Commands on the broker's repositories.
call(run_on_peer, #{node := Name, command := Command}) ->
    rabbit_hot_backup_peer:run(Name, Command);
call(inspect, #{location := Location, backups := Backups}) ->
    Fields = #{location => Location, backups => Backups,
               is_known => rabbit_hot_backup_repositories:known(Location) =/= none},
    with_storage(inspect, Fields, ?INSPECT_TIMEOUT);
call(change_ring, #{actor := Actor, action := Action, key := Key, location := Location} = Fields) ->
    Result = with_storage('change-ring', maps:with([location, change], Fields),
                          map_get(timeout, Fields)),
    ok = rabbit_hot_backup_relay:restart_program(),
    Subject = maps:from_list([{repository, Location} | [{key, Key} || Key =/= <<>>]]),
    rabbit_hot_backup_audit:record(Action, Actor, Subject, Result);
call(replace_key, #{actor := Actor, key := Key, content := Content}) ->
    rabbit_hot_backup_audit:record(replace_key, Actor, #{key => Key},
                                   rabbit_hot_backup_local_changes:replace_key(Content));
call(record_changes, #{actor := Actor, changes := Changes, is_of_copies := IsOfCopies}) ->
    _ = [rabbit_hot_backup_audit:record(Action, Actor, Subject, ok)
         || #{action := Action, subject := Subject} <- Changes],
    ok = rabbit_hot_backup_catalogue:changed_on_all(),
    HasDeletions = lists:any(fun(#{action := Action}) -> Action =:= delete end, Changes),
    _ = [rabbit_hot_backup_protection:review_copies() || IsOfCopies, HasDeletions],
    ok;
%% Identity and recovery.
call(identity, _) ->
    rabbit_hot_backup_identity:id();
call(node_state, _) ->
    rabbit_hot_backup_identity:to_json(rabbit_hot_backup_identity:current());
call(restored_backup, _) ->
    prim_file:read_file(rabbit_hot_backup_data_files:path(restored));
call(finished_restore, _) ->
    rabbit_hot_backup_pending:finished_backup();
call(record_recovery, #{lost := Nodes}) ->
    rabbit_hot_backup_identity:record_recovery(Nodes);
call(supersede, #{identities := Ids}) ->
    rabbit_hot_backup_identity:supersede(Ids);
call(acknowledge_timelines, #{user := User}) ->
    rabbit_hot_backup_identity_change:acknowledge(#{user => User});
call(review_succession, #{timeline := Timeline}) ->
    rabbit_hot_backup_succession:review(Timeline);
call(confirm_succession, #{token := Token, user := User}) ->
    rabbit_hot_backup_succession:confirm(Token, #{user => User});
call(review_recovery, _) ->
    rabbit_hot_backup_recovery:review();
call(renew_recovery, _) ->
    rabbit_hot_backup_recovery:renew();
call(leave_move_note, #{location := Location, destination := Destination}) ->
    rabbit_hot_backup_recovery:leave_note(Location, Destination);
call(leave_succession, #{location := Location, succession := Succession}) ->
    rabbit_hot_backup_recovery:leave_succession(Location, Succession).

-spec notice(Topic :: term(), fields()) -> ok.
%% These run in the process that carries the controller's messages, and must not wait.
notice(log, #{level := Level, text := Text}) ->
    rabbit_hot_backup_compat:log(Level, "~ts", [Text]);
notice(log_repeated, #{topic := Topic, text := Text}) ->
    rabbit_hot_backup_jobs:repeated(Topic, "~ts", [Text]);
notice(failed, #{step := Step, error := Error, job := 0}) ->
    rabbit_hot_backup_monitor:failed(Step, Error);
notice(failed, #{step := Step, error := Error, job := Job}) ->
    rabbit_hot_backup_monitor:failed(Step, Error, Job);
notice(skipped, #{activity := Activity, error := Error}) ->
    rabbit_hot_backup_monitor:failed({skipped, Activity}, Error);
notice(done, #{step := Step}) ->
    rabbit_hot_backup_monitor:done(Step);
notice(pruned, #{repository := _} = Subject) ->
    ok = rabbit_hot_backup_audit:record(prune, rabbit_hot_backup_jobs:scheduler(), Subject, ok),
    rabbit_hot_backup_monitor:done(prune);
notice(copy_checked, #{is_good := IsGood}) ->
    rabbit_hot_backup_monitor:copy_checked(IsGood);
notice(planned, Times) ->
    rabbit_hot_backup_monitor:planned(Times);
notice(invalidate_list, _) ->
    rabbit_hot_backup_catalogue:changed().

%% ------------------------------------------------------------------

-spec settings() -> fields().
settings() ->
    IsDrill = fun(#{kind := Kind}) -> Kind =:= drill end,
    #{node => node(),
      time => os:system_time(millisecond),
      clock_offset => rabbit_hot_backup_time:clock_offset(),
      is_booted => rabbit_hot_backup_compat:is_booted(),
      backup => schedule(backup),
      drill => schedule(drill),
      time_zone => rabbit_hot_backup_settings:time_zone(),
      is_frequent => rabbit_hot_backup_settings:is_frequent(),
      is_paused => rabbit_hot_backup_settings:is_paused(),
      verifies => rabbit_hot_backup_settings:verify_after_backup(),
      is_drilling => lists:any(IsDrill, rabbit_hot_backup_jobs:running()),
      has_retention => rabbit_hot_backup_settings:retention() =/= [],
      repository => rabbit_hot_backup_settings:repository(),
      destination => text(rabbit_hot_backup_settings:copy_to()),
      %% Tests shorten it.
      copy_upkeep_interval =>
          application:get_env(rabbitmq_hot_backup, copy_upkeep_interval, ?COPY_UPKEEP_INTERVAL),
      before_hook => text(rabbit_hot_backup_settings:hook(before)),
      after_hook => text(rabbit_hot_backup_settings:hook('after')),
      hook_timeout => rabbit_hot_backup_settings:hook_timeout(),
      notifies => rabbit_hot_backup_settings:notification() =/= none}.

-spec schedule(backup | drill) -> #{text := binary(), is_interval := boolean()} | null.
%% Nothing is due on a standby until it is promoted.
schedule(Activity) ->
    case rabbit_hot_backup_standby_state:is_standby()
        orelse rabbit_hot_backup_settings:schedule(Activity) of
        {ok, Text, Schedule} ->
            #{text => Text, is_interval => rabbit_hot_backup_cron:is_interval(Schedule)};
        _ ->
            null
    end.

-spec storage_options() -> fields().
storage_options() ->
    Rules = fun(Retention) -> words(rabbit_hot_backup_settings:retention_options(Retention)) end,
    Destination = text(rabbit_hot_backup_settings:copy_to()),
    #{repository => rabbit_hot_backup_settings:repository(),
      own_backups => unicode:characters_to_binary(rabbit_hot_backup_commands:own_backups()),
      retention => Rules(rabbit_hot_backup_settings:retention()),
      copy_retention => Rules(rabbit_hot_backup_settings:copy_retention()),
      copy_verification => words(rabbit_hot_backup_settings:verify_new_options(Destination)),
      is_frequent => rabbit_hot_backup_settings:is_frequent()}.

-spec spools() -> fields().
spools() ->
    Logs = [rabbit_hot_backup_message_log:status(), rabbit_hot_backup_undo_log:status()],
    IsHalfFull = case Logs of
                     [#{spool_bytes := Used, max_spool := Max}, _] when 2 * Used >= Max -> true;
                     [_, #{needs_backup := NeedsBackup}] -> NeedsBackup;
                     _ -> false
                 end,
    #{is_half_full => IsHalfFull,
      has_gap => [Log || #{gap := ended, problem := none} = Log <- Logs] =/= [],
      is_backing_up => rabbit_hot_backup_jobs:running_in(backup) =/= none,
      earlier_nodes => length([Node || Node <- nodes(), Node < node()])}.

-spec capabilities() -> fields().
capabilities() ->
    Known = #{rabbitmq_version => rabbit_hot_backup_compat:rabbitmq_version()},
    case rabbit_hot_backup_log_compat:unsupported() of
        none -> Known#{undo_spool_limit => rabbit_hot_backup_undo_log:spool_limit()};
        _ -> Known
    end.

-spec list({ok, rabbit_hot_backup_catalogue:summary()} | {error, map()}) -> answer().
list({ok, #{<<"assessment">> := Assessment, <<"newest">> := Newest, <<"to_drill">> := ToDrill}}) ->
    Start = [Started || #{<<"started">> := Started} <- [Newest]],
    Verified = [Id || #{<<"last_checked">> := #{<<"backup">> := Id}} <- [Assessment]],
    {ok, #{newest_start => iolist_to_binary(Start), last_verified => iolist_to_binary(Verified),
           to_drill => ToDrill}};
list({error, Error}) ->
    {error, Error}.

-spec unverified_part(none | {Node :: binary(), later | damaged}) -> answer().
unverified_part(none) ->
    ok;
unverified_part({Name, Reason}) ->
    %% Neither a node nor its plugin resumes a round when it starts again.
    Running = [Node || Node <- [node() | nodes()], atom_to_binary(Node) =:= Name,
                       rpc:call(Node, erlang, whereis, [rabbit_hot_backup_jobs], ?PEER_TIMEOUT)
                           =/= undefined],
    case {Reason, Running} of
        {later, []} -> {ok, #{node => Name, reason => stopped}};
        _ -> {ok, #{node => Name, reason => Reason}}
    end.

-spec notify(Event :: map(), Previous :: binary(), Settings :: map() | none) -> answer().
%% The URL is in no message of the controller's.
notify(_, _, none) ->
    {ok, #{sent => <<>>}};
notify(Event, Previous, Settings) ->
    Request = Settings#{event => Event, previous => Previous,
                        protection => rabbit_hot_backup_protection:report()},
    case rabbit_hot_backup_worker:request(notify, Request,
                                          #{lane => notify, timeout => ?NOTIFY_TIMEOUT}) of
        timeout ->
            {error, rabbit_hot_backup_protocol:error(stalled, "no answer within ~b seconds",
                                                     [?NOTIFY_TIMEOUT div 1000])};
        Answer ->
            Answer
    end.

-spec with_storage(Request :: atom(), map(), Timeout :: pos_integer()) -> answer().
%% In a worker that has the settings of both the repository and the copies.
with_storage(Request, Fields, Timeout) ->
    Options = #{variables => rabbit_hot_backup_store:all_variables(), timeout => Timeout},
    rabbit_hot_backup_worker:in_time(rabbit_hot_backup_worker:request(Request, Fields, Options)).

-spec elected(ours | {left_to, node()}) -> node().
elected(ours) -> node();
elected({left_to, Node}) -> Node.

-spec text(binary() | none) -> binary().
text(none) -> <<>>;
text(Text) -> Text.

-spec words([iodata()]) -> [binary()].
words(Words) ->
    [unicode:characters_to_binary(Word) || Word <- Words].
