%% Whether the backups of this node are what one may rely on.
-module(rabbit_hot_backup_health).

-export([last_verified/1, last_success/1, backups_left/2, age/1]).

-spec last_verified(Seconds :: pos_integer()) -> ok | {failed, Reason :: binary()}.
%% Whether there is a backup of this node that is not older than this and was found intact when it
%% was looked at last. Recent backups of data that has silently replaced other data are no comfort.
%% A standby makes no backups, so none is overdue.
last_verified(Seconds) ->
    case rabbit_hot_backup_standby_state:is_standby() of
        true -> ok;
        false -> check_backups(Seconds)
    end.

-spec check_backups(Seconds :: pos_integer()) -> ok | {failed, Reason :: binary()}.
check_backups(Seconds) ->
    {Backups, _} = Listing = rabbit_hot_backup_catalogue:list(),
    case rabbit_hot_backup_identity_change:pending(
           rabbit_hot_backup_identity_change:candidates(Backups)) of
        [] -> last_verified(Seconds, Listing);
        Earlier -> {failed, rabbit_hot_backup_identity_change:describe(Earlier)}
    end.

-spec last_verified(Seconds :: pos_integer(), rabbit_hot_backup_catalogue:listing()) ->
          ok | {failed, Reason :: binary()}.
last_verified(Seconds, {Backups, Error}) ->
    case rabbit_hot_backup_listing:newest_verified(rabbit_hot_backup_listing:of_node(Backups)) of
        {ok, #{<<"backup">> := Id} = Backup} ->
            Age = age_of(Backup),
            case Age =< Seconds of
                true -> ok;
                false -> failed("the newest verified backup of this node, ~ts, is ~ts old",
                                [Id, age(Age)])
            end;
        none when Backups =:= [], Error =/= undefined ->
            failed("the backups cannot be listed: ~ts", [maps:get(message, Error)]);
        none ->
            failed("there is no verified backup of this node", [])
    end.

-spec last_success([rabbit_hot_backup_program:object()]) ->
          {ok, Backup :: binary(), Instant :: binary(), Seconds :: non_neg_integer()} | none.
%% The newest of these backups that is of this node, and its age.
last_success(Backups) ->
    case newest(Backups) of
        {ok, #{<<"backup">> := Id, <<"instant">> := Instant} = Backup} ->
            {ok, Id, Instant, max(0, age_of(Backup))};
        none ->
            none
    end.

-spec backups_left([rabbit_hot_backup_program:object()],
                   {ok, rabbit_hot_backup_catalogue:space()} | unknown) ->
          {ok, non_neg_integer()} | unknown.
%% How many more backups there is space for, if they add as much as those of this node have, on
%% average.
backups_left(Backups, {ok, #{free_bytes := Free, total_bytes := Total}}) ->
    Left = max(0, Free - rabbit_hot_backup_settings:min_free_bytes(Total)),
    Added = [new_bytes(Backup) || Backup <- rabbit_hot_backup_listing:of_node(Backups),
                                  not is_map_key(<<"unreadable">>, Backup)],
    case lists:sum(Added) of
        0 -> unknown;
        Sum -> {ok, Left * length(Added) div Sum}
    end;
backups_left(_, unknown) ->
    unknown.

-spec age_of(rabbit_hot_backup_program:object()) -> integer().
%% In seconds.
age_of(Backup) ->
    os:system_time(second) - floor(rabbit_hot_backup_listing:instant(Backup)).

-spec newest([rabbit_hot_backup_program:object()]) ->
          {ok, rabbit_hot_backup_program:object()} | none.
newest(Backups) ->
    rabbit_hot_backup_listing:newest(rabbit_hot_backup_listing:of_node(Backups)).

-spec new_bytes(rabbit_hot_backup_program:object()) -> non_neg_integer().
%% Of a cluster's backup this repository has the parts that are `here`.
new_bytes(#{<<"parts">> := Parts}) ->
    lists:sum([Bytes || #{<<"state">> := <<"here">>, <<"new_bytes">> := Bytes} <- Parts]);
new_bytes(#{<<"new_bytes">> := Bytes}) ->
    Bytes.

-spec failed(io:format(), [term()]) -> {failed, binary()}.
failed(Format, Arguments) ->
    {failed, unicode:characters_to_binary(io_lib:format(Format, Arguments))}.

-spec age(Seconds :: integer()) -> iodata().
age(Seconds) when Seconds >= 2 * 86400 -> io_lib:format("~b days", [Seconds div 86400]);
age(Seconds) when Seconds >= 2 * 3600 -> io_lib:format("~b hours", [Seconds div 3600]);
age(Seconds) when Seconds >= 120 -> io_lib:format("~b minutes", [Seconds div 60]);
age(Seconds) -> io_lib:format("~b seconds", [Seconds]).
