%% The guard: the only module that runs code in RabbitMQ's processes or sends them their internal
%% messages. docs/internals/architecture.md lists each use, and the test plugin.guarded enforces it.
%%
%% - Our code runs only on this node, where its exceptions are caught. Other nodes run their own.
%% - An internal message needs its feature (rabbit_hot_backup_features) on the receiver's node.
%% - A failure raises an exception in the caller.
-module(rabbit_hot_backup_guard).

-export([protect/2, ping/2, run_in/2, read_state/3, call/4, cast/3]).
-export([with_state/3, drain/2, fire_timer/3, install_tap/3, call_tap/4, remind_tap/3,
         remove_tap/3]).
-export([local_query/3, quorum_overview/2, quorum_barrier/3, await_retention/2, change_writer/3]).

-type ra_server() :: {atom(), node()}.

-spec protect(fun(() -> Result), Default) -> Result | Default.
%% Returns `Default` if `Fun` raises. The exception is dropped: it could contain a whole state.
protect(Fun, Default) ->
    try
        Fun()
    catch
        _:_ -> Default
    end.

-spec protected(fun((State) -> Result)) -> fun((State) -> {ok, Result} | failed).
%% Wraps a function that is to run in another process.
protected(Fun) ->
    fun(State) -> protect(fun() -> {ok, Fun(State)} end, failed) end.

-spec ping(pid(), timeout()) -> ok.
%% Pings a server with a system message, which every OTP process accepts.
ping(Server, Timeout) ->
    {ok, _} = sys:statistics(Server, get, Timeout),
    ok.

-spec run_in(pid(), fun(() -> term())) -> term().
%% Runs `Fun` in the server's process without changing its state. OTP catches exceptions.
run_in(Server, Fun) when node(Server) =:= node() ->
    Run = fun(State) ->
                  _ = Fun(),
                  State
          end,
    sys:replace_state(Server, Run, infinity).

-spec read_state(pid(), fun((State :: term()) -> Result), timeout()) -> Result.
%% Applies `Fun`, in the caller, to a copy of the server's state. If the state has changed
%% meanwhile, the server's tables may not have matched it, and this is tried once more.
read_state(Server, Fun, Timeout) when node(Server) =:= node() ->
    Read = fun() ->
                   State = sys:get_state(Server, Timeout),
                   Result = Fun(State),
                   State = sys:get_state(Server, Timeout),
                   Result
           end,
    try Read() catch error:{badmatch, _} -> Read() end.

-spec call(streams | retained | delayed, pid() | {atom(), node()}, Request :: term(), timeout()) ->
          term().
call(Feature, Server, Request, Timeout) ->
    gen_server:call(checked(Feature, Server), Request, Timeout).

-spec cast(streams | retained, pid(), Request :: term()) -> ok.
cast(streams, Writer, Commands) -> gen_batch_server:cast_batch(checked(streams, Writer), Commands);
cast(retained, Retainer, Request) -> gen_server:cast(checked(retained, Retainer), Request).

-spec checked(rabbit_hot_backup_features:feature(), Server) -> Server
              when Server :: pid() | ra_server().
%% The caller remembers the last remote process, whose release cannot change.
checked(Feature, {_, Node} = Server) ->
    true = rabbit_hot_backup_features:require(Feature, Node),
    Server;
checked(Feature, Pid) when node(Pid) =:= node() ->
    true = rabbit_hot_backup_features:require(Feature, node()),
    Pid;
checked(Feature, Pid) ->
    case get(?MODULE) of
        {Feature, Pid} ->
            Pid;
        _ ->
            true = rabbit_hot_backup_features:require(Feature, node(Pid)),
            _ = put(?MODULE, {Feature, Pid}),
            Pid
    end.

%% ------------------------------------------------------------------
%% Classic queues and their stores. gen_server2's with_state cannot change the state, and catches
%% every exception, even if the plugin was unloaded while the call waited.

-spec with_state(pid(), fun((State :: term()) -> Result), timeout()) -> Result.
with_state(Server, Fun, Timeout) when node(Server) =:= node() ->
    case gen:call(checked(flush, Server), '$with_state', protected(Fun), Timeout) of
        {ok, {ok, Result}} -> Result;
        _ -> error(unknown_state)
    end.

-spec drain(pid(), timeout()) -> ok.
%% Returns when the server has handled all earlier messages, because the call has the lowest
%% priority.
drain(Server, Timeout) ->
    {ok, true} = gen:call(checked(flush, Server), '$with_state', fun erlang:is_tuple/1, Timeout),
    ok.

-spec fire_timer(pid(), sync_timeout | sync, timeout()) -> ok.
%% Sends the message of the server's own sync timer, which would overtake earlier messages.
fire_timer(Server, Message, Timeout) ->
    ok = drain(Server, Timeout),
    Server ! Message,
    drain(Server, Timeout).

-spec install_tap(pid(), {Id :: atom(), function(), State :: term()}, ReplyTo :: pid()) -> ok.
%% sys:install/2 without waiting. OTP removes a debug function that raises an exception.
install_tap(Queue, Tap, ReplyTo) when node(Queue) =:= node() ->
    checked(message_tap, Queue) ! {system, {ReplyTo, none}, {debug, {install, Tap}}},
    ok.

-spec call_tap(pid(), Tag :: term(), IsLeader :: fun((State :: term()) -> boolean()),
               ReplyTo :: pid()) -> ok.
%% A tap sees only ordinary messages, so its request is the tag of a call that asks for nothing.
%% That call would crash a mirror, so the queue sends it to itself after checking its state.
call_tap(Queue, Tag, IsLeader, ReplyTo) when node(Queue) =:= node() ->
    Send = fun(State) ->
                   case IsLeader(State) of
                       true -> self() ! {'$gen_call', {ReplyTo, Tag}, {info, []}};
                       false -> false
                   end
           end,
    checked(message_tap, Queue) ! {'$with_state', {ReplyTo, none}, Send},
    ok.

-spec remind_tap(Milliseconds :: pos_integer(), Tag :: term(), ReplyTo :: pid()) -> reference().
%% The same call, from a tap that has seen a leader's state to its own queue.
remind_tap(Delay, Tag, ReplyTo) ->
    erlang:send_after(Delay, self(), {'$gen_call', {ReplyTo, Tag}, {info, []}}).

-spec remove_tap(pid(), Id :: atom(), timeout()) -> ok.
remove_tap(Queue, Id, Timeout) ->
    sys:remove(Queue, Id, Timeout).

%% ------------------------------------------------------------------
%% Ra and Osiris. Ra catches the exceptions of local and leader queries, but not of consistent ones.

-spec local_query(ra_server(), fun((State :: term()) -> Result), timeout()) ->
          {Applied :: non_neg_integer(), Result}.
local_query({_, Node} = Server, Fun, Timeout) when Node =:= node() ->
    case ra:local_query(Server, protected(Fun), Timeout) of
        {ok, {{Index, _}, {ok, Result}}, _} -> {Index, Result};
        {ok, _, _} -> exit(unknown_state);
        {error, Reason} -> exit(Reason);
        {timeout, _} -> exit(timeout)
    end.

-spec quorum_overview(ra_server(), timeout()) ->
          {Applied :: non_neg_integer(), map(), Leader :: ra_server()}.
quorum_overview(Server, Timeout) ->
    Module = protect(fun() -> machine_module(Server, Timeout) end, rabbit_fifo),
    {ok, {{Index, _}, Overview}, Leader} =
        case query_overview(Server, Module, Timeout) of
            {error, _} -> query_overview(Server, rabbit_fifo, Timeout);
            Answer -> Answer
        end,
    {Index, Overview, Leader}.

-spec machine_module(ra_server(), timeout()) -> module().
%% During a rolling upgrade, the state belongs to an older module than rabbit_fifo. Ra reports which
%% from RabbitMQ 3.13.
machine_module({_, Node} = Server, Timeout) ->
    #{effective_machine_version := Version} =
        erpc:call(Node, ra_counters, counters, [Server, [effective_machine_version]], Timeout),
    erpc:call(Node, rabbit_fifo, which_module, [Version], Timeout).

-spec query_overview(ra_server(), module(), timeout()) -> term().
query_overview(Server, Module, Timeout) ->
    ra:leader_query(checked(quorum_queries, Server), {Module, overview, []}, Timeout).

-spec quorum_barrier(ra_server(), committed | logged, timeout()) ->
          {ok, term(), Leader :: ra_server()} | {error | timeout, term()}.
%% Returns when the leader has applied all entries of that kind. `logged` appends a command that
%% does not change the queue; RabbitMQ 3.8.9 has only the second one.
quorum_barrier(Server, committed, Timeout) ->
    ra:consistent_query(Server, {erlang, is_tuple, []}, Timeout);
quorum_barrier(Server, logged, Timeout) ->
    Command = protect(fun rabbit_fifo:make_garbage_collection/0, {nodedown, nonode@nohost}),
    ra:process_command(checked(quorum_queries, Server), Command, Timeout).

-spec change_writer(pid(), fun((State :: tuple()) -> {Result, NewState :: tuple()}), timeout()) ->
          Result.
%% Runs `Fun` in a stream's writer, between two batches. If it raises an exception, the files may no
%% longer match the state. The writer then ends, as after a failed write of its own, and RabbitMQ
%% recovers the stream.
change_writer(Writer, Fun, Timeout) when node(Writer) =:= node() ->
    {Caller, Tag} = {self(), make_ref()},
    Change = fun(Server) ->
                     Fields = tuple_to_list(Server),
                     {value, State} = lists:keysearch(osiris_writer, 1, Fields),
                     {Result, NewState} = try Fun(State) catch _:_ -> exit(self(), kill) end,
                     Caller ! {Tag, Result},
                     list_to_tuple(lists:keyreplace(osiris_writer, 1, Fields, NewState))
             end,
    _ = sys:replace_state(checked(streams, Writer), Change, Timeout),
    receive {Tag, Result} -> Result end.

-spec await_retention(node(), timeout()) -> ok.
%% In 4.3 stream retention works in batches, and may answer a call before the rest of its batch, so
%% only a second answer proves that the queued work is done. An unknown release might exit on the
%% call.
await_retention(Node, Timeout) ->
    case rabbit_hot_backup_features:is_supported_release(Node) of
        true ->
            _ = gen_server:call({osiris_retention, Node}, barrier, Timeout),
            _ = gen_server:call({osiris_retention, Node}, barrier, Timeout),
            ok;
        false ->
            ok
    end.
