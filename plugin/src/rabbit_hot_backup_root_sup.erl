%% The application's supervisor. Its children are the plugin's processes (rabbit_hot_backup_sup) and
%% the keeper that restarts them (rabbit_hot_backup_keeper).
%%
%% The plugin's processes are a temporary child, so their exit never stops the application.
-module(rabbit_hot_backup_root_sup).

-behaviour(supervisor).

-export([start_link/0, start_plugin/0, leave/0]).
-export([init/1]).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    supervisor:start_link({local, ?MODULE}, ?MODULE, []).

-spec start_plugin() -> {ok, Supervisor :: pid()} | {error, term()}.
%% Starts the plugin's processes, unless they are already running.
start_plugin() ->
    Child = #{id => rabbit_hot_backup_sup, start => {rabbit_hot_backup_sup, start_link, []},
              type => supervisor, restart => temporary, shutdown => infinity},
    case supervisor:start_child(?MODULE, Child) of
        {ok, Supervisor} when is_pid(Supervisor) -> {ok, Supervisor};
        {error, {already_started, Supervisor}} -> {ok, Supervisor};
        {error, Reason} -> {error, Reason}
    end.

-spec leave() -> ok.
%% Stops the keeper, so that the plugin's processes are no longer restarted.
leave() ->
    supervisor:terminate_child(?MODULE, rabbit_hot_backup_keeper).

-spec init([]) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init([]) ->
    ok = rabbit_hot_backup_uptime:new(),
    ok = rabbit_hot_backup_unseen:new(),
    ok = rabbit_hot_backup_activity:new(),
    ok = rabbit_hot_backup_dead_letters:new(),
    {ok, {#{strategy => one_for_one, intensity => 10, period => 10},
          [#{id => rabbit_hot_backup_keeper,
             start => {rabbit_hot_backup_keeper, start_link, []}}]}}.
