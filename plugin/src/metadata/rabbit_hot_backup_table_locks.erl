%% Keeps the node's metadata as it is for a moment, in Mnesia's own way: a transaction holds read
%% locks on whole tables, and writers wait for its end.
%%
%% A backup needs a stop without a commit since its checkpoint, some ten milliseconds before. On a
%% node whose metadata changes all the time there is none, unless the others wait for it. Dirty
%% operations know no locks; they are still counted (rabbit_hot_backup_baseline). One process is
%% known that makes them all the time, the delayed message exchange's: it is asked to wait itself.
-module(rabbit_hot_backup_table_locks).

-export([take/2, release/1]).

-export_type([locks/0]).

-type locks() :: pid() | none.

%% The longest time that a writer waits for a table, in milliseconds.
-define(LONGEST_HOLD, 1000).
%% Writers that were there first finish first.
-define(PATIENCE, 2000).
%% How long a process with dirty operations may take to hear that it is to wait.
-define(HEARING, 500).

-spec take([rabbit_hot_backup_metadata:table()], Owner :: pid()) -> locks().
%% None when the tables could not be had in time. Released with the owner's end at the latest.
take(Tables, Owner) ->
    Caller = self(),
    {Pid, Monitor} = spawn_monitor(fun() -> hold(Tables, Owner, Caller) end),
    receive
        {locked, Pid} ->
            erlang:demonitor(Monitor, [flush]),
            Pid;
        {'DOWN', Monitor, process, Pid, _} ->
            none
    after ?PATIENCE ->
            erlang:demonitor(Monitor, [flush]),
            ok = release(Pid),
            receive {locked, Pid} -> none after 0 -> none end
    end.

-spec release(locks()) -> ok.
%% Also of what is released already.
release(none) ->
    ok;
release(Pid) ->
    %% Mnesia notices the end of a transaction's process, in whichever way it ends.
    exit(Pid, kill),
    ok.

-spec hold([rabbit_hot_backup_metadata:table()], pid(), pid()) -> ok.
%% Mnesia restarts the transaction until it has all locks, with a precedence that grows.
hold(Tables, Owner, Caller) ->
    Monitor = erlang:monitor(process, Owner),
    %% The caller may be gone before the locks are there.
    {ok, _} = timer:exit_after(?PATIENCE + ?LONGEST_HOLD, kill),
    {atomic, ok} = mnesia:transaction(
                     fun() ->
                             lists:foreach(fun mnesia:read_lock_table/1, Tables -- [schema]),
                             lists:foreach(fun keep_waiting/1,
                                           rabbit_hot_backup_compat:dirty_writers()),
                             Caller ! {locked, self()},
                             receive {'DOWN', Monitor, process, Owner, _} -> ok
                             after ?LONGEST_HOLD -> ok end
                     end),
    ok.

-spec keep_waiting(pid()) -> ok.
%% Until the calling process ends. The writer waits in a function that runs in it, so nothing of
%% ours has to be there for it to go on. One that does not hear in time is not waited for.
keep_waiting(Writer) ->
    Lock = self(),
    Heard = make_ref(),
    Wait = fun() ->
                   Lock ! Heard,
                   wait_for_end(Lock)
           end,
    _ = spawn(fun() -> rabbit_hot_backup_guard:run_in(Writer, Wait) end),
    receive Heard -> ok after ?HEARING -> ok end.

-spec wait_for_end(pid()) -> ok.
wait_for_end(Lock) ->
    Monitor = erlang:monitor(process, Lock),
    receive
        {'DOWN', Monitor, process, _, _} -> ok
    after ?LONGEST_HOLD ->
            true = erlang:demonitor(Monitor, [flush]),
            ok
    end.
