#!/usr/bin/env escript
%% Checks the plugin functions that the program calls by name, which neither the compiler nor xref
%% sees: each one in the C++ sources must be exported.
%% usage: called_by_name.escript PROJECT EBIN...
%%
%% C++ that names a plugin module in an unknown form is an error, so a new helper hides no calls.
-mode(compile).

-define(PREFIX, "rabbit_hot_backup").
-define(QUOTED_MODULE, "\"(?<module>rabbit_hot_backup\\w*)\"").
-define(QUOTED_SUFFIX, "\"(?<module>\\w+)\"").
-define(QUOTED_NAME, "\"(?<function>\\w+)\"").
%% C++ functions that supply the module, or the prefix of its name.
-define(HELPERS, "\\b(ask_plugin|call_on|text_setting|call_job_api)\\(").

%% The forms of a call: a pattern, the text before the captured module, and the arity. With
%% `counted`, the argument list follows the match.
call_forms() ->
    [{"\"-s\", " ?QUOTED_MODULE ", " ?QUOTED_NAME, "", 0},
     {?QUOTED_MODULE ", " ?QUOTED_NAME, "", counted},
     {"atom\\(" ?QUOTED_MODULE "\\), (erlang::)?atom\\(" ?QUOTED_NAME "\\)", "", counted},
     {"(?<module>rabbit_hot_backup\\w*):(?<function>\\w+)(?=\\()", "", counted},
     {"\\bask_plugin\\(" ?QUOTED_SUFFIX ", " ?QUOTED_NAME, ?PREFIX "_", counted},
     {"\\bcall_on\\([^,]+, " ?QUOTED_SUFFIX ", " ?QUOTED_NAME, ?PREFIX "_", counted},
     {"\\btext_setting\\(" ?QUOTED_NAME, ?PREFIX "_settings", 0},
     {"\\bcall_job_api\\([^,]+, " ?QUOTED_NAME, ?PREFIX, 1},
     {"\\bsession_module, " ?QUOTED_NAME, ?PREFIX "_session", counted},
     {"\\brelease_module, " ?QUOTED_NAME, ?PREFIX "_release", 4}].

%% Forms that name only a module, or its registered process.
module_forms() ->
    ["\"(whereis|which|send|statistics)\", \\{(erlang::)?atom\\(" ?QUOTED_MODULE,
     "is_registered\\([^,]+, " ?QUOTED_MODULE,
     "\"RABBITMQ_BOOT_MODULE\", " ?QUOTED_MODULE,
     "(session|release)_module = " ?QUOTED_MODULE].

main([Project | Ebins]) ->
    ok = file:set_cwd(Project),
    [_ | _] = Sources = filelib:wildcard("{sidecar,erlang_port}/**/*.{cpp,hpp}"),
    [_ | _] = Uses = [{Source, Use} || Source <- Sources, Use <- uses(read(Source))],
    Results = [{Place, check(Use, Ebins)} || {Place, Use} <- lists:usort(Uses)],
    case [[Place, ": ", Problem, "\n"] || {Place, {error, Problem}} <- Results] of
        [] ->
            io:format("checked ~b calls~n", [length(Results)]);
        Problems ->
            io:put_chars(Problems),
            halt(1)
    end.

check({call, {Module, Name, Arity} = Function}, Ebins) ->
    IsExported = lists:member({list_to_atom(Name), Arity}, exports(Module, Ebins)),
    require(IsExported, [format(Function), " is not exported"]);
check({module, Module}, Ebins) ->
    require(exports(Module, Ebins) =/= [], ["there is no module ", Module]);
check({unknown, Text}, _) ->
    {error, ["unknown form of call; write out the names and arguments, or extend call_forms/0: ",
             Text]}.

require(true, _) -> ok;
require(false, Problem) -> {error, Problem}.

format({Module, Name, Arity}) ->
    io_lib:format("~s:~s/~b", [Module, Name, Arity]).

exports(_, []) ->
    [];
exports(Module, [Ebin | Ebins]) ->
    case beam_lib:chunks(filename:join(Ebin, Module), [exports]) of
        {ok, {_, [{exports, Exports}]}} -> Exports;
        {error, beam_lib, _} -> exports(Module, Ebins)
    end.

%% ------------------------------------------------------------------
%% The C++ sources

uses(Source) ->
    case re:run(Source, ?PREFIX "|" ?HELPERS) of
        nomatch -> [];
        {match, _} -> uses_in_code(code(Source))
    end.

%% The source on one line, without comments, and without the helpers' declarations and definitions.
code(Source) ->
    Rewrites = [{"(?m)(^| )// .*", ""},
                {"(?ms)^\\w[^\\n(]*" ?HELPERS ".*?^}", ""},
                {"(Term|string) " ?HELPERS, ""},
                {"\\s+", " "},
                {"\\( ", "("}],
    lists:foldl(fun({Pattern, New}, Text) -> replace(Text, Pattern, New) end, Source, Rewrites).

%% Each form removes its matches from the code.
uses_in_code(Code) ->
    {Modules, WithoutModules} = lists:mapfoldl(fun take_modules/2, Code, module_forms()),
    {Calls, Rest} = lists:mapfoldl(fun take_calls/2, WithoutModules, call_forms()),
    Unknown = matches(Rest, "(" ?PREFIX "|" ?HELPERS ").{0,60}", first),
    lists:append(Modules ++ Calls) ++ [{unknown, Text} || [Text] <- Unknown].

take_modules(Pattern, Code) ->
    Modules = [{module, Module} || [Module] <- matches(Code, Pattern, [module])],
    {Modules, replace(Code, Pattern, "")}.

take_calls({Pattern, Prefix, Arity}, Code) ->
    Matches = matches(Code, Pattern ++ "(?=(?<rest>.*))", [module, function, rest]),
    Calls = [call(Prefix ++ Module, Name, Arity, Rest) || [Module, Name, Rest] <- Matches],
    {Calls, replace(Code, Pattern, "")}.

call(Module, Name, counted, Rest) -> call(Module, Name, arity(Rest), Rest);
call(Module, Name, unknown, _) -> {unknown, [Module, ":", Name]};
call(Module, Name, Arity, _) -> {call, {Module, Name, Arity}}.

arity(")" ++ _) -> 0;
arity("(" ++ Arguments) -> count(Arguments);
arity(", {" ++ Arguments) -> count(Arguments);
arity(", erlang::list({" ++ Arguments) -> count(Arguments);
arity(_) -> unknown.

%% Counts the arguments before the closing bracket.
count([Bracket | _]) when Bracket =:= $); Bracket =:= $} -> 0;
count(Arguments) -> 1 + commas(Arguments, 0).

commas(_, -1) -> 0;
commas([$, | Rest], 0) -> 1 + commas(Rest, 0);
commas([Bracket | Rest], Depth) when Bracket =:= $(; Bracket =:= ${ -> commas(Rest, Depth + 1);
commas([Bracket | Rest], Depth) when Bracket =:= $); Bracket =:= $} -> commas(Rest, Depth - 1);
commas([_ | Rest], Depth) -> commas(Rest, Depth).

%% ------------------------------------------------------------------

read(File) ->
    {ok, Text} = file:read_file(File),
    Text.

matches(Text, Pattern, Groups) ->
    case re:run(Text, Pattern, [global, {capture, Groups, list}]) of
        {match, Matches} -> Matches;
        nomatch -> []
    end.

replace(Text, Pattern, New) ->
    re:replace(Text, Pattern, New, [global, {return, binary}]).
