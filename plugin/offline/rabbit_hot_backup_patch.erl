%% Replaces functions of RabbitMQ and its libraries in a sandbox's VM. No file is changed.
-module(rabbit_hot_backup_patch).

-export([load/1]).
-export_type([patch/0]).

%% Nothing is optimised: the modules are compiled at each boot.
-define(QUICKLY, [no_copt, no_bool_opt, no_share_opt, no_bsm_opt, no_fun_opt, no_ssa_opt,
                  no_recv_opt, no_postopt]).

%% The source of a function. It replaces the module's function of that name and arity, which it can
%% call with the prefix `original_`.
-type patch() :: {module(), Source :: string()}.

-spec load([patch()]) -> ok.
%% Applies the patches. Skips the modules and functions that this release lacks. A module is
%% compiled from its file, so all of its patches have to be in one call.
load(Patches) ->
    lists:foreach(fun(Module) ->
                          Sources = proplists:get_all_values(Module, Patches),
                          ok = load(Module, lists:map(fun parse/1, Sources))
                  end, proplists:get_keys(Patches)).

-spec load(module(), [erl_parse:abstract_form()]) -> ok.
%% RabbitMQ ships its modules with their abstract code. One that was stripped of it stays as it is.
load(Module, Functions) ->
    case code:get_object_code(Module) of
        {Module, Beam, File} ->
            case beam_lib:chunks(Beam, [abstract_code]) of
                {ok, {Module, [{abstract_code, {raw_abstract_v1, Forms}}]}} ->
                    Patched = lists:flatmap(fun(Form) -> replace(Form, Functions) end, Forms),
                    {ok, Module, Binary} = compile:forms(Patched, ?QUICKLY),
                    {module, Module} = code:load_binary(Module, File, Binary),
                    ok;
                {ok, {Module, [{abstract_code, no_abstract_code}]}} ->
                    ok
            end;
        error ->
            ok
    end.

-spec parse(string()) -> erl_parse:abstract_form().
parse(Source) ->
    {ok, Tokens, _} = erl_scan:string(Source),
    {ok, Function} = erl_parse:parse_form(Tokens),
    Function.

-spec replace(erl_parse:abstract_form(), [erl_parse:abstract_form()]) ->
          [erl_parse:abstract_form()].
replace({function, Place, Name, Arity, Clauses} = Form, Functions) ->
    case [New || {function, _, N, A, _} = New <- Functions, {N, A} =:= {Name, Arity}] of
        [] ->
            [Form];
        [Replacement] ->
            Original = list_to_atom("original_" ++ atom_to_list(Name)),
            [Replacement, {function, Place, Original, Arity, Clauses}]
    end;
replace(Form, _) ->
    [Form].
