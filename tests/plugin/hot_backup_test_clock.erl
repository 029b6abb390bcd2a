%% Replaces the clock of the pause, rabbit_hot_backup_overlap:now_us/0, in this VM. No test process
%% runs during a pause, so each reading advances the clock by one step, up to a limit.
-module(hot_backup_test_clock).

-export([install/0, uninstall/0, run/2, read/0]).

%% Microseconds.
-define(STEP, 10000).

-spec install() -> ok.
%% The clock stands at 0.
install() ->
    persistent_term:put(?MODULE, atomics:new(2, [])),
    rabbit_hot_backup_patch:load([{rabbit_hot_backup_overlap,
                                   "now_us() -> hot_backup_test_clock:read()."}]).

-spec uninstall() -> {module, module()}.
uninstall() ->
    _ = code:purge(rabbit_hot_backup_overlap),
    {module, _} = code:load_file(rabbit_hot_backup_overlap).

-spec run(From :: integer(), Limit :: integer()) -> ok.
%% The time is set first, because the clock does not advance at or beyond the old limit.
run(From, Limit) ->
    Clock = persistent_term:get(?MODULE),
    ok = atomics:put(Clock, 1, From),
    atomics:put(Clock, 2, Limit).

-spec read() -> integer().
read() ->
    Clock = persistent_term:get(?MODULE),
    case atomics:get(Clock, 1) < atomics:get(Clock, 2) of
        true -> atomics:add_get(Clock, 1, ?STEP);
        false -> atomics:get(Clock, 1)
    end.
