#!/usr/bin/env escript
%% Checks the names that the program sends to the plugin, which neither the compiler nor xref sees.
%% Each request must be in the table rabbit_hot_backup_calls, and each entry of that must be used.
%% The few functions that are called by name, mostly in VMs of their own, must be exported.
%% usage: called_by_name.escript PROJECT EBIN...
%%
%% C++ that names a plugin module in an unknown form is an error, so a new helper hides no calls.
-mode(compile).

-define(PREFIX, "rabbit_hot_backup").
-define(QUOTED_MODULE, "\"(?<module>rabbit_hot_backup\\w*)\"").
-define(QUOTED_NAME, "\"(?<function>\\w+)\"").
%% The C++ functions that send a request. Its name is their first quoted argument.
-define(REQUEST, "\\b(?:ask_plugin|ask_running|ask_member|call_on|call_plugin|served_call|"
                 "start_when_idle|link_?\\.(?:ask|require))\\((?:[\\w.()>-]+, )?" ?QUOTED_NAME).

%% The forms of a call: a pattern, the text before the captured module, and the arity. With
%% `counted`, the argument list follows the match.
call_forms() ->
    [{"\"-s\", " ?QUOTED_MODULE ", " ?QUOTED_NAME, "", 0},
     {?QUOTED_MODULE ", " ?QUOTED_NAME, "", counted},
     {"atom\\(" ?QUOTED_MODULE "\\), (erlang::)?atom\\(" ?QUOTED_NAME "\\)", "", counted},
     {"(?<module>rabbit_hot_backup\\w*):(?<function>\\w+)(?=\\()", "", counted},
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
    Results = [{Place, check(Use, Ebins)} || {Place, Use} <- lists:usort(Uses)]
        ++ check_requests([{Source, Name} || Source <- Sources, Name <- requests(read(Source))],
                          table(Ebins)),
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

check_requests(Sent, Table) ->
    [{Source, require(lists:member(Name, Table), ["the table lacks the request ", Name])}
     || {Source, Name} <- Sent]
        ++ [{"the table", require(lists:keymember(Name, 2, Sent), [Name, " is never sent"])}
            || Name <- Table].

table([Ebin | _]) ->
    {ok, {_, [{abstract_code, {_, Forms}}]}} =
        beam_lib:chunks(filename:join(Ebin, "rabbit_hot_backup_calls"), [abstract_code]),
    [atom_to_list(Name) || {function, _, call, 2, Clauses} <- Forms,
                           {clause, _, [{atom, _, Name}, _], _, _} <- Clauses].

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

requests(Source) ->
    case re:run(Source, "plugin|served_call|link|ask_member") of
        nomatch -> [];
        {match, _} -> lists:append(matches(code(Source), ?REQUEST, [function]))
    end.

uses(Source) ->
    case re:run(Source, ?PREFIX) of
        nomatch -> [];
        {match, _} -> uses_in_code(code(Source))
    end.

%% The source on one line, without comments.
code(Source) ->
    Rewrites = [{"(?m)(^| )// .*", ""}, {"\\s+", " "}, {"\\( ", "("}],
    lists:foldl(fun({Pattern, New}, Text) -> replace(Text, Pattern, New) end, Source, Rewrites).

%% Each form removes its matches from the code.
uses_in_code(Code) ->
    {Modules, WithoutModules} = lists:mapfoldl(fun take_modules/2, Code, module_forms()),
    {Calls, Rest} = lists:mapfoldl(fun take_calls/2, WithoutModules, call_forms()),
    Unknown = matches(Rest, ?PREFIX ".{0,60}", first),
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
