%% Owns the port of a command, and separates the command's output from its channels to the nodes:
%% docs/internals/protocol.md, "The shared port".
%%
%% The caller of open/3 receives the output and the exit status as if it owned the port, or
%% `{Port, broken}`. The relay never writes to the port, so the program cannot suspend it. It ends
%% with the caller or the program, and the channels end with it.
-module(rabbit_hot_backup_shared_port).

-export([open/3, take_over/1, close/2, os_pids/1]).

-define(MARKER, 255).
-define(OUTPUT, 0).
%% Limits on what a faulty program can make the broker hold.
-define(LONGEST_PACKET, 160 * 1024 * 1024).
-define(MOST_CHANNELS, 1000).
-define(MOST_UNREAD, 10000).

-record(relay, {port :: port(),
                caller :: pid(),
                mode :: lines | bytes,
                %% `plain`: the program does not share its port.
                input = undecided :: undecided | plain | {header, binary()}
                                   | {body, Channel :: non_neg_integer(),
                                      Missing :: non_neg_integer(), iodata()},
                channels = #{} :: #{pos_integer() => pid()}}).

-spec open(file:filename(), Settings :: list(), lines | bytes) ->
          {ok, Relay :: pid(), port(), rabbit_hot_backup_os_process:os_process()} | {error, term()}.
open(Executable, Settings, Mode) ->
    proc_lib:start_link(erlang, apply, [fun init/4, [self(), Executable, Settings, Mode]]).

-spec take_over(Relay :: pid()) -> ok | gone.
%% Makes this process the caller, as if it had opened the port.
take_over(Relay) ->
    Monitor = erlang:monitor(process, Relay),
    Relay ! {take_over, self(), Monitor},
    receive
        {Monitor, taken} ->
            erlang:demonitor(Monitor, [flush]),
            ok;
        {'DOWN', Monitor, process, _, _} ->
            gone
    end.

-spec close(Relay :: pid(), port()) -> ok.
%% Closes the port. Called by the caller of open/3, which then receives no more messages from it.
close(Relay, Port) ->
    unlink(Relay),
    Monitor = erlang:monitor(process, Relay),
    exit(Relay, kill),
    receive {'DOWN', Monitor, process, _, _} -> ok end,
    rabbit_hot_backup_os_process:close_port(Port).

-spec os_pids(Caller :: pid()) -> [non_neg_integer()].
%% The OS process IDs of the programs that `Caller` has opened.
os_pids(Caller) ->
    [OsPid || Relay <- links(Caller), is_pid(Relay), node(Relay) =:= node(),
              Port <- links(Relay), is_port(Port),
              {os_pid, OsPid} <- [erlang:port_info(Port, os_pid)], is_integer(OsPid)].

-spec links(pid()) -> [pid() | port()].
links(Pid) ->
    [Link || {links, Links} <- [process_info(Pid, links)], Link <- Links].

-spec init(pid(), file:filename(), list(), lines | bytes) -> no_return().
init(Caller, Executable, Settings, Mode) ->
    process_flag(trap_exit, true),
    try open_port({spawn_executable, Executable}, [stream, binary, exit_status | Settings]) of
        Port ->
            %% init_ack/1 would use the name of the caller, and crash if that has just stopped.
            Process = rabbit_hot_backup_os_process:of_port(Port),
            proc_lib:init_ack(Caller, {ok, self(), Port, Process}),
            loop(#relay{port = Port, caller = Caller, mode = Mode})
    catch
        error:Reason ->
            unlink(Caller),
            proc_lib:init_ack(Caller, {error, Reason}),
            exit(normal)
    end.

-spec loop(#relay{}) -> no_return().
loop(#relay{port = Port, caller = Caller} = Relay) ->
    receive
        {Port, {data, Bytes}} -> loop(read(Bytes, Relay));
        {Port, {exit_status, _} = Status} -> finish(Status, Relay);
        {take_over, NewCaller, Tag} -> loop(change_caller(NewCaller, Tag, Relay));
        {'EXIT', From, _} when From =:= Port; From =:= Caller -> finish(broken, Relay);
        {'EXIT', _Channel, normal} -> loop(Relay);
        {'EXIT', _Channel, _} -> finish(broken, Relay)
    end.

-spec change_caller(pid(), Tag :: reference(), #relay{}) -> #relay{}.
change_caller(NewCaller, Tag, #relay{caller = Caller} = Relay) ->
    unlink(Caller),
    receive {'EXIT', Caller, _} -> ok after 0 -> ok end,
    link(NewCaller),
    NewCaller ! {Tag, taken},
    Relay#relay{caller = NewCaller}.

-spec finish({exit_status, non_neg_integer()} | broken, #relay{}) -> no_return().
finish(Outcome, #relay{port = Port, caller = Caller}) ->
    unlink(Caller),
    ok = rabbit_hot_backup_os_process:close_port(Port),
    Caller ! {Port, Outcome},
    exit(shutdown).

-spec read(binary(), #relay{}) -> #relay{}.
read(<<?MARKER, _/binary>> = Bytes, #relay{input = undecided} = Relay) ->
    header(Bytes, Relay);
read(Bytes, #relay{input = {header, Start}} = Relay) ->
    header(<<Start/binary, Bytes/binary>>, Relay);
read(Bytes, #relay{input = {body, Channel, Missing, Start}} = Relay) ->
    case Bytes of
        <<End:Missing/binary, Rest/binary>> ->
            header(Rest, packet(Channel, iolist_to_binary([Start, End]), Relay));
        _ ->
            Relay#relay{input = {body, Channel, Missing - byte_size(Bytes), [Start, Bytes]}}
    end;
read(Bytes, Relay) ->
    packet(?OUTPUT, Bytes, Relay#relay{input = plain}).

-spec header(binary(), #relay{}) -> #relay{}.
header(<<?MARKER, Channel:32, Length:32, Rest/binary>>, Relay) when Length =< ?LONGEST_PACKET ->
    read(Rest, Relay#relay{input = {body, Channel, Length, []}});
header(<<_, _:32, _:32, _/binary>>, Relay) ->
    finish(broken, Relay);
header(Start, Relay) ->
    Relay#relay{input = {header, Start}}.

-spec packet(Channel :: non_neg_integer(), binary(), #relay{}) -> #relay{}.
packet(?OUTPUT, Bytes, #relay{port = Port, caller = Caller, mode = Mode} = Relay) ->
    Pieces = case Mode of
                 bytes -> [Bytes];
                 lines -> lines(binary:split(Bytes, <<"\n">>, [global]))
             end,
    _ = [Caller ! {Port, {data, Piece}} || Piece <- Pieces],
    Relay;
packet(Channel, Body, #relay{channels = Channels} = Relay) when is_map_key(Channel, Channels) ->
    Pid = map_get(Channel, Channels),
    ok = rabbit_hot_backup_port_channel:deliver(Pid, Body),
    case process_info(Pid, message_queue_len) of
        {_, Unread} when Unread > ?MOST_UNREAD -> finish(broken, Relay);
        _ when Body =:= <<>> -> Relay#relay{channels = maps:remove(Channel, Channels)};
        _ -> Relay
    end;
packet(_, <<>>, Relay) ->
    Relay;
packet(Channel, Body, #relay{port = Port, channels = Channels} = Relay)
  when map_size(Channels) < ?MOST_CHANNELS ->
    Pid = rabbit_hot_backup_port_channel:start_link(
            Body, fun(Bytes) -> write(Port, Channel, Bytes) end),
    Relay#relay{channels = Channels#{Channel => Pid}};
packet(_, _, Relay) ->
    finish(broken, Relay).

-spec lines([binary(), ...]) -> [{eol | noeol, binary()}].
lines([<<>>]) -> [];
lines([Incomplete]) -> [{noeol, Incomplete}];
lines([Line | Others]) -> [{eol, Line} | lines(Others)].

-spec write(port(), Channel :: pos_integer(), iodata()) -> ok.
%% Suspends the channel's process while the program does not read.
write(Port, Channel, Body) ->
    try erlang:port_command(Port, [<<?MARKER, Channel:32, (iolist_size(Body)):32>>, Body]) of
        true -> ok
    catch
        error:badarg -> ok
    end.
