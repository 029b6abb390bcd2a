%% Calls between releases: there are none. The program, `rabbitmqctl` and the other members call
%% this plugin through serve/4, which answers only callers of its own release. To all others, the
%% node appears to lack the plugin: the call fails with `undef`.
-module(rabbit_hot_backup_release).

-export([version/0, numbers/0, other_version/1]).
-export([call/5, multicall/5, answers/5, send_request/4, spawn_monitor/4]).
-export([serve/4]).

-compile({no_auto_import, [spawn_monitor/4]}).

%% In milliseconds.
-define(VERSION_TIMEOUT, 2000).

-spec version() -> binary().
%% Such as <<"2.0.0">>, or <<"unknown">> while the plugin is disabled.
version() ->
    rabbit_hot_backup_compat:plugin_version().

-spec numbers() -> [non_neg_integer()].
%% The version as a hello has it.
numbers() ->
    lists:map(fun binary_to_integer/1, binary:split(version(), <<".">>, [global])).

-spec other_version(node()) -> Version :: binary() | none.
%% The version of that node's plugin, if it has one of another release. The question needs no code
%% of ours.
other_version(Node) ->
    Own = binary_to_list(version()),
    case rpc:call(Node, application, get_key, [rabbitmq_hot_backup, vsn], ?VERSION_TIMEOUT) of
        {ok, Version} when Version =/= Own -> unicode:characters_to_binary(Version);
        _ -> none
    end.

-spec serve(CallerVersion :: binary(), module(), atom(), [term()]) -> term().
serve(CallerVersion, Module, Function, Arguments) ->
    case version() of
        CallerVersion -> apply(Module, Function, Arguments);
        _ -> error(undef)
    end.

-spec call(node(), module(), atom(), [term()], timeout()) -> term() | {badrpc, term()}.
%% As rpc:call/5.
call(Node, Module, Function, Arguments, Timeout) ->
    rpc:call(Node, ?MODULE, serve, [version(), Module, Function, Arguments], Timeout).

-spec multicall([node()], module(), atom(), [term()], timeout()) ->
          [{ok | throw | exit | error, term()}].
%% As erpc:multicall/5.
multicall(Nodes, Module, Function, Arguments, Timeout) ->
    erpc:multicall(Nodes, ?MODULE, serve, [version(), Module, Function, Arguments], Timeout).

-spec answers([node()], module(), atom(), [term()], timeout()) -> [term()].
%% The results of those nodes that return one in time.
answers(Nodes, Module, Function, Arguments, Timeout) ->
    [Result || {ok, Result} <- multicall(Nodes, Module, Function, Arguments, Timeout)].

-spec send_request(node(), module(), atom(), [term()]) -> erpc:request_id().
%% As erpc:send_request/4.
send_request(Node, Module, Function, Arguments) ->
    erpc:send_request(Node, ?MODULE, serve, [version(), Module, Function, Arguments]).

-spec spawn_monitor(node(), module(), atom(), [term()]) -> {pid(), reference()}.
%% As erlang:spawn_monitor/4.
spawn_monitor(Node, Module, Function, Arguments) ->
    erlang:spawn_monitor(Node, ?MODULE, serve, [version(), Module, Function, Arguments]).
