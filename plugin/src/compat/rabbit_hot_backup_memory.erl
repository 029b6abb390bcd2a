%% The node's limit for the message bytes that the plugin keeps in memory:
%% docs/reference/production.md, "Broker memory".
%%
%% Each log has an account, and the jobs share one. The logs reserve their bytes, and drop what does
%% not fit. A job is never refused, so the logs give way to it. An account that is opened again
%% starts empty, whatever the users of the old one still do.
-module(rabbit_hot_backup_memory).

-export([open/1, close/1, update_limit/0, usage/0]).
-export([add/2, reserve/2, is_exceeded/1, balance/1, limit/1, lease/1, end_lease/1]).

-export_type([account/0, lease/0]).

-type owner() :: message_log | undo_log | jobs.
-opaque account() :: atomics:atomics_ref().
-opaque lease() :: pid().

%% An account's counters. All accounts have the same limit.
-define(BALANCE, 1).
-define(LIMIT, 2).

-define(LEAST, (4 bsl 20)).
-define(MOST, (256 bsl 20)).

-spec open(owner()) -> account().
%% Accounts are opened and closed by one caller at a time.
open(Owner) ->
    Account = atomics:new(2, []),
    ok = persistent_term:put(?MODULE, (accounts())#{Owner => Account}),
    ok = update_limit(),
    Account.

-spec close(owner()) -> ok.
close(Owner) ->
    case maps:remove(Owner, accounts()) of
        Others when map_size(Others) > 0 ->
            persistent_term:put(?MODULE, Others);
        _ ->
            _ = persistent_term:erase(?MODULE),
            ok
    end.

-spec accounts() -> #{owner() => account()}.
accounts() ->
    persistent_term:get(?MODULE, #{}).

-spec update_limit() -> ok.
%% The limit is a quarter of the memory that would be left below the watermark without our bytes.
update_limit() ->
    Headroom = rabbit_hot_backup_compat:memory_headroom() + used(),
    Limit = max(?LEAST, min(?MOST, Headroom div 4)),
    lists:foreach(fun(Account) -> atomics:put(Account, ?LIMIT, Limit) end, maps:values(accounts())).

-spec usage() -> {Used :: non_neg_integer(), Limit :: pos_integer()} | none.
usage() ->
    case maps:values(accounts()) of
        [Account | _] -> {used(), limit(Account)};
        [] -> none
    end.

-spec used() -> non_neg_integer().
used() ->
    lists:sum([balance(Account) || Account <- maps:values(accounts())]).

-spec add(account(), Bytes :: integer()) -> ok.
%% A negative number releases bytes.
add(Account, Bytes) ->
    atomics:add(Account, ?BALANCE, Bytes).

-spec reserve(account(), Bytes :: non_neg_integer()) -> IsReserved :: boolean().
%% It adds before it checks, so concurrent callers cannot exceed the limit together.
reserve(Account, Bytes) ->
    ok = add(Account, Bytes),
    case is_exceeded(Account) of
        true ->
            ok = add(Account, -Bytes),
            false;
        false ->
            true
    end.

-spec is_exceeded(account()) -> boolean().
is_exceeded(Account) ->
    used() > limit(Account).

-spec balance(account()) -> integer().
balance(Account) ->
    atomics:get(Account, ?BALANCE).

-spec limit(account()) -> pos_integer().
limit(Account) ->
    atomics:get(Account, ?LIMIT).

-spec lease(Bytes :: non_neg_integer()) -> lease().
%% Counts bytes of a job until end_lease/1, or until the caller exits.
lease(Bytes) ->
    Caller = self(),
    spawn(fun() -> keep_lease(Caller, Bytes, accounts()) end).

-spec keep_lease(Caller :: pid(), Bytes :: non_neg_integer(), #{owner() => account()}) -> ok.
keep_lease(Caller, Bytes, #{jobs := Account}) ->
    _ = monitor(process, Caller),
    ok = add(Account, Bytes),
    receive _ -> add(Account, -Bytes) end;
keep_lease(_, _, #{}) ->
    ok.

-spec end_lease(lease()) -> ok.
end_lease(Lease) ->
    Lease ! ended,
    ok.
