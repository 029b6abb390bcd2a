#!/usr/bin/env escript
%% Checks that only rabbit_hot_backup_guard reaches into RabbitMQ's processes, and that the plugin stays
%% within its size: guarded.escript PLUGIN
-mode(compile).

-define(MOST_LINES, 29000).

%% Each pattern, and the modules that may have it. docs/internals/architecture.md explains the
%% registrations, whose callbacks RabbitMQ or OTP run.
rules() ->
    [{"\\b(sys|gen|gen_server2|gen_batch_server|delegate|ra_server_proc):[a-z_]+\\(", ["guard"]},
     {"\\bra:(?!key_metrics)[a-z_]+\\(", ["guard"]},
     {"'\\$with_state'|\\{system, |! *\\{'\\$gen_|suspend_process", ["guard", "features"]},
     {"gen_event:add_", ["parameter_compat"]},
     {"rabbit_registry:register|start_child\\(ra_", ["log_compat"]},
     {"erlang:trace", ["queue_watch"]},
     %% All but the first two call the plugin's own servers. The second asks a supervisor for its children.
     {"gen_(server|statem):(call|cast)\\((?!\\?MODULE)",
      ["guard", "classic_compat", "task", "standby_queue", "catalogue", "read_limiter", "delivery", "session", "cluster"]}].

main([Plugin]) ->
    Faults = [io:format("~ts bypasses the guard: ~ts~n", [File, Line])
              || File <- filelib:wildcard(Plugin ++ "/{src,management}/**/*.erl"), Line <- lines(File),
                 {Pattern, Allowed} <- rules(), re:run(Line, "^[^%]*(" ++ Pattern ++ ")") =/= nomatch,
                 not lists:member(string:prefix(filename:basename(File, ".erl"), "rabbit_hot_backup_"), Allowed)],
    Lines = length(lists:flatmap(fun lines/1, filelib:wildcard(Plugin ++ "/**/*.erl"))),
    io:format("~b lines of at most ~b~n", [Lines, ?MOST_LINES]),
    halt(case Faults of [] when Lines > 0, Lines < ?MOST_LINES -> 0; _ -> 1 end).

lines(File) ->
    {ok, Text} = file:read_file(File),
    binary:split(Text, <<"\n">>, [global, trim]).
