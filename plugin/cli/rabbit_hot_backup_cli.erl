%% What the commands of rabbitmqctl share: asking the plugin on the node, waiting for a job there,
%% and saying how it went. The commands run in rabbitmqctl, not in the node.
%%
%% Exit codes are those that rabbitmqctl uses, which are those of sysexits.h.
-module(rabbit_hot_backup_cli).

-export([call/4, actor/0, start/3, run_job/3, outcome/1, change_backup/3]).
-export([change_setting/3, setting_output/2]).
-export([is_json/1, json/1, failure/1, size_text/1, time_text/1, age_text/1, loss_text/1]).

-export_type([options/0, failure/0]).

-type options() :: #{node := node(), timeout := timeout(), atom() => term()}.

-type failure() :: {error, ExitCode :: pos_integer(), Message :: binary()}.

-type job() :: #{atom() => term()}.
%% As rabbit_hot_backup_json:job/1 has it.

-define(DATA_ERROR, 65).
-define(NO_INPUT, 66).
-define(UNAVAILABLE, 69).
-define(SOFTWARE, 70).
-define(TEMPORARY, 75).
-define(USAGE, 64).

%% How often a job is looked at, in milliseconds, and how often its progress is a line.
-define(GLANCE, 250).
-define(REPORT, 5000).
%% How long the node may take to describe a crash.
-define(DESCRIBE, 15000).

-spec call(options(), module(), atom(), [term()]) ->
          {answer, term()} | {badrpc, term()} | failure().
%% Calls a function of the plugin on the node.
call(#{node := Node, timeout := Timeout}, Module, Function, Arguments) ->
    case rabbit_hot_backup_release:call(Node, Module, Function, Arguments, Timeout) of
        {badrpc, {'EXIT', {undef, _}}} -> absent(Node);
        {badrpc, {'EXIT', {noproc, _}}} -> not_enabled(Node);
        {badrpc, {'EXIT', Reason}} -> crashed(Node, Reason);
        {badrpc, Reason} -> {badrpc, Reason};
        Answer -> {answer, Answer}
    end.

-spec crashed(node(), Reason :: term()) -> failure() | {badrpc, term()}.
%% The node describes the reason, so that the term ends up in its log and not on the terminal.
crashed(Node, Reason) ->
    case rabbit_hot_backup_release:call(Node, rabbit_hot_backup_reason, describe, [Reason],
                                        ?DESCRIBE) of
        {badrpc, {'EXIT', _}} -> not_enabled(Node);
        {badrpc, Unreachable} -> {badrpc, Unreachable};
        Words -> {error, ?SOFTWARE, text("the command failed on node ~ts: ~ts.", [Node, Words])}
    end.

-spec absent(node()) -> failure().
absent(Node) ->
    case rabbit_hot_backup_release:other_version(Node) of
        none ->
            not_enabled(Node);
        Version ->
            {error, ?UNAVAILABLE,
             text("node ~ts runs version ~ts of the plugin, but this command is from version ~ts. "
                  "Run it on that node, or finish the upgrade: see \"Upgrade the plugin\" in the "
                  "manual.", [Node, Version, rabbit_hot_backup_release:version()])}
    end.

-spec not_enabled(node()) -> failure().
not_enabled(Node) ->
    {error, ?UNAVAILABLE,
     text("the plugin rabbitmq_hot_backup is not enabled on node ~ts. "
          "Run `rabbitmq-plugins enable rabbitmq_hot_backup` there.", [Node])}.

-spec actor() -> rabbit_hot_backup_jobs:actor().
%% Who RabbitMQ takes users of its command line tools for.
actor() ->
    #{user => 'Elixir.RabbitMQ.CLI.Core.Helpers':cli_acting_user()}.

-spec change_backup(options(), Function :: atom(), [term()]) -> ok | {badrpc, term()} | failure().
%% Calls a function of rabbit_hot_backup, with the actor as its last argument.
change_backup(Options, Function, Arguments) ->
    case call(Options, rabbit_hot_backup, Function, Arguments ++ [actor()]) of
        {answer, ok} -> ok;
        {answer, {error, Error}} -> failure(Error);
        Other -> Other
    end.

-spec start(options(), Function :: atom(), [term()]) ->
          {ok, job()} | {badrpc, term()} | failure().
%% Starts a job with a function of rabbit_hot_backup and, unless the options say otherwise, waits
%% for its end.
start(#{wait := false} = Options, Function, Arguments) ->
    run_job(Options, Function, Arguments);
start(Options, Function, Arguments) ->
    outcome(run_job(Options, Function, Arguments)).

-spec outcome(Result) -> Result when Result :: {ok, job()} | {badrpc, term()} | failure().
%% Turns a job that has failed or was cancelled into the command's failure.
outcome({ok, #{state := done} = Job}) ->
    {ok, Job};
outcome({ok, #{error := #{code := _} = Error}}) ->
    failure(Error);
outcome({ok, #{state := cancelled, id := Id}}) ->
    {error, ?SOFTWARE, text("job ~b was cancelled", [Id])};
outcome(Other) ->
    Other.

-spec run_job(options(), Function :: atom(), [term()]) ->
          {ok, job()} | {badrpc, term()} | failure().
%% Like start/3, but returns the job however it has ended.
run_job(Options, Function, Arguments) ->
    case call(Options, rabbit_hot_backup, Function, Arguments) of
        {answer, {ok, Id}} ->
            case Options of
                #{wait := false} -> job(Options, Id);
                _ -> wait(Options, Id)
            end;
        {answer, {error, Error}} ->
            failure(Error);
        Other ->
            Other
    end.

-spec wait(options(), rabbit_hot_backup:job_id()) -> {ok, job()} | {badrpc, term()} | failure().
wait(#{timeout := Timeout} = Options, Id) ->
    Deadline = case Timeout of
                   infinity -> infinity;
                   _ -> now_milliseconds() + Timeout
               end,
    wait(Options, Id, Deadline, {none, now_milliseconds()}).

-spec wait(options(), rabbit_hot_backup:job_id(), integer() | infinity, Shown) ->
          {ok, job()} | {badrpc, term()} | failure()
              when Shown :: {Phase :: binary() | none | null, At :: integer()}.
wait(Options, Id, Deadline, Shown) ->
    case job(Options, Id) of
        {ok, #{state := State} = Job} when State =:= requested; State =:= running ->
            %% An atom is smaller than no number: `infinity` never is.
            case now_milliseconds() >= Deadline of
                true ->
                    {error, ?TEMPORARY, text("job ~b is still running on node ~ts; see "
                                             "`rabbitmqctl hot_backup_status`",
                                             [Id, maps:get(node, Options)])};
                false ->
                    Next = show_progress(Options, Job, Shown),
                    receive after ?GLANCE -> wait(Options, Id, Deadline, Next) end
            end;
        Other ->
            Other
    end.

-spec job(options(), rabbit_hot_backup:job_id()) -> {ok, job()} | {badrpc, term()} | failure().
job(Options, Id) ->
    case call(Options, rabbit_hot_backup, job, [Id]) of
        {answer, {ok, Job}} -> {ok, rabbit_hot_backup_json:job(Job)};
        {answer, error} -> {error, ?SOFTWARE, text("node ~ts no longer has a record of job ~b",
                                                   [maps:get(node, Options), Id])};
        Other -> Other
    end.

-spec show_progress(options(), job(), {binary() | none | null, integer()}) ->
          {binary() | none | null, integer()}.
%% A line for each phase and every few seconds, beside the result: also a log file can hold that.
%% With `brief`, a job that takes only a few seconds shows none.
show_progress(Options, #{phase := Phase} = Job, {ShownPhase, At} = Shown) ->
    Now = now_milliseconds(),
    Quiet = is_json(Options) orelse maps:get(quiet, Options, false)
        orelse maps:get(silent, Options, false),
    ShowsPhase = Phase =/= ShownPhase andalso not maps:get(brief, Options, false),
    case not Quiet andalso Phase =/= null andalso (ShowsPhase orelse Now - At >= ?REPORT) of
        true ->
            io:put_chars(standard_error, [Phase, progress(Job), "\n"]),
            {Phase, Now};
        false ->
            Shown
    end.

-spec progress(job()) -> iodata().
progress(#{bytes_done := Done, bytes_total := Total, seconds_remaining := Seconds}) ->
    [[": ", size_text(Done)] || is_integer(Done), Done > 0]
        ++ [[" of ", size_text(Total)] || is_integer(Total), Total > 0]
        ++ [[", ", integer_to_list(Seconds), " s left"] || is_integer(Seconds)].

-spec change_setting(options(), Name :: binary(), Value :: binary() | null) ->
          {setting, map()} | {badrpc, term()} | failure().
%% On all nodes.
change_setting(Options, Name, Value) ->
    case call(Options, rabbit_hot_backup, change_settings, [#{Name => Value}, actor()]) of
        {answer, {ok, #{settings := Settings, next_runs := Runs}}} ->
            %% What was in the parameter and is no setting is gone from it.
            Changed = [Setting || #{name := Known} = Setting <- Settings, Known =:= Name]
                ++ [#{name => Name, value => null}],
            {setting, with_warnings((hd(Changed))#{next_runs => next_runs(Name, Runs)}, Options)};
        {answer, {error, Error}} ->
            failure(Error);
        Other ->
            Other
    end.

-spec with_warnings(Setting :: map(), options()) -> map().
with_warnings(#{name := <<"accepted_warnings">>, value := Value} = Setting, Options)
  when is_binary(Value), Value =/= <<"none">> ->
    case call(Options, rabbit_hot_backup_acceptance, warnings, [Value]) of
        {answer, [_ | _] = Warnings} -> Setting#{warnings => Warnings};
        _ -> Setting
    end;
with_warnings(#{name := Name} = Setting, Options) ->
    case call(Options, rabbit_hot_backup_recovery, warnings_after, [[Name]]) of
        {answer, [_ | _] = Warnings} -> Setting#{warnings => Warnings};
        _ -> Setting
    end.

-spec next_runs(Name :: binary(), #{atom() => [binary()]}) -> [binary()].
next_runs(Name, Runs) ->
    lists:append([Times || {Schedule, Times} <- maps:to_list(Runs),
                           atom_to_binary(Schedule) =:= Name]).

-spec setting_output(term(), options()) -> term().
%% With a schedule people want to know whether it is what they mean.
setting_output({setting, #{name := Name, value := Value, next_runs := Runs} = Setting}, Options) ->
    case is_json(Options) of
        true -> {ok, json(Setting)};
        false ->
            NextRun = [[", next at ", time_text(Next)] || [Next | _] <- [Runs]],
            Period = [[": ", Words] || #{period := Words} <- [Setting]],
            Warnings = [["\nWARNING: ", Warning] || Warning <- maps:get(warnings, Setting, [])],
            {ok, text("~ts is ~ts on this node~ts",
                      [Name, value_text(Value), Period ++ NextRun ++ Warnings])}
    end;
setting_output(Other, Options) ->
    'Elixir.RabbitMQ.CLI.DefaultOutput':output(Other, Options).

-spec value_text(binary() | integer() | boolean() | null) -> iodata().
value_text(null) -> "not set";
value_text(Text) when is_binary(Text) -> Text;
value_text(Number) when is_integer(Number) -> integer_to_list(Number);
value_text(Switch) -> atom_to_list(Switch).

-spec is_json(options()) -> boolean().
is_json(#{formatter := Formatter}) ->
    unicode:characters_to_binary(Formatter) =:= <<"json">>;
is_json(_) ->
    false.

-spec json(term()) -> term().
%% As the formatter takes it. The JSON value null is `null` for the encoder that rabbitmqctl has from
%% 4.3 on, and Elixir's `nil` before; each prints the other as a string.
json(Term) ->
    case code:ensure_loaded('Elixir.RabbitMQ.CLI.Core.JSON') of
        {module, _} -> Term;
        {error, _} -> with_nil(Term)
    end.

-spec with_nil(term()) -> term().
with_nil(null) -> nil;
with_nil(Map) when is_map(Map) -> maps:map(fun(_, Value) -> with_nil(Value) end, Map);
with_nil(List) when is_list(List) -> [with_nil(Value) || Value <- List];
with_nil(Other) -> Other.

-spec failure(rabbit_hot_backup:error()) -> failure().
failure(#{code := Code} = Error) ->
    {error, exit_code(Code), iolist_to_binary(rabbit_hot_backup_protocol:format_error(Error))}.

-spec exit_code(rabbit_hot_backup_protocol:error_code()) -> pos_integer().
exit_code(usage) -> ?USAGE;
exit_code(not_found) -> ?NO_INPUT;
exit_code(damaged) -> ?DATA_ERROR;
exit_code(busy) -> ?TEMPORARY;
exit_code(locked) -> ?TEMPORARY;
exit_code(_) -> ?SOFTWARE.

-spec size_text(non_neg_integer()) -> iodata().
%% As the program prints it: decimal units.
size_text(Bytes) when Bytes < 1000 -> [integer_to_list(Bytes), " B"];
size_text(Bytes) -> size_text(Bytes / 1000, ["kB", "MB", "GB", "TB", "PB"]).

-spec size_text(float(), [string()]) -> iodata().
size_text(Size, [_ | Larger]) when Size >= 999.95, Larger =/= [] -> size_text(Size / 1000, Larger);
size_text(Size, [Unit | _]) -> [float_to_binary(Size, [{decimals, 1}]), " ", Unit].

-spec time_text(Rfc3339 :: binary()) -> binary().
%% Such as `2026-12-28 02:30:00 UTC`: rabbitmqctl may run in another time zone than the node.
time_text(Time) ->
    Seconds = calendar:rfc3339_to_system_time(binary_to_list(Time)),
    {{Year, Month, Day}, {Hour, Minute, Second}} =
        calendar:system_time_to_universal_time(Seconds, second),
    text("~4..0b-~2..0b-~2..0b ~2..0b:~2..0b:~2..0b UTC", [Year, Month, Day, Hour, Minute, Second]).

-spec age_text(Seconds :: integer()) -> iodata().
age_text(Seconds) when Seconds < 0 -> [$-, age_text(-Seconds)];
age_text(Seconds) when Seconds >= 2 * 86400 -> io_lib:format("~b days", [Seconds div 86400]);
age_text(Seconds) when Seconds >= 2 * 3600 -> io_lib:format("~b hours", [Seconds div 3600]);
age_text(Seconds) when Seconds >= 120 -> io_lib:format("~b minutes", [Seconds div 60]);
age_text(Seconds) -> io_lib:format("~b seconds", [Seconds]).

-spec loss_text(Seconds :: integer()) -> iodata().
%% Like age_text/1, but rounded up.
loss_text(Seconds) ->
    case [Unit || Unit <- [86400, 3600, 60], Seconds >= 2 * Unit] of
        [Unit | _] -> age_text(Seconds + Unit - 1);
        [] -> age_text(Seconds)
    end.

-spec text(io:format(), [term()]) -> binary().
text(Format, Arguments) ->
    unicode:characters_to_binary(io_lib:format(Format, Arguments)).

-spec now_milliseconds() -> integer().
now_milliseconds() ->
    erlang:monotonic_time(millisecond).
