%% Tracks whether the plugin's processes run and how often they fail, in a table that outlives them.
-module(rabbit_hot_backup_uptime).

-export([new/0, up/0, failed/0, read/0]).

-export_type([uptime/0]).

-type uptime() :: #{up := boolean(), failures := non_neg_integer()}.
%% `failures`: how often the processes have exited or failed to start since the plugin was enabled.

-spec new() -> ok.
%% Creates the table, which the caller owns.
new() ->
    ?MODULE = ets:new(?MODULE, [named_table, public, {read_concurrency, true}]),
    true = ets:insert(?MODULE, [{up, false}, {failures, 0}]),
    ok.

-spec up() -> Failures :: non_neg_integer().
up() ->
    true = ets:insert(?MODULE, {up, true}),
    ets:lookup_element(?MODULE, failures, 2).

-spec failed() -> ok.
failed() ->
    true = ets:insert(?MODULE, {up, false}),
    _ = ets:update_counter(?MODULE, failures, 1),
    ok.

-spec read() -> {ok, uptime()} | none.
%% Reads the state without blocking. `none`: the application is not running.
read() ->
    try
        {ok, maps:from_list(ets:tab2list(?MODULE))}
    catch
        error:badarg -> none
    end.
