%% Questions about the list of backups that only this node's own concern. What an object of the list
%% has is in docs/reference/json.md.
-module(rabbit_hot_backup_listing).

-export([of_node/1, managed/1, newest/1, to_drill/1]).
-export([instant/1, time/2, pause_us/1]).
-export([index_entry/1]).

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
    rabbit_hot_backup_time:milliseconds(maps:get(Key, Object)) / 1000.

-spec pause_us(backup()) -> {ok, non_neg_integer()} | none.
pause_us(#{<<"cut">> := #{<<"pause_us">> := Pause}}) -> {ok, Pause};
pause_us(#{<<"stop">> := #{<<"pause_us">> := Pause}}) -> {ok, Pause};
pause_us(_) -> none.

-spec index_entry(backup()) -> rabbit_hot_backup_program:object().
%% The fields that requests filter by or chart, with one value for each nested object.
index_entry(#{<<"backup">> := Id, <<"instant">> := Instant, <<"bytes">> := Bytes, <<"tags">> := Tags,
              <<"relation">> := Relation} = Backup) ->
    #{<<"backup">> => Id, <<"instant">> => Instant, <<"bytes">> => Bytes, <<"tags">> => Tags,
      <<"relation">> => Relation, <<"only_by_id">> => maps:get(<<"only_by_id">>, Backup, false),
      <<"pause_us">> => case pause_us(Backup) of
                            {ok, Microseconds} -> Microseconds;
                            none -> null
                        end,
      <<"verified">> => case Backup of
                            #{<<"verified">> := #{<<"outcome">> := Outcome}} -> Outcome;
                            _ -> null
                        end,
      <<"messages">> => case Backup of
                            #{<<"messages">> := #{<<"ready">> := Ready, <<"unacknowledged">> := Held}} -> Ready + Held;
                            _ -> null
                        end};
index_entry(Unreadable) ->
    maps:with([<<"backup">>, <<"tags">>, <<"unreadable">>], Unreadable).
