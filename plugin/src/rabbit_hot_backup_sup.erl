%% The plugin's processes.
%%
%% Processes with state that others rely on come first. A restart takes those that follow along, so
%% no session goes on with a job or a checkpoint that is not watched any more. Sessions are
%% temporary and the port manager survives whatever its program does, so no failure of the program
%% counts here: the restarts below are for faults of the plugin itself, and for a machine that is
%% out of something. When they are not enough, rabbit_hot_backup_keeper starts all of it again
%% later.
-module(rabbit_hot_backup_sup).

-behaviour(supervisor).

-export([start_link/0, start_for_delivery/0]).
-export([init/1]).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    supervisor:start_link({local, ?MODULE}, ?MODULE, []).

-spec start_for_delivery() -> {ok, pid()} | ignore | {error, term()}.
%% Only the processes that a restore's session needs, for a boot step.
start_for_delivery() ->
    supervisor:start_link(?MODULE, delivery).

-spec init([] | delivery) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init(delivery) ->
    {ok, {#{strategy => rest_for_one}, session_children()}};
init([]) ->
    Flags = #{strategy => rest_for_one, intensity => 3, period => 60},
    Children = [worker(rabbit_hot_backup_settings_sync),
                worker(rabbit_hot_backup_log_control)]
        ++ session_children()
        ++ [supervisor(rabbit_hot_backup_task_sup, {rabbit_hot_backup_task, []}),
            worker(rabbit_hot_backup_catalogue),
            (worker(rabbit_hot_backup_catalogue, [rabbit_hot_backup_copy_catalogue]))#{
              id := rabbit_hot_backup_copy_catalogue},
            (worker(rabbit_hot_backup_catalogue, [rabbit_hot_backup_query_catalogue]))#{
              id := rabbit_hot_backup_query_catalogue},
            worker(rabbit_hot_backup_read_limiter),
            (worker(rabbit_hot_backup_read_limiter, [rabbit_hot_backup_plan_limiter]))#{
              id := rabbit_hot_backup_plan_limiter},
            (worker(rabbit_hot_backup_read_limiter, [rabbit_hot_backup_health_limiter]))#{
              id := rabbit_hot_backup_health_limiter},
            worker(rabbit_hot_backup_history),
            worker(rabbit_hot_backup_tickets),
            worker(rabbit_hot_backup_message_browser),
            worker(rabbit_hot_backup_relay),
            worker(rabbit_hot_backup_port),
            worker(rabbit_hot_backup_part),
            supervisor(rabbit_hot_backup_cluster_sup, {rabbit_hot_backup_conductor, []}),
            worker(rabbit_hot_backup_monitor, [rabbit_hot_backup_prometheus]),
            worker(rabbit_hot_backup_queue_watch),
            worker(rabbit_hot_backup_standby_runner),
            worker(rabbit_hot_backup_acceptance),
            worker(rabbit_hot_backup_controller, [rabbit_hot_backup_calls]),
            worker(rabbit_hot_backup_fence),
            (worker(rabbit_hot_backup_pending))#{restart => transient}],
    {ok, {Flags, Children}}.

-spec session_children() -> [supervisor:child_spec()].
session_children() ->
    [worker(rabbit_hot_backup_programs),
     worker(rabbit_hot_backup_idle_workers),
     worker(rabbit_hot_backup_jobs),
     worker(rabbit_hot_backup_checkpoints),
     supervisor(rabbit_hot_backup_delivery_sup, mixed),
     supervisor(rabbit_hot_backup_standby_sup, mixed),
     supervisor(rabbit_hot_backup_session_sup,
                {rabbit_hot_backup_session, [rabbit_hot_backup_operations]})].

-spec worker(module()) -> supervisor:child_spec().
worker(Module) ->
    worker(Module, []).

-spec worker(module(), Arguments :: [term()]) -> supervisor:child_spec().
worker(Module, Arguments) ->
    #{id => Module, start => {Module, start_link, Arguments}, shutdown => 15000}.

-spec supervisor(Name :: atom(), rabbit_hot_backup_child_sup:kind()) -> supervisor:child_spec().
supervisor(Name, Kind) ->
    #{id => Name, start => {rabbit_hot_backup_child_sup, start_link, [Name, Kind]},
      type => supervisor, shutdown => infinity}.
