%% The standby's state: the global parameter `hot_backup_standby`, a JSON object that the program
%% defines (sidecar/standby/standby_state.hpp).
%%
%% RabbitMQ exports global parameters with the definitions. The plugin therefore stores the identity
%% of the broker's data in the object, and ignores a state that was imported from another broker.
-module(rabbit_hot_backup_standby_state).

-export([read/0, text/0, write/1]).

-define(PARAMETER, hot_backup_standby).
-define(OWNER, <<"standby_identity">>).

-spec read() -> {ok, Json :: term()} | none.
%% An object is a map. Any other value was not written by the program, which reports it.
read() ->
    Own = rabbit_hot_backup_identity:id(),
    case rabbit_hot_backup_compat:global_parameter(?PARAMETER) of
        {ok, [{_, _} | _] = Members} -> own(maps:from_list(Members), Own);
        {ok, Value} -> own(Value, Own);
        none -> none
    end.

-spec own(Json :: term(), rabbit_hot_backup_identity:id() | none) -> {ok, term()} | none.
own(#{?OWNER := Own} = State, Own) -> {ok, maps:remove(?OWNER, State)};
own(#{?OWNER := _}, _) -> none;
own(Value, _) -> {ok, Value}.

-spec text() -> binary().
text() ->
    case read() of
        {ok, State} -> iolist_to_binary(rabbit_hot_backup_compat:encode_json(State));
        none -> <<>>
    end.

-spec write(Json :: binary()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% Both metadata stores sync a write before they acknowledge it.
write(Json) ->
    #{} = State = rabbit_hot_backup_compat:decode_json(Json),
    <<_/binary>> = Own = rabbit_hot_backup_identity:id(),
    _ = rabbit_hot_backup_compat:set_global_parameter(
          ?PARAMETER, maps:to_list(State#{?OWNER => Own}), <<"rmq-internal">>),
    case read() of
        {ok, State} -> ok;
        _ -> {error, rabbit_hot_backup_protocol:error(
                       failed, "the global parameter ~ts cannot be written", [?PARAMETER],
                       "Check that a majority of the standby's nodes is running.")}
    end.
