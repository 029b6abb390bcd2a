#!/usr/bin/env escript
%% Whether the plugin's folders depend on each other from the top down only: layers.escript PLUGIN EBIN
%%
%% A module refers to modules of its own folder and of those below it. A reference is a call, a fun,
%% a type, or a module's name, which may stand for a process or for what is called on another node.
%% But for types, no modules refer to each other in a circle. A supervisor may name what it starts.
-mode(compile).

%% From the top; docs/internals/architecture.md says what each is for. offline/ never runs in the
%% operator's broker, so only the loader may refer to it.
folders() ->
    ["offline", "src", "cli", "management", "src/monitoring", "src/schedule", "src/api",
     "src/cluster", "src/standby", "src/jobs", "src/repository", "src/delivery", "src/undo_log",
     "src/message_log", "src/metadata", "src/session", "src/stop", "src/program", "src/settings",
     "src/compat"].

main([Plugin, Ebin]) ->
    Files = filelib:wildcard("{src,cli,management,offline}/**/*.erl", Plugin),
    Unknown = [File || File <- Files, not lists:member(filename:dirname(File), folders())],
    Places = maps:from_list([{list_to_atom(filename:basename(File, ".erl")), place(File)}
                             || File <- Files -- Unknown]),
    References = [Reference || Module <- maps:keys(Places),
                               {_, _, _, To} = Reference <- references(Module, Ebin),
                               To =/= Module, is_map_key(To, Places)],
    Up = lists:usort([{From, Line, To} || {From, _, Line, To} <- References,
                                          maps:get(To, Places) < maps:get(From, Places)]),
    Circles = circles([{From, To} || {From, Kind, _, To} <- References, Kind =/= type]),
    [io:format("~ts is in a folder that this test does not know~n", [File]) || File <- Unknown],
    [io:format("~ts.erl:~b refers to ~ts, which lies above it~n", [From, Line, To])
     || {From, Line, To} <- Up],
    [io:format("in a circle: ~tw~n", [Circle]) || Circle <- Circles],
    halt(case {Unknown, Up, Circles} of {[], [], []} -> 0; _ -> 1 end).

%% How far below the top a file is.
place(File) ->
    length(lists:takewhile(fun(Folder) -> Folder =/= filename:dirname(File) end, folders())).

circles(References) ->
    Graph = digraph:new(),
    [digraph:add_vertex(Graph, Module) || {From, To} <- References, Module <- [From, To]],
    [digraph:add_edge(Graph, From, To) || {From, To} <- References],
    digraph_utils:cyclic_strong_components(Graph).

references(Module, Ebin) ->
    Beam = filename:join(Ebin, atom_to_list(Module) ++ ".beam"),
    {ok, {_, [{abstract_code, {_, Forms}}]}} = beam_lib:chunks(Beam, [abstract_code]),
    IsSupervisor = lists:suffix("_sup", atom_to_list(Module)),
    [{Module, Kind, line(Anno), To} || {Kind, Anno, To} <- named(Forms),
                                       not (IsSupervisor andalso Kind =:= name)].

named({attribute, Anno, behaviour, Module}) -> [{name, Anno, Module}];
named({remote, Anno, {atom, _, Module}, Function}) -> [{call, Anno, Module} | named(Function)];
named({function, {atom, Anno, Module}, _, _}) -> [{call, Anno, Module}];
named({remote_type, Anno, [{atom, _, Module}, _, Arguments]}) ->
    [{type, Anno, Module} | named(Arguments)];
%% The plugin itself goes by the name of its façade, too.
named({atom, _, rabbit_hot_backup}) -> [];
named({atom, Anno, Name}) -> [{name, Anno, Name}];
named(Form) when is_tuple(Form) -> named(tuple_to_list(Form));
named([First | Others]) -> named(First) ++ named(Others);
named(_) -> [].

line(Anno) -> erl_anno:line(Anno).
