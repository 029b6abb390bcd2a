%% Deferred writes of the MQTT plugin: it keeps retained messages in memory, and does not save them
%% while they keep changing. See docs/internals/consistency.md, "Deferred writes".
-module(rabbit_hot_backup_late_writes).

-export([flush/0, warnings/0]).

%% A table is written as a whole and read during the pause, which a larger one would prolong.
-define(LARGEST_MIB, 32).

-spec flush() -> ok.
%% Flushes each virtual host's table. Publishers do not wait for the flush; subscribers may. An
%% unchanged table costs nothing.
flush() ->
    _ = [sync(Table)
         || Table <- rabbit_hot_backup_compat:retained_messages(), not is_too_large(Table)],
    ok.

-spec warnings() -> [binary()].
%% Warnings about the data that flush/0 skips. It does not save the ETS store, because the node
%% would load that outdated file after a crash.
warnings() ->
    [<<"a virtual host has more than ", (integer_to_binary(?LARGEST_MIB))/binary,
       " MiB of retained MQTT messages. They are backed up as RabbitMQ last saved them, and may be "
       "out of date">>
     || lists:any(fun is_too_large/1, rabbit_hot_backup_compat:retained_messages())]
        ++ [<<"retained MQTT messages are not in the backup, because their ETS store is saved "
              "only at shutdown. Remove the setting mqtt.retained_message_store to use the "
              "default store">>
            || uses_ets_store()].

-spec uses_ets_store() -> boolean().
uses_ets_store() ->
    whereis(rabbit_mqtt_sup) =/= undefined
        andalso application:get_env(rabbitmq_mqtt, retained_message_store)
                =:= {ok, rabbit_mqtt_retained_msg_store_ets}.

-spec is_too_large(dets:tab_name()) -> boolean().
is_too_large(Table) ->
    Size = dets:info(Table, file_size),
    is_integer(Size) andalso Size > ?LARGEST_MIB * 1024 * 1024.

-spec sync(dets:tab_name()) -> ok.
sync(Table) ->
    try dets:sync(Table) of
        ok ->
            ok;
        {error, Reason} ->
            rabbit_hot_backup_compat:log(
              warning,
              "cannot save a virtual host's retained MQTT messages, so those in the backup "
              "may be out of date: ~ts", [rabbit_hot_backup_reason:describe(Reason)])
    catch
        %% Its virtual host was deleted.
        error:badarg -> ok
    end.
