%% Streams the fingerprints of the messages that a queue holds now: docs/internals/protocol.md,
%% "Reading a live queue".
%%
%% The program reads them from the queue's files, on the node of its leader. This module brings the
%% files up to date first, and relays what the program prints.
-module(rabbit_hot_backup_live_queue).

-export([run/2]).
%% Spawned on the leader's node.
-export([read/2]).

-export_type([request/0]).

-type request() :: #{vhost := binary(), queue := binary(), source_queue := binary(),
                     source_version := binary(), identity_rules := binary()}.

-type item() :: #{fingerprints := binary()} | #{restart := true}
              | #{error := rabbit_hot_backup_protocol:error()}.

%% How long the queue may take to answer, in milliseconds.
-define(ANSWER, 20000).
%% The engine gives up a stream that is silent for a minute.
-define(HEARTBEAT, 5000).
%% How long the program waits for the next queue, with what it has found in the shared files.
-define(LINGER, 3000).

-spec run(request(), rabbit_hot_backup_stream:hand_over()) -> ok | {error, term()}.
run(Request, HandOver) ->
    Relay = self(),
    relay(spawn_monitor(fun() -> send(Relay, find(Request)) end), HandOver).

-spec relay({pid(), reference()}, rabbit_hot_backup_stream:hand_over()) -> ok | {error, term()}.
%% Each step runs in a process of its own, so that none can hold up the heartbeat.
relay({Worker, Monitor} = Step, HandOver) ->
    receive
        {Worker, {read, Node, Description}} ->
            erlang:demonitor(Monitor, [flush]),
            relay(rabbit_hot_backup_release:spawn_monitor(
                    Node, ?MODULE, read, [self(), Description]),
                  HandOver);
        {Worker, {item, Item}} ->
            hand_over(Item, HandOver, fun() -> relay(Step, HandOver) end);
        {Worker, done} ->
            HandOver(complete);
        {Worker, {error, Error}} ->
            fail(Error, HandOver);
        {'DOWN', Monitor, process, Worker, Reason} ->
            fail(rabbit_hot_backup_protocol:error(
                   failed, "reading it on ~ts failed: ~ts",
                   [node(Worker), rabbit_hot_backup_reason:describe(Reason)],
                   "Check that the node runs this version of the plugin, and try again."),
                 HandOver)
    after ?HEARTBEAT ->
            hand_over(#{fingerprints => <<>>}, HandOver, fun() -> relay(Step, HandOver) end)
    end.

-spec fail(rabbit_hot_backup_protocol:error(), rabbit_hot_backup_stream:hand_over()) ->
          ok | {error, term()}.
fail(Error, HandOver) ->
    hand_over(#{error => Error}, HandOver, fun() -> HandOver(complete) end).

-spec hand_over(item(), rabbit_hot_backup_stream:hand_over(), fun(() -> ok | {error, term()})) ->
          ok | {error, term()}.
hand_over(Item, HandOver, Continue) ->
    case HandOver({payload, term_to_binary([Item], [{minor_version, 2}]), 1}) of
        ok -> Continue();
        {error, Reason} -> {error, Reason}
    end.

-spec send(Relay :: pid(), term()) -> ok.
send(Relay, Message) ->
    Relay ! {self(), Message},
    ok.

%% ------------------------------------------------------------------
%% On the node of the session

-spec find(request()) -> done | {read, node(), map()} | {error, rabbit_hot_backup_protocol:error()}.
find(#{vhost := VHost, queue := Name} = Request) ->
    try rabbit_hot_backup_queue_compat:flush({VHost, Name}, ?ANSWER) of
        empty ->
            done;
        transient ->
            {error, rabbit_hot_backup_protocol:error(
                      failed,
                      "it is transient or exclusive, so its messages are not stored on disk", [],
                      "Restore into a durable queue.")};
        {Node, Files} ->
            describe(Node, Files, Request)
    catch
        error:{turned_off, Why} ->
            {error, rabbit_hot_backup_protocol:error(
                      unsupported, "~ts", [Why], "Upgrade the plugin.")};
        _:Reason ->
            Unknown = rabbit_hot_backup_protocol:error(
                        failed, "it is down, or has no leader (~ts)",
                        [rabbit_hot_backup_reason:describe(Reason)],
                        "Start its nodes, and run the command again."),
            {error, rabbit_hot_backup_delivery:node_down_or({VHost, Name}, Unknown)}
    end.

-spec describe(node(), rabbit_hot_backup_queue_compat:files(), request()) ->
          {read, node(), map()} | {error, rabbit_hot_backup_protocol:error()}.
describe(Node, Files, Request) ->
    case is_pid(rabbit_hot_backup_release:call(Node, erlang, whereis,
                                               [rabbit_hot_backup_programs], ?ANSWER)) of
        true ->
            Names = maps:map(fun(_, Name) -> base64:encode(Name) end,
                             maps:with([vhost, queue, source_queue], Request)),
            {read, Node, maps:merge(Files, maps:merge(Request, Names))};
        false ->
            {error, rabbit_hot_backup_protocol:error(
                      failed, "its leader is on ~ts, where the plugin is not running", [Node],
                      "Enable rabbitmq_hot_backup on that node, and run the command again.")}
    end.

%% ------------------------------------------------------------------
%% On the node of the leader

-spec read(Relay :: pid(), Description :: map()) -> ok.
%% Hands the queue to the idle reader, or to a new one.
read(Relay, Description) ->
    _ = erlang:monitor(process, Relay),
    Reader = case whereis(?MODULE) of
                 undefined -> spawn(fun() -> await_queue(none) end);
                 Idle -> Idle
             end,
    Monitor = erlang:monitor(process, Reader),
    Reader ! {read, self(), Description},
    receive
        {Reader, accepted} -> forward(Reader, Relay);
        {Reader, busy} -> erlang:demonitor(Monitor, [flush]), read(Relay, Description);
        {'DOWN', Monitor, process, Reader, _} -> read(Relay, Description);
        {'DOWN', _, process, Relay, _} -> ok
    end.

-spec forward(Reader :: pid(), Relay :: pid()) -> ok.
forward(Reader, Relay) ->
    receive
        {Reader, {item, _} = Item} -> send(Relay, Item), forward(Reader, Relay);
        {Reader, Result} -> send(Relay, Result);
        {'DOWN', _, process, Reader, Reason} -> exit(Reason);
        {'DOWN', _, process, Relay, _} -> ok
    end.

-spec await_queue(rabbit_hot_backup_program:program() | none) -> ok.
%% The program ends with this process. Any other message is the exit of an idle program.
await_queue(Program) ->
    receive
        {read, Client, Description} ->
            _ = whereis(?MODULE) =:= self() andalso unregister(?MODULE),
            send(Client, accepted),
            serve(Program, Client, Description);
        _ -> ok
    after ?LINGER -> ok
    end.

-spec serve(rabbit_hot_backup_program:program() | none, Client :: pid(), Description :: map()) ->
          ok.
serve(none, Client, Description) ->
    case rabbit_hot_backup_program:start(["fingerprint"]) of
        {ok, Program} -> serve(Program, Client, Description);
        {error, Error} -> send(Client, {error, Error})
    end;
serve(Program, Client, Description) ->
    Monitor = erlang:monitor(process, Client),
    Roots = [{Role, Path}
             || #{role := Role, path := Path} <- rabbit_hot_backup_compat:directories()],
    ok = complete_files(Description, Program),
    ok = rabbit_hot_backup_program:tell(
           Program,
           Description#{node => atom_to_binary(node()), stay => true,
                        roots => maps:from_list(
                                   [{<<"data">>, rabbit_hot_backup_compat:data_dir()} | Roots])}),
    follow(Program, Client, Monitor).

-spec complete_files(Description :: map(), rabbit_hot_backup_program:program()) -> ok.
%% A classic queue also has transient messages in memory, and large ones in the shared stores.
complete_files(#{type := <<"classic">>, vhost := VHost64, queue := Name64}, Program) ->
    {VHost, _} = Name = {base64:decode(VHost64), base64:decode(Name64)},
    Write = fun(Bytes, ok) ->
                    rabbit_hot_backup_program:tell(Program, #{transient => base64:encode(Bytes)})
            end,
    case rabbit_hot_backup_transient:export(Name, Write, ok) of
        {ok, _, ok} ->
            ok = rabbit_hot_backup_classic_compat:sync(rabbit_hot_backup_queue_compat:server(Name),
                                                       ?ANSWER);
        {error, old_release} -> ok;
        {error, Reason} -> exit({cannot_read_transient_messages, Reason})
    end,
    rabbit_hot_backup_classic_compat:sync_stores(VHost, ?ANSWER);
complete_files(_, _) ->
    ok.

-spec follow(rabbit_hot_backup_program:program(), Client :: pid(), reference()) -> ok.
follow(Program, Client, Monitor) ->
    receive
        {'DOWN', Monitor, process, Client, _} ->
            ok;
        {read, Other, _} ->
            send(Other, busy),
            follow(Program, Client, Monitor);
        Message ->
            case rabbit_hot_backup_program:received(Message, Program) of
                {printed, #{<<"message_type">> := <<"fingerprints">>, <<"data">> := Data}, Next} ->
                    send(Client, {item, #{fingerprints => Data}}),
                    follow(Next, Client, Monitor);
                {printed, #{<<"message_type">> := <<"restart">>}, Next} ->
                    send(Client, {item, #{restart => true}}),
                    follow(Next, Client, Monitor);
                {printed, #{<<"message_type">> := <<"complete">>}, Next} ->
                    erlang:demonitor(Monitor, [flush]),
                    %% Another reader may be idle already.
                    _ = try register(?MODULE, self()) catch error:badarg -> false end,
                    send(Client, done),
                    await_queue(Next);
                {printed, #{<<"message_type">> := <<"error">>} = Object, _} ->
                    send(Client, {error, rabbit_hot_backup_program:error_of(Object)});
                {printed, _, Next} -> follow(Next, Client, Monitor);
                {more, Next} -> follow(Next, Client, Monitor);
                ignored -> follow(Program, Client, Monitor);
                {broken, Error} -> send(Client, {error, Error});
                {exited, 0} -> send(Client, done);
                {exited, Code} -> send(Client, {error, rabbit_hot_backup_program:exited(Code)})
            end
    end.
