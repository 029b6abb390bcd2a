#!/usr/bin/env escript
%% Checks that only rabbit_hot_backup_guard reaches into RabbitMQ's processes, and that calls to the
%% plugin on other nodes pass rabbit_hot_backup_release.
%% usage: guarded.escript PLUGIN
-mode(compile).

%% Each pattern, and the modules that may have it. docs/internals/architecture.md explains the
%% registrations, whose callbacks RabbitMQ or OTP run.
rules() ->
    [{"\\b(sys|gen|gen_server2|gen_batch_server|delegate|ra_server_proc):[a-z_]+\\(", ["guard"]},
     {"\\bra:(?!key_metrics)[a-z_]+\\(", ["guard"]},
     {"'\\$with_state'|\\{system, |! *\\{'\\$gen_|suspend_process", ["guard", "features"]},
     {"gen_event:add_", []},
     {"rabbit_registry:register|start_child\\(ra_", ["log_compat"]},
     {"erlang:trace", ["queue_watch"]},
     {"(\\be?rpc:[a-z_]+|(?<!release:)spawn[a-z_]*)\\((?!fun)[^,]*, "
      "(\\?MODULE|Module|Schedule|rabbit_hot_backup[a-z_]*), [A-Za-z]|multi_call", ["release"]},
     %% All but the first two call the plugin's own servers. The second asks a supervisor for its
     %% children.
     {"gen_(server|statem):(call|cast)\\((?!\\?MODULE)",
      ["guard", "classic_compat", "task", "standby_queue", "catalogue", "read_limiter", "delivery",
       "session", "cluster", "log_sink", "log_spool"]}].

main([Plugin]) ->
    [_ | _] = Files = filelib:wildcard(Plugin ++ "/{src,management,cli}/**/*.erl"),
    case [{File, Line} || File <- Files, Line <- lines(File), bypasses_guard(File, Line)] of
        [] ->
            io:format("checked ~b modules~n", [length(Files)]);
        Faults ->
            [io:format("~ts bypasses the guard: ~ts~n", [File, Line]) || {File, Line} <- Faults],
            halt(1)
    end.

bypasses_guard(File, Line) ->
    Module = string:prefix(filename:basename(File, ".erl"), "rabbit_hot_backup_"),
    lists:any(fun({Pattern, Allowed}) ->
                      re:run(Line, "^[^%]*(" ++ Pattern ++ ")") =/= nomatch
                          andalso not lists:member(Module, Allowed)
              end, rules()).

lines(File) ->
    {ok, Text} = file:read_file(File),
    binary:split(Text, <<"\n">>, [global, trim]).
