%% Forced quorum: makes this node the only member of each quorum queue, so that it runs without the
%% others. In a sandbox only. RabbitMQ has a function for this from 3.12.14 on; for older releases
%% the other members are removed from this member's files before it starts.
-module(rabbit_hot_backup_last_member).

-export([prepare/1, stand_alone/0]).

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

-spec stand_alone() -> [rabbit_hot_backup_compat:queue()].
%% Runs once the metadata is loaded, before any queue starts. Returns the queues that lose members.
stand_alone() ->
    Queues = [Queue || Queue <- rabbit_hot_backup_queue_compat:durable(),
                       rabbit_hot_backup_queue_compat:type(Queue) =:= <<"quorum">>,
                       [_, _ | _] = Nodes <- [rabbit_hot_backup_queue_compat:nodes(Queue)],
                       lists:member(node(), Nodes)],
    case has_function() of
        true when Queues =/= [] -> _ = spawn(fun shrink_when_booted/0), ok;
        true -> ok;
        false -> lists:foreach(fun keep_here/1, Queues)
    end,
    [rabbit_hot_backup_queue_compat:name(Queue) || Queue <- Queues].

-spec shrink_when_booted() -> ok.
shrink_when_booted() ->
    case rabbit_hot_backup_compat:is_booted() of
        true -> _ = rabbit_quorum_queue:?FUNCTION(), ok;
        false -> timer:sleep(100), shrink_when_booted()
    end.

-spec keep_here(amqqueue:amqqueue()) -> ok.
keep_here(Queue) ->
    {Server, _} = amqqueue:get_pid(Queue),
    State = amqqueue:get_type_state(Queue),
    Here = amqqueue:set_type_state(Queue, State#{nodes => [node()]}),
    mnesia:dirty_write(rabbit_durable_queue, amqqueue:set_pid(Here, {Server, node()})).
