%% Tells `prune --configured` and `setup` how the schedule would run `prune`.
-module(rabbit_hot_backup_prune_options).

%% Called by the command line.
-export([configured/0, preview/3, preview/4]).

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
                       rabbit_hot_backup_assessment:option(Identity) | Rules],
            with_time_zone(#{options => [iolist_to_binary(Option) || Option <- Options]})
    end.

-spec with_time_zone(#{options := [binary()]}) -> #{options := [binary()], tz => binary()}.
with_time_zone(Answer) ->
    case os:getenv("TZ") of
        false -> Answer;
        Zone -> Answer#{tz => unicode:characters_to_binary(Zone)}
    end.

-spec preview(Location :: binary(), retention | copy_retention,
              rabbit_hot_backup_parameter:changes()) ->
          {ok, Summary :: map()} | none | {error, rabbit_hot_backup_protocol:error()}.
%% What retention would delete after these changes. `none`: there would be no rule.
preview(Location, Key, Changes) ->
    preview(Location, Key, Changes, #{}).

-spec preview(Location :: binary(), retention | copy_retention,
              rabbit_hot_backup_parameter:changes(), rabbit_hot_backup_local_changes:changes()) ->
          {ok, Summary :: map()} | none | {error, rabbit_hot_backup_protocol:error()}.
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
                             dry_run(Location, Rules, Variables)
                     end)
    end.

-spec dry_run(Location :: binary(), Rules :: [iodata()], [rabbit_hot_backup_store:variable()]) ->
          {ok, Summary :: map()} | {error, rabbit_hot_backup_protocol:error()}.
dry_run(Location, Rules, Variables) ->
    Identity = rabbit_hot_backup_identity:current(),
    case rabbit_hot_backup_catalogue:plan_prune(Location, Rules, Identity, Variables) of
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
