%% Questions about the list of backups that only this node's own concern. What an object of the list
%% has is in docs/json.md.
-module(rabbit_hot_backup_listing).

-export([of_node/1, managed/1, newest/1, newest_verified/1, to_drill/1]).
-export([instant/1, time/2, pause_us/1]).
-export([timeline/1]).

-type backup() :: rabbit_hot_backup_program:object().

-spec of_node([backup()]) -> [backup()].
%% Those that protect this node's present data.
of_node(Backups) ->
    related([<<"own">>, <<"inherited">>], Backups).

-spec managed([backup()]) -> [backup()].
%% Those that this node's retention applies to.
managed(Backups) ->
    related([<<"own">>, <<"without_node">>], Backups).

-spec related(Relations :: [binary()], [backup()]) -> [backup()].
related(Relations, Backups) ->
    [Backup || #{<<"relation">> := Relation} = Backup <- Backups, lists:member(Relation, Relations)].

-spec bootable([backup()]) -> [backup()].
%% Those of the node that can be booted here. Parts in other repositories are read through their nodes.
bootable(Backups) ->
    [Backup || Backup <- of_node(Backups),
               maps:get(<<"bootable">>, Backup, true),
               lists:all(fun(#{<<"state">> := State}) -> State =/= <<"missing">> end,
                         maps:get(<<"parts">>, Backup, []))].

-spec newest([backup()]) -> {ok, backup()} | none.
%% The list begins with the oldest.
newest([]) -> none;
newest(Backups) -> {ok, lists:last(Backups)}.

-spec newest_verified([backup()]) -> {ok, backup()} | none.
newest_verified(Backups) ->
    newest([Backup || #{<<"checked">> := true} = Backup <- Backups]).

-spec to_drill([backup()]) -> {ok, backup()} | none.
%% A backup that failed its drill is tried again: a pass of an older one would hide the failure.
to_drill(Backups) ->
    newest([Backup || #{<<"verified">> := #{<<"outcome">> := <<"intact">>}} = Backup <- bootable(Backups)]).

-spec instant(backup()) -> float().
%% What it is a backup of, in seconds of Unix time.
instant(Backup) ->
    time(<<"instant">>, Backup).

-spec time(Key :: binary(), #{binary() => term()}) -> float().
time(Key, Object) ->
    Text = binary_to_list(maps:get(Key, Object)),
    calendar:rfc3339_to_system_time(Text, [{unit, millisecond}]) / 1000.

-spec pause_us(backup()) -> {ok, non_neg_integer()} | none.
pause_us(#{<<"cut">> := #{<<"pause_us">> := Pause}}) -> {ok, Pause};
pause_us(#{<<"stop">> := #{<<"pause_us">> := Pause}}) -> {ok, Pause};
pause_us(_) -> none.

-spec timeline([backup()]) -> Json :: binary().
%% Of those that can be read, the newest first, as an array of objects. There may be ten thousand: they
%% are written down once, and by hand. The program's own times, IDs and words have nothing to escape.
timeline(Backups) ->
    Points = lists:foldl(fun point/2, [], Backups),
    iolist_to_binary([$[, lists:join($,, Points), $]]).

-spec point(backup(), [iodata()]) -> [iodata()].
point(#{<<"backup">> := Id, <<"instant">> := Instant, <<"bytes">> := Bytes} = Backup, Points) ->
    Pause = case pause_us(Backup) of
                {ok, Microseconds} -> integer_to_binary(Microseconds);
                none -> <<"null">>
            end,
    Verified = case Backup of
                   #{<<"verified">> := #{<<"outcome">> := Outcome}} -> [$", Outcome, $"];
                   _ -> <<"null">>
               end,
    Foreign = case map_get(<<"relation">>, Backup) of
                  Own when Own =:= <<"own">>; Own =:= <<"inherited">> -> <<>>;
                  <<"other_identity">> -> <<",\"foreign\":\"identity\"">>;
                  <<"other_timeline">> -> <<",\"foreign\":\"timeline\"">>;
                  <<"concurrent_timeline">> -> <<",\"foreign\":\"concurrent_timeline\"">>;
                  _ -> <<",\"foreign\":\"node\"">>
              end,
    [[<<"{\"backup\":\"">>, Id, <<"\",\"instant\":\"">>, Instant, <<"\",\"bytes\":">>,
      integer_to_binary(Bytes), <<",\"pause_us\":">>, Pause, <<",\"verified\":">>, Verified,
      Foreign, $}]
     | Points];
point(_, Points) ->
    Points.
