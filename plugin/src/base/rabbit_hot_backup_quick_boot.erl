%% Boots RabbitMQ in about half the time, for brokers that are thrown away: those of sandboxes and
%% of tests. It runs in no other broker, and needs no other module of the plugin.
%%
%% RabbitMQ loads all modules of all its applications to find its boot steps, one after the other.
%% For each of the 900 the VM searches the code path and copies its table of exported functions.
%% Loaded together they cost that once.
-module(rabbit_hot_backup_quick_boot).

-export([boot/0, load/0]).

-spec boot() -> ok.
%% For RABBITMQ_BOOT_MODULE.
boot() ->
    ok = load(),
    rabbit:boot().

-spec load() -> ok.
%% What is not loaded here is loaded as usual.
load() ->
    Modules = [{Module, File, Beam}
               || {Directory, Names} <- maps:values(applications([rabbit], #{})),
                  Module <- Names,
                  not erlang:module_loaded(Module),
                  File <- [filename:join(Directory, atom_to_list(Module) ++ ".beam")],
                  {ok, Beam, _} <- [erl_prim_loader:get_file(File)],
                  not runs_when_loaded(Module)],
    case code:atomic_load(Modules) of
        ok ->
            ok;
        {error, Refused} ->
            _ = code:atomic_load([Entry || {Module, _, _} = Entry <- Modules,
                                           not lists:keymember(Module, 1, Refused)]),
            ok
    end.

-spec runs_when_loaded(module()) -> boolean().
%% Modules with `-on_load` cannot be loaded with others. One that is not named here costs a second
%% attempt.
runs_when_loaded(Module) ->
    lists:member(Module, [asn1rt_nif, crypto, dyntrace, pubkey_os_cacerts, rabbit_feature_flags,
                          rabbit_ff_registry]).

-spec applications([atom()], Found) -> Found when Found :: #{atom() => {string(), [module()]}}.
%% With all that they depend on. None is loaded as an application: RabbitMQ configures them first.
applications([], Found) ->
    Found;
applications([Name | Rest], Found) when is_map_key(Name, Found) ->
    applications(Rest, Found);
applications([Name | Rest], Found) ->
    case description(code:lib_dir(Name), Name) of
        {Directory, {ok, [{application, Name, Keys}]}} ->
            applications(proplists:get_value(applications, Keys, []) ++ Rest,
                         Found#{Name => {Directory, proplists:get_value(modules, Keys, [])}});
        _ ->
            applications(Rest, Found)
    end.

-spec description(string() | {error, bad_name}, atom()) -> {string(), term()} | none.
description({error, bad_name}, _) ->
    none;
description(Library, Name) ->
    Directory = filename:join(Library, "ebin"),
    {Directory, file:consult(filename:join(Directory, atom_to_list(Name) ++ ".app"))}.
