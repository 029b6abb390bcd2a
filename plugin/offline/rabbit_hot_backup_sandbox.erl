%% Sandbox boot module: boots RabbitMQ in a sandbox (sidecar/sandbox) in place of `rabbit`
%% (RABBITMQ_BOOT_MODULE). It runs in no other broker.
%%
%% A queue with `x-expires` is deleted after that long without a consumer, and a sandbox has no
%% consumers. No RabbitMQ setting prevents this, nor does setting the clock: a classic queue uses
%% its own timer, which starts at boot, and a quorum queue counts from the loss of its consumers,
%% also at boot. So the two RabbitMQ functions that start the deletion are replaced with no-ops.
-module(rabbit_hot_backup_sandbox).

-export([boot/0, load_tables/0]).

-spec boot() -> ok.
boot() ->
    ok = rabbit_hot_backup_quick_boot:load(),
    ok = rabbit_hot_backup_patch:load(
           [{rabbit_amqqueue_process, "ensure_expiry_timer(State) -> State."},
            %% Not there before 3.9, where quorum queues do not expire.
            {rabbit_quorum_queue, "spawn_deleter(_) -> ok."}
            | prepare(os:getenv("HOT_BACKUP_REVIVE"), os:getenv("RABBITMQ_MNESIA_DIR"))]),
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

-spec prepare(Revive :: string() | false, file:filename()) -> [rabbit_hot_backup_patch:patch()].
%% A revived node starts from its files as they were left, not from a backup. It is backed up
%% afterwards, so its queues must keep their settings and their Raft logs only RabbitMQ's commands.
prepare(false, _) ->
    rabbit_hot_backup_retention:patches();
prepare("salvage", Directory) ->
    ok = rabbit_hot_backup_revival:prepare(Directory),
    ok = rabbit_hot_backup_salvage:prepare(Directory),
    [before_recovery("rabbit_hot_backup_salvage:recover_metadata()")];
prepare(_, Directory) ->
    ok = rabbit_hot_backup_revival:prepare(Directory),
    [before_recovery("rabbit_hot_backup_salvage:look_at_queues()")].

-spec before_recovery(Call :: string()) -> rabbit_hot_backup_patch:patch().
%% Metadata is there by then, and no queue has been looked for.
before_recovery(Call) ->
    {rabbit_vhost, "recover() -> " ++ Call ++ ", original_recover()."}.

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
            %% For sidecar/drill/restore_drill.cpp.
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
