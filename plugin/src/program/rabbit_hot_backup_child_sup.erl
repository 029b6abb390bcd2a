%% Supervises on-demand processes: sessions, tasks, deliveries and the conductors of cluster
%% backups. Each kind has its own registered supervisor. Children are never restarted; the requester
%% is notified when one exits.
-module(rabbit_hot_backup_child_sup).

-behaviour(supervisor).

-export([start_link/2, start_child/2, children/1]).
-export([init/1]).

-export_type([kind/0]).

-type kind() :: {module(), Arguments :: [term()]} | mixed.
%% Either a module whose start_link receives these arguments followed by the child's, or a separate
%% specification for each child.

-spec start_link(Name :: atom(), kind()) -> {ok, pid()} | ignore | {error, term()}.
start_link(Name, Kind) ->
    supervisor:start_link({local, Name}, ?MODULE, Kind).

-spec start_child(Name :: atom(), Arguments :: [term()] | supervisor:child_spec()) ->
          {ok, pid()} | {error, rabbit_hot_backup_protocol:error()}.
%% Starts a child. A child that fails to start gives its reason as `{shutdown, Error}`.
start_child(Name, Child) ->
    case supervisor:start_child(Name, Child) of
        {ok, Pid} when is_pid(Pid) -> {ok, Pid};
        {error, {shutdown, #{code := _} = Error}} -> {error, Error};
        {error, {{shutdown, #{code := _} = Error}, _Specification}} -> {error, Error};
        {error, Reason} ->
            rabbit_hot_backup_compat:log(error, "~ts could not start a process: ~tp",
                                         [Name, Reason]),
            {error, rabbit_hot_backup_protocol:error(
                      failed, "the node could not start a process", [],
                      "See the broker's log for the reason.")}
    end.

-spec children(Name :: atom()) -> [pid()].
children(Name) ->
    [Pid || {_, Pid, _, _} <- supervisor:which_children(Name), is_pid(Pid)].

-spec init(kind()) -> {ok, {supervisor:sup_flags(), [supervisor:child_spec()]}}.
init(mixed) ->
    {ok, {#{strategy => one_for_one}, []}};
init({Module, Arguments}) ->
    %% A program gets a few seconds to leave before it is killed
    %% (rabbit_hot_backup_carrier:close/2): the shutdown time is longer than that.
    Child = #{id => Module, start => {Module, start_link, Arguments}, restart => temporary,
              shutdown => 15000},
    {ok, {#{strategy => simple_one_for_one}, [Child]}}.
