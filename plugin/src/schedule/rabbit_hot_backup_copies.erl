%% Copies backups to the directory that the setting `copy_to` names, and applies the retention there.
%%
%% Whoever has made a backup asks for it and does not wait: a network that hangs is not to keep the
%% next backup from being made. One copy runs at a time. What is asked for meanwhile is done after
%% it, once: a copy takes along all that is newer than the last one there.
-module(rabbit_hot_backup_copies).

-behaviour(gen_server).

-export([start_link/0, copy/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-type stuck() :: rabbit_hot_backup_os_process:os_process() | none.
%% A look at the directory that has not come back.

-record(state, {copying = none :: pid() | resting | none,
                began = 0 :: integer(),  % in milliseconds of the monotonic clock
                again = false :: boolean(),
                stuck = none :: stuck()}).

%% How long the directory may take to answer, and to be listed, in milliseconds.
-define(GLANCE, 10000).
-define(LOOK, 60000).
%% How long another writer there is waited for, and how long a retention may take then.
-define(PATIENCE, 3600000).
-define(REMOVE, 600000).
%% How long the verification of a copy may take.
-define(VERIFY, 24 * 3600000).

-spec start_link() -> {ok, pid()} | {error, term()}.
start_link() ->
    case gen_server:start_link({local, ?MODULE}, ?MODULE, [], []) of
        ignore -> {error, ignore};
        Started -> Started
    end.

-spec copy() -> ok.
%% There is a new backup.
copy() ->
    gen_server:cast(?MODULE, copy).

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #state{}}.
init([]) ->
    process_flag(trap_exit, true),
    {ok, #state{}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {noreply, #state{}}.
handle_call(_, _, State) ->
    {noreply, State}.

-spec handle_cast(copy, #state{}) -> {noreply, #state{}}.
handle_cast(copy, #state{copying = none, stuck = Stuck} = State) ->
    case rabbit_hot_backup_settings:copy_to() of
        none ->
            {noreply, State};
        Directory ->
            Copying = proc_lib:spawn_link(fun() -> exit({shutdown, run(Directory, Stuck)}) end),
            {noreply, State#state{copying = Copying, again = false,
                                  began = erlang:monotonic_time(millisecond)}}
    end;
handle_cast(copy, State) ->
    {noreply, State#state{again = true}}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}}.
handle_info({'EXIT', Copying, Reason}, #state{copying = Copying, began = Began} = State) ->
    Stuck = case Reason of
                {shutdown, Left} ->
                    Left;
                _ ->
                    ok = failed(rabbit_hot_backup_protocol:error(
                                  failed, "the copy crashed: ~tp", [Reason]), none),
                    none
            end,
    Rest = rabbit_hot_backup_upkeep:rest(erlang:monotonic_time(millisecond) - Began),
    _ = erlang:send_after(Rest, self(), rested),
    {noreply, State#state{copying = resting, stuck = Stuck}};
handle_info(rested, #state{copying = resting, again = Again} = State) ->
    _ = [copy() || Again],
    {noreply, State#state{copying = none, again = false}};
handle_info(_, State) ->
    {noreply, State}.

%% ------------------------------------------------------------------

-spec run(Directory :: binary(), stuck()) -> stuck().
run(Directory, Stuck) ->
    case glance(Directory, Stuck) of
        none ->
            ok = rabbit_hot_backup_jobs:subscribe(),
            case copy_making_room(Directory) of
                ok -> ok;
                {error, Error, Job} -> failed(Error, Job)
            end,
            none;
        Left ->
            ok = failed(rabbit_hot_backup_protocol:error(
                          stalled, "~ts, where backups are copied to, does not answer", [Directory],
                          "See whether its disk works, or the network that it is mounted over. The "
                          "copies are made up for with the next backup after that."), none),
            Left
    end.

-spec failed(rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none) -> ok.
failed(Error, Job) ->
    rabbit_hot_backup_monitor:failed(copy, Error, Job).

-spec glance(Directory :: binary(), stuck()) -> stuck().
%% A process that waits for a dead server cannot even be killed: one of them is enough.
glance(Directory, none) ->
    case rabbit_hot_backup_program:run_all(["list", "--repository", Directory], ?GLANCE, ?LOOK) of
        {late, Process} ->
            Process;
        {ok, Objects} ->
            ok = rabbit_hot_backup_identity_change:note_copies(
                   [Copy || #{<<"message_type">> := <<"summary">>} = Copy <- Objects]),
            none;
        {error, _, _} ->
            none
    end;
glance(Directory, Stuck) ->
    case rabbit_hot_backup_os_process:wait(Stuck, 0) of
        gone -> glance(Directory, none);
        running -> Stuck
    end.

-spec copy_making_room(Directory :: binary()) ->
          ok | {error, rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none}.
%% Where space is lacking, the retention comes first, and the copy gets a second try.
copy_making_room(Directory) ->
    case copy(Directory) of
        {error, Error, _} = Failed ->
            case rabbit_hot_backup_disk_full:is_cause_of(Error) andalso prune(Directory) of
                {ok, [_ | _]} -> copy(Directory);
                _ -> Failed
            end;
        ok ->
            ok
    end.

-spec copy(Directory :: binary()) ->
          ok | {error, rabbit_hot_backup_protocol:error(), rabbit_hot_backup_jobs:id() | none}.
copy(Directory) ->
    %% Where there was a repository, an empty directory is a disk that is not mounted.
    Known = rabbit_hot_backup_repositories:known(Directory),
    Arguments = ["copy", "--newer", "--to", Directory,
                 "--repository", rabbit_hot_backup_settings:repository(),
                 ["--retry-lock=", integer_to_list(?PATIENCE div 1000)]]
        ++ ["--existing" || Known =/= none],
    Order = #{kind => copy, repository => Directory, actor => rabbit_hot_backup_jobs:scheduler()},
    case rabbit_hot_backup_task:start(Order, Arguments) of
        {ok, Id} ->
            receive
                {job_ended, #{id := Id, state := done,
                              result := #{<<"to_id">> := There, <<"copied">> := Copied}}} ->
                    ok = remember(Directory, There, Known),
                    verify_and_prune(Directory, [Backup || rabbit_hot_backup_settings:verify_after_backup(),
                                                           Backup <- Copied]);
                {job_ended, #{id := Id, error := Error}} ->
                    {error, Error, Id};
                {job_ended, #{id := Id}} ->
                    {error, rabbit_hot_backup_protocol:error(cancelled, "the copy was cancelled"), Id}
            end;
        {error, Error} ->
            {error, Error, none}
    end.

-spec remember(Directory :: binary(), Id :: binary(), Known :: {ok, binary()} | none) -> ok.
remember(_, Id, {ok, Id}) ->
    ok;
remember(Directory, Id, _) ->
    case rabbit_hot_backup_repositories:remember(Directory, Id) of
        ok ->
            ok;
        {error, Error} ->
            rabbit_hot_backup_compat:log(
              warning, "the node will not notice when ~ts is not mounted: ~ts",
              [Directory, rabbit_hot_backup_protocol:format_error(Error)])
    end.

-spec verify_and_prune(Directory :: binary(), Copied :: [binary()]) ->
          ok | {error, rabbit_hot_backup_protocol:error(), none}.
%% As in the repository, nothing is removed unless the new copies are intact. The verification is no
%% job, because a scheduled backup would wait for that.
verify_and_prune(Directory, [Backup | Others]) ->
    Arguments = ["verify", Backup, "--repository", Directory
                 | rabbit_hot_backup_settings:verify_new_options(Directory)],
    case rabbit_hot_backup_program:run(Arguments, ?VERIFY) of
        {ok, _} ->
            ok = rabbit_hot_backup_monitor:copy_checked(true),
            verify_and_prune(Directory, Others);
        {error, #{code := damaged}} ->
            ok = rabbit_hot_backup_monitor:copy_checked(false),
            {error, rabbit_hot_backup_protocol:error(
                      damaged, "the copy of backup ~ts in ~ts is damaged", [Backup, Directory],
                      "Run `rabbitmq-hot-backup verify --all` there, and check that disk."), none};
        {error, Error} ->
            {error, Error, none}
    end;
verify_and_prune(Directory, []) ->
    case prune(Directory) of
        {ok, _} -> ok;
        {error, Error} -> {error, Error, none}
    end.

-spec prune(Directory :: binary()) ->
          {ok, Removed :: [binary()]} | {error, rabbit_hot_backup_protocol:error()}.
prune(Directory) ->
    case rabbit_hot_backup_settings:retention_options(rabbit_hot_backup_settings:copy_retention()) of
        [] ->
            {ok, []};
        Rules ->
            Arguments = ["prune", "--repository", Directory,
                         ["--retry-lock=", integer_to_list(?PATIENCE div 1000)]
                         | rabbit_hot_backup_catalogue:own_backups() ++ Rules],
            case rabbit_hot_backup_program:run(Arguments, ?PATIENCE + ?REMOVE) of
                {ok, Objects} -> {ok, [Id || #{<<"removed">> := Ids} <- Objects, Id <- Ids]};
                {error, Error} -> {error, Error}
            end
    end.
