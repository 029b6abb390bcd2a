%% Quick boot: starts RabbitMQ in about half the time, for the disposable brokers of sandboxes and
%% tests. It runs in no other broker and needs no other module of the plugin.
%%
%% RabbitMQ loads the modules of its applications one by one to find its boot steps. For each of the
%% 900 the VM searches the code path and copies its export table. Loading them in a batch pays that
%% cost once.
-module(rabbit_hot_backup_quick_boot).

-export([boot/0, load/0]).

%% Libraries that have no boot step, and of which a boot uses little more than the supervisors.
-define(ON_DEMAND, [amqp10_common, asn1, compiler, cowlib, inets, observer_cli, public_key, recon,
                    redbug, runtime_tools, ssl, syntax_tools, tools, xmerl]).

%% Large modules that a boot does not use: OTP's shell, tools for releases and archives, other kinds
%% of sockets, texts of errors, AMQP 0-8. They have no boot step, and are loaded on demand, too.
-define(UNUSED, [c, cpu_sup, crypto_ec_curves, cuttlefish_escript, disksup, dist_ac, edlin,
                 edlin_expand, enough, erl_boot_server, erl_compile, erl_compile_server,
                 erl_error, erl_erts_errors, erl_pp, erl_stdlib_errors, erl_tar, erlsrv,
                 erts_debug, escript, file_sorter, gen_fsm, gen_sctp, gen_tcp_socket,
                 gen_udp_socket, group, group_history, inet_dns, inet_res, memsup, ms_transform,
                 net, peer, qlc_pt, rabbit_framing_amqp_0_8, ranch_proxy_header, rb,
                 release_handler_1, shell, shell_default, shell_docs, slave, socket,
                 stdout_formatter_paragraph, stdout_formatter_table, systools_make, systools_rc,
                 systools_relup, uri_string, user_drv, win32reg, zip]).

%% How many modules are loaded together. All at once would take 60 MB more until they are loaded.
-define(TOGETHER, 60).

%% The directory of an application's modules, and the keys of its .app file.
-type applications() :: #{atom() => {file:filename(), [{atom(), term()}]}}.

-spec boot() -> ok.
%% Entry point for RABBITMQ_BOOT_MODULE.
boot() ->
    ok = load(),
    rabbit:boot().

-spec load() -> ok.
%% Preloads the modules that a boot needs. All others are loaded on demand.
load() ->
    ok = search_otp_first(),
    Found = applications([rabbit, mnesia | enabled_plugins()], #{}),
    load_together([{Module, File, Beam}
                   || {Name, {Directory, Keys}} <- maps:to_list(Found),
                      Module <- hide_unused(Name, Keys),
                      not erlang:module_loaded(Module),
                      not runs_when_loaded(Module),
                      File <- [filename:join(Directory, atom_to_list(Module) ++ ".beam")],
                      {ok, Beam, _} <- [erl_prim_loader:get_file(File)]]).

-spec search_otp_first() -> ok.
%% Moves OTP's libraries ahead of RabbitMQ's 70 directories in the code path.
search_otp_first() ->
    code:add_pathsa([filename:join(Library, "ebin") || Name <- [inets, ssl, stdlib, kernel],
                                                       Library <- [code:lib_dir(Name)],
                                                       is_list(Library)]).

-spec enabled_plugins() -> [atom()].
enabled_plugins() ->
    case file:consult(os:getenv("RABBITMQ_ENABLED_PLUGINS_FILE", "")) of
        {ok, [Names]} -> Names;
        _ -> []
    end.

-spec used(Application :: atom(), [module()]) -> [module()].
used(Name, Modules) ->
    case lists:member(Name, ?ON_DEMAND) of
        true -> [Module || Module <- Modules, lists:suffix("_sup", atom_to_list(Module))];
        false -> Modules -- ?UNUSED
    end.

-spec hide_unused(Application :: atom(), Keys :: [{atom(), term()}]) -> Used :: [module()].
%% Older releases look for boot steps in every module that any application lists.
hide_unused(Name, Keys) ->
    All = proplists:get_value(modules, Keys, []),
    case used(Name, All) of
        All ->
            All;
        Used ->
            _ = application:load({application, Name,
                                  lists:keystore(modules, 1, Keys, {modules, Used})}),
            ok = shorten_if_loaded(Name, All, Used),
            Used
    end.

-spec shorten_if_loaded(Application :: atom(), All :: [module()], Used :: [module()]) -> ok.
%% The VM loads kernel, stdlib and sasl before this runs, and OTP has no call that changes what
%% they list. Its table is changed only if the list is in the known place.
shorten_if_loaded(Name, All, Used) ->
    case ets:lookup(ac_tab, {loaded, Name}) of
        [{Key, Loaded}] when element(6, element(3, Loaded)) =:= All ->
            Data = setelement(6, element(3, Loaded), Used),
            true = ets:insert(ac_tab, {Key, setelement(3, Loaded, Data)}),
            ok;
        _ ->
            ok
    end.

-spec load_together([{module(), file:filename(), binary()}]) -> ok.
load_together(Modules) when length(Modules) > ?TOGETHER ->
    {Now, Later} = lists:split(?TOGETHER, Modules),
    ok = load_together(Now),
    load_together(Later);
load_together(Modules) ->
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
    lists:member(Module, [crypto, rabbit_feature_flags, rabbit_ff_registry]).

-spec applications([atom()], applications()) -> applications().
%% Finds the applications and all their dependencies.
applications([], Found) ->
    Found;
applications([Name | Rest], Found) when is_map_key(Name, Found) ->
    applications(Rest, Found);
applications([Name | Rest], Found) ->
    case [{Library, Keys}
          || Library <- libraries(Name),
             {ok, [{application, _, Keys}]} <-
                 [file:consult(filename:join([Library, "ebin", atom_to_list(Name) ++ ".app"]))]] of
        [{Library, Keys} | _] ->
            applications(proplists:get_value(applications, Keys, []) ++ Rest,
                         Found#{Name => {ebin(Library), Keys}});
        [] ->
            applications(Rest, Found)
    end.

-spec libraries(atom()) -> [file:filename()].
%% A directory of plugins comes first, as it will in RabbitMQ's code path.
libraries(Name) ->
    [filename:join(Directory, Library)
     || Directory <- string:lexemes(os:getenv("RABBITMQ_PLUGINS_DIR", ""), ":"),
        Library <- filelib:wildcard(atom_to_list(Name) ++ "-*", Directory)]
        ++ [Library || Library <- [code:lib_dir(Name)], is_list(Library)].

-spec ebin(Library :: file:filename()) -> file:filename().
%% This plugin has one directory for each Erlang release that compiled it. Selects the same one as
%% rabbit_hot_backup_loader, which is not on the code path yet.
ebin(Library) ->
    Ebin = filename:join(Library, "ebin"),
    Release = list_to_integer(erlang:system_info(otp_release)),
    Compatible = [Ebin ++ "-" ++ integer_to_list(Release - Distance) || Distance <- [0, 1, 2]],
    case lists:search(fun filelib:is_dir/1, Compatible) of
        {value, Directory} -> Directory;
        false -> Ebin
    end.
