#!/usr/bin/env escript
%% Rejects `catch Expression` in the Erlang files below these directories. Erlang 29 warns of it,
%% which fails the build, and the Erlang releases of an ordinary test run do not.
-mode(compile).

main(Directories) ->
    [_ | _] = Files = [filename:join(Directory, File)
                       || Directory <- Directories,
                          File <- filelib:wildcard("**/*.erl", Directory)],
    Found = [io:format("~ts:~b: use try ... catch ... end~n", [File, Line])
             || File <- Files, Line <- catches(forms(File))],
    halt(min(1, length(Found))).

forms(File) ->
    {ok, Forms} = epp:parse_file(File, []),
    Forms.

catches({'catch', Annotation, _}) -> [erl_anno:line(Annotation)];
catches(Node) when is_tuple(Node) -> catches(tuple_to_list(Node));
catches([Node | Nodes]) -> catches(Node) ++ catches(Nodes);
catches(_) -> [].
