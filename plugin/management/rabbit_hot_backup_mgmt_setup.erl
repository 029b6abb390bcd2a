%% Resources of the API: `setup` and `run-now`. Both answer at once, and their work shows as jobs.
%%
%% A new key is only returned. It takes effect when a setup request brings it back, which proves
%% that the client has it. The program gets it on standard input, and never replaces a key.
-module(rabbit_hot_backup_mgmt_setup).

-export([methods/1, answer/3]).

-type answer() :: rabbit_hot_backup_mgmt_reply:answer().
-type plan() :: rabbit_hot_backup_program:object().

%% In milliseconds. Planning tests the storage from every node.
-define(PLAN_TIMEOUT, 300000).
-define(KEY_TIMEOUT, 30000).

-spec methods(setup | key | run) -> [binary()].
methods(_) -> [<<"POST">>].

-spec answer(post, setup | key | run, rabbit_hot_backup_mgmt_resource:request()) -> answer().
answer(post, run, #{body := Body, actor := Actor}) ->
    Fields = rabbit_hot_backup_mgmt_body:fields(Body, #{new_destination => boolean}),
    case rabbit_hot_backup_standby_state:is_standby() of
        true ->
            refusal("a standby has no schedule", "Promote it first.");
        false ->
            _ = [replace_destination(Actor) || maps:get(new_destination, Fields, false)],
            Result = rabbit_hot_backup_schedule:run_now(),
            rabbit_hot_backup_audit:record(run_now, Actor, #{}, Result)
    end;
answer(post, key, #{body := Body}) ->
    #{} = rabbit_hot_backup_mgmt_body:fields(Body, #{}),
    Result = rabbit_hot_backup_program:print(["key", "generate"], ?KEY_TIMEOUT),
    {ok, #{key => rabbit_hot_backup_mgmt_reply:must(Result)}};
answer(post, setup, #{body := Body, actor := Actor}) ->
    Types = #{copy_to => text, message_log => text, transient => boolean, undo_log => boolean,
              continuous => boolean, key => text, unencrypted => boolean, replace => boolean,
              dry_run => boolean, yes => boolean},
    Fields = rabbit_hot_backup_mgmt_body:fields(Body, Types),
    Arguments = arguments(Fields, Actor),
    Key = key_arguments(Fields),
    Plan = plan(Arguments ++ ["--dry-run" | Key]),
    IsDryRun = maps:get(dry_run, Fields, false),
    NeedsConsent = maps:get(<<"retention">>, Plan) =/= [],
    HasConsent = maps:get(yes, Fields, false),
    if
        IsDryRun ->
            {ok, Plan};
        NeedsConsent andalso not HasConsent ->
            refusal("retention would apply to existing backups",
                    "Review the dry run, and agree with \"yes\": true.");
        true ->
            start(Arguments ++ ["--as-job" | Key], Plan, Actor)
    end.

-spec replace_destination(rabbit_hot_backup_jobs:actor()) -> ok.
%% Members may have destinations of their own. One that is down reports its own problem later.
replace_destination(Actor) ->
    Answers = [rabbit_hot_backup_release:call(Node, rabbit_hot_backup_commands,
                                              initialize_destination, [], infinity)
               || Node <- rabbit_hot_backup_compat:running()],
    Result = hd([Error || {error, _} = Error <- Answers] ++ [{ok, initialized}]),
    Subject = #{scope => <<"the off-site copies">>},
    _ = rabbit_hot_backup_mgmt_reply:must(
          rabbit_hot_backup_audit:record(initialize, Actor, Subject, Result)),
    ok.

-spec arguments(Fields :: map(), rabbit_hot_backup_jobs:actor()) -> [iodata()].
arguments(Fields, #{user := User}) ->
    Options = lists:flatmap(fun option/1, maps:to_list(Fields)),
    ["setup", ["--node=", atom_to_binary(node())], ["--user=", User] | Options].

%% Endpoints, credentials and the notification URL have no field: only the machine's administrator
%% may set them.
-spec option({Field :: atom(), Value :: binary() | boolean()}) -> [iodata()].
option({_, <<>>}) -> [];
option({copy_to, Location}) -> [["--copy-to=", Location]];
option({message_log, Pattern}) -> [["--message-log=", Pattern]];
option({transient, true}) -> ["--transient"];
option({transient, false}) -> ["--no-transient"];
option({continuous, true}) -> ["--continuous"];
option({continuous, false}) -> ["--no-continuous"];
option({undo_log, false}) -> ["--no-undo-log"];
option({unencrypted, true}) -> ["--unencrypted"];
option({replace, true}) -> ["--replace"];
option({yes, true}) -> ["--yes"];
option(_) -> [].

-spec key_arguments(Fields :: map()) -> [iodata()].
key_arguments(#{key := <<>>}) -> rabbit_hot_backup_mgmt_reply:reject("the key file is empty", []);
key_arguments(#{key := Key}) -> rabbit_hot_backup_program:private([["--key-from-plugin=", Key]]);
key_arguments(_) -> [].

-spec plan(Arguments :: [iodata()]) -> plan().
plan(Arguments) ->
    Result = rabbit_hot_backup_program:run(Arguments, ?PLAN_TIMEOUT),
    Objects = rabbit_hot_backup_mgmt_reply:must(Result),
    [Plan] = rabbit_hot_backup_program:of_type(<<"summary">>, Objects),
    Plan.

-spec start(Arguments :: [iodata()], plan(), rabbit_hot_backup_jobs:actor()) -> answer().
start(Arguments, Plan, Actor) ->
    Order = #{kind => setup, repository => rabbit_hot_backup_settings:repository(), actor => Actor},
    case rabbit_hot_backup_task:start(Order, Arguments) of
        {ok, Job} -> {ok, Plan#{<<"dry_run">> := false, <<"job">> => Job}};
        {error, Error} -> {error, Error}
    end.

-spec refusal(string(), string()) -> {error, rabbit_hot_backup_protocol:error()}.
refusal(Message, Hint) ->
    {error, rabbit_hot_backup_protocol:error(usage, Message, [], Hint)}.
