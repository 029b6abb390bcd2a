%% The IDs of cluster backups: docs/internals/format.md, "Names". They increase even after the clock
%% was set back, because copies and the verdict order backups by them.
-module(rabbit_hot_backup_cluster_id).

-export([new/0, seen/1, highest/0, time_of/1]).

%% In milliseconds. The IDs just above a cluster backup's are those of its parts.
-define(GAP, 100).
-define(PEER_TIMEOUT, 2000).

-spec new() -> binary().
%% Asks the other members, because this one may have missed their last backups.
new() ->
    Known = rabbit_hot_backup_release:answers(nodes(), ?MODULE, highest, [], ?PEER_TIMEOUT),
    Now = os:system_time(millisecond),
    Time = case time_of(lists:max([highest() | [Id || Id <- Known, is_binary(Id)]])) of
               {ok, Last} when Last >= Now -> Last + ?GAP;
               _ -> Now
           end,
    Text = calendar:system_time_to_rfc3339(Time, [{unit, millisecond}, {offset, "Z"}]),
    list_to_binary([Letter || Letter <- Text, Letter =/= $-, Letter =/= $:]).

-spec seen(ClusterBackup :: binary()) -> ok.
%% This node has, or has begun, a part of that backup.
seen(Id) ->
    case Id > highest() of
        true -> rabbit_hot_backup_compat:remember(highest_cluster_backup, Id);
        false -> ok
    end.

-spec highest() -> binary().
highest() ->
    application:get_env(rabbitmq_hot_backup, highest_cluster_backup, <<>>).

-spec time_of(Backup :: term()) -> {ok, UnixMilliseconds :: integer()} | error.
%% The time in the ID of any backup. It is its start, unless the clock had been set back.
time_of(<<Year:4/binary, Month:2/binary, Day:2/binary, "T", Hour:2/binary, Minute:2/binary,
          Seconds/binary>>) ->
    Time = [Year, "-", Month, "-", Day, "T", Hour, ":", Minute, ":", Seconds],
    rabbit_hot_backup_time:parse(iolist_to_binary(Time));
time_of(_) ->
    error.
