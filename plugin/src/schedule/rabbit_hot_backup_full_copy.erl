%% A run of `copy`, which reads the state of the destination, with the verification and the
%% retention that follow it. It runs in a process of rabbit_hot_backup_copies.
-module(rabbit_hot_backup_full_copy).

-export([run/2, failed/2]).

-export_type([order/0, stuck/0, result/0]).

-type order() :: #{directory := binary(), backup := binary(), scope := all | newest | upkeep,
                   unchanged => [binary()]}.
%% `all`: every backup that was not copied yet, except the `unchanged` ones. `newest`: only
%% `backup`, without verification and retention. `upkeep`: as `all`, while newer backups are being
%% appended, but recent routine backups wait for a later run.

-type stuck() :: rabbit_hot_backup_os_process:os_process() | none.
%% A probe of the directory that has not returned.

-type result() :: ok | {error, rabbit_hot_backup_protocol:error()}.

%% How long the directory may take to answer, in milliseconds.
-define(GLANCE, 10000).
%% Timeouts: for another writer's lock on the destination, and for retention there.
-define(PATIENCE, 3600000).
-define(REMOVE, 600000).
%% How long the verification of a copy may take.
-define(VERIFY, 24 * 3600000).

-spec run(order(), stuck()) -> {result(), stuck()}.
run(#{directory := Directory} = Run, Stuck) ->
    case glance(Directory, Stuck) of
        none ->
            ok = rabbit_hot_backup_jobs:subscribe(),
            case copy_making_room(Run) of
                ok -> {ok, none};
                {error, Error, Job} -> {failed(Error, Job), none}
            end;
        Left ->
            Error = rabbit_hot_backup_protocol:error(
                      stalled, "~ts, the copy destination, is not responding", [Directory],
                      "Check its disk or network. Missed copies are made after the next backup."),
            {failed(Error, none), Left}
    end.

-spec failed(rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none) ->
          {error, rabbit_hot_backup_protocol:error()}.
failed(Error, Job) ->
    ok = rabbit_hot_backup_last_copy:assessed(unknown),
    ok = rabbit_hot_backup_notifier:ended(copy, none, [Error]),
    ok = rabbit_hot_backup_monitor:failed(copy, Error, Job),
    {error, Error}.

-spec glance(Directory :: binary(), stuck()) -> stuck().
%% Probes the destination, one process at a time: one that hangs on a dead server cannot be killed.
glance(Directory, none) ->
    case rabbit_hot_backup_catalogue:assess(Directory, ?GLANCE) of
        {late, Process} ->
            %% Object storage has its own timeouts, after which the copy names the cause.
            case filename:pathtype(Directory) of
                absolute -> Process;
                _ -> none
            end;
        {ok, Assessment} ->
            ok = rabbit_hot_backup_identity_change:note_copies(Assessment),
            none;
        {error, _} ->
            none
    end;
glance(Directory, Stuck) ->
    case rabbit_hot_backup_os_process:wait(Stuck, 0) of
        gone -> glance(Directory, none);
        running -> Stuck
    end.

-spec copy_making_room(order()) ->
          ok | {error, rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none}.
%% Where space is lacking, the retention comes first, and the copy gets a second try.
copy_making_room(#{directory := Directory} = Run) ->
    case run_job(Run) of
        {error, Error, _} = Failed ->
            case rabbit_hot_backup_disk_full:is_cause_of(Error) andalso prune(Directory) of
                {ok, [_ | _]} -> run_job(Run);
                _ -> Failed
            end;
        ok ->
            ok
    end.

-spec run_job(order()) ->
          ok | {error, rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none}.
run_job(#{directory := Directory} = Run) ->
    %% Where there was a repository, an empty directory is a disk that is not mounted.
    Known = rabbit_hot_backup_repositories:known(Directory),
    Arguments = ["copy", "--to", Directory,
                 "--repository", rabbit_hot_backup_settings:repository(),
                 ["--retry-lock=", integer_to_list(?PATIENCE div 1000)]]
        ++ ["--existing" || Known =/= none]
        ++ ["--frequent" || rabbit_hot_backup_settings:is_frequent()]
        ++ selection(Run),
    Order = #{kind => copy, repository => Directory, actor => rabbit_hot_backup_jobs:scheduler()},
    case rabbit_hot_backup_task:start(Order, Arguments) of
        {ok, Id} ->
            receive
                {job_ended, #{id := Id} = Job} -> job_ended(Job, Run, Known)
            end;
        {error, Error} ->
            {error, Error, none}
    end.

-spec selection(order()) -> Arguments :: [iodata()].
selection(#{scope := newest, backup := Backup}) ->
    [Backup];
selection(#{scope := Scope} = Run) ->
    ["--newer" | ["--upkeep" || Scope =:= upkeep]]
        ++ [["--unchanged=", Backup] || Backup <- maps:get(unchanged, Run, [])].

-spec job_ended(rabbit_hot_backup_jobs:job(), order(), Known :: {ok, binary()} | none) ->
          ok | {error, rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none}.
job_ended(#{id := Id} = Job, #{directory := Directory, backup := Backup} = Run, Known) ->
    case Job of
        #{state := done, result := #{<<"to_id">> := There}} when map_get(scope, Run) =:= newest ->
            remember(Directory, There, Known);
        #{state := done, result := #{<<"to_id">> := There, <<"copied">> := Copied}} ->
            ok = remember(Directory, There, Known),
            verify_and_prune(to_verify(Copied, Backup), Run);
        #{error := Error, result := #{<<"to_id">> := There, <<"copied">> := [_ | _] = Copied}} ->
            %% An old backup that fails in every run must not stop the retention of the copies.
            ok = remember(Directory, There, Known),
            case lists:member(Backup, Copied)
                andalso verify_and_prune(to_verify(Copied, Backup), Run) of
                {error, _, _} = Failed -> Failed;
                _ -> {error, Error, Id}
            end;
        #{error := Error} ->
            {error, Error, Id};
        #{} ->
            {error, rabbit_hot_backup_protocol:error(cancelled, "the copy was cancelled"), Id}
    end.

-spec remember(Directory :: binary(), Id :: binary(), Known :: {ok, binary()} | none) -> ok.
remember(_, Id, {ok, Id}) ->
    ok;
remember(Directory, Id, _) ->
    case rabbit_hot_backup_repositories:remember_copies(Directory, Id) of
        ok ->
            ok;
        {error, Error} ->
            rabbit_hot_backup_compat:log(
              warning, "the node will not detect if ~ts is not mounted: ~ts",
              [Directory, rabbit_hot_backup_protocol:format_error(Error)])
    end.

-spec to_verify(Copied :: [binary()], Newest :: binary()) -> [binary()].
%% If nothing was copied, an earlier run took the newest backup along, and its copy may be corrupt.
to_verify(Copied, Newest) ->
    case {rabbit_hot_backup_settings:verify_after_backup(),
          Copied =:= [] orelse rabbit_hot_backup_settings:is_frequent()} of
        {false, _} -> [];
        {true, true} -> [Newest];
        {true, false} -> Copied
    end.

-spec verify_and_prune(Copied :: [binary()], order()) ->
          ok | {error, rabbit_hot_backup_protocol:error(), none}.
%% As in the repository, nothing is removed unless the new copies are intact. The verification is no
%% job, because a scheduled backup would wait for that.
verify_and_prune([Backup | Others], #{directory := Directory} = Run) ->
    Arguments = ["verify", Backup, "--repository", Directory
                 | rabbit_hot_backup_settings:verify_new_options(Directory)],
    case rabbit_hot_backup_program:run(Arguments, ?VERIFY) of
        {ok, _} ->
            ok = rabbit_hot_backup_monitor:copy_checked(true),
            verify_and_prune(Others, Run);
        {error, #{code := damaged}} ->
            ok = rabbit_hot_backup_monitor:copy_checked(false),
            Error = rabbit_hot_backup_protocol:error(
                      damaged, "the copy of backup ~ts in ~ts is corrupt", [Backup, Directory],
                      "Run `rabbitmq-hot-backup verify --all` on that repository, and check its "
                      "storage."),
            {error, Error, none};
        {error, Error} ->
            {error, Error, none}
    end;
verify_and_prune([], #{directory := Directory, backup := Newest, scope := Scope}) ->
    Assessment = rabbit_hot_backup_catalogue:assess(Directory, ?GLANCE),
    ok = rabbit_hot_backup_last_copy:assessed(Assessment),
    _ = [rabbit_hot_backup_last_copy:copied(Directory, Newest) || Scope =:= all],
    ok = rabbit_hot_backup_monitor:copy_recorded(),
    case prune(Directory) of
        {ok, _} -> ok;
        {error, Error} -> {error, Error, none}
    end.

-spec prune(Directory :: binary()) ->
          {ok, Removed :: [binary()]} | {error, rabbit_hot_backup_protocol:error()}.
prune(Directory) ->
    Retention = rabbit_hot_backup_settings:copy_retention(),
    case rabbit_hot_backup_settings:retention_options(Retention) of
        [] ->
            {ok, []};
        Rules ->
            Arguments = ["prune", "--repository", Directory,
                         ["--retry-lock=", integer_to_list(?PATIENCE div 1000)]
                         | rabbit_hot_backup_catalogue:own_backups() ++ Rules],
            case sync_and_prune(Directory, Arguments) of
                {ok, Objects} -> {ok, [Id || #{<<"removed">> := Ids} <- Objects, Id <- Ids]};
                {error, Error} -> {error, Error}
            end
    end.

-spec sync_and_prune(Directory :: binary(), PruneArguments :: [iodata()]) ->
          {ok, [rabbit_hot_backup_program:object()]} | {error, rabbit_hot_backup_protocol:error()}.
%% A backup may have been protected or tagged during the copy and its verification, which can take
%% hours.
sync_and_prune(Directory, PruneArguments) ->
    Sync = ["copy", "--annotations-only", "--to", Directory,
            "--repository", rabbit_hot_backup_settings:repository()],
    case rabbit_hot_backup_program:run(Sync, ?REMOVE) of
        {ok, _} -> rabbit_hot_backup_program:run(PruneArguments, ?PATIENCE + ?REMOVE);
        {error, Error} -> {error, Error}
    end.
