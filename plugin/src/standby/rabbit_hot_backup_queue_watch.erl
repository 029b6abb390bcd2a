%% Finds out which durable queues the clients of a standby use, so that a monitoring probe on its
%% own queue can be told from an application. RabbitMQ 3.13 or later.
%%
%% RabbitMQ counts messages by protocol, not by queue. So this process is the meta tracer of the
%% three functions through which all protocols but the stream protocol reach a queue. Under real
%% traffic it turns itself off, and the answer is `unknown`.
-module(rabbit_hot_backup_queue_watch).

-behaviour(gen_server).

-export([start_link/0, restart/1, stop/0, queues/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2, terminate/2]).

-export_type([queues/0]).

-type queues() :: ordsets:ordset(rabbit_hot_backup_compat:queue()) | unknown.

-define(MOST_QUEUES, 100).
-define(MOST_PENDING, 100).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], [{hibernate_after, 1000}]).

-spec restart(InUse :: [rabbit_hot_backup_compat:queue()]) -> queues().
restart(InUse) ->
    call({restart, InUse}).

-spec stop() -> queues().
stop() ->
    call(stop).

-spec queues() -> queues().
%% The durable queues that clients have used since restart/1.
queues() ->
    call(queues).

-spec call(term()) -> queues().
call(Request) ->
    try
        gen_server:call(?MODULE, Request, 20000)
    catch
        exit:_ -> unknown
    end.

%% ------------------------------------------------------------------

-spec init([]) -> {ok, queues()}.
init([]) ->
    process_flag(trap_exit, true),
    process_flag(priority, high),
    {ok, unknown}.

-spec handle_call(term(), gen_server:from(), queues()) -> {reply, queues(), queues()}.
handle_call(Request, _, Queues) ->
    Next = serve(Request, Queues),
    {reply, Next, Next}.

-spec handle_cast(term(), queues()) -> {noreply, queues()}.
handle_cast(_, Queues) ->
    {noreply, Queues}.

-spec handle_info(term(), queues()) -> {noreply, queues()}.
handle_info({trace_ts, _, call, {_, Function, Arguments}, _}, Queues) when is_list(Queues) ->
    {noreply, try
                  add(rabbit_hot_backup_consumer_compat:used_by_client(Function, Arguments), Queues)
              catch
                  _:_ -> untrace()
              end};
handle_info(_, Queues) ->
    {noreply, Queues}.

-spec terminate(term(), queues()) -> unknown.
terminate(_, Queues) ->
    serve(stop, Queues).

-spec serve(term(), queues()) -> queues().
serve({restart, InUse}, _) ->
    _ = [erlang:trace_pattern(Function, Filter, [{meta, self()}])
         || {Function, Filter} <- rabbit_hot_backup_consumer_compat:client_calls()],
    serve(queues, add(InUse, []));
serve(_, unknown) ->
    unknown;
serve(stop, _) ->
    untrace();
serve(queues, Queues) ->
    %% A debugger may have cleared the patterns.
    case traced() of
        [_, _, _] -> Queues;
        _ -> untrace()
    end.

-spec add([rabbit_hot_backup_compat:queue()], [rabbit_hot_backup_compat:queue()]) -> queues().
add(Used, Queues) ->
    All = lists:usort(lists:filter(fun rabbit_hot_backup_consumer_compat:is_durable/1, Used)
                      ++ Queues),
    {message_queue_len, Pending} = process_info(self(), message_queue_len),
    case length(All) > ?MOST_QUEUES orelse Pending > ?MOST_PENDING of
        true -> untrace();
        false -> All
    end.

-spec traced() -> [mfa()].
traced() ->
    [Function || {Function, _} <- rabbit_hot_backup_consumer_compat:client_calls(),
                 erlang:trace_info(Function, meta) =:= {meta, self()}].

-spec untrace() -> unknown.
untrace() ->
    _ = [erlang:trace_pattern(Function, false, [meta]) || Function <- traced()],
    unknown.
