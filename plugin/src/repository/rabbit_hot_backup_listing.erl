%% Questions about the list of backups that only this node's own concern. What an object of the list
%% has is in docs/json.md.
-module(rabbit_hot_backup_listing).

-export([of_node/1, named_as_node/1, bootable/1, newest/1, newest_verified/1, is_verified/1]).
-export([instant/1, time/2, pause_us/1]).
-export([timeline/1]).

-type backup() :: rabbit_hot_backup_program:object().

-spec of_node([backup()]) -> [backup()].
%% Those of this node's present data. Backups of older versions name no identity, and count.
of_node(Backups) ->
    Own = rabbit_hot_backup_identity:id(),
    [Backup || Backup <- named_as_node(Backups), has_identity(Own, Backup)].

-spec named_as_node([backup()]) -> [backup()].
%% A repository may have backups of several nodes, and some that cannot be read. One of the cluster
%% is of each node that has a part in it.
named_as_node(Backups) ->
    Node = atom_to_binary(node()),
    [Backup || Backup <- Backups, names(Node, Backup)].

-spec names(Node :: binary(), backup()) -> boolean().
names(Node, #{<<"node">> := Name}) -> Name =:= Node;
names(Node, #{<<"parts">> := Parts}) -> lists:any(fun(Part) -> names(Node, Part) end, Parts);
names(_, _) -> false.

-spec has_identity(rabbit_hot_backup_identity:id() | none, backup()) -> boolean().
has_identity(Own, Backup) ->
    Own =:= none orelse maps:get(<<"identity">>, Backup, Own) =:= Own.

-spec bootable([backup()]) -> [backup()].
%% Those of the node that can be booted here: of a cluster's backup all parts have to be in this
%% repository.
bootable(Backups) ->
    [Backup || Backup <- of_node(Backups),
               maps:get(<<"bootable">>, Backup, true),
               lists:all(fun(#{<<"state">> := State}) -> State =:= <<"here">> end,
                         maps:get(<<"parts">>, Backup, []))].

-spec newest([backup()]) -> {ok, backup()} | none.
%% The list begins with the oldest.
newest([]) -> none;
newest(Backups) -> {ok, lists:last(Backups)}.

-spec newest_verified([backup()]) -> {ok, backup()} | none.
newest_verified(Backups) ->
    newest([Backup || Backup <- Backups, is_verified(Backup)]).

-spec is_verified(backup()) -> boolean().
%% Whether all of it was as it should be when it was looked at last.
is_verified(#{<<"verified">> := #{<<"outcome">> := <<"intact">>}}) -> true;
is_verified(_) -> false.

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
    Self = {atom_to_binary(node()), rabbit_hot_backup_identity:id()},
    Points = lists:foldl(fun(Backup, Newer) -> point(Backup, Self, Newer) end, [], Backups),
    iolist_to_binary([$[, lists:join($,, Points), $]]).

-spec point(backup(), {Node :: binary(), rabbit_hot_backup_identity:id() | none}, [iodata()]) -> [iodata()].
point(#{<<"backup">> := Id, <<"instant">> := Instant, <<"bytes">> := Bytes} = Backup,
      {Node, Own}, Points) ->
    Pause = case pause_us(Backup) of
                {ok, Microseconds} -> integer_to_binary(Microseconds);
                none -> <<"null">>
            end,
    Verified = case Backup of
                   #{<<"verified">> := #{<<"outcome">> := Outcome}} -> [$", Outcome, $"];
                   _ -> <<"null">>
               end,
    Foreign = case {names(Node, Backup), has_identity(Own, Backup)} of
                  {true, true} -> <<>>;
                  {true, false} -> <<",\"foreign\":\"identity\"">>;
                  {false, _} -> <<",\"foreign\":\"node\"">>
              end,
    [[<<"{\"backup\":\"">>, Id, <<"\",\"instant\":\"">>, Instant, <<"\",\"bytes\":">>,
      integer_to_binary(Bytes), <<",\"pause_us\":">>, Pause, <<",\"verified\":">>, Verified,
      Foreign, $}]
     | Points];
point(_, _, Points) ->
    Points.
