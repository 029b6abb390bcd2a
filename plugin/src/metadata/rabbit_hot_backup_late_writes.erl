%% What RabbitMQ keeps in memory and writes to the node's files later, or not at all while it
%% changes: docs/internals/consistency.md, "Deferred writes". It must be in the files before a pause.
-module(rabbit_hot_backup_late_writes).

-export([flush/0]).

%% A table is written as a whole, and read within the stop: a larger one would make that long. In
%% bytes.
-define(LARGEST, 32 * 1024 * 1024).

-spec flush() -> ok.
%% The retained messages of MQTT, one table for each virtual host that has any. Who publishes one
%% does not wait for it; who subscribes to its topic may. A table that has not changed costs
%% nothing.
%%
%% Not every table that is kept so: that of the message store is to be written when the node stops,
%% and never before.
flush() ->
    lists:foreach(fun sync/1, rabbit_hot_backup_compat:retained_messages()).

-spec sync(dets:tab_name()) -> ok.
sync(Table) ->
    case dets:info(Table, file_size) of
        Size when is_integer(Size), Size > ?LARGEST ->
            warn("they are larger than ~b MiB", [?LARGEST div (1024 * 1024)]);
        _ ->
            try dets:sync(Table) of
                ok -> ok;
                {error, Reason} -> warn("they cannot be written: ~ts",
                                        [rabbit_hot_backup_reason:describe(Reason)])
            catch
                %% Its virtual host is gone.
                error:badarg -> ok
            end
    end.

-spec warn(io:format(), [term()]) -> ok.
warn(Why, Arguments) ->
    rabbit_hot_backup_compat:log(
      warning, "a virtual host's retained MQTT messages are backed up as RabbitMQ last wrote them "
               "to disk, and may be out of date: " ++ Why, Arguments).
