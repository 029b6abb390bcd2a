%% The message log on a real broker: what the spool holds, and that no failure of the log reaches a
%% client. The cases run inside the broker's VM, and publish through RabbitMQ's Erlang client.
-module(rabbit_hot_backup_message_log_tests).

-include_lib("eunit/include/eunit.hrl").
-include_lib("kernel/include/file.hrl").

-define(LOG, rabbit_hot_backup_message_log).
-define(WRITER, rabbit_hot_backup_tap_writer).
-define(SPOOL, rabbit_hot_backup_spool).

-define(FRESH, 1).
-define(ENDED, 2).
-define(REJECTS, 4).
-define(STOPPED, 8).

broker_test_() ->
    Cases = [fun off_by_default/0, fun short_lived_queues/0, fun emptiness/0, fun hibernation/0,
             fun new_pattern/0, fun released_wals/0, fun stalled_writer/0, fun failed_write/0,
             fun killed_processes/0, fun full_spool/0, fun stale_allowance/0, fun low_disk/0,
             fun restarts/0, fun invalid_pattern/0, fun disabling/0, fun unusable_spool/0,
             fun reset_while_stalled/0],
    {setup, fun start/0, fun({Vms, _}) -> hot_backup_vms:stop(Vms) end,
     fun({_, Broker}) ->
             [{atom_to_list(element(2, erlang:fun_info(Case, name))),
               {timeout, 120, fun() -> hot_backup_vms:call(Broker, Case) end}} || Case <- Cases]
     end}.

start() ->
    {Vms, Broker} = hot_backup_vms:start_broker(),
    case hot_backup_vms:call(Broker, fun() -> ok = rabbit:await_startup(), code:which(mc) end) of
        non_existing ->
            hot_backup_vms:stop(Vms),
            hot_backup_harness:skip(?MODULE, "the message log requires RabbitMQ 3.13");
        _ ->
            {Vms, Broker}
    end.

off_by_default() ->
    declare(<<"a.classic">>, []),
    declare(<<"a.quorum">>, quorum()),
    assert_off(),
    ?assertMatch({error,
                  #{message := <<"message_log.queues: invalid regular expression", _/binary>>}},
                 change(queues, <<"(">>)),
    ?assertMatch({error, _}, change(max_spool, 0)),
    ?assertMatch({error, #{message := <<"the message log is turned off">>}},
                 ?LOG:seal(fun(_) -> ok end)),
    turn_on(),
    ?assertMatch({ok, #file_info{mode = 8#40700}}, file:read_file_info(spool(""))),
    Repository = <<(rabbit_hot_backup_settings:repository())/binary, "/">>,
    ?assertEqual(#{message_log => true}, rabbit_hot_backup_log_control:stored_in(Repository)),
    ?assertEqual(#{}, rabbit_hot_backup_log_control:stored_in(<<"/elsewhere">>)),
    publish(<<"a.classic">>, 10),
    ?assertEqual([{10, 10, 0}], runs(<<"a.classic">>)),
    ?assertEqual([], amqqueue:get_decorators(record(<<"a.classic">>))).

short_lived_queues() ->
    Use = fun(Name, IsExclusive, Arguments) ->
                  with_channel(fun(Channel) ->
                                       declare(Channel, Name, IsExclusive, Arguments),
                                       true = publish(Channel, Name, 3, 10),
                                       amqp_channel:call(Channel, {'queue.delete', 0, Name, false,
                                                                   false, false})
                               end)
          end,
    Use(<<"a.short">>, false, []),
    Use(<<"a.short">>, true, []),
    Use(<<"a.short">>, false, [{<<"x-overflow">>, longstr, <<"reject-publish">>}]),
    Use(<<"other">>, false, []),
    Whole = ?FRESH + ?ENDED,
    eventually(fun() ->
                       runs(<<"a.short">>)
                           =:= [{3, 3, Whole}, {3, 3, Whole}, {3, 3, Whole + ?REJECTS}]
               end),
    ?assertEqual([], runs(<<"other">>)),
    [Use(<<"a.brief", Digit>>, false, quorum()) || Digit <- "01234"],
    Deleted = fun() -> [Item || #{uid := _} = Item <- seal(), not is_map_key(exists, Item)] end,
    eventually(fun() -> length(rabbit_hot_backup_log_compat:members()) =:= 1 end),
    %% No queue waits for the spool, so a busy machine may miss some.
    ?assertMatch([_ | _], Deleted()),
    release(),
    ?assertEqual([], Deleted()).

emptiness() ->
    declare(<<"a.priority">>, [{<<"x-max-priority">>, long, 3}]),
    with_channel(fun(Channel) ->
                         true = publish(Channel, <<"a.priority">>, 1, 10),
                         {_, _} =
                             amqp_channel:call(Channel, {'basic.get', 0, <<"a.priority">>, false}),
                         true = publish(Channel, <<"a.priority">>, 1, 10)
                 end),
    ?assertMatch([At, 0] when At > 0, [At || <<1, _:192, At:64, _/binary>> <- records()]).

hibernation() ->
    Queue = pid(<<"a.classic">>),
    IsHibernating = fun() -> rabbit_hot_backup_classic_compat:is_hibernating(Queue) end,
    Hibernate = fun() -> eventually(IsHibernating) end,
    release(),
    Hibernate(),
    1 = erlang:trace(Queue, true, ['receive']),
    ?assertEqual([{0, 10, 0}], runs(<<"a.classic">>)),
    1 = erlang:trace(Queue, false, ['receive']),
    ?assertEqual([], [Message || {trace, _, _, {_, _, _} = Message}
                                     <- element(2, process_info(self(), messages))]),
    %% A run whose tap was removed gets no further mark.
    release(),
    ok = sys:no_debug(Queue),
    Hibernate(),
    ?assertEqual([{0, 0, 0}], runs(<<"a.classic">>)).

new_pattern() ->
    %% Without a limit, matching this name would take 2^200 steps.
    set(queues, <<"^(x+)+$">>),
    Name = <<(binary:copy(<<"x">>, 200))/binary, "y">>,
    declare(Name, []),
    publish(Name, 1),
    ?assertEqual([{1, 1, ?FRESH}], runs(Name)),
    eventually(fun() -> runs(<<"a.classic">>) =:= [{0, 0, ?STOPPED}] end),
    ?assertNot(is_tapped(<<"a.classic">>)),
    ?assertEqual([], [Index || #{index := Index} <- seal()]),
    turn_on().

released_wals() ->
    publish(<<"a.quorum">>, 100, 1000),
    roll_over(),
    Sealed = seal(),
    ?assertMatch([Index] when Index > 100, [Index || #{index := Index} <- Sealed]),
    [Old, Live] = [Path || #{wal := Path} <- Sealed],
    ?assert(filelib:file_size(Old) > 100000),
    ?assertMatch(#{spool_bytes := Bytes} when Bytes > 100000, ?LOG:status()),
    Foreign = list_to_binary(rabbit_guid:filename()),
    ?assertMatch({ok, _}, hot_backup_harness:ask(
                            hot_backup_harness:attach(), message_log_release,
                            #{files => [Old, Live, Foreign], deleted_members => [],
                              cursor => <<"c">>})),
    ?assertEqual([Live], [Path || #{wal := Path} <- seal()]),
    ?assert(filelib:is_regular(Foreign)),
    ?assertEqual({ok, <<"c">>}, file:read_file(spool("cursor"))).

stalled_writer() ->
    release(),
    %% A job leaves the log 32.5 MiB.
    {_, Limit} = rabbit_hot_backup_memory:usage(),
    Lease = rabbit_hot_backup_memory:lease(Limit - (65 bsl 19)),
    eventually(fun() -> element(1, rabbit_hot_backup_memory:usage()) >= Limit - (65 bsl 19) end),
    suspend(?WRITER),
    publish(<<"a.classic">>, 50, 1 bsl 20),
    ?assertMatch(#{dropping := true, dropped := 18}, ?LOG:status()),
    ok = rabbit_hot_backup_memory:end_lease(Lease),
    roll_over(),
    ?assertMatch([_, _], [Path || #{wal := Path} <- seal()]),
    true = erlang:resume_process(whereis(?WRITER)),
    eventually(fun() -> runs(<<"a.classic">>) =:= [{32, 50, 0}] end),
    eventually(fun() -> rabbit_hot_backup_memory:usage() =:= {0, Limit} end),
    ?assertMatch(#{dropping := true}, ?LOG:status()),
    release(),
    ?assertMatch(#{dropping := false, dropped := 0}, ?LOG:status()),
    {ok, _} = rabbit_amqqueue:purge(record(<<"a.classic">>)).

failed_write() ->
    release(),
    [{Number, _}] = rabbit_hot_backup_spool_files:numbered(message_log, ".tap"),
    Unwritable = spool(lists:concat([Number + 1, ".tap"])),
    ok = file:make_dir(Unwritable),
    seal(),
    publish(<<"a.classic">>, 1),
    eventually(fun() -> filelib:is_regular(spool(lists:concat([Number + 3, ".tap"]))) end),
    ?assertNot(filelib:is_file(spool(lists:concat([Number + 2, ".tap"])))),
    ok = file:del_dir(Unwritable),
    assert_logging().

killed_processes() ->
    Queue = pid(<<"a.classic">>),
    [begin
         Old = whereis(Name),
         exit(Old, kill),
         publish(<<"a.classic">>, 1),
         eventually(fun() -> not lists:member(whereis(Name), [Old, undefined]) end),
         ?assertEqual([{start, 0}], starts_and_stops()),
         assert_logging()
     end || Name <- [?WRITER, ?SPOOL]],
    ?assertEqual(Queue, pid(<<"a.classic">>)),
    exit(Queue, kill),
    eventually(fun() -> pid(<<"a.classic">>) =/= Queue end),
    ?assertMatch([{_, _, ?ENDED}, {0, 0, ?FRESH}], runs(<<"a.classic">>)).

%% The allowance is a total, so it holds however late the writer gets to the messages.
stale_allowance() ->
    release(),
    set(max_spool, 1000000),
    suspend(?WRITER),
    lists:foreach(fun(Limit) -> publish(<<"a.classic">>, 30, 50000), set(max_spool, Limit) end,
                  [1000001, 1000002, 1000003]),
    true = erlang:resume_process(whereis(?WRITER)),
    ?assertMatch([{Stored, _, _}] when Stored > 15 andalso Stored < 25, runs(<<"a.classic">>)),
    set(max_spool, null),
    assert_logging().

full_spool() ->
    release(),
    set(max_spool, 100000),
    publish(<<"a.classic">>, 30, 50000),
    publish(<<"a.quorum">>, 10, 50000),
    roll_over(),
    ?assertMatch([{Stored, 30, _}] when Stored > 0 andalso Stored < 10, runs(<<"a.classic">>)),
    ?assertMatch([_], [Path || #{wal := Path} <- seal()]),
    ?assertMatch(#{dropping := true, problem := none}, ?LOG:status()),
    %% The controller starts a backup for that.
    ?assertMatch({ok, #{is_half_full := true}}, rabbit_hot_backup_calls:call(spools, #{})),
    assert_logging(),
    set(max_spool, null).

low_disk() ->
    publish(<<"a.quorum">>, 10, 50000),
    roll_over(),
    Limit = rabbit_disk_monitor:get_disk_free_limit(),
    %% Stays above the limit, although other programs use the disk.
    eventually(fun() ->
                       rabbit_disk_monitor:set_disk_free_limit(
                         rabbit_disk_monitor:get_disk_free() - (300 bsl 20)),
                       length(filelib:wildcard(spool("*.{wal,tap}"))) =:= 2
                           andalso map_get(dropping, ?LOG:status())
               end),
    rabbit_disk_monitor:set_disk_free_limit(Limit),
    assert_logging().

restarts() ->
    release(),
    restart(fun() -> ok end),
    publish(<<"a.classic">>, 2),
    ?assertEqual([stop, {start, 1}], starts_and_stops()),
    ?assertMatch([{0, _, ?FRESH + ?ENDED}, {2, 2, ?FRESH}], runs(<<"a.classic">>)),
    ?assertMatch([_, _], [Path || #{wal := Path} <- seal()]),
    release(),
    restart(fun() -> write_plugins([]) end),
    restart(fun() -> write_plugins([rabbitmq_hot_backup]) end),
    ?assertEqual([stop, {start, 0}], starts_and_stops()).

invalid_pattern() ->
    ok = application:set_env(rabbitmq_hot_backup, message_log_queues, "("),
    set(queues, null),
    ok = rabbit_hot_backup_log_control:refresh(),
    ?assert(filelib:is_dir(spool(""))),
    turn_on(),
    ok = application:set_env(rabbitmq_hot_backup, message_log_queues, none),
    assert_logging().

disabling() ->
    Queue = pid(<<"a.classic">>),
    set(queues, null),
    assert_off(),
    turn_on(),
    {ok, _, _} = rabbit_plugins:ensure(write_plugins([])),
    publish(<<"a.classic">>, 1),
    ?assertNot(code:is_loaded(rabbit_hot_backup_tap)),
    assert_not_logging(),
    %% This broker has no program, so no backup has stored the spool.
    ?assert(filelib:is_dir(spool(""))),
    {ok, _, _} = rabbit_plugins:ensure(write_plugins([rabbitmq_hot_backup])),
    assert_logging(),
    ?assertEqual(Queue, pid(<<"a.classic">>)).

unusable_spool() ->
    restart(fun() -> ok = file:delete(spool("origin")), ok = file:make_dir(spool("origin")) end),
    publish(<<"a.classic">>, 1),
    eventually(fun() -> is_binary(map_get(problem, ?LOG:status())) end),
    ?assertMatch(#{problem := <<"cannot read the spool ", _/binary>>}, ?LOG:status()),
    ok = file:del_dir(spool("origin")),
    assert_logging().

reset_while_stalled() ->
    [suspend(Name) || Name <- [?WRITER, ?SPOOL]],
    [publish(Name, 1) || Name <- [<<"a.classic">>, <<"a.quorum">>]],
    restart(fun() -> ok = rabbit_db:reset() end),
    eventually(fun() -> ?LOG:status() =:= off end),
    declare(<<"a.classic">>, []),
    assert_off().

%% ------------------------------------------------------------------
%% The log

change(Name, Value) ->
    Setting = <<"message_log.", (atom_to_binary(Name))/binary>>,
    rabbit_hot_backup_configuration:change(#{Setting => Value}).

set(Name, Value) -> {ok, _} = change(Name, Value).

turn_on() -> set(queues, <<"^a\\.">>).

%% The synchronous call fails with `internal_error` while the process is in a file operation.
suspend(Name) ->
    Pid = whereis(Name),
    true = erlang:suspend_process(Pid, [asynchronous]),
    eventually(fun() -> process_info(Pid, status) =:= {status, suspended} end).

spool(Name) -> filename:join([rabbit:data_dir(), "rabbitmq_metadata/hot_backup_spool", Name]).

assert_off() ->
    ?assertNot(filelib:is_file(spool(""))),
    assert_not_logging().

assert_not_logging() ->
    ?assertNot(is_tapped(<<"a.classic">>)),
    ?assertEqual({[], undefined, undefined},
                 {rabbit_queue_decorator:list(), whereis(?WRITER), whereis(?SPOOL)}).

assert_logging() ->
    ok = rabbit_hot_backup_log_control:refresh(),
    eventually(fun() -> map_get(problem, ?LOG:status()) =:= none end),
    release(),
    publish(<<"a.classic">>, 5),
    ?assertMatch([{5, _, _}], runs(<<"a.classic">>)),
    ?assertMatch(#{dropping := false}, ?LOG:status()).

is_tapped(Name) ->
    {status, _, _, [_, _, _, Debug, _]} = sys:get_status(pid(Name)),
    Debug =/= [].

seal() ->
    ok = ?LOG:seal(fun(Delivery) -> self() ! Delivery, ok end),
    {payload, Items, _} = hot_backup_harness:expect(payload),
    binary_to_term(Items).

release() ->
    Items = seal(),
    ok = ?LOG:release([Path || Item <- Items, Path <- maps:values(maps:with([wal, tap], Item))],
                      [Uid || #{uid := Uid} = Item <- Items, not is_map_key(exists, Item)], <<>>).

records() ->
    [begin Crc = erlang:crc32(Body), Body end
     || #{tap := Path} <- seal(), {ok, Bytes} <- [file:read_file(Path)],
        <<Size:32, Crc:32, Body:Size/binary>> <= Bytes].

%% For each run of the queue, oldest first: the messages in the spool, and the last mark's count and
%% flags.
runs(Name) ->
    Records = records(),
    Marks = maps:from_list([{{Opened, Run}, {Count, Flags}}
                            || <<2, Run:64, Count:64, _:128, Opened:64, Flags, 1:16, "/",
                                 Queue/binary>> <- Records,
                               Queue =:= Name]),
    [{length([Id || <<1, Id:64, _/binary>> <- Records, Id =:= Run]), Count, Flags}
     || {{_, Run}, {Count, Flags}} <- lists:sort(maps:to_list(Marks))].

starts_and_stops() ->
    lists:filtermap(fun(<<3, _:64, Continuous>>) -> {true, {start, Continuous}};
                       (<<4, _:64>>) -> {true, stop};
                       (_) -> false
                    end, records()).

%% ------------------------------------------------------------------
%% The broker

eventually(Condition) -> hot_backup_harness:eventually(Condition, 40000).

restart(WhileStopped) ->
    ok = rabbit:stop(),
    WhileStopped(),
    ok = rabbit:start().

write_plugins(Plugins) ->
    File = os:getenv("RABBITMQ_ENABLED_PLUGINS_FILE"),
    ok = file:write_file(File, io_lib:format("~p.~n", [[amqp_client | Plugins]])),
    File.

roll_over() ->
    [Wal] = filelib:wildcard(filename:join(rabbit:data_dir(), "quorum/*/*.wal")),
    ok = ra_log_wal:force_roll_over(ra_log_wal),
    eventually(fun() -> not filelib:is_file(Wal) end).

record(Name) ->
    {ok, Queue} = rabbit_amqqueue:lookup({resource, <<"/">>, queue, Name}),
    Queue.

pid(Name) -> amqqueue:get_pid(record(Name)).

quorum() -> [{<<"x-queue-type">>, longstr, <<"quorum">>}].

with_channel(Use) ->
    {ok, Direct} = amqp_uri:parse("amqp://"),
    {ok, Connection} = amqp_connection:start(Direct),
    {ok, Channel} = amqp_connection:open_channel(Connection),
    amqp_channel:call(Channel, {'confirm.select', false}),
    Use(Channel),
    ok = amqp_connection:close(Connection).

declare(Name, Arguments) ->
    with_channel(fun(Channel) -> declare(Channel, Name, false, Arguments) end).

declare(Channel, Name, IsExclusive, Arguments) ->
    amqp_channel:call(Channel, {'queue.declare', 0, Name, false, not IsExclusive, IsExclusive,
                                false, false, Arguments}).

publish(Name, Count) -> publish(Name, Count, 10).

publish(Name, Count, Size) ->
    with_channel(fun(Channel) -> true = publish(Channel, Name, Count, Size) end).

%% Whether all were confirmed.
publish(Channel, Name, Count, Size) ->
    Message = {amqp_msg, rabbit_basic:properties([]), binary:copy(<<"m">>, Size)},
    [amqp_channel:cast(Channel, {'basic.publish', 0, <<>>, Name, false, false}, Message)
     || _ <- lists:seq(1, Count)],
    amqp_channel:wait_for_confirms(Channel, 30).
