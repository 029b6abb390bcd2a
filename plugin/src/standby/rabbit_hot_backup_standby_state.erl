%% The standby's state: the global parameter `hot_backup_standby`, a JSON object that the program
%% defines (sidecar/standby/standby_state.hpp).
%%
%% RabbitMQ exports global parameters with the definitions. The plugin therefore stores the identity
%% of the broker's data in the object, and ignores a state that was imported from another broker.
%%
%% The broker's own export from before its promotion would undo that promotion. But an import
%% deletes nothing, so the promoted state is also stored in a second parameter, which takes
%% precedence.
-module(rabbit_hot_backup_standby_state).

-export([text/0, write/1, seal/0, summary/0, is_standby/0, probe_queues/0, marker/0]).

-export_type([phase/0, summary/0]).

-type phase() :: waiting | following | stopped | promoted.
%% `waiting`: the broker is configured as a standby, and has no state yet.

-type summary() :: #{state := phase(), reason := binary(), source := binary(), backup := binary(),
                     instant_ms := integer() | null, lag_seconds := number() | null,
                     delay_seconds := number(), problems := [binary()], notices := [binary()],
                     deferred_messages := non_neg_integer(), failure := binary()}.

-define(PARAMETER, hot_backup_standby).
-define(OWNER, <<"standby_identity">>).

-spec read() -> {ok, Json :: term()} | none.
%% An object is a map. Any other value was not written by the program, which reports it.
read() ->
    case read(final_parameter()) of
        {ok, #{<<"state">> := <<"promoted">>} = State} -> {ok, State};
        _ -> read(?PARAMETER)
    end.

-spec final_parameter() -> atom().
%% Unique, so that the export of another promoted broker does not overwrite it.
final_parameter() ->
    list_to_atom(lists:concat([?PARAMETER, "_",
                               erlang:phash2(rabbit_hot_backup_identity:id(), 1 bsl 32)])).

-spec read(Parameter :: atom()) -> {ok, Json :: term()} | none.
read(Parameter) ->
    Own = rabbit_hot_backup_identity:id(),
    case rabbit_hot_backup_compat:global_parameter(Parameter) of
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
    _ = [store(final_parameter(), State) || #{<<"state">> := <<"promoted">>} <- [State]],
    _ = store(?PARAMETER, State),
    case read() of
        {ok, State} -> ok;
        _ -> {error, rabbit_hot_backup_protocol:error(
                       failed, "cannot write the global parameter ~ts", [?PARAMETER],
                       "Check that a majority of the standby's nodes is running.")}
    end.

-spec store(Parameter :: atom(), State :: map()) -> term().
store(Parameter, State) ->
    <<_/binary>> = Own = rabbit_hot_backup_identity:id(),
    rabbit_hot_backup_compat:set_global_parameter(Parameter, maps:to_list(State#{?OWNER => Own}),
                                                  <<"rmq-internal">>).

-spec seal() -> ok.
%% Makes a promotion by version 1.0 final.
seal() ->
    _ = [try store(final_parameter(), State) catch _:_ -> ok end
         || none <- [read(final_parameter())],
            {ok, #{<<"state">> := <<"promoted">>} = State} <- [read()]],
    ok.

-spec probe_queues() -> [rabbit_hot_backup_compat:queue()].
probe_queues() ->
    try
        [{base64:decode(VHost), base64:decode(Name)}
         || {ok, #{<<"probe_queues">> := Queues}} <- [read()], [VHost, Name] <- Queues]
    catch
        error:_ -> []
    end.

-spec marker() -> binary().
%% The file that marks the node as a standby's: see rabbit_hot_backup_standby_activity.
marker() ->
    <<(rabbit_hot_backup_compat:data_dir())/binary, "-backup_standby">>.

-spec is_standby() -> boolean().
%% Whether the broker is a standby that has not been promoted.
is_standby() ->
    case summary() of
        #{state := Phase} -> Phase =/= promoted;
        none -> false
    end.

-spec summary() -> summary() | none.
%% A policymaker can write any global parameter, and must not be able to turn a broker's backups
%% off. So a state counts only on a node that a follower has marked, or that is configured for one.
summary() ->
    IsConfigured = rabbit_hot_backup_settings:standby() =/= none,
    case read() of
        {ok, #{<<"state">> := <<"promoted">>} = State} ->
            (summary(promoted, State))#{lag_seconds := null};
        {ok, #{<<"state">> := Phase} = State}
          when Phase =:= <<"following">>; Phase =:= <<"stopped">> ->
            case IsConfigured orelse filelib:is_regular(marker()) of
                true -> summary(binary_to_existing_atom(Phase), State);
                false -> none
            end;
        _ when IsConfigured -> summary(waiting, #{});
        _ -> none
    end.

-spec summary(phase(), State :: map()) -> summary().
summary(Phase, State) ->
    Get = fun(Key, IsValid, Default) ->
                  hd([Value || #{Key := Value} <- [State], IsValid(Value)] ++ [Default])
          end,
    Text = fun(Key) -> Get(Key, fun erlang:is_binary/1, <<>>) end,
    Texts = fun(Key) -> [One || <<One/binary>> <- Get(Key, fun erlang:is_list/1, [])] end,
    IsTime = fun(Value) -> is_integer(Value) andalso Value >= 0 andalso Value < 1 bsl 47 end,
    Instant = Get(<<"instant_ms">>, IsTime, null),
    #{state => Phase, reason => Text(<<"reason">>), source => Text(<<"source_name">>),
      backup => Text(<<"backup">>), instant_ms => Instant,
      lag_seconds => case Instant of
                         null -> null;
                         _ -> max(0, os:system_time(millisecond) - Instant) / 1000
                     end,
      delay_seconds => Get(<<"delay_ms">>, IsTime, 0) / 1000,
      problems => Texts(<<"problems">>), notices => Texts(<<"notices">>),
      failure => Text(<<"failure">>),
      deferred_messages => Get(<<"deferred_messages">>, fun erlang:is_integer/1, 0)}.
