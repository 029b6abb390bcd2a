%% The shared port, with `cat` as the program: what a test writes to the port comes back as the
%% program's output. With the real program: management.api.
-module(rabbit_hot_backup_shared_port_tests).

-include_lib("eunit/include/eunit.hrl").

shared_port_test_() ->
    [{timeout, 60, {spawn, Test}}
     || Test <- [fun older_program_prints_plain_lines/0,
                 fun packets_may_arrive_in_pieces/0,
                 fun invalid_packets_close_the_port/0,
                 fun caller_may_lose_its_name_while_the_port_opens/0,
                 fun channels_end_with_the_program/0,
                 fun channel_closes_when_its_session_ends/0,
                 fun channel_to_an_unknown_node_is_closed/0]].

older_program_prints_plain_lines() ->
    {Port, _} = start("echo one; exit 3", lines),
    ?assertEqual({Port, {data, {eol, <<"one">>}}}, next()),
    ?assertEqual({Port, {exit_status, 3}}, next()).

packets_may_arrive_in_pieces() ->
    {Port, _} = start("exec cat", bytes),
    Long = binary:copy(<<255, "\n">>, 200000),
    port_command(Port, [packet(0, Long), 255, 0]),
    ?assert({Port, {data, Long}} =:= next()),
    port_command(Port, <<0:24, 1:32, "x">>),
    ?assertEqual({Port, {data, <<"x">>}}, next()).

invalid_packets_close_the_port() ->
    [begin
         {Port, _} = start("exec cat", bytes),
         port_command(Port, Bytes),
         ?assertEqual({Port, broken}, next()),
         ?assertEqual(undefined, erlang:port_info(Port))
     end || Bytes <- [<<255, 0:32, -1:32>>, [packet(1, <<>>), "not a header"],
                      packet(1, <<"not a term">>)]].

%% As a server does that is stopped at that moment. Repeated, because the port may open first.
caller_may_lose_its_name_while_the_port_opens() ->
    [begin
         {Caller, Monitor} = spawn_monitor(fun open_when_told/0),
         register(?MODULE, Caller),
         erlang:trace(Caller, true, [procs]),
         Caller ! open,
         receive {trace, Caller, spawn, _, _} -> unregister(?MODULE) end,
         Caller ! stop,
         receive {'DOWN', Monitor, _, _, Reason} -> ?assertEqual(normal, Reason) end
     end || _ <- lists:seq(1, 20)].

open_when_told() ->
    receive open -> start("exec cat", bytes) end,
    receive stop -> ok end.

channels_end_with_the_program() ->
    Bytes = [[packet(Channel, connect(node())), packet(Channel, term_to_binary({self(), hello}))]
             || Channel <- [1, 2]],
    {Port, Process} = start(["head -c ", integer_to_list(iolist_size(Bytes)), "; exec sleep 100"],
                            bytes),
    port_command(Port, Bytes),
    ?assertEqual([hello, hello], [next(), next()]),
    {connected, Relay} = erlang:port_info(Port, connected),
    {links, Links} = process_info(Relay, links),
    [_, _] = Monitors = [monitor(process, Pid) || Pid <- Links -- [self(), Port]],
    ok = rabbit_hot_backup_os_process:kill(Process),
    [receive {'DOWN', Monitor, _, _, _} -> ok end || Monitor <- Monitors].

channel_closes_when_its_session_ends() ->
    Channel = channel(node()),
    ?assertEqual(Channel, binary_to_term(next())),
    Session = spawn(fun() -> receive hello -> Channel ! goodbye end end),
    ok = rabbit_hot_backup_port_channel:deliver(Channel, term_to_binary({Session, hello})),
    ?assertEqual(goodbye, binary_to_term(next())),
    ?assertEqual(<<>>, next()).

channel_to_an_unknown_node_is_closed() ->
    channel(stranger@localhost),
    ?assertEqual(<<>>, next()).

channel(Node) ->
    Test = self(),
    rabbit_hot_backup_port_channel:start_link(
      connect(Node), fun(Bytes) -> Test ! iolist_to_binary(Bytes), ok end).

start(Script, Mode) ->
    {ok, _, Port, Process} =
        rabbit_hot_backup_shared_port:open("/bin/sh", [{args, ["-c", lists:flatten(Script)]}],
                                           Mode),
    {Port, Process}.

connect(Node) -> term_to_binary({connect, atom_to_binary(Node)}).

packet(Channel, Body) -> <<255, Channel:32, (byte_size(Body)):32, Body/binary>>.

next() -> receive Message -> Message end.
