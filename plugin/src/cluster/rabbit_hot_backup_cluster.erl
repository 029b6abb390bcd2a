%% Backups of the whole cluster, conducted by this node (rabbit_hot_backup_conductor).
-module(rabbit_hot_backup_cluster).

-export([start/1, status/1, progress/1, cancel/1]).

%% For the other nodes.
-export([nodes_of/1]).

-export_type([options/0, status/0]).

-type options() :: #{repository => binary(),
                     allow_missing => rabbit_hot_backup_members:allowed(),
                     max_pause => pos_integer(),
                     rate_limit => non_neg_integer(),
                     compression => zstd | none,
                     secrets => true,
                     manual => true,
                     transient => boolean(),
                     lock_patience => non_neg_integer(),
                     new_repository => boolean(),
                     full => boolean(),
                     tags => [binary()],
                     actor => rabbit_hot_backup_jobs:actor()}.
%% `repository`: a directory on each node, in place of the nodes' own settings. `allow_missing`:
%% nodes that may be left out. `max_pause` and `lock_patience` are milliseconds.

-type status() :: #{state := running | done | failed,
                    phase := binary(),
                    nodes := [rabbit_hot_backup_jobs:node_progress()],
                    backup => binary(),
                    manifest => binary(),
                    warnings => [binary()],
                    error => rabbit_hot_backup_protocol:error()}.

%% How long the coordinator may take to say how far all nodes are.
-define(GLANCE, 1000).
%% Longer than a conductor waits for all nodes to begin, and than it takes to answer otherwise.
-define(BEGIN, 150 * 1000).
-define(ANSWER, 5000).

-spec start(options()) -> {ok, rabbit_hot_backup_jobs:id()}
                        | {error, rabbit_hot_backup_protocol:error()}.
%% Begins a backup of the cluster. The job is the one of this node's part. It returns when all nodes
%% have ordered their parts, or the first that does not want to has said so.
start(Options) ->
    case rabbit_hot_backup_child_sup:start_child(rabbit_hot_backup_cluster_sup, [Options]) of
        {ok, Conductor} ->
            try
                gen_statem:call(Conductor, begun, ?BEGIN)
            catch
                exit:_ -> {error, gone()}
            end;
        {error, Error} ->
            {error, Error}
    end.

-spec status(rabbit_hot_backup_jobs:id()) ->
          {ok, status()} | {error, rabbit_hot_backup_protocol:error()}.
%% How it is getting on, and for some minutes what came of it.
status(Job) ->
    case [Status || Conductor <- conductors(),
                    {ok, Status} <- [ask(Conductor, {status, Job})]] of
        [Status | _] -> {ok, Status};
        [] -> former(Job)
    end.

-spec progress(rabbit_hot_backup_jobs:job()) -> rabbit_hot_backup_jobs:job().
%% The job, and how far all `nodes` are if it is a part that is being made. The coordinator knows,
%% which may be another node.
progress(#{state := State, part := #{cluster_backup := Id, coordinator := Coordinator}} = Job)
  when State =:= requested; State =:= running ->
    case lists:member(Coordinator, [node() | nodes()])
        andalso rabbit_hot_backup_release:call(Coordinator, ?MODULE, nodes_of, [Id], ?GLANCE) of
        [_ | _] = Nodes -> Job#{nodes => Nodes};
        _ -> Job
    end;
progress(Job) ->
    Job.

-spec nodes_of(rabbit_hot_backup_part:id()) -> [rabbit_hot_backup_jobs:node_progress()].
%% How far all nodes are with a cluster backup that this node conducts.
nodes_of(Id) ->
    lists:append([Nodes || Conductor <- conductors(),
                           {ok, Nodes} <- [ask(Conductor, {nodes, Id})]]).

-spec former(rabbit_hot_backup_jobs:id()) ->
          {ok, status()} | {error, rabbit_hot_backup_protocol:error()}.
%% What is known of a backup whose conductor is gone.
former(Job) ->
    case rabbit_hot_backup_jobs:find(Job) of
        {ok, #{part := #{cluster_backup := Id}, state := done}} ->
            {ok, #{state => done, phase => <<"done">>, nodes => [], backup => Id,
                   warnings => []}};
        {ok, #{part := _} = Known} ->
            {ok, #{state => failed, phase => <<"failed">>, nodes => [],
                   error => maps:get(error, Known, gone())}};
        _ ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "job ~b is not a cluster backup that this node coordinates", [Job])}
    end.

-spec cancel(rabbit_hot_backup_jobs:id()) -> ok.
%% Also of one that is over. What is being published is not stopped any more.
cancel(Job) ->
    lists:foreach(fun(Conductor) -> _ = ask(Conductor, {cancel, Job}) end,
                  conductors()).

-spec conductors() -> [pid()].
conductors() ->
    rabbit_hot_backup_child_sup:children(rabbit_hot_backup_cluster_sup).

-spec ask(pid(), term()) -> term().
ask(Conductor, Question) ->
    try
        gen_statem:call(Conductor, Question, ?ANSWER)
    catch
        exit:_ -> gone
    end.

-spec gone() -> rabbit_hot_backup_protocol:error().
gone() ->
    rabbit_hot_backup_protocol:error(
      failed, "the process that coordinated the cluster backup has exited", [],
      "See the broker's log, and start the backup again.").
