%% Resources of the API: what is to be known of the node, that its last failure has been seen, its
%% health check, successions, failover, and the retention.
-module(rabbit_hot_backup_mgmt_node).

-export([methods/1, answer/3]).
-import(rabbit_hot_backup_mgmt_reply, [must/1]).

-type name() :: status | protection | standby | seen | acknowledge | review | confirm | promote | resume | prune
              | last_verified | recovery | recovery_kept.

-type reply() :: rabbit_hot_backup_mgmt_reply:answer().

-spec methods(name()) -> [binary()].
methods(Name) when Name =:= status; Name =:= protection; Name =:= standby; Name =:= last_verified;
                   Name =:= recovery ->
    [<<"HEAD">>, <<"GET">>];
methods(_) ->
    [<<"POST">>].

-spec answer(get | post, name(), rabbit_hot_backup_mgmt_resource:request()) -> reply().
answer(get, status, _) ->
    {ok, rabbit_hot_backup_overview:status()};
answer(get, protection, _) ->
    {ok, rabbit_hot_backup_protection:report()};
answer(get, standby, _) ->
    {ok, #{standby => case rabbit_hot_backup_standby_state:summary() of
                          #{state := State} -> #{state => State};
                          none -> null
                      end}};
answer(post, seen, #{body := Body, actor := Actor}) ->
    seen(rabbit_hot_backup_mgmt_body:fields(Body, #{'when' => text}), Actor);
answer(post, acknowledge, #{actor := Actor}) ->
    rabbit_hot_backup_identity_change:acknowledge(Actor);
answer(post, review, #{body := Body}) ->
    Fields = rabbit_hot_backup_mgmt_body:fields(Body, #{timeline => text}),
    rabbit_hot_backup_succession:review(maps:get(timeline, Fields, earlier));
answer(post, confirm, #{body := Body, actor := Actor}) ->
    case rabbit_hot_backup_mgmt_body:fields(Body, #{token => text}) of
        #{token := Token} -> rabbit_hot_backup_succession:confirm(Token, Actor);
        #{} -> {error, rabbit_hot_backup_protocol:error(usage, "the field \"token\" is required")}
    end;
answer(post, promote, Request) ->
    Types = #{dry_run => boolean, as_is => boolean, keep_deadlines => boolean, at => text},
    fail_over(promote, Types, Request);
answer(post, resume, Request) ->
    fail_over(resume, #{new_source => boolean}, Request);
answer(post, prune, #{body := Body, actor := Actor}) ->
    Rules = maps:from_list([{Rule, positive} || Rule <- rabbit_hot_backup_setting_table:rules()]),
    Types = Rules#{keep_within := text, keep_tag := text, dry_run => boolean, backups => texts},
    Fields = rabbit_hot_backup_mgmt_body:fields(Body, Types),
    prune_asked(maps:without([dry_run, backups], Fields), pruning(Fields), Actor);
answer(get, recovery, _) ->
    rabbit_hot_backup_recovery:instructions();
answer(post, recovery_kept, #{actor := Actor}) ->
    rabbit_hot_backup_audit:record(keep_recovery, Actor, #{},
                                   rabbit_hot_backup_recovery:renew_on_all());
answer(get, last_verified, #{bindings := #{within := Within, unit := Unit}}) ->
    health(rabbit_hot_backup_health:last_verified(must(seconds(Within, Unit)))).

-spec pruning(Fields :: map()) -> rabbit_hot_backup_commands:pruning().
pruning(#{dry_run := true}) -> dry_run;
pruning(#{backups := []}) -> rabbit_hot_backup_mgmt_reply:reject("\"backups\" is empty", []);
pruning(#{backups := Ids}) -> {remove, Ids};
pruning(#{}) -> remove.

-spec fail_over(promote | resume, #{atom() => boolean | text}, rabbit_hot_backup_mgmt_resource:request()) -> reply().
fail_over(Action, Types, #{body := Body, actor := Actor}) ->
    rabbit_hot_backup_failover:run(Action, rabbit_hot_backup_mgmt_body:fields(Body, Types), Actor).

-spec seen(#{'when' => binary()}, rabbit_hot_backup_jobs:actor()) -> reply().
seen(#{'when' := Text}, Actor) ->
    case rabbit_hot_backup_time:parse(Text) of
        {ok, Time} -> seen_until(Time, Actor);
        error -> {error, rabbit_hot_backup_protocol:error(
                           usage, "invalid time \"~ts\" in the field \"when\"", [Text],
                           "Pass the value of unseen_failure.when unchanged, or omit the field.")}
    end;
seen(#{}, Actor) ->
    seen_until(infinity, Actor).

-spec seen_until(UnixMilliseconds :: integer() | infinity, rabbit_hot_backup_jobs:actor()) ->
          reply().
seen_until(Time, Actor) ->
    rabbit_hot_backup_unseen:seen(Time, Actor).

-spec health(rabbit_hot_backup_health:health()) -> reply().
health(ok) -> {ok, #{status => ok}};
health({degraded, Reason}) -> {ok, #{status => ok, degraded => Reason}};
health({failed, Reason}) -> {unhealthy, #{status => failed, reason => Reason}}.

-spec seconds(binary(), binary()) ->
          {ok, pos_integer()} | {error, rabbit_hot_backup_protocol:error()}.
%% The units are those of the management plugin's check of certificates, plus minutes and hours.
seconds(Within, Unit) ->
    Hour = 3600,
    Units = #{<<"minutes">> => 60, <<"hours">> => Hour, <<"days">> => 24 * Hour,
              <<"weeks">> => 7 * 24 * Hour, <<"months">> => 365 * 24 * Hour div 12,
              <<"years">> => 365 * 24 * Hour},
    try {binary_to_integer(Within), maps:find(string:lowercase(Unit), Units)} of
        {Number, {ok, Seconds}} when Number > 0 -> {ok, Number * Seconds};
        _ -> {error, no_time(Within, Unit)}
    catch
        error:badarg -> {error, no_time(Within, Unit)}
    end.

-spec no_time(binary(), binary()) -> rabbit_hot_backup_protocol:error().
no_time(Within, Unit) ->
    rabbit_hot_backup_protocol:error(
      usage, "invalid duration \"~ts ~ts\"", [Within, Unit],
      "Use a positive integer and one of minutes, hours, days, weeks, months, years.").

-spec prune_asked(#{rabbit_hot_backup_settings:rule() => pos_integer() | binary()},
                  rabbit_hot_backup_commands:pruning(), rabbit_hot_backup_jobs:actor()) -> reply().
prune_asked(#{keep_within := Text} = Rules, How, Actor) when is_binary(Text) ->
    {ok, Setting} = rabbit_hot_backup_setting:find({retention, keep_within}),
    case rabbit_hot_backup_setting:read(Setting, Text) of
        {ok, Time} when Time > 0 -> prune_asked(Rules#{keep_within := Time}, How, Actor);
        {ok, 0} -> {error, rabbit_hot_backup_protocol:error(
                             usage, "keep_within must be a positive duration, such as 90min, 2h or 7d")};
        {error, Reason} -> {error, rabbit_hot_backup_protocol:error(usage, "~ts", [Reason])}
    end;
prune_asked(#{keep_tag := Text} = Rules, How, Actor) ->
    {ok, Setting} = rabbit_hot_backup_setting:find({retention, keep_tag}),
    case rabbit_hot_backup_setting:read(Setting, Text) of
        {ok, Tags} -> prune([Rule || {_, Value} = Rule <- maps:to_list(Rules#{keep_tag := Tags}), Value =/= none],
                            How, Actor);
        {error, Reason} -> {error, rabbit_hot_backup_protocol:error(usage, "~ts", [Reason])}
    end;
prune_asked(Rules, How, Actor) ->
    prune(maps:to_list(Rules), How, Actor).

-spec prune(rabbit_hot_backup_settings:retention(),
            rabbit_hot_backup_commands:pruning(),
            rabbit_hot_backup_jobs:actor()) -> reply().
%% By the rules that the request has, or else those that are configured. The configured tags are kept
%% in either case.
prune(Asked, How, Actor) ->
    {Origin, Rules} =
        case lists:keydelete(keep_tag, 1, Asked) of
            [] -> {settings, rabbit_hot_backup_settings:retention() ++ Asked};
            _ -> {request, Asked ++ rabbit_hot_backup_settings:kept_tags(retention)}
        end,
    case rabbit_hot_backup_settings:retention_options(Rules) of
        [] ->
            {conflict, rabbit_hot_backup_protocol:error(
                         failed, "no retention policy is configured, so nothing was deleted", [],
                         "Specify what to keep, or set hot_backup.retention.* in rabbitmq.conf.")};
        Options ->
            Manual = rabbit_hot_backup_prune_options:for_manual_backups(Origin),
            Report = must(rabbit_hot_backup:prune(Options ++ Manual, How, Actor)),
            {ok, rabbit_hot_backup_json:report(Report)}
    end.
