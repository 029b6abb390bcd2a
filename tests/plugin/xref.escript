#!/usr/bin/env escript
%% Calls of functions that do not exist: xref.escript EBIN...
%%
%% RabbitMQ's own functions are not at hand where the plugin is compiled: they may be called from
%% the modules that know its releases.
main(Ebins) ->
    {ok, _} = xref:start(check),
    ok = xref:set_default(check, [{warnings, false}, {verbose, false}]),
    ok = xref:set_library_path(check, code:get_path()),
    [{ok, _} = xref:add_directory(check, Ebin) || Ebin <- Ebins],
    {ok, Undefined} = xref:analyze(check, undefined_function_calls),
    Calls = [Call || {{Caller, _, _}, {Called, _, _}} = Call <- Undefined,
                     not (knows_releases(Caller) andalso is_rabbitmq(Called)),
                     not (is_handler(Caller) andalso Called =:= cowboy_req),
                     not (is_command(Caller) andalso is_command(Called))],
    {ok, Unused} = xref:analyze(check, locals_not_used),
    [io:format("undefined: ~w calls ~w~n", [Caller, Called]) || {Caller, Called} <- Calls],
    [io:format("not used: ~w~n", [Function]) || Function <- Unused],
    halt(case Calls ++ Unused of [] -> 0; _ -> 1 end).

knows_releases(Module) ->
    lists:member(Module, [rabbit_hot_backup_compat, rabbit_hot_backup_declaration,
                          rabbit_hot_backup_delivery_compat, rabbit_hot_backup_stored_form,
                          rabbit_hot_backup_quick_boot, rabbit_hot_backup_osiris,
                          rabbit_hot_backup_conf_compat, rabbit_hot_backup_stream_gap,
                          rabbit_hot_backup_khepri, rabbit_hot_backup_queue_type,
                          rabbit_hot_backup_queue_compat, rabbit_hot_backup_sandbox,
                          rabbit_hot_backup_revival, rabbit_hot_backup_last_member, rabbit_hot_backup_salvage,
                          rabbit_hot_backup_retention, rabbit_hot_backup_sandbox_login,
                          rabbit_hot_backup_hash_ring, rabbit_hot_backup_retained,
                          rabbit_hot_backup_consumer_compat, rabbit_hot_backup_standby_definitions,
                          rabbit_hot_backup_classic_compat, rabbit_hot_backup_routing, rabbit_hot_backup_log_compat,
                          rabbit_hot_backup_guard, rabbit_hot_backup_dead_letter_compat,
                          rabbit_hot_backup_flow_compat, rabbit_hot_backup_discard_compat,
                          rabbit_hot_backup_exchange_compat, rabbit_hot_backup_first_start,
                          rabbit_hot_backup_prometheus, rabbit_hot_backup_mgmt_compat]).

is_rabbitmq(Module) ->
    lists:member(Module, [rabbit, rabbit_core_ff, rabbit_stream_coordinator, vhost, osiris_util,
                          osiris_log, osiris_writer,
                          osiris, osiris_bloom, gen_batch_server, cuttlefish_conf,
                          rabbit_db_queue, rabbit_db_vhost, rabbit_access_control, vm_memory_monitor,
                          rabbit_auth_backend_internal, rabbit_binding, rabbit_exchange, rabbit_vhost, rabbit_event, rabbit_plugins, rabbit_nodes, rabbit_khepri, khepri_machine, rabbit_prelaunch,
                          rabbit_prelaunch_conf, rabbit_feature_flags, rabbit_disk_monitor,
                          ra, ra_directory, ra_leaderboard, ra_log_meta, ra_system, rabbit_fifo, rabbit_quorum_queue, osiris_counters, rabbit_definitions, rabbit_alarm, rabbit_json,
                          rabbit_queue_type, rabbit_registry, rabbit_amqqueue, amqqueue, rabbit_misc, rabbit_basic, rabbit_runtime_parameters,
                          rabbit_binary_parser, credit_flow, mc, mc_amqpl, amqp10_framing,
                          rabbit_framing_amqp_0_9_1, prometheus_model_helpers,
                          rabbit_db_ch_exchange, rabbit_policy, rabbit_global_counters, rabbit_db_vhost_defaults,
                          rabbit_variable_queue, rabbit_vhost_sup_sup, lqueue, rabbit_queue_consumers,
                          rabbit_mgmt_metrics_collector, exometer_slide, rabbit_dead_letter,
                          rabbit_log, rabbit_mgmt_util, rabbit_mgmt_headers]).

is_handler(Module) ->
    lists:prefix("rabbit_hot_backup_mgmt", atom_to_list(Module)).

%% They run in RabbitMQ's command line tools, with what those have.
is_command(Module) ->
    Module =:= rabbit_hot_backup_cli
        orelse lists:prefix("Elixir.RabbitMQ.CLI.", atom_to_list(Module)).
