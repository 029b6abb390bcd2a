%% Tells `prune --configured`, `setup` and the settings page how the schedule would run `prune`.
-module(rabbit_hot_backup_prune_options).

-export([configured/0, for_manual_backups/1, preview/4, deletions/1]).

-spec configured() -> #{options := [binary()], tz => binary()} | #{obstacle := binary()}.
configured() ->
    Rules = rabbit_hot_backup_settings:retention_options(rabbit_hot_backup_settings:retention()),
    case {Rules, unverified_part(), rabbit_hot_backup_identity:current()} of
        {[], _, _} ->
            #{obstacle => <<"hot_backup.retention has no rule, or depends on an invalid setting">>};
        {_, {Node, _}, _} ->
            #{obstacle => <<Node/binary,
                            " has not verified its part of the last backup as intact">>};
        {_, none, none} ->
            #{obstacle => <<"the identity of its data is not known yet">>};
        {_, none, Identity} ->
            Options = ["--repository", rabbit_hot_backup_settings:repository(),
                       rabbit_hot_backup_assessment:option(Identity)
                       | Rules ++ for_manual_backups(settings)],
            with_time_zone(#{options => [iolist_to_binary(Option) || Option <- Options]})
    end.

-spec for_manual_backups(RulesFrom :: settings | request) -> [string()].
%% For a prune that a person or a script starts. Manual backups outlive only a schedule's retention:
%% without a schedule every backup is manual, and the rules are meant for those.
for_manual_backups(RulesFrom) ->
    case RulesFrom =:= settings andalso rabbit_hot_backup_settings:schedule(backup) =/= none of
        true -> [];
        false -> ["--no-keep-manual"]
    end.

-spec with_time_zone(#{options := [binary()]}) -> #{options := [binary()], tz => binary()}.
with_time_zone(Answer) ->
    case os:getenv("TZ") of
        false -> Answer;
        Zone -> Answer#{tz => unicode:characters_to_binary(Zone)}
    end.

-spec preview(Location :: binary(), retention | copy_retention,
              rabbit_hot_backup_parameter:changes(), rabbit_hot_backup_local_changes:changes()) ->
          {ok, Summary :: map()} | none | {error, rabbit_hot_backup_protocol:error()}.
%% What retention would delete after these changes, including manual backups once their week is
%% over. `none`: there would be no rule.
preview(Location, Key, Changes, Local) ->
    Parameter = rabbit_hot_backup_parameter:read(),
    {Changed, []} = rabbit_hot_backup_parameter:changed(Changes, Parameter),
    Retention = rabbit_hot_backup_settings:retention(Key, Changed),
    case rabbit_hot_backup_settings:retention_options(Retention) of
        [] ->
            none;
        Rules ->
            rabbit_hot_backup_local_changes:with_trial(
              Local, fun(Stored) ->
                             Variables = rabbit_hot_backup_store:all_variables(Changed, Stored),
                             dry_run(Location, ["--no-keep-manual" | Rules], Variables)
                     end)
    end.

-spec deletions(rabbit_hot_backup_parameter:changes()) ->
          [#{location := binary(), backups := pos_integer() | null}].
%% How many of this node's backups valid changes of the rules would delete, beyond those that the
%% present rules do. `null`: the location cannot be read.
deletions(Changes) ->
    Present = rabbit_hot_backup_parameter:read(),
    {Changed, []} = rabbit_hot_backup_parameter:changed(Changes, Present),
    {Repository, Destination} = rabbit_hot_backup_settings:locations(Changed),
    [#{location => Location, backups => Count}
     || {Location, Key} <- [{Repository, retention}, {Destination, copy_retention}],
        Location =/= none,
        rabbit_hot_backup_settings:retention(Key, Changed) =/=
            rabbit_hot_backup_settings:retention(Key, Present),
        Count <- [further_deletions(Location, Key, Changes)], Count =/= 0].

-spec further_deletions(Location :: binary(), retention | copy_retention,
                        rabbit_hot_backup_parameter:changes()) -> non_neg_integer() | null.
further_deletions(Location, Key, Changes) ->
    Removed = fun(Rules) -> removed(preview(Location, Key, Rules, #{})) end,
    case Removed(Changes) of
        {ok, Then} -> count_beyond(Then, Removed(#{}));
        unknown -> null
    end.

-spec count_beyond([binary()], {ok, [binary()]} | unknown) -> non_neg_integer() | null.
count_beyond(Then, {ok, Now}) -> length(Then -- Now);
count_beyond(_, unknown) -> null.

-spec removed({ok, Summary :: map()} | none | {error, rabbit_hot_backup_protocol:error()}) ->
          {ok, [binary()]} | unknown.
removed({ok, #{<<"removed">> := Ids}}) -> {ok, Ids};
removed(none) -> {ok, []};
removed({error, #{code := not_found}}) -> {ok, []};
removed({error, _}) -> unknown.

-spec dry_run(Location :: binary(), Rules :: [iodata()], [rabbit_hot_backup_store:variable()]) ->
          {ok, Summary :: map()} | {error, rabbit_hot_backup_protocol:error()}.
dry_run(Location, Rules, Variables) ->
    Identity = rabbit_hot_backup_identity:current(),
    case rabbit_hot_backup_commands:plan_prune(Location, Rules, Identity, Variables) of
        {ok, Objects} ->
            [Summary | _] = rabbit_hot_backup_program:of_type(<<"summary">>, Objects),
            {ok, Summary};
        {error, Error} ->
            {error, Error}
    end.

-spec unverified_part() -> none | {Node :: binary(), later | damaged}.
%% Retention relies on the newest verified backup, whose other parts only their nodes can verify.
unverified_part() ->
    case rabbit_hot_backup_settings:verify_after_backup()
        andalso rabbit_hot_backup_catalogue:last_verified() of
        <<Backup/binary>> -> rabbit_hot_backup_contents:unverified(Backup);
        _ -> none
    end.
