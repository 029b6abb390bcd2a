%% The last unacknowledged failure, which is kept even if later backups succeed. Its table outlives
%% the plugin's processes, and the failure is preserved while the plugin is disabled.
-module(rabbit_hot_backup_unseen).

-export([new/0, keep/0]).
-export([failed/1, last/0, seen/2]).

-spec new() -> ok.
%% Creates the table, which the caller owns.
new() ->
    ?MODULE = ets:new(?MODULE, [named_table, public]),
    true = ets:insert(?MODULE, {failure, persistent_term:get(?MODULE, none)}),
    ok.

-spec keep() -> ok.
%% Preserves the failure in a persistent term, until the node stops.
keep() ->
    persistent_term:put(?MODULE, last()).

-spec failed(rabbit_hot_backup_monitor:failure()) -> ok.
failed(Failure) ->
    true = ets:insert(?MODULE, {failure, Failure}),
    ok.

-spec last() -> rabbit_hot_backup_monitor:failure() | none.
last() ->
    ets:lookup_element(?MODULE, failure, 2).

-spec seen(Until :: integer() | infinity, rabbit_hot_backup_jobs:actor()) -> ok.
%% Acknowledges the failure unless it is newer than `Until`. An atom sorts after any timestamp.
seen(Until, Actor) ->
    case last() of
        #{time := Time, error := #{message := Message}} = Failure when Time =< Until ->
            %% Another one may have come just now.
            _ = ets:select_replace(?MODULE, [{{failure, '$1'}, [{'=:=', '$1', {const, Failure}}],
                                              [{{failure, none}}]}]),
            rabbit_hot_backup_audit:record(see, Actor, #{failure => Message}, ok);
        _ ->
            ok
    end.
