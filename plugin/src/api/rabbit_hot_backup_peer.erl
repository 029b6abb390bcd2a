%% Peer commands: runs the program on a member of the cluster, with that member's repository, key
%% and credentials. docs/internals/protocol.md, "Commands on other nodes".
-module(rabbit_hot_backup_peer).

-export([run/2]).

%% Called by other nodes.
-export([run_here/1]).

-type request() :: #{caller := pid(), repository := binary(), path := binary(),
                     arguments := [binary()], timeout := pos_integer(), audit := audit() | none}.

-type audit() :: #{action := rabbit_hot_backup_audit:action(), backup := binary(),
                   actor := rabbit_hot_backup_jobs:actor()}.

-type answer() :: #{output := Json :: binary(), error => rabbit_hot_backup_protocol:error()}
                | down | no_plugin.

-spec run(Node :: binary(), request()) -> answer().
%% Runs a command on a node, and ends it if the caller disconnects. `Name` comes from a backup, so
%% it never becomes an atom.
run(Name, #{caller := Caller} = Request) ->
    case [Node || Node <- [node() | nodes()], atom_to_binary(Node) =:= Name] of
        [Node] ->
            Left = monitor(process, Caller),
            {Worker, Monitor} =
                rabbit_hot_backup_release:spawn_monitor(Node, ?MODULE, run_here, [Request]),
            receive
                {'DOWN', Monitor, _, _, {shutdown, Answer}} -> Answer;
                {'DOWN', Monitor, _, _, noconnection} -> down;
                {'DOWN', Monitor, _, _, _} -> no_plugin;
                {'DOWN', Left, _, _, _} -> exit(Worker, kill), down
            end;
        [] ->
            down
    end.

-spec run_here(request()) -> no_return().
run_here(Request) ->
    case whereis(rabbit_hot_backup_catalogue) of
        undefined -> exit({shutdown, no_plugin});
        _ -> exit({shutdown, execute(Request)})
    end.

-spec execute(request()) -> answer().
execute(#{arguments := Arguments, timeout := Timeout, audit := Audit} = Request) ->
    Location = location(Request),
    _ = [rabbit_hot_backup_audit:log(Action, Actor, #{backup => Backup, repository => Location})
         || #{action := Action, actor := Actor, backup := Backup} <- [Audit]],
    Result = rabbit_hot_backup_program:run_all(Arguments ++ ["--repository", Location],
                                               Timeout, Timeout),
    ok = rabbit_hot_backup_catalogue:changed_on_all(),
    case Result of
        {ok, Objects} -> #{output => json(Objects)};
        {error, Error, Objects} -> #{output => json(Objects), error => Error};
        {late, _} -> down
    end.

-spec location(request()) -> binary().
%% The path may come from a backup, so it is used only if this node writes or has written to it.
location(#{repository := Id, path := Path}) ->
    Configured = rabbit_hot_backup_settings:repository(),
    HasId = fun(Location) -> rabbit_hot_backup_repositories:known(Location) =:= {ok, Id} end,
    case Path =:= rabbit_hot_backup_settings:copy_to()
        orelse lists:search(HasId, [Configured, Path]) of
        true -> Path;
        {value, Known} -> Known;
        false -> Configured
    end.

-spec json([rabbit_hot_backup_program:object()]) -> binary().
json(Objects) ->
    iolist_to_binary(rabbit_hot_backup_compat:encode_json(Objects)).
