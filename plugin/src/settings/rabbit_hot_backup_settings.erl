%% Settings: resolves the plugin's effective settings. The runtime parameter has the cluster-wide
%% ones; the rest come from this node's configuration: `hot_backup.*` in rabbitmq.conf
%% (docs/examples/hot-backup.conf), or the application environment in advanced.config.
%% What `setup` has stored on the node fills the gaps of its configuration.
%%
%% An invalid value never stops the broker from booting. It is reported, and the next lower source
%% applies, down to the default: a typo must not make a nightly backup fail. Where the default could
%% lose or expose data, the operation fails instead (replacement/2, retention/1, standby/0).
-module(rabbit_hot_backup_settings).

-export([warn/0, problems/0, configuration_problems/1, log_problems/1]).

%% All of them, and where each value comes from.
-export([all/1, local/2, next_runs/2]).

%% Those that every node must have.
-export([required/1, missing/2, backup_obstacle/0]).

%% How backups are made.
-export([executable/0, repository/0, key_file/0, key_file/3, max_pause/0, rate_limit/0,
         compression/0, secrets/0, share_replicas/0, transient_messages/0, stall_timeout/0,
         relay_rate_limit/0, allows_unencrypted/1]).

%% When, and what else happens then.
-export([schedule/1, schedule_scope/0, schedules_cluster/0, schedule_allow_missing/0, time_zone/0]).
-export([due_after/2, is_frequent/0, is_paused/0, pacing/0, is_drilled_together/0]).
-export([verify_after_backup/0, verify_new_options/1, min_free_space/0, min_free_bytes/1]).
-export([hook/1, hook_timeout/0, notification/0, retention/2]).

%% What stays.
-export([kept_tags/1, retention/0, written_retention/0, retention_options/1]).

%% The copies elsewhere.
-export([copy_to/0, locations/1, copy_retention/0]).

%% The message log.
-export([message_log/1, undo_log/1, undo_log_max_spool/0]).

%% What a standby follows.
-export([standby/0]).

%% The environment, when the plugin is disabled and enabled again.
-export([keep/0, take_back/0]).

-export_type([rule/0, retention/0, source/0, message_log/0, undo_log/0]).

-type rule() :: atom().
%% A retention rule of the settings table, such as keep_daily.

-type retention() :: [{rule(), pos_integer() | binary()}].

-type undo_log() :: off | #{exclude := binary(), max_spool := pos_integer() | none}.
%% An empty pattern excludes nothing. Without a limit, the spool chooses one.

-type message_log() :: off | #{pattern := binary(), keep := Seconds :: non_neg_integer(),
                               max_spool := pos_integer()}.

-type source() :: parameter | configuration | default.

-define(STALL_TIMEOUT, 60000).
-define(RUNS, 5).
%% In place of a required key's path. The program knows it: missing_key_file in key_source.hpp.
-define(MISSING_KEY, <<"missing:/">>).
%% In milliseconds: the longest pacing, and the default of keep_within with a frequent schedule.
-define(LONGEST_PACING, 30000).
-define(RECENT, 600000).

-spec warn() -> ok.
%% Says in the log which values are not taken, and what is probably not meant.
warn() ->
    ok = log_problems(problems()),
    case {schedule(backup), retention()} of
        {{ok, _, _}, []} ->
            rabbit_hot_backup_compat:log(
              warning, "backups are scheduled without a retention policy, so none is ever deleted. "
              "Set hot_backup.retention.keep_last or another rule", []);
        _ ->
            ok
    end.

-spec log_problems([rabbit_hot_backup_parameter:problem()]) -> ok.
log_problems(Problems) ->
    lists:foreach(fun({_, Reason}) ->
                          rabbit_hot_backup_compat:log(warning, "invalid setting: ~ts", [Reason])
                  end, Problems).

-spec problems() -> [rabbit_hot_backup_parameter:problem()].
%% The values that are not taken, wherever they are written.
problems() ->
    Parameter = rabbit_hot_backup_parameter:read(),
    rabbit_hot_backup_parameter:problems(Parameter)
        ++ configuration_problems(Parameter)
        ++ [{<<"required_settings">>, lack(Names)}
            || [_ | _] = Names <- [missing(Parameter, rabbit_hot_backup_local_settings:current())]].

-spec required(rabbit_hot_backup_parameter:parameter()) -> [Name :: binary()].
%% The parameter adds to the names in the configuration, and cannot remove them.
required(Parameter) ->
    lists:usort([Name || Source <- [Parameter, #{}],
                         <<Names/binary>> <- [holds(required_settings, Source)],
                         Name <- binary:split(Names, <<",">>, [global])]).

-spec missing(rabbit_hot_backup_parameter:parameter(), rabbit_hot_backup_local_settings:stored()) ->
          [Name :: binary()].
%% The required settings that this node lacks. A misspelled name is always among them.
missing(Parameter, Stored) ->
    Required = required(Parameter),
    Required -- [Name || Required =/= [],
                         #{name := Name} = Setting <- rabbit_hot_backup_setting_table:all(),
                         lists:member(Name, Required),
                         {configuration, _} <- [local(Setting, Stored)]].

-spec backup_obstacle() -> Reason :: binary() | none.
%% Whether the node lacks a required setting of its repository.
backup_obstacle() ->
    Missing = missing(rabbit_hot_backup_parameter:read(),
                      rabbit_hot_backup_local_settings:current()),
    IsNeeded = fun({ok, #{key := encryption_key_file}}) -> true;
                  ({ok, #{variable := {repository, _}}}) ->
                       filename:pathtype(repository()) =/= absolute;
                  (_) -> false
               end,
    case lists:any(IsNeeded, [rabbit_hot_backup_setting:find(Name) || Name <- Missing]) of
        true -> lack(Missing);
        false -> none
    end.

-spec lack(Names :: [binary()]) -> Reason :: binary().
lack(Names) ->
    iolist_to_binary([atom_to_binary(node()), " lacks required settings (", lists:join(", ", Names),
                      "): run `rabbitmq-hot-backup setup`"]).

-spec configuration_problems(rabbit_hot_backup_parameter:parameter()) ->
          [rabbit_hot_backup_parameter:problem()].
%% Those of the application environment. The program's `check` calls it in a VM without a broker.
configuration_problems(Parameter) ->
    [{Name, unicode:characters_to_binary([Name, " in this node's configuration must be ", Must,
                                          consequence(Name)])}
     || {Name, Must} <- misconfigured()]
        ++ [Problem || Key <- [repository, copy_to], Problem <- unknown_scheme(Key, Parameter)].

-spec unknown_scheme(repository | copy_to, rabbit_hot_backup_parameter:parameter()) ->
          [rabbit_hot_backup_parameter:problem()].
%% Only this node's configuration can have one: the parameter refuses it.
unknown_scheme(Key, Parameter) ->
    {ok, #{name := Name} = Setting} = rabbit_hot_backup_setting:find(Key),
    [{Name, iolist_to_binary([Name, " in this node's configuration has an unknown scheme or a malformed "
                              "address, so nothing is stored there: it must be ",
                              rabbit_hot_backup_setting:must(Setting)])}
     || rabbit_hot_backup_setting:has_unknown_scheme(holds(Key, Parameter)),
        element(1, rabbit_hot_backup_setting:from_configuration(Setting, term(Key))) =:= ok].

-spec consequence(Name :: binary()) -> string().
consequence(<<"retention", _/binary>>) -> ". Retention deletes no backups while this value applies";
consequence(<<"copy_to.retention", _/binary>>) -> ". Retention deletes no copies while this value applies";
consequence(<<"time_zone">>) -> ". While this value applies, schedules use local time and retention deletes nothing";
consequence(<<"message_log.keep">>) -> consequence(<<"retention">>);
consequence(_) -> "".

-spec misconfigured() -> [{Name :: binary(), Must :: iodata()}].
misconfigured() ->
    [{Name, Must} || #{name := Name, key := Key} = Setting <- rabbit_hot_backup_setting_table:all(),
                     {error, Must} <- [rabbit_hot_backup_setting:from_configuration(Setting, term(Key))]]
        ++ [{Name, "a list of retention rules with their values"}
            || {Name, Key} <- [{<<"retention">>, retention},
                               {<<"copy_to.retention">>, copy_retention}],
               not is_retention(value(Key))]
        ++ [{<<"stall_timeout">>, "a number of milliseconds"}
            || value(stall_timeout) =/= stall_timeout()].

-spec all(rabbit_hot_backup_parameter:parameter()) ->
          [{rabbit_hot_backup_setting:setting(), source(), Value :: term(), Without :: term()}].
%% As they are with this parameter. `Without`: what holds without it.
all(Parameter) ->
    [begin
         {Source, Value} = look(Setting, Parameter),
         {_, Without} = configured(Setting),
         {Setting, Source, Value, Without}
     end || Setting <- rabbit_hot_backup_setting_table:all()].

-spec next_runs(backup | drill, rabbit_hot_backup_parameter:parameter()) ->
          [rabbit_hot_backup_cron:seconds()].
%% When something would be due next, with this parameter.
next_runs(Job, Parameter) ->
    case schedule(Job, Parameter) of
        {ok, _, Schedule} ->
            Offset = rabbit_hot_backup_cron:offset(holds(time_zone, Parameter)),
            Next = fun(_, [Last | _] = Runs) ->
                           [rabbit_hot_backup_cron:next(Schedule, Last, Offset) | Runs]
                   end,
            tl(lists:reverse(lists:foldl(Next, [os:system_time(second)], lists:seq(1, ?RUNS))));
        none ->
            []
    end.

%% ------------------------------------------------------------------

-spec executable() -> file:filename().
%% The program that does the work. A relative path is one within the plugin: there it is where the
%% plugin was unpacked from an archive.
executable() ->
    program_path(value(executable)).

-spec program_path(file:filename()) -> file:filename().
program_path(Executable) ->
    case filename:pathtype(Executable) of
        absolute -> Executable;
        _ -> filename:join(code:priv_dir(rabbitmq_hot_backup), Executable)
    end.

-spec key_file() -> binary() | none.
%% The file with the key that backups are encrypted with. The command line asks for it, too. A value
%% that makes no sense does not mean that there is none: the program refuses it, and writes nothing.
key_file() ->
    key_file(encryption_key_file, rabbit_hot_backup_parameter:read(),
             rabbit_hot_backup_local_settings:current()).

-spec key_file(encryption_key_file | copy_encryption_key_file,
               rabbit_hot_backup_parameter:parameter(),
               rabbit_hot_backup_local_settings:stored()) -> binary() | none.
key_file(Key, Parameter, Stored) ->
    {ok, #{name := Name} = Setting} = rabbit_hot_backup_setting:find(Key),
    IsRequired = lists:member(Name, required(Parameter)),
    case local(Setting, Stored) of
        {_, none} when IsRequired -> ?MISSING_KEY;
        {_, none} -> none;
        {_, Path} -> rabbit_hot_backup_compat:path(Path)
    end.

-spec allows_unencrypted(rabbit_hot_backup_parameter:parameter()) -> boolean().
allows_unencrypted(Parameter) ->
    holds(unencrypted, Parameter).

-spec repository() -> binary().
%% Where backups go: a directory, or a place in a store.
repository() ->
    rabbit_hot_backup_compat:path(holds(repository)).

-spec max_pause() -> pos_integer().
%% How long the VM may be held, in milliseconds.
max_pause() ->
    holds(max_pause).

-spec rate_limit() -> non_neg_integer().
%% How many bytes a second a backup may read while the node works on, 0 for as many as there are.
rate_limit() ->
    holds(rate_limit).

-spec relay_rate_limit() -> non_neg_integer().
%% Bytes per second that other nodes may read from this node's repository. 0 is unlimited.
relay_rate_limit() ->
    holds(relay_rate_limit).

-spec compression() -> zstd | none.
%% How a backup is stored.
compression() ->
    holds(compression).

-spec secrets() -> boolean().
%% Whether a backup has all files that the configuration names, keys and the like, too.
secrets() ->
    holds(secrets).

-spec share_replicas() -> boolean().
share_replicas() ->
    holds(share_replicas).

-spec transient_messages() -> boolean().
transient_messages() ->
    holds(transient_messages).

-spec stall_timeout() -> pos_integer().
%% How long an engine may get nothing done, in milliseconds.
stall_timeout() ->
    case value(stall_timeout) of
        Milliseconds when is_integer(Milliseconds), Milliseconds >= 1 -> Milliseconds;
        _ -> ?STALL_TIMEOUT
    end.

%% ------------------------------------------------------------------

-spec schedule(backup | drill) -> {ok, Text :: binary(), rabbit_hot_backup_cron:schedule()} | none.
%% When backups are made, and when the newest one is booted.
schedule(Job) ->
    schedule(Job, rabbit_hot_backup_parameter:read()).

-spec schedule(backup | drill, rabbit_hot_backup_parameter:parameter()) ->
          {ok, Text :: binary(), rabbit_hot_backup_cron:schedule()} | none.
schedule(Job, Parameter) ->
    Key = case Job of
              backup -> schedule;
              drill -> drill_schedule
          end,
    case holds(Key, Parameter) of
        none ->
            none;
        Text ->
            {ok, Schedule} = rabbit_hot_backup_cron:parse(Text),
            {ok, unicode:characters_to_binary(Text), Schedule}
    end.

-spec due_after(backup | drill, rabbit_hot_backup_cron:seconds()) ->
          rabbit_hot_backup_cron:seconds() | none.
due_after(Job, Time) ->
    case schedule(Job) of
        {ok, _, Schedule} ->
            rabbit_hot_backup_cron:next(Schedule, Time, rabbit_hot_backup_cron:offset(time_zone()));
        none ->
            none
    end.

-spec is_frequent() -> boolean().
%% Whether backups are scheduled more often than once a minute.
is_frequent() ->
    case schedule(backup) of
        {ok, _, Schedule} -> rabbit_hot_backup_cron:is_frequent(Schedule);
        none -> false
    end.

-spec is_paused() -> boolean().
%% Whether the schedule was turned off at run time.
is_paused() ->
    {ok, Setting} = rabbit_hot_backup_setting:find(schedule),
    look(Setting, rabbit_hot_backup_parameter:read()) =:= {parameter, none}.

-spec pacing() -> Milliseconds :: non_neg_integer().
%% Over how long a scheduled backup may spread its work: half of the time between two of them.
pacing() ->
    case next_runs(backup, rabbit_hot_backup_parameter:read()) of
        [Next, After | _] -> min(?LONGEST_PACING, (After - Next) * 1000 div 2);
        [] -> 0
    end.

-spec schedule_scope() -> cluster | node.
%% Whether the schedule of a cluster's member backs up the whole cluster, or only that node.
schedule_scope() ->
    holds(schedule_scope).

-spec schedules_cluster() -> boolean().
%% Whether this node's schedule makes backups of the cluster.
schedules_cluster() ->
    schedule_scope() =:= cluster andalso schedule(backup) =/= none.

-spec schedule_allow_missing() -> boolean().
%% Whether a scheduled cluster backup may go ahead without nodes that cannot take part.
schedule_allow_missing() ->
    holds(schedule_allow_missing).

-spec is_drilled_together() -> boolean().
%% Whether the schedule of restore drills is that of all nodes, and not of this one's configuration.
is_drilled_together() ->
    {ok, Setting} = rabbit_hot_backup_setting:find(drill_schedule),
    element(1, look(Setting, rabbit_hot_backup_parameter:read())) =:= parameter.

-spec time_zone() -> rabbit_hot_backup_cron:zone().
%% In which schedules are meant, and days and weeks of the retention begin.
time_zone() ->
    holds(time_zone).

-spec verify_after_backup() -> boolean().
%% Whether each backup that the node makes is compared with its checksums right away.
verify_after_backup() ->
    holds(verify_after_backup).

-spec verify_new_options(Repository :: binary()) -> [iodata()].
%% The program's options for the verification of a scheduled backup or copy. Without a period it
%% reads all of a directory once an hour, which would hold up the backups of a frequent schedule.
verify_new_options(Repository) ->
    case {holds(verify_period), is_frequent() andalso filename:pathtype(Repository)} of
        {none, absolute} -> ["--new", "--period=1d"];
        {none, _} -> ["--new"];
        {Days, _} -> ["--new", ["--period=", Days]]
    end.

-spec min_free_space() -> Bytes :: non_neg_integer() | {percent, 0..99}.
%% What must be free on the repository's file system when a scheduled backup begins.
min_free_space() ->
    holds(min_free_space).

-spec min_free_bytes(Total :: non_neg_integer()) -> non_neg_integer().
%% The same of a file system of this size.
min_free_bytes(Total) ->
    case min_free_space() of
        {percent, Percent} -> Total * Percent div 100;
        Bytes -> Bytes
    end.

-spec hook(before | 'after') -> binary() | none.
%% The program that runs before, or after, a scheduled backup.
hook(When) ->
    Key = case When of
              before -> hook_before;
              'after' -> hook_after
          end,
    case holds(Key) of
        none -> none;
        Path -> rabbit_hot_backup_compat:path(Path)
    end.

-spec hook_timeout() -> pos_integer().
%% How long it may take, in milliseconds.
hook_timeout() ->
    holds(hook_timeout).

-spec notification() -> #{url := binary(), on := atom()} | none.
%% The URL is a secret.
notification() ->
    case holds(notify_url, #{}) of
        none -> none;
        Url -> #{url => rabbit_hot_backup_compat:path(Url), on => holds(notify_on, #{})}
    end.

%% ------------------------------------------------------------------

-spec retention() -> retention().
%% What is kept by the rules that are set. None: everything. `keep_within` has milliseconds, all
%% others a number of backups.
%%
%% Calendar rules alone would delete a backup of a frequent schedule seconds after it was made, while
%% a standby reads it.
retention() ->
    Rules = retention(retention, rabbit_hot_backup_parameter:read()),
    Recent = [Rule || {Rule, _} <- Rules, Rule =:= keep_within orelse Rule =:= keep_last],
    [{keep_within, ?RECENT} || Rules =/= [], Recent =:= [], is_frequent()] ++ Rules.

-spec retention(retention | copy_retention, rabbit_hot_backup_parameter:parameter()) -> retention().
%% Without a rule that cannot be read, the others would delete what it was meant to keep. So would
%% the days of another time zone, or the default period of the message log.
retention(Key, Parameter) ->
    Known = rabbit_hot_backup_setting_table:rules(),
    Keys = [time_zone, message_log_keep | [{Key, Rule} || Rule <- Known]],
    Rules = [{Rule, Count} || Rule <- Known, Count <- [holds({Key, Rule}, Parameter)],
                              is_integer(Count), Count > 0],
    case Rules =:= [] orelse lists:any(fun(Each) -> is_invalid(Each, Parameter) end, Keys) of
        true -> [];
        false -> Rules ++ kept_tags(Key)
    end.

-spec kept_tags(retention | copy_retention) -> retention().
kept_tags(Key) ->
    [{keep_tag, Tags} || <<Tags/binary>> <- [holds({Key, keep_tag})]].

-spec is_invalid(rabbit_hot_backup_setting:key(), rabbit_hot_backup_parameter:parameter()) -> boolean().
%% In the source that has precedence.
is_invalid(Key, Parameter) ->
    {ok, #{name := Name} = Setting} = rabbit_hot_backup_setting:find(Key),
    case Parameter of
        #{Name := Written} when Written =/= null ->
            rabbit_hot_backup_parameter:value(Setting, Parameter) =:= none;
        _ ->
            element(1, rabbit_hot_backup_setting:from_configuration(Setting, term(Key))) =:= error
    end.

-spec written_retention() -> #{rule() => pos_integer() | binary()}.
%% The same, each as one would write it.
written_retention() ->
    maps:from_list([{Rule, written(Rule, Value)} || {Rule, Value} <- retention()]).

-spec written(rule(), pos_integer() | binary()) -> pos_integer() | binary().
written(Rule, Value) ->
    {ok, Setting} = rabbit_hot_backup_setting:find({retention, Rule}),
    rabbit_hot_backup_setting:write(Setting, Value).

-spec retention_options(retention()) -> [iodata()].
%% Rules as options of `prune`; none when everything is kept. Tags alone do not turn retention on.
retention_options([]) ->
    [];
retention_options([{keep_tag, _}]) ->
    [];
retention_options(Rules) ->
    [["--", string:replace(atom_to_list(Rule), "_", "-"), "=", text(written(Rule, Value))]
     || {Rule, Value} <- Rules] ++ [["--time-zone=", text(time_zone())]].

-spec text(pos_integer() | atom() | binary()) -> iodata().
%% The program knows all units that are written.
text(Count) when is_integer(Count) -> integer_to_list(Count);
text(Zone) when is_atom(Zone) -> atom_to_list(Zone);
text(Text) -> Text.

-spec copy_to() -> binary() | none.
%% Where scheduled backups are copied to: a directory, or a place in a store.
copy_to() ->
    location(holds(copy_to)).

-spec locations(rabbit_hot_backup_parameter:parameter()) ->
          {Repository :: binary(), Destination :: binary() | none}.
locations(Parameter) ->
    {rabbit_hot_backup_compat:path(holds(repository, Parameter)),
     location(holds(copy_to, Parameter))}.

-spec location(unicode:chardata() | none) -> binary() | none.
location(none) -> none;
location(Path) -> rabbit_hot_backup_compat:path(Path).

-spec copy_retention() -> retention().
%% As retention/0, of the copies there.
copy_retention() ->
    retention(copy_retention, rabbit_hot_backup_parameter:read()).

-spec message_log(rabbit_hot_backup_parameter:parameter()) -> message_log() | invalid.
%% `off` deletes the spool, so it does not replace an invalid pattern.
message_log(Parameter) ->
    case holds(message_log_queues, Parameter) of
        none ->
            off_unless_invalid(message_log_queues, Parameter);
        Pattern ->
            #{pattern => Pattern, max_spool => holds(message_log_max_spool, Parameter),
              keep => case holds(message_log_keep, Parameter) of
                          none -> 0;
                          Milliseconds -> Milliseconds div 1000
                      end}
    end.

-spec undo_log(rabbit_hot_backup_parameter:parameter()) -> undo_log() | invalid.
%% An invalid pattern must not let the messages of excluded queues into the backups.
undo_log(Parameter) ->
    Settings = #{max_spool => holds(undo_log_max_spool, Parameter)},
    case {wants_undo_log(Parameter), holds(undo_log_exclude, Parameter)} of
        {false, _} ->
            off;
        {invalid, _} ->
            invalid;
        {true, none} ->
            case off_unless_invalid(undo_log_exclude, Parameter) of
                off -> Settings#{exclude => <<>>};
                invalid -> invalid
            end;
        {true, Pattern} ->
            Settings#{exclude => Pattern}
    end.

-spec undo_log_max_spool() -> pos_integer() | none.
undo_log_max_spool() ->
    holds(undo_log_max_spool).

-spec wants_undo_log(rabbit_hot_backup_parameter:parameter()) -> boolean() | invalid.
%% Turning the log off deletes its spool, so a paused or an invalid schedule does not do that.
wants_undo_log(Parameter) ->
    case {holds(undo_log, Parameter), off_unless_invalid(undo_log, Parameter)} of
        {auto, invalid} ->
            invalid;
        {auto, off} ->
            HasSchedule = holds(schedule, Parameter) =/= none
                orelse is_map_key(<<"schedule">>, Parameter)
                orelse off_unless_invalid(schedule, Parameter) =:= invalid,
            HasSchedule andalso rabbit_hot_backup_log_compat:unsupported(undo_log) =:= none;
        {IsWanted, _} ->
            IsWanted
    end.

-spec off_unless_invalid(rabbit_hot_backup_setting:key(),
                         rabbit_hot_backup_parameter:parameter()) -> off | invalid.
%% Whether a setting is off by choice, or because its default replaces an invalid value.
off_unless_invalid(Key, Parameter) ->
    {ok, Setting} = rabbit_hot_backup_setting:find(Key),
    case {rabbit_hot_backup_parameter:value(Setting, Parameter),
          rabbit_hot_backup_setting:from_configuration(Setting, term(Key))} of
        {none, {error, _}} -> invalid;
        _ -> off
    end.

-spec standby() -> {ok, Options :: [iodata()]} | {invalid, Name :: binary(), Must :: iodata()} | none.
%% The options of the program's `standby`. Following deletes, so only the file counts, and no default
%% replaces an invalid value: a delay may be what keeps an accident from the standby.
standby() ->
    case holds(standby_repository, #{}) =/= none
        andalso [Problem || {<<"standby.", _/binary>>, _} = Problem <- misconfigured()] of
        false ->
            none;
        [] ->
            {ok, [["--repository=", holds(standby_repository, #{})],
                  ["--delay=", holds(standby_delay, #{})]
                  | ["--queue-type=quorum" || holds(standby_queue_type, #{}) =:= quorum]]
             ++ [["--local-copy=", Path] || Path <- [holds(standby_local_copy, #{})], Path =/= none]
             ++ [["--vhost=", Name] || Names <- [holds(standby_vhosts, #{})], Names =/= none,
                                       Name <- string:split(Names, ",", all)]};
        [{Name, Must} | _] ->
            {invalid, Name, Must}
    end.

-spec is_retention(term()) -> boolean().
is_retention([_ | _] = Rules) ->
    Known = rabbit_hot_backup_setting_table:rules(),
    lists:all(fun({Rule, _}) -> lists:member(Rule, Known);
                 (_) -> false
              end, Rules);
is_retention(Other) ->
    Other =:= [].

%% ------------------------------------------------------------------
%% The sources

-spec holds(rabbit_hot_backup_setting:key()) -> term().
holds(Key) ->
    holds(Key, rabbit_hot_backup_parameter:read()).

-spec holds(rabbit_hot_backup_setting:key(), rabbit_hot_backup_parameter:parameter()) -> term().
holds(Key, Parameter) ->
    {ok, Setting} = rabbit_hot_backup_setting:find(Key),
    {_, Value} = look(Setting, Parameter),
    Value.

-spec look(rabbit_hot_backup_setting:setting(), rabbit_hot_backup_parameter:parameter()) ->
          {source(), term()}.
look(Setting, Parameter) ->
    case rabbit_hot_backup_parameter:value(Setting, Parameter) of
        {ok, Value} -> {parameter, Value};
        none -> configured(Setting)
    end.

-spec configured(rabbit_hot_backup_setting:setting()) -> {configuration | default, term()}.
%% Ignores the runtime parameter, so it never waits for the metadata store.
configured(Setting) ->
    local(Setting, rabbit_hot_backup_local_settings:current()).

-spec local(rabbit_hot_backup_setting:setting(), rabbit_hot_backup_local_settings:stored()) ->
          {configuration | default, term()}.
%% The value in the configuration, or else the stored one.
local(#{name := Name, key := Key} = Setting, Stored) ->
    case {configured(Setting, term(Key)), Stored} of
        {{default, _}, #{Name := Text}} -> configured(Setting, Text);
        {Configured, _} -> Configured
    end.

-spec configured(rabbit_hot_backup_setting:setting(), term()) -> {configuration | default, term()}.
configured(#{default := Default} = Setting, Term) ->
    Value = case rabbit_hot_backup_setting:from_configuration(Setting, Term) of
                {ok, Valid} -> Valid;
                {error, _} -> replacement(Setting, Term)
            end,
    case Value of
        Default -> {default, Default};
        _ -> {configuration, rabbit_hot_backup_setting:without_secrets(Setting, Value)}
    end.

-spec replacement(rabbit_hot_backup_setting:setting(), Invalid :: term()) -> term().
%% With their defaults, backups would go to another location, or be stored without encryption or
%% object lock. So these get a value that the program rejects.
replacement(#{key := Key, type := Type, default := Default}, Invalid) ->
    IsText = rabbit_hot_backup_setting:is_text(Invalid),
    IsCritical = lists:member(Key, [repository, copy_to, standby_repository, encryption_key_file,
                                    copy_encryption_key_file]),
    case Type of
        {storage, _} when IsText -> Invalid;
        _ when IsCritical, IsText -> "invalid:/" ++ unicode:characters_to_list(Invalid);
        _ when IsCritical -> "invalid:/";
        _ -> Default
    end.

-spec term(rabbit_hot_backup_setting:key()) -> term().
%% As it is in the application's environment.
term({Key, Rule}) ->
    case is_retention(value(Key)) of
        true -> proplists:get_value(Rule, value(Key), none);
        false -> none
    end;
term(Key) ->
    value(Key).

-spec value(Name :: atom()) -> term().
%% Every setting has a default in the application's environment.
value(Name) ->
    {ok, Value} = application:get_env(rabbitmq_hot_backup, Name),
    Value.

%% ------------------------------------------------------------------
%% Disabling and enabling

-spec keep() -> ok.
%% RabbitMQ reads its files when it boots, and forgets what they say of a plugin when that is
%% disabled. So the plugin keeps its environment before.
keep() ->
    persistent_term:put(?MODULE, application:get_all_env(rabbitmq_hot_backup)).

-spec take_back() -> ok.
%% When the plugin is enabled again on a node that runs. When a node boots, it has just read its
%% files.
take_back() ->
    Kept = case application:get_env(rabbitmq_hot_backup, is_known) of
               undefined -> persistent_term:get(?MODULE, []);
               {ok, true} -> []
           end,
    lists:foreach(fun({Name, Value}) -> application:set_env(rabbitmq_hot_backup, Name, Value) end,
                  case rabbit_hot_backup_compat:is_booted() of
                      true -> [Setting || Setting <- Kept, not is_replaced_program(Setting)];
                      false -> []
                  end),
    application:set_env(rabbitmq_hot_backup, is_known, true).

-spec is_replaced_program({atom(), term()}) -> boolean().
%% A package and the archive have the program in different places, and one can replace the other.
is_replaced_program({executable, Kept}) ->
    not filelib:is_regular(program_path(Kept)) andalso filelib:is_regular(executable());
is_replaced_program(_) ->
    false.
