%% Resources of the API: `setup` and `run-now`. Both answer at once, and their work shows as jobs.
-module(rabbit_hot_backup_mgmt_setup).

-export([methods/1, answer/3]).

-define(PLAN_TIMEOUT, 300000).
-define(WEEK, 7 * 24 * 3600000).

-spec methods(setup | run) -> [binary()].
methods(_) -> [<<"POST">>].

-spec answer(post, setup | run, rabbit_hot_backup_mgmt_resource:request()) -> rabbit_hot_backup_mgmt_reply:answer().
answer(post, run, #{body := Body, actor := Actor}) ->
    #{} = rabbit_hot_backup_mgmt_body:fields(Body, #{}),
    case rabbit_hot_backup_standby_state:is_standby() of
        true -> refusal("a standby has no schedule", "Promote it first.");
        false -> rabbit_hot_backup_audit:record(run_now, Actor, #{}, rabbit_hot_backup_schedule:run_now())
    end;
answer(post, setup, #{body := Body, actor := #{user := User}}) ->
    Fields = rabbit_hot_backup_mgmt_body:fields(Body, #{copy_to => text, message_log => text, transient => boolean,
                                                        undo_log => boolean, dry_run => boolean, yes => boolean}),
    Arguments = ["setup", ["--node=", atom_to_binary(node())], ["--user=", User]
                 | [["--", string:replace(atom_to_list(Key), "_", "-") | [["=", Value] || is_binary(Value)]]
                    || {Key, Value} <- maps:to_list(Fields), Key =/= dry_run, Key =/= undo_log, Value =/= false, Value =/= <<>>]]
        ++ ["--no-undo-log" || not maps:get(undo_log, Fields, true)],
    Objects = rabbit_hot_backup_mgmt_reply:must(rabbit_hot_backup_program:run(Arguments ++ ["--dry-run"], ?PLAN_TIMEOUT)),
    [#{<<"retention">> := Affected} = Plan] = rabbit_hot_backup_program:of_type(<<"summary">>, Objects),
    case Fields of
        #{dry_run := true} ->
            {ok, Plan};
        _ when Affected =:= []; map_get(yes, Fields) ->
            _ = spawn(fun() -> [rabbit_hot_backup_compat:log(error, "setup failed: ~ts", [Message])
                                || {error, #{message := Message}} <- [rabbit_hot_backup_program:run(Arguments, ?WEEK)]] end),
            {ok, Plan#{<<"dry_run">> := false}};
        _ ->
            refusal("retention would apply to existing backups", "Review the dry run, and agree with \"yes\": true.")
    end.

-spec refusal(string(), string()) -> {error, rabbit_hot_backup_protocol:error()}.
refusal(Message, Hint) ->
    {error, rabbit_hot_backup_protocol:error(usage, Message, [], Hint)}.
