%% The operations of a standby's follower: docs/internals/protocol.md, "Standby".
-module(rabbit_hot_backup_standby_operations).

-export([plan/3]).
-import(rabbit_hot_backup_requests, [answer_of/1]).

-type error() :: rabbit_hot_backup_protocol:error().

-define(MOST_TAKEN, 2000).

-spec plan(atom(), rabbit_hot_backup_protocol:details(), Session :: pid()) ->
          rabbit_hot_backup_session:plan() | bad_arguments.
plan(standby_look, _, _) ->
    {later,
     fun() -> answer_of({ok, maps:merge(rabbit_hot_backup_standby:look(), condition())}) end};
plan(standby_activity, _, _) ->
    {later, fun() -> answer_of(rabbit_hot_backup_standby_activity:of_cluster()) end};
plan(standby_lock, #{preempt := Preempt}, Session) when is_boolean(Preempt) ->
    {later, fun() -> answer_of(rabbit_hot_backup_standby:lock(Session, Preempt)) end};
plan(standby_write, #{state := State, reset_activity := Reset}, Session)
  when is_binary(State), is_boolean(Reset) ->
    {later, fun() -> answer_of(rabbit_hot_backup_standby:write(Session, State, Reset)) end};
plan(standby_count, #{queues := Queues}, Session) when is_list(Queues) ->
    case [{VHost, Name} || {<<VHost/binary>>, <<Name/binary>>} <- Queues] of
        Queues -> guarded(fun rabbit_hot_backup_standby:has_lock/1, Session,
                          fun() ->
                                  Count = fun rabbit_hot_backup_standby_queue:count/1,
                                  {ok, #{counts => lists:map(Count, Queues)}}
                          end);
        _ -> bad_arguments
    end;
plan(standby_take, #{vhost := VHost, queue := Name, count := Count, held := Held} = Arguments,
     Session)
  when is_binary(VHost), is_binary(Name), is_integer(Count), Count >= 0, Count =< ?MOST_TAKEN,
       is_integer(Held) ->
    Queue = {VHost, Name},
    Take = fun() ->
                   case Arguments of
                       #{requeue := true} ->
                           rabbit_hot_backup_standby_queue:release(Session, Queue);
                       _ ->
                           ok
                   end,
                   rabbit_hot_backup_standby_queue:take(Session, Queue, Count, Held)
           end,
    removing(Arguments, Session, Take);
plan(standby_settle, #{vhost := VHost, queue := Name, ids := Ids} = Arguments, Session)
  when is_binary(VHost), is_binary(Name), is_list(Ids) ->
    Settle = fun() -> rabbit_hot_backup_standby_queue:settle(Session, {VHost, Name}, Ids) end,
    case lists:all(fun is_integer/1, Ids) of
        true -> removing(Arguments, Session, Settle);
        false -> bad_arguments
    end;
plan(standby_purge, #{vhost := VHost, queue := Name}, Session)
  when is_binary(VHost), is_binary(Name) ->
    Purge = fun() -> rabbit_hot_backup_standby_queue:purge(Session, {VHost, Name}) end,
    removing(#{}, Session, Purge);
plan(standby_rules, _, _) ->
    {later, fun() -> answer_of({ok, rabbit_hot_backup_standby_definitions:rules()}) end};
plan(standby_remove, #{definitions := Definitions}, Session) when is_list(Definitions) ->
    %% The stand-ins for policies are the follower's own, whatever clients have done.
    Guard = case lists:all(fun is_stand_in/1, Definitions) of
                true -> fun rabbit_hot_backup_standby:has_lock/1;
                false -> fun rabbit_hot_backup_standby:may_remove/1
            end,
    Remove = fun() -> {ok, rabbit_hot_backup_standby_definitions:remove(Session, Definitions)} end,
    case lists:all(fun rabbit_hot_backup_standby_definitions:is_removable/1, Definitions) of
        true -> guarded(Guard, Session, Remove);
        false -> bad_arguments
    end;
plan(_, _, _) ->
    bad_arguments.

-spec condition() -> rabbit_hot_backup_protocol:details().
condition() ->
    case rabbit_hot_backup_standby_runner:status() of
        #{state := Phase} = Status when Phase =/= promoted ->
            maps:filter(fun(_, Value) -> Value =/= none end, maps:with([alarms, error], Status));
        _ ->
            #{}
    end.

-spec is_stand_in(Definition :: term()) -> boolean().
is_stand_in({parameter, _, _, <<"hot_backup.standby.", _/binary>>, _}) -> true;
is_stand_in(_) -> false.

-spec removing(Arguments :: map(), Session :: pid(),
               fun(() -> ok | {ok, map()} | {error, error()})) -> rabbit_hot_backup_session:plan().
removing(#{for_restore := true, vhost := VHost, queue := Name}, Session, Work) ->
    Lock = fun(_) -> rabbit_hot_backup_queue_lock:acquire({VHost, Name}, Session) end,
    guarded(Lock, Session, Work);
removing(_, Session, Work) ->
    guarded(fun rabbit_hot_backup_standby:may_remove/1, Session, Work).

-spec guarded(fun((pid()) -> ok | {error, error()}), Session :: pid(),
              fun(() -> ok | {ok, map()} | {error, error()})) -> rabbit_hot_backup_session:plan().
guarded(Guard, Session, Work) ->
    {later, fun() ->
                    case Guard(Session) of
                        ok -> answer_of(Work());
                        {error, Error} -> {error, Error}
                    end
            end}.
