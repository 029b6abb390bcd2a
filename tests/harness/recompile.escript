#!/usr/bin/env escript
%% Compiles the modules of one directory into another, from their debug information. So both have
%% the same code, even if the sources have changed since. Unchanged modules are not compiled again.
%% usage: recompile.escript FROM TO
-mode(compile).

main([From, To]) ->
    Beams = filelib:wildcard("*.beam", From),
    [ok = file:delete(filename:join(To, Gone)) || Gone <- filelib:wildcard("*.beam", To) -- Beams],
    [recompile(filename:join(From, Beam), filename:join(To, Beam)) || Beam <- Beams].

recompile(Source, Target) ->
    {ok, Beam} = file:read_file(Source),
    Origin = erlang:md5(Beam),
    case beam_lib:chunks(Target, ["Orig"]) of
        {ok, {_, [{_, Origin}]}} ->
            ok;
        _ ->
            {ok, {_, [{_, {raw_abstract_v1, Forms}}]}} = beam_lib:chunks(Beam, [abstract_code]),
            Options = [debug_info, report_errors, {extra_chunks, [{<<"Orig">>, Origin}]}],
            {ok, _, Compiled} = compile:forms(Forms, Options),
            ok = file:write_file(Target ++ ".new", Compiled),
            ok = file:rename(Target ++ ".new", Target)
    end.
