%% One channel of a shared port: a process that stands in for the program, as the pid of a hidden
%% node would. It forwards messages in both directions, and closes the channel when a process that
%% the program has written to ends.
-module(rabbit_hot_backup_port_channel).

-export([start_link/2, deliver/2]).

-type write() :: fun((iodata()) -> ok).

-spec start_link(FirstPacket :: binary(), write()) -> pid().
start_link(FirstPacket, Write) ->
    proc_lib:spawn_link(fun() ->
                                ok = connect(binary_to_term(FirstPacket), Write),
                                Write(<<>>)
                        end).

-spec deliver(pid(), Packet :: binary()) -> ok.
deliver(Channel, Packet) ->
    Channel ! {?MODULE, Packet},
    ok.

-spec connect(term(), write()) -> ok.
connect(Request, Write) ->
    case [Node || Node <- [node() | nodes()], Request =:= {connect, atom_to_binary(Node)}] of
        [Node] ->
            ok = Write(encode(self())),
            loop(Node, Write, #{});
        [] ->
            ok
    end.

-spec loop(node(), write(), Monitors :: map()) -> ok.
loop(Node, Write, Monitors) ->
    receive
        {?MODULE, <<>>} ->
            ok;
        {?MODULE, Packet} ->
            {To, Message} = binary_to_term(Packet),
            Process = if is_atom(To) -> {To, Node}; is_pid(To) -> To end,
            Monitored = monitor_once(Process, Monitors),
            _ = erlang:send(Process, Message, [noconnect]),
            loop(Node, Write, Monitored);
        {'DOWN', _, process, _, _} ->
            ok;
        Message ->
            ok = Write(encode(Message)),
            loop(Node, Write, Monitors)
    end.

-spec monitor_once(pid() | {atom(), node()}, map()) -> map().
monitor_once(Process, Monitors) when is_map_key(Process, Monitors) -> Monitors;
monitor_once(Process, Monitors) -> Monitors#{Process => erlang:monitor(process, Process)}.

-spec encode(term()) -> iodata().
encode(Term) ->
    erlang:term_to_iovec(Term, [{minor_version, 2}]).
