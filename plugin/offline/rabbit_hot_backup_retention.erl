%% Makes a sandbox keep every message of its backup, in the queue where it was.
%%
%% A boot returns what consumers held. That counts against a delivery limit and can exceed a maximum
%% length, so RabbitMQ would drop or dead-letter those messages. It would also dead-letter again
%% what it replays from a Raft log, and apply the retention of streams.
-module(rabbit_hot_backup_retention).

-export([patches/0]).
%% Called by the patches.
-export([entered/2, release_consumers/3, no_worker/1, header_value/1]).

%% The tag of sidecar/transfer/source/queue_consumer.cpp, the only live consumer in a sandbox.
-define(READER_TAG, <<"rabbitmq-hot-backup">>).

%% Positions in the records of rabbit_fifo, the same in machine versions 2 to 9.
-define(STATE_SIZE, 18).
-define(STATE_SIZE_V9, 19).
-define(CONFIG, 2).
-define(CONSUMERS, 10).
-define(WAITING_CONSUMERS, 15).
-define(DEAD_LETTER_HANDLER, 5).
-define(BECOME_LEADER_HANDLER, 6).
-define(CONSUMER_PID, 3).
-define(CONSUMER_TAG, 4).

-spec patches() -> [rabbit_hot_backup_patch:patch()].
patches() ->
    [{rabbit_amqqueue_process, "init_max_length(_, State) -> State."},
     {rabbit_amqqueue_process, "init_max_bytes(_, State) -> State."},
     {osiris_retention, "eval(_, _, _) -> ok."},
     {osiris_retention, "eval(_, _, _, _) -> ok."},
     {ra_machine,
      "state_enter(Module, Role, State) ->"
      "    rabbit_hot_backup_retention:entered(Module, Role),"
      "    original_state_enter(Module, Role, State)."},
     {ra_machine,
      "apply(Module, Meta, hot_backup_release_consumers, State) ->"
      "    rabbit_hot_backup_retention:release_consumers(Module, Meta, State);"
      "apply(Module, Meta, Command, State) -> original_apply(Module, Meta, Command, State)."},
     %% It would bring the limits back.
     {rabbit_quorum_queue, "policy_changed(_) -> ok."},
     {rabbit_quorum_queue, "dead_letter_publish(_, _, _, _, _) -> ok."},
     {rabbit_fifo_dlx_sup,
      "init(Arguments) ->"
      "    {ok, {Flags, [Worker]}} = original_init(Arguments),"
      "    {ok, {Flags, [Worker#{start := {rabbit_hot_backup_retention, no_worker, []}}]}}."},
     %% A value of AMQP 1.0 that RabbitMQ cannot convert would end the reader's channel.
     {mc_amqpl,
      "to_091(Key, Value) ->"
      "    try original_to_091(Key, Value) catch error:function_clause ->"
      "        original_to_091(Key, rabbit_hot_backup_retention:header_value(Value)) end."},
     {mc_amqpl,
      "to_091(Value) ->"
      "    try original_to_091(Value) catch error:function_clause ->"
      "        erlang:delete_element(1, to_091(<<>>, Value)) end."}].

-spec entered(Machine :: module(), Role :: atom()) -> ok.
%% Runs in the Raft server. A new leader monitors its consumers only after this, so the command is
%% in its log before any of them is reported down.
entered(Machine, leader) ->
    case lists:prefix("rabbit_fifo", atom_to_list(Machine)) of
        true -> ra:pipeline_command(self(), hot_backup_release_consumers, no_correlation, normal);
        false -> ok
    end;
entered(_, _) ->
    ok.

-spec release_consumers(Machine :: module(), Meta :: map(), State) -> {State, ok, list()}.
%% Lifts a quorum queue's limits and makes all that it holds back ready. The consumers are cancelled
%% first, so that none gets what another returns. They are reported down here because a monitor does
%% not do so for a node that is not in the sandbox.
release_consumers(Machine, #{machine_version := Version} = Meta, State)
  when Version >= 2, tuple_size(State) =:= ?STATE_SIZE;
       Version =:= 9, tuple_size(State) =:= ?STATE_SIZE_V9 ->
    Consumers = dead_consumers(State),
    Config = element(?CONFIG, State),
    Unlimited = #{dead_letter_handler => element(?DEAD_LETTER_HANDLER, Config),
                  become_leader_handler => element(?BECOME_LEADER_HANDLER, Config)},
    Commands = [{checkout, Consumer, cancel, #{}} || Consumer <- Consumers]
        ++ [{update_config, Unlimited}]
        ++ [{down, Pid, noproc} || Pid <- lists:usort([Pid || {_, Pid} <- Consumers])]
        ++ [{delayed_cmd, {retry, all}} || Version >= 8],
    {Effects, Released} =
        lists:mapfoldl(fun(Command, Before) ->
                               case Machine:apply(Meta, Command, Before) of
                                   {After, _} -> {[], After};
                                   {After, _, More} -> {More, After}
                               end
                       end, State, Commands),
    {Released, ok, lists:flatten(Effects)};
release_consumers(_, _, State) ->
    {State, ok, []}.

-spec dead_consumers(State :: tuple()) -> [{Tag :: binary(), pid()}].
%% Waiting ones first: one of them would take over from a cancelled single active consumer.
dead_consumers(State) ->
    [{element(?CONSUMER_TAG, Config), element(?CONSUMER_PID, Config)}
     || {_, Consumer} <- element(?WAITING_CONSUMERS, State)
            ++ maps:to_list(element(?CONSUMERS, State)),
        Config <- [element(?CONFIG, Consumer)],
        element(?CONSUMER_TAG, Config) =/= ?READER_TAG].

-spec no_worker(Queue :: term()) -> ignore.
%% Replaces the start of the process that forwards at-least-once dead letters.
no_worker(_) ->
    ignore.

-spec header_value(Amqp10Value :: term()) -> {utf8, binary()} | null.
%% A substitute that RabbitMQ can convert to AMQP 0-9-1.
header_value({uuid, <<A:32, B:16, C:16, D:16, E:48>>}) ->
    {utf8, iolist_to_binary(io_lib:format("urn:uuid:~8.16.0b-~4.16.0b-~4.16.0b-~4.16.0b-~12.16.0b",
                                          [A, B, C, D, E]))};
header_value(_) ->
    null.
