%% Two kinds of state that RabbitMQ writes later than it takes it: retained messages of MQTT, by a
%% client that speaks the protocol, and a plugin that keeps messages in Mnesia as the delayed
%% message exchange does: one process, dirty operations, no sync.
-module(late_writes_probe).

-behaviour(gen_server).

-export([retain/3, retain_many/3, inflate_retained/0, raft_term/1]).
-export([start_delaying/0, stop_delaying/0, written_before/1, delayed/0]).
-export([init/1, handle_call/3, handle_cast/2]).

-define(TABLE, late_writes_delayed).

%% ------------------------------------------------------------------
%% MQTT 3.1.1, as much of it as fits into packets of less than 128 bytes

retain(Port, Topic, Body) ->
    Socket = connect(Port),
    publish(Socket, Topic, Body),
    gen_tcp:close(Socket).

%% So many topics, each with a message of so many bytes.
retain_many(Port, Count, Size) ->
    Socket = connect(Port),
    Body = binary:copy(<<"x">>, Size),
    _ = [begin
             ok = gen_tcp:send(Socket,
                               [packet(16#33, [text(<<"many/", (integer_to_binary(N))/binary>>),
                                               <<7:16>>, Body])
                                || N <- lists:seq(First, min(First + 99, Count))]),
             _ = [{16#40, <<7:16>>} = packet_of(Socket)
                  || _ <- lists:seq(First, min(First + 99, Count))]
         end || First <- lists:seq(1, Count, 100)],
    gen_tcp:close(Socket).

%% Makes a table larger than what a backup flushes.
inflate_retained() ->
    dets:insert(hd(rabbit_hot_backup_compat:retained_messages()),
                {retained_message, <<"large">>, binary:copy(<<0>>, 33 * 1024 * 1024)}).

connect(Port) ->
    {ok, Socket} = gen_tcp:connect({127, 0, 0, 1}, Port, [binary, {active, false}]),
    Client = integer_to_binary(erlang:unique_integer([positive])),
    ok = gen_tcp:send(Socket, packet(16#10, [text(<<"MQTT">>), 4, 16#C2, <<60:16>>, text(Client),
                                             text(<<"guest">>), text(<<"guest">>)])),
    {16#20, <<_, 0>>} = packet_of(Socket),
    Socket.

publish(Socket, Topic, Body) ->
    ok = gen_tcp:send(Socket, packet(16#33, [text(Topic), <<7:16>>, Body])),
    {16#40, <<7:16>>} = packet_of(Socket).

packet(Type, Content) ->
    Bytes = iolist_to_binary(Content),
    true = byte_size(Bytes) < 128,
    [Type, byte_size(Bytes), Bytes].

packet_of(Socket) ->
    {ok, <<Type, Length>>} = gen_tcp:recv(Socket, 2, 10000),
    {ok, Content} = gen_tcp:recv(Socket, Length, 10000),
    {Type, Content}.

text(Text) -> [<<(byte_size(Text)):16>>, Text].

%% ------------------------------------------------------------------
%% Raft

%% The current term of the queue "new" in a data directory's files; 0 without one.
raft_term(Directory) ->
    [{_, UId}] = lists:append([dets:lookup(Names, '%2F_new')
                               || {_, Names} <- rabbit_hot_backup_compat:ra_directories()]),
    Copy = binary_to_list(Directory) ++ "-meta.dets",
    {ok, _} = file:copy(filename:join([Directory, "quorum", node(), "meta.dets"]), Copy),
    {ok, Table} = dets:open_file(make_ref(), [{file, Copy}]),
    Terms = [element(2, Row) || Row <- dets:lookup(Table, UId)],
    ok = dets:close(Table),
    lists:max([0 | Terms]).

%% ------------------------------------------------------------------
%% Delayed messages

%% Where the metadata is in Khepri, the exchange makes a schema on disc for itself.
%% Other plugins may have started Mnesia without one.
start_delaying() ->
    _ = [begin stopped = mnesia:stop(), ok = mnesia:create_schema([node()]) end
         || not mnesia:system_info(use_dir)],
    _ = mnesia:start(),
    {atomic, ok} = mnesia:create_table(?TABLE, [{disc_copies, [node()]}]),
    {ok, _} = gen_server:start({local, rabbit_delayed_message}, ?MODULE, [], []),
    _ = spawn(fun() ->
                      register(late_writes_client, self()),
                      late_writes_times = ets:new(late_writes_times, [named_table, ordered_set]),
                      delay(1)
              end),
    ok.

%% Each is confirmed before the next one comes.
delay(Number) ->
    ok = gen_server:call(rabbit_delayed_message, {delay, Number}, infinity),
    true = ets:insert(late_writes_times, {Number, os:system_time(microsecond)}),
    receive {stop, From} -> From ! stopped, receive never -> ok end
    after 1 -> delay(Number + 1) end.

stop_delaying() ->
    late_writes_client ! {stop, self()},
    receive stopped -> ok end.

%% The last one that was confirmed by then, in microseconds.
written_before(Instant) ->
    Written = ets:select(late_writes_times, [{{'$1', '$2'}, [{'<', '$2', Instant}], ['$1']}]),
    lists:max([0 | Written]).

%% How many there are, and the last one.
delayed() ->
    _ = mnesia:start(),
    ok = mnesia:wait_for_tables([?TABLE], 30000),
    Numbers = mnesia:dirty_all_keys(?TABLE),
    {length(Numbers), lists:max([0 | Numbers])}.

init([]) -> {ok, none}.

handle_call({delay, Number}, _, State) ->
    ok = mnesia:dirty_write({?TABLE, Number, <<"a message">>}),
    {reply, ok, State}.

handle_cast(_, State) -> {noreply, State}.
