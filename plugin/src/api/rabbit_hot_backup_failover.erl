%% Promotes or resumes a standby for `rabbitmqctl` and the HTTP API, by running the program.
-module(rabbit_hot_backup_failover).

-export([run/3]).

-type options() :: #{dry_run | as_is | new_source | keep_deadlines => boolean(), at => binary()}.
-type result() :: {ok, Summary :: rabbit_hot_backup_program:object()}
                | {error, rabbit_hot_backup_protocol:error()}.

-define(DAY, 24 * 3600 * 1000).

-spec run(promote | resume, options(), rabbit_hot_backup_jobs:actor()) -> result().
%% Runs the action, even if the caller exits. An incomplete promotion's summary has `problems`.
run(Action, Options, Actor) ->
    {_, Monitor} = spawn_monitor(erlang, apply, [fun work/3, [Action, Options, Actor]]),
    receive
        {'DOWN', Monitor, process, _, {shutdown, Result}} -> Result;
        {'DOWN', Monitor, process, _, Reason} -> exit(Reason)
    end.

-spec flags(options()) -> [iodata()].
flags(Options) ->
    Switches = [{dry_run, "--dry-run"},
                {as_is, "--as-is"},
                {new_source, "--new-source"}],
    Flags = [Flag || {Key, Flag} <- Switches, maps:get(Key, Options, false)]
        ++ ["--no-keep-deadlines" || #{keep_deadlines := false} <- [Options]],
    case Options of
        #{at := Time} -> Flags ++ [["--at=", Time]];
        #{} -> Flags
    end.

-spec work(promote | resume, options(), rabbit_hot_backup_jobs:actor()) -> no_return().
work(Action, Options, Actor) ->
    Flags = flags(Options),
    Arguments = ["standby", atom_to_list(Action), ["--into=", atom_to_binary(node())] | Flags],
    Result = result(rabbit_hot_backup_program:run_all(Arguments, ?DAY, ?DAY)),
    Subject = #{scope => <<"standby">>, options => iolist_to_binary(lists:join(" ", Flags))},
    _ = [rabbit_hot_backup_audit:record(Action, Actor,
                                        maps:filter(fun(_, Text) -> Text =/= <<>> end, Subject),
                                        Result)
         || not maps:get(dry_run, Options, false)],
    _ = [start_proof(Actor) || {ok, #{<<"recovery">> := #{<<"resumed">> := true}}} <- [Result]],
    exit({shutdown, Result}).

-spec start_proof(rabbit_hot_backup_jobs:actor()) ->
          {ok, rabbit_hot_backup_jobs:id()} | {error, rabbit_hot_backup_protocol:error()}.
%% The first backup, copy and drill, for which the clients need not wait.
start_proof(#{user := User} = Actor) ->
    Order = #{kind => setup, repository => rabbit_hot_backup_settings:repository(), actor => Actor},
    rabbit_hot_backup_task:start(
      Order, ["run-now", "--as-job", ["--node=", atom_to_binary(node())], ["--user=", User]]).

-spec result(rabbit_hot_backup_program:result()) -> result().
result({ok, Objects}) ->
    result({error, rabbit_hot_backup_program:exited(0), Objects});
result({error, Error, Objects}) ->
    hd([{ok, maps:remove(<<"message_type">>, Summary)}
        || #{<<"message_type">> := <<"summary">>} = Summary <- Objects] ++ [{error, Error}]);
result({late, _}) ->
    {error, rabbit_hot_backup_protocol:error(failed, "the command did not finish within a day")}.
