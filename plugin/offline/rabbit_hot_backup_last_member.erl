%% Forced quorum: makes this node the only member of each quorum queue, so that it runs without the
%% others. In a sandbox only. Where RabbitMQ has no function for this, the other members are
%% removed from this member's files before it starts.
-module(rabbit_hot_backup_last_member).

-export([prepare/1, stand_alone/1]).

-define(FUNCTION, force_all_queues_shrink_member_to_current_member).

-spec prepare(file:filename()) -> ok.
%% Runs before RabbitMQ starts. `Directory` contains the directories of all quorum queues.
prepare(Directory) ->
    case has_function() of
        true ->
            ok;
        false ->
            lists:foreach(fun(File) -> forget_others(filename:join(Directory, File)) end,
                          filelib:wildcard("*/config", Directory))
    end.

-spec has_function() -> boolean().
has_function() ->
    rabbit_hot_backup_compat:has(rabbit_quorum_queue, ?FUNCTION, 0).

-spec forget_others(file:filename()) -> ok.
forget_others(File) ->
    case rabbit_hot_backup_text_term:read(File) of
        {ok, #{id := Id, initial_members := [_, _ | _]} = Config} ->
            Text = io_lib:format("~p.", [Config#{initial_members := [Id]}]),
            ok = file:write_file(File, Text),
            Server = filename:dirname(File),
            lists:foreach(
              fun(Snapshot) -> forget_in_snapshot(filename:join(Server, Snapshot), Id) end,
              filelib:wildcard("snapshots/*/snapshot.dat", Server));
        _ ->
            ok
    end.

-spec forget_in_snapshot(file:filename(), term()) -> ok.
%% Ra 2: the checksum covers everything after it.
forget_in_snapshot(File, Id) ->
    case file:read_file(File) of
        {ok, <<"RASN", 1, _:32, Size:32, Meta:Size/binary, State/binary>>} ->
            New = term_to_binary((binary_to_term(Meta))#{cluster := [Id]}),
            Data = [<<(byte_size(New)):32>>, New, State],
            file:write_file(File, [<<"RASN", 1, (erlang:crc32(Data)):32>>, Data]);
        _ ->
            ok
    end.

-spec stand_alone(Marker :: file:filename()) -> [rabbit_hot_backup_compat:queue()].
%% Runs once the metadata is loaded, before any queue starts. Returns the queues that lose members.
%% The file `Marker` exists until they have lost them.
stand_alone(Marker) ->
    Queues = [Queue || Queue <- rabbit_hot_backup_queue_compat:durable(),
                       rabbit_hot_backup_queue_compat:type(Queue) =:= <<"quorum">>,
                       [_, _ | _] = Nodes <- [rabbit_hot_backup_queue_compat:nodes(Queue)],
                       lists:member(node(), Nodes)],
    case has_function() of
        true when Queues =/= [] -> shrink_in_background(Queues, Marker);
        true -> ok;
        false -> lists:foreach(fun keep_here/1, Queues)
    end,
    [rabbit_hot_backup_queue_compat:name(Queue) || Queue <- Queues].

-spec shrink_in_background([amqqueue:amqqueue()], file:filename()) -> ok.
shrink_in_background(Queues, Marker) ->
    ok = file:write_file(Marker, ""),
    _ = spawn(fun() -> try shrink_when_booted(Queues) after file:delete(Marker) end end),
    ok.

-spec shrink_when_booted([amqqueue:amqqueue()]) -> ok.
shrink_when_booted(Queues) ->
    case rabbit_hot_backup_compat:is_booted() of
        true ->
            _ = rabbit_quorum_queue:?FUNCTION(),
            persist_members(rabbit_hot_backup_compat:rabbitmq_version(), Queues);
        false ->
            timer:sleep(100),
            shrink_when_booted(Queues)
    end.

-spec persist_members(Version :: binary(), [amqqueue:amqqueue()]) -> ok.
%% Before Ra 2.9.1, a server that starts ignores a membership change after the last applied index
%% in meta.dets, and that file lags by seconds. A restored queue would wait for its former members.
persist_members(<<"3.", _/binary>>, Queues) ->
    _ = [ra:consistent_query({Server, node()}, fun(_) -> ok end)
         || Queue <- Queues, {Server, _} <- [amqqueue:get_pid(Queue)]],
    %% Deletes nothing, but syncs the file after all earlier updates.
    ra_log_meta:delete_sync(ra_log_meta, <<"no server">>);
persist_members(_, _) ->
    ok.

-spec keep_here(amqqueue:amqqueue()) -> ok.
keep_here(Queue) ->
    {Server, _} = amqqueue:get_pid(Queue),
    State = amqqueue:get_type_state(Queue),
    Here = amqqueue:set_type_state(Queue, State#{nodes => [node()]}),
    mnesia:dirty_write(rabbit_durable_queue, amqqueue:set_pid(Here, {Server, node()})).
