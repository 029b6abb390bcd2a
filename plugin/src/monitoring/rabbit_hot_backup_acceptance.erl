%% Ends the acceptance of an outage when the outage is resolved, by removing its code from
%% `accepted_warnings`. The program decides which codes those are (problem_codes.hpp).
%%
%% It looks after each round, and once a minute for what is resolved between rounds. The codes in
%% the configuration file always stay.
-module(rabbit_hot_backup_acceptance).

-behaviour(gen_server).

-export([start_link/0, round_ended/0, warnings/1]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

-type state() :: [binary()].
%% The codes of the last review, if none of them is an outage.

-define(SETTING, <<"accepted_warnings">>).

%% In milliseconds.
-define(INTERVAL, 60000).
-define(TIMEOUT, 20000).
%% Planned maintenance is accepted before it begins, so the timer spares a recent change.
-define(GRACE, 600000).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec round_ended() -> ok.
%% Returns when the setting is up to date. A frequent schedule is left to the timer.
round_ended() ->
    case setting() =:= none orelse rabbit_hot_backup_settings:is_frequent() of
        true ->
            ok;
        false ->
            Review = fun() -> gen_server:call(?MODULE, review, ?TIMEOUT) end,
            rabbit_hot_backup_guard:protect(Review, ok)
    end.

-spec warnings(Value :: binary()) -> [binary()].
%% One for each code that has no effect. Called by `rabbitmqctl set_hot_backup`.
warnings(Value) ->
    case ask(#{accepted => Value}) of
        {ok, #{<<"warnings">> := Warnings}} -> Warnings;
        _ -> []
    end.

%% ------------------------------------------------------------------

-spec init([]) -> {ok, state()}.
init([]) ->
    _ = erlang:send_after(?INTERVAL, self(), review),
    {ok, []}.

-spec handle_call(review, gen_server:from(), state()) -> {reply, ok, state()}.
handle_call(review, _, State) ->
    {reply, ok, review(State)}.

-spec handle_cast(term(), state()) -> {noreply, state()}.
handle_cast(_, State) ->
    {noreply, State}.

-spec handle_info(term(), state()) -> {noreply, state()}.
handle_info(review, State) ->
    Next = case is_changed_recently() of
               true -> State;
               false -> review(State)
           end,
    _ = erlang:send_after(?INTERVAL, self(), review),
    {noreply, Next};
handle_info(_, State) ->
    {noreply, State}.

-spec is_changed_recently() -> boolean().
is_changed_recently() ->
    case rabbit_hot_backup_runtime_settings:current() of
        {Microseconds, _} -> abs(os:system_time(millisecond) - Microseconds div 1000) < ?GRACE;
        none -> false
    end.

-spec review(state()) -> state().
review(State) ->
    case setting() of
        {Value, Configured} -> review(codes(Value) -- (Configured ++ unobservable()), State);
        none -> State
    end.

-spec review(Codes :: [binary()], state()) -> state().
%% In a process of its own, so that a failure restarts nothing. The timer repeats it.
review(Codes, Codes) ->
    Codes;
review(Codes, _) ->
    try
        erpc:call(node(), fun() -> remove_resolved(Codes) end, ?INTERVAL)
    catch
        _:_ -> []
    end.

-spec remove_resolved(Codes :: [binary()]) -> state().
remove_resolved(Codes) ->
    Request = #{accepted => join(Codes)},
    case ask(Request) of
        {ok, #{<<"outages">> := []}} ->
            Codes;
        _ ->
            Members = rabbit_hot_backup_protection:member_reports(),
            {ok, #{<<"resolved">> := Resolved}} = ask(Request#{members => Members}),
            ok = remove(Resolved, setting()),
            []
    end.

-spec unobservable() -> [binary()].
%% Only `check` tries to read a copy that was made on the command line.
unobservable() ->
    case rabbit_hot_backup_settings:copy_to() of
        none -> [<<"copy_unchecked">>];
        _ -> []
    end.

-spec remove(Resolved :: [binary()], Setting :: {binary(), [binary()]} | none) -> ok.
%% Takes the current setting, which an administrator may have changed during the review.
remove([_ | _] = Resolved, {Value, Configured}) ->
    Codes = codes(Value),
    case Codes -- Resolved of
        Codes -> ok;
        Configured -> change(null);
        [] -> change(<<"none">>);
        Remaining -> change(join(Remaining))
    end;
remove(_, _) ->
    ok.

-spec change(binary() | null) -> ok.
%% The audit log has the change, or why it failed.
change(Value) ->
    _ = rabbit_hot_backup:change_settings(#{?SETTING => Value}, #{user => <<"rmq-internal">>}),
    ok.

-spec setting() -> {Value :: binary(), Configured :: [binary()]} | none.
%% `none` unless codes were set at runtime.
setting() ->
    Settings = rabbit_hot_backup_settings:all(rabbit_hot_backup_parameter:read()),
    case [Entry || {#{name := ?SETTING}, _, _, _} = Entry <- Settings] of
        [{_, parameter, Value, Configured}] when is_binary(Value) -> {Value, codes(Configured)};
        _ -> none
    end.

-spec codes(binary() | none) -> [binary()].
codes(none) -> [];
codes(Value) -> lists:usort(binary:split(Value, <<",">>, [global])).

-spec join([binary()]) -> binary().
join(Codes) ->
    iolist_to_binary(lists:join(",", Codes)).

-spec ask(Request :: map()) -> Result :: term().
ask(Request) ->
    rabbit_hot_backup_worker:request(acceptance, Request, #{lane => status, timeout => ?TIMEOUT}).
