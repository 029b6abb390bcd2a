%% Relay: lets a program on one node read the configured repository of another.
%% docs/internals/protocol.md, "Reading another node's repository".
%%
%% The plugin only forwards. The member's `relay' process checks each request, accesses the storage
%% and limits the rate. It answers one request at a time, and runs only while it is used.
-module(rabbit_hot_backup_relay).

-behaviour(gen_server).

-export([start_link/0, restart_program/0, plan/2]).

%% Called by other nodes.
-export([location/0, serve/2]).

-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-type result() :: {ok, binary()} | {error, rabbit_hot_backup_protocol:error()}.
-type state() :: {Repository :: binary(), rabbit_hot_backup_program:program()} | none.

%% In milliseconds: the time for a member to name its repository, for its storage to answer, and for
%% the whole exchange; and how long an unused process is kept.
-define(LOCATE, 5000).
-define(STORAGE, 25000).
-define(EXCHANGE, 30000).
-define(IDLE, 10000).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec restart_program() -> ok.
%% The next request starts a process with the current settings.
restart_program() ->
    gen_server:cast(?MODULE, restart_program).

-spec plan(relay | relay_locate, rabbit_hot_backup_protocol:details()) ->
          {later, fun(() -> {ok, map(), map()} | {error, rabbit_hot_backup_protocol:error()})}
        | bad_arguments.
plan(relay_locate, #{nodes := Names}) when is_list(Names) ->
    {later, fun() ->
                    Results = ask(Names, location, [], ?LOCATE),
                    {ok, #{members => lists:zipwith(fun member/2, Names, Results)}, #{}}
            end};
plan(relay, #{node := Name, repository := Repository, request := Request})
  when is_binary(Name), is_binary(Repository), is_binary(Request) ->
    {later, fun() ->
                    case ask([Name], serve, [Repository, Request], ?EXCHANGE) of
                        [{ok, Reply}] -> {ok, #{reply => Reply}, #{}};
                        [{error, Error}] -> {error, Error}
                    end
            end};
plan(_, _) ->
    bad_arguments.

-spec member(Name :: binary(), result()) -> map().
member(Name, {ok, Repository}) -> #{node => Name, repository => Repository};
member(Name, {error, Error}) -> #{node => Name, error => Error}.

-spec ask(Names :: [binary()], Function :: atom(), [term()], timeout()) -> [result()].
%% Only connected nodes are asked, so one that is down causes no delay.
ask(Names, Function, Arguments, Timeout) ->
    Nodes = [Node || Node <- [node() | nodes()], lists:member(atom_to_binary(Node), Names)],
    Outcomes = lists:zip([atom_to_binary(Node) || Node <- Nodes],
                         rabbit_hot_backup_release:multicall(Nodes, ?MODULE, Function, Arguments,
                                                             Timeout)),
    [result(proplists:get_value(Name, Outcomes, {error, {erpc, noconnection}})) || Name <- Names].

-spec result(term()) -> result().
result({ok, Result}) -> Result;
result({error, {erpc, noconnection}}) -> failed("the node is down or unreachable");
result({error, {erpc, timeout}}) -> failed("the node does not answer");
result({error, {exception, undef, _}}) -> failed("its plugin is disabled, or has another version");
result({exit, {exception, {noproc, _}}}) -> failed("its plugin is not running");
result({_, Reason}) -> failed(rabbit_hot_backup_reason:describe(Reason)).

-spec failed(unicode:chardata()) -> {error, rabbit_hot_backup_protocol:error()}.
failed(Reason) ->
    {error, rabbit_hot_backup_protocol:error(failed, "~ts", [Reason])}.

-spec location() -> result().
location() ->
    case whereis(?MODULE) of
        undefined -> failed("its plugin is not running");
        _ -> {ok, rabbit_hot_backup_settings:repository()}
    end.

-spec serve(Repository :: binary(), Request :: binary()) -> result().
serve(Repository, Request) ->
    case location() of
        {ok, Repository} ->
            #{} = Decoded = rabbit_hot_backup_compat:decode_json(Request),
            Deadline = erlang:monotonic_time(millisecond) + ?STORAGE,
            gen_server:call(?MODULE, {Repository, Decoded, Deadline}, infinity);
        {ok, _} -> failed("the node is now configured to use another repository");
        {error, Error} -> {error, Error}
    end.

%% ------------------------------------------------------------------

-spec init([]) -> {ok, state()}.
init([]) ->
    process_flag(trap_exit, true),
    {ok, none}.

-spec handle_call({binary(), map(), Deadline :: integer()}, gen_server:from(), state()) ->
          {reply, result(), state(), timeout()}.
handle_call({Repository, Request, Deadline}, _, {Repository, Program} = State) ->
    ok = rabbit_hot_backup_program:tell(Program, Request),
    case receive_reply(Program, <<>>, Deadline) of
        {ok, Reply} -> {reply, {ok, Reply}, State, ?IDLE};
        {error, Error} -> {reply, {error, Error}, stop(State), infinity}
    end;
handle_call({Repository, _, _} = Call, From, State) ->
    none = stop(State),
    Rate = integer_to_list(rabbit_hot_backup_settings:relay_rate_limit()),
    case rabbit_hot_backup_program:start_for_bytes(
           ["relay", "--repository", Repository, "--rate-limit", Rate]) of
        {ok, Program} -> handle_call(Call, From, {Repository, Program});
        {error, Error} -> {reply, {error, Error}, none, infinity}
    end.

-spec handle_cast(term(), state()) -> {noreply, state(), timeout()}.
handle_cast(restart_program, State) ->
    {noreply, stop(State), infinity};
handle_cast(_, State) ->
    {noreply, State, ?IDLE}.

-spec handle_info(term(), state()) -> {noreply, state()}.
%% The process is idle or has exited. The next request starts another.
handle_info(_, State) ->
    {noreply, stop(State)}.

-spec receive_reply(rabbit_hot_backup_program:program(), binary(), Deadline :: integer()) ->
          result().
receive_reply(_, <<Size:32, Reply:Size/binary>>, _) ->
    {ok, Reply};
receive_reply(Program, Received, Deadline) ->
    Left = max(0, Deadline - erlang:monotonic_time(millisecond)),
    case rabbit_hot_backup_program:receive_bytes(Program, Left) of
        {bytes, Bytes} -> receive_reply(Program, <<Received/binary, Bytes/binary>>, Deadline);
        {exited, Code} -> {error, rabbit_hot_backup_program:exited(Code)};
        timeout -> failed("its storage does not answer")
    end.

-spec stop(state()) -> none.
stop(none) ->
    none;
stop({_, Program}) ->
    ok = rabbit_hot_backup_program:kill(Program),
    none.
