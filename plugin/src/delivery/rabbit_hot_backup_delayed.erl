%% Reads the delayed messages of rabbitmq_delayed_message_exchange without that plugin. It does not
%% run in a broker booted from a backup, because it would publish the messages that are due.
%%
%% Up to RabbitMQ 4.2 it stores them in a Mnesia table on the node that received them, even if the
%% metadata is in Khepri. The table is a bag of
%%
%%     {delay_entry, {delay_key, Due, Exchange}, Message, Reference}
%%
%% with the exchange's record, and the time in milliseconds since 1970.
-module(rabbit_hot_backup_delayed).

-export([copy/2]).

%% The maximum number of unconfirmed messages.
-define(WINDOW, 1000).
%% The timeout for the next confirm, and for Mnesia to load its tables, in milliseconds.
-define(PATIENCE, 60000).

-record(copying, {target :: rabbit_hot_backup_delivery_compat:target(),
                  next = 0 :: non_neg_integer(),
                  confirmed = 0 :: non_neg_integer()}).

-spec copy(Exchange :: rabbit_hot_backup_compat:queue(), rabbit_hot_backup_compat:queue()) ->
          ok | {error, {error_string, string()}}.
%% Copies this node's delayed messages for the exchange into the queue, in a deterministic order by
%% due time. The calling process must have no other messages in its mailbox.
copy(Exchange, {VHost, Queue}) ->
    {ok, Target} = rabbit_hot_backup_delivery_compat:open(VHost, Queue),
    Tables = tables(),
    case Tables =:= [] orelse mnesia:wait_for_tables(Tables, ?PATIENCE) =:= ok of
        true ->
            Copied = lists:foldl(fun(Table, Copying) -> copy_table(Table, Exchange, Copying) end,
                                 #copying{target = Target}, Tables),
            _ = confirmed(0, Copied),
            ok;
        false ->
            {error, {error_string, "the node cannot read its delayed messages"}}
    end.

-spec tables() -> [atom()].
%% The delayed message tables that have a replica on this node.
tables() ->
    %% With the metadata in Khepri it is the exchange that starts Mnesia.
    _ = [mnesia:start() || mnesia:system_info(is_running) =:= no, mnesia:system_info(use_dir)],
    [Table || mnesia:system_info(is_running) =:= yes,
              Table <- mnesia:system_info(tables),
              lists:prefix("rabbit_delayed_message", atom_to_list(Table)),
              mnesia:table_info(Table, attributes) =:= [delay_key, delivery, ref],
              mnesia:table_info(Table, storage_type) =/= unknown].

-spec copy_table(atom(), rabbit_hot_backup_compat:queue(), #copying{}) -> #copying{}.
copy_table(Table, Exchange, Copying) ->
    Keys = [Key || {delay_key, _, Record} = Key <- mnesia:dirty_all_keys(Table),
                   name(element(2, Record)) =:= Exchange],
    lists:foldl(fun(Key, Before) ->
                        lists:foldl(fun copy_entry/2, Before, mnesia:dirty_read(Table, Key))
                end, Copying, lists:usort(Keys)).

-spec name({resource, binary(), exchange, binary()}) -> rabbit_hot_backup_compat:queue().
name({resource, VHost, exchange, Name}) -> {VHost, Name}.

-spec copy_entry(tuple(), #copying{}) -> #copying{}.
copy_entry({delay_entry, {delay_key, Due, Record}, Stored, _}, Copying) ->
    #copying{target = Target, next = Next} = Ready = confirmed(?WINDOW - 1, Copying),
    {_, Exchange} = name(element(2, Record)),
    Message = rabbit_hot_backup_delivery_compat:kept(Due, Exchange, Stored),
    heard(rabbit_hot_backup_delivery_compat:deliver(Message, Next, Target),
          Ready#copying{next = Next + 1}).

-spec confirmed(Most :: non_neg_integer(), #copying{}) -> #copying{}.
%% Waits until at most `Most` messages are unconfirmed.
confirmed(Most, #copying{next = Next, confirmed = Confirmed} = Copying)
  when Next - Confirmed =< Most ->
    Copying;
confirmed(Most, #copying{target = Target} = Copying) ->
    receive
        {'$gen_cast', Event} ->
            confirmed(Most, heard(rabbit_hot_backup_delivery_compat:event(Event, Target), Copying));
        Event ->
            confirmed(Most, heard(rabbit_hot_backup_delivery_compat:event(Event, Target), Copying))
    after ?PATIENCE ->
        throw({error_string, "its queue does not accept them"})
    end.

-spec heard(term(), #copying{}) -> #copying{}.
heard(ignored, Copying) ->
    Copying;
heard({ok, Target, Outcomes}, #copying{confirmed = Confirmed} = Copying) ->
    Settled = length(lists:append([Sequences || {settled, Sequences} <- Outcomes])),
    Copying#copying{target = Target, confirmed = Confirmed + Settled};
heard(_, _) ->
    throw({error_string, "its queue does not accept them"}).
