%% Sandbox boot module: boots RabbitMQ in a sandbox (sidecar/sandbox) in place of `rabbit`
%% (RABBITMQ_BOOT_MODULE). It runs in no other broker.
%%
%% A queue with `x-expires` is deleted after that long without a consumer, and a sandbox has no
%% consumers. No RabbitMQ setting prevents this, nor does setting the clock: a classic queue uses
%% its own timer, which starts at boot, and a quorum queue counts from the loss of its consumers,
%% also at boot. So the two RabbitMQ functions that start the deletion are replaced with no-ops.
%% Both take one argument and return it, from 3.8 to 4.3.
-module(rabbit_hot_backup_sandbox).

-export([boot/0, load_tables/0]).

%% Nothing is optimised: the modules are compiled at each boot.
-define(QUICKLY, [no_copt, no_bool_opt, no_share_opt, no_bsm_opt, no_fun_opt, no_ssa_opt,
                  no_recv_opt, no_postopt]).

-spec boot() -> ok.
boot() ->
    ok = rabbit_hot_backup_quick_boot:load(),
    %% Of a classic queue: takes and returns its state; else it would start the timer.
    ok = disarm(rabbit_amqqueue_process, ensure_expiry_timer),
    %% Of a quorum queue: what it returns is not looked at; else it would start a process that
    %% deletes. Not there before 3.9, where quorum queues do not expire.
    ok = disarm(rabbit_quorum_queue, spawn_deleter),
    ok = revive(os:getenv("HOT_BACKUP_REVIVE"), os:getenv("RABBITMQ_MNESIA_DIR")),
    case os:getenv("HOT_BACKUP_ALONE") of
        false -> ok;
        _ -> _ = spawn(fun go_on_alone/0), ok
    end,
    rabbit:boot().

-spec load_tables() -> Done :: boolean().
%% Called until it is done, once all nodes of the sandbox serve. RabbitMQ waits only for its own
%% tables, and `force_boot` forces only those. A plugin's table would wait for ever for a node that
%% is not in the sandbox.
load_tables() ->
    Loading = [Table || mnesia:system_info(is_running) =:= yes,
                        Table <- mnesia:system_info(local_tables),
                        mnesia:table_info(Table, where_to_read) =:= nowhere],
    _ = [spawn(mnesia, force_load_table, [Table])
         || Table <- Loading,
            mnesia:table_info(Table, load_by_force) =/= true,
            mnesia:table_info(Table, all_nodes) -- mnesia:system_info(running_db_nodes) =/= []],
    Loading =:= [].

-spec revive(How :: string() | false, file:filename()) -> ok.
%% Of a node that is not started from a backup, but from its files as they were left.
revive(false, _) ->
    ok;
revive("salvage", Directory) ->
    ok = rabbit_hot_backup_revival:prepare(Directory),
    ok = rabbit_hot_backup_salvage:prepare(Directory),
    before_recovery(recover_metadata);
revive(_, Directory) ->
    ok = rabbit_hot_backup_revival:prepare(Directory),
    before_recovery(look_at_queues).

-spec before_recovery(Function :: atom()) -> ok.
%% Metadata is there by then, and no queue has been looked for.
before_recovery(Function) ->
    change(rabbit_vhost, fun(Form) -> call_first(Form, Function) end).

-spec call_first(erl_parse:abstract_form(), Function :: atom()) -> erl_parse:abstract_form().
call_first({function, Line, recover, 0, [{clause, Place, [], [], Body}]}, Function) ->
    Call = {call, Line, {remote, Line, {atom, Line, rabbit_hot_backup_salvage},
                         {atom, Line, Function}}, []},
    {function, Line, recover, 0, [{clause, Place, [], [], [Call | Body]}]};
call_first(Form, _) ->
    Form.

-spec go_on_alone() -> ok.
%% Metadata in Khepri is the state of a Raft group, which has a member on each node of the cluster.
%% Where none of the others is in the sandbox, the one that is makes a group of its own, as by
%% `rabbitmqctl force_standalone_khepri_boot`. The boot waits for a leader until then.
go_on_alone() ->
    case rabbit_hot_backup_compat:is_booted() orelse members_of_store() of
        true -> ok;
        [] -> timer:sleep(200), go_on_alone();  % not started yet, or there is none
        [_] -> ok;
        _ ->
            %% For sidecar/sandbox/restore_drill.cpp.
            ok = file:write_file(os:getenv("RABBITMQ_MNESIA_DIR") ++ "-shrunk", ""),
            _ = rabbit_khepri:force_shrink_member_to_current_member(),
            ok
    end.

-spec members_of_store() -> [term()].
members_of_store() ->
    try ra:members({local, {rabbit_khepri:get_store_id(), node()}}, 5000) of
        {ok, Members, _} -> Members;
        _ -> []
    catch
        _:_ -> []
    end.

-spec disarm(module(), Function :: atom()) -> ok.
%% A function that is not there needs no replacing.
disarm(Module, Function) ->
    change(Module, fun(Form) -> harmless(Form, Function) end).

-spec change(module(), fun((erl_parse:abstract_form()) -> erl_parse:abstract_form())) -> ok.
%% Loads the module as it is but for what `Change` does. RabbitMQ ships its modules with their code;
%% one that somebody stripped of it stays as it is, and a queue that is to expire does.
change(Module, Change) ->
    {Module, Beam, File} = code:get_object_code(Module),
    case beam_lib:chunks(Beam, [abstract_code]) of
        {ok, {Module, [{abstract_code, {raw_abstract_v1, Forms}}]}} ->
            {ok, Module, Binary} = compile:forms([Change(Form) || Form <- Forms], ?QUICKLY),
            {module, Module} = code:load_binary(Module, File, Binary),
            ok;
        {ok, {Module, [{abstract_code, no_abstract_code}]}} ->
            ok
    end.

-spec harmless(erl_parse:abstract_form(), Function :: atom()) -> erl_parse:abstract_form().
harmless({function, Line, Function, 1, _}, Function) ->
    Argument = {var, Line, 'Argument'},
    {function, Line, Function, 1, [{clause, Line, [Argument], [], [Argument]}]};
harmless(Form, _) ->
    Form.
