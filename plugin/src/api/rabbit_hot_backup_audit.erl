%% Who wanted what done, and whether it was: a line in the broker's log for each action, and an
%% event for each that the plugin agreed to. What the schedule does, perhaps each minute, has lines
%% of level debug; and what follows each of its backups, the verification and the retention, is no
%% event of its own.
%%
%% The plugin rabbitmq_event_exchange forwards the events: `hot_backup_restore_started` has the
%% routing key `hot.backup.restore.started`.
-module(rabbit_hot_backup_audit).

-export([record/4, reported/1, log/3]).

-export_type([action/0, subject/0]).

%% Of one value in a line, in characters.
-define(LONGEST, 2000).

-type action() :: back_up | verify | drill | restore | cancel | protect | unprotect | delete | prune
                | download | read | search | configure | see | acknowledge | confirm_succession
                | import | read_configuration | read_definitions | promote | resume | run_now
                | tag | note | copy | unlock | upgrade | initialize
                | add_key | remove_key | rotate_key | replace_key | keep_recovery.

-type subject() :: #{backup => binary(), repository => binary(), job => pos_integer(),
                     queue => binary(), reason => binary(), settings => binary(), failure => binary(),
                     identity => binary(), timeline => binary(), options => binary(),
                     file => binary(), scope => binary(), key => binary(), tags => binary(),
                     source => binary()}.
%% What it was done to. `reason`: that of a protection. `settings`: with their new values.

-spec record(action(), rabbit_hot_backup_jobs:actor(), subject(), Result) -> Result
              when Result :: ok | {ok, term()} | {error, rabbit_hot_backup_protocol:error()}.
%% Returns the result of the action. That of a start is the number of a job.
record(Action, Actor, Subject, {error, Error} = Result) ->
    Reason = one_line(rabbit_hot_backup_protocol:format_error(Error)),
    rabbit_hot_backup_compat:log(warning, "~ts: ~ts: refused: ~ts",
                                 [who(Actor), wish(Action, Subject), Reason]),
    Result;
record(Action, Actor, Subject, Result) ->
    Known = case Result of
                {ok, Job} when is_integer(Job) -> Subject#{job => Job};
                _ -> Subject
            end,
    log(Action, Actor, Known),
    case follows_backup(Action) andalso Actor =:= rabbit_hot_backup_jobs:scheduler() of
        true -> ok;
        false -> rabbit_hot_backup_compat:notify(event(Action), properties(Actor, Known))
    end,
    Result.

-spec reported(rabbit_hot_backup_protocol:details()) -> ok | bad_arguments.
%% What the program is about to restore or import. If it runs for a job, the line has that job's
%% user, and the event was already emitted when the job started.
reported(#{action := Action, user := User, host := Host, os_pid := OsPid} = Details)
  when Action =:= restore orelse Action =:= import, is_binary(User), is_binary(Host) ->
    Subject = maps:filter(fun(_, Text) -> is_binary(Text) andalso Text =/= <<>> end,
                          maps:with([backup, file, queue, scope], Details)),
    case [Job || #{kind := restore, session := Task} = Job <- rabbit_hot_backup_jobs:running(),
                 rabbit_hot_backup_task:runs(Task, OsPid)] of
        [#{id := Id, actor := Actor}] -> log(Action, Actor, Subject#{job => Id});
        _ -> record(Action, #{user => <<"os:", User/binary>>, address => Host}, Subject, ok)
    end;
reported(_) ->
    bad_arguments.

-spec log(action(), rabbit_hot_backup_jobs:actor(), subject()) -> ok.
%% Without an event, for an action that has one elsewhere.
log(Action, Actor, Subject) ->
    rabbit_hot_backup_compat:log(rabbit_hot_backup_jobs:level(Actor), "~ts: ~ts",
                                 [who(Actor), wish(Action, Subject)]).

-spec follows_backup(action()) -> boolean().
follows_backup(Action) ->
    Action =:= verify orelse Action =:= prune.

-spec wish(action(), subject()) -> iodata().
wish(Action, Subject) ->
    [verb(Action, Subject), " "
    | lists:join(", ", [[atom_to_list(Key), " ", text(maps:get(Key, Subject))]
                        || Key <- [backup, file, queue, key, scope, source, repository, job,
                                   options, reason, tags, settings, failure, identity, timeline],
                           maps:is_key(Key, Subject)])].

-spec verb(action(), subject()) -> unicode:chardata().
verb(Action, #{key := _}) -> string:replace(atom_to_list(Action), "_key", "");
verb(Action, _) -> string:replace(atom_to_list(Action), "_", " ").

-spec text(binary() | pos_integer()) -> iodata().
text(Number) when is_integer(Number) -> integer_to_list(Number);
text(Text) -> one_line(Text).

-spec one_line(iodata()) -> binary().
%% Anybody may have written it: it must not look like a line of the log.
one_line(Text) ->
    Characters = case unicode:characters_to_list(Text) of
                     Valid when is_list(Valid) -> Valid;
                     _ -> binary_to_list(iolist_to_binary(Text))
                 end,
    Shown = [lists:sublist(Characters, ?LONGEST) | ["..." || length(Characters) > ?LONGEST]],
    re:replace(Shown, "[\\p{Cc}\\p{Zl}\\p{Zp}]", " ", [global, unicode, {return, binary}]).

-spec who(rabbit_hot_backup_jobs:actor()) -> iodata().
who(#{user := User, address := Address}) -> ["user '", one_line(User), "' at ", one_line(Address)];
who(#{user := User}) -> ["user '", one_line(User), "'"].

-spec event(action()) -> atom().
event(back_up) -> hot_backup_started;
event(run_now) -> hot_backup_round_started;
event(verify) -> hot_backup_verification_started;
event(drill) -> hot_backup_drill_started;
event(restore) -> hot_backup_restore_started;
event(cancel) -> hot_backup_cancelled;
event(protect) -> hot_backup_protected;
event(unprotect) -> hot_backup_unprotected;
event(delete) -> hot_backup_deleted;
event(prune) -> hot_backup_pruned;
event(download) -> hot_backup_downloaded;
event(read) -> hot_backup_messages_read;
event(search) -> hot_backup_messages_searched;
event(read_configuration) -> hot_backup_configuration_read;
event(read_definitions) -> hot_backup_definitions_read;
event(import) -> hot_backup_import_started;
event(configure) -> hot_backup_configured;
event(acknowledge) -> hot_backup_identity_acknowledged;
event(confirm_succession) -> hot_backup_succession_confirmed;
event(promote) -> hot_backup_standby_promoted;
event(resume) -> hot_backup_standby_resumed;
event(tag) -> hot_backup_tagged;
event(note) -> hot_backup_note_added;
event(copy) -> hot_backup_copy_started;
event(unlock) -> hot_backup_unlocked;
event(upgrade) -> hot_backup_repository_upgraded;
event(initialize) -> hot_backup_repository_initialized;
event(add_key) -> hot_backup_key_added;
event(remove_key) -> hot_backup_key_removed;
event(rotate_key) -> hot_backup_key_rotated;
event(replace_key) -> hot_backup_key_replaced;
event(keep_recovery) -> hot_backup_recovery_kept;
event(see) -> hot_backup_failure_seen.

-spec properties(rabbit_hot_backup_jobs:actor(), subject()) -> [{atom(), term()}].
properties(#{user := User} = Actor, Subject) ->
    [{node, node()}, {user_who_performed_action, User}]
        ++ [{address, Address} || #{address := Address} <- [Actor]]
        ++ [{options, one_line(Options)} || #{options := Options} <- [Subject]]
        ++ maps:to_list(maps:remove(options, Subject)).
