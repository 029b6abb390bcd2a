%% Timeline: the branch of its data's history that this node is on, and the backups that it has
%% made. docs/reference/identity.md, "Timelines". rabbit_hot_backup_identity stores it, and the
%% program interprets it.
-module(rabbit_hot_backup_timeline).

-export([initial/0, restored/1, forked/2, stamped/2, merged/2, acknowledged/2, succeeding/2]).
-export([recovered/2, to_json/1]).

-export_type([timeline/0, name/0, succession/0]).

-type name() :: binary().

-type succession() :: {name(), Through :: non_neg_integer(), FormerNode :: binary()}.

-type recovery() :: #{sequence := pos_integer(), lost := [Node :: binary()]}.

-type timeline() :: #{name := name(),
                      first := non_neg_integer(),
                      restored_at := non_neg_integer(),
                      forked_from := name(),
                      succeeds := [succession()],
                      recoveries => [recovery()],
                      acknowledged := [name()],
                      instance := binary(),
                      joined := boolean(),
                      issued := [pos_integer()],
                      forgotten := non_neg_integer()}.
%% docs/internals/protocol.md, "Node state". The last four fields differ between the members of a
%% cluster. `create --from-directory` reads `name`, `first`, `instance` and `issued` from the file.

-define(INITIAL, <<"initial">>).
%% How many sequence numbers are remembered.
-define(REMEMBERED, 256).

-spec initial() -> timeline().
initial() ->
    #{name => ?INITIAL, first => 0, restored_at => 0, forked_from => <<>>, succeeds => [],
      acknowledged => [], instance => random_hex(8), joined => false, issued => [], forgotten => 0}.

-spec restored(Replaced :: timeline()) -> timeline().
restored(#{name := Name}) ->
    (initial())#{name := next_name(Name), restored_at := os:system_time(microsecond)}.

-spec forked(From :: name(), timeline()) -> timeline().
%% Forks a new timeline from `Name`, unless the node has already left that timeline.
forked(Name, #{name := Name} = Timeline) ->
    with_own(Timeline, (initial())#{name := next_name(Name), forked_from := Name});
forked(_, Timeline) ->
    Timeline.

-spec stamped(Sequence :: pos_integer(), timeline()) -> timeline().
stamped(Sequence, #{first := First, issued := Issued, forgotten := Forgotten} = Timeline) ->
    {Kept, Dropped} = lists:split(min(length(Issued), ?REMEMBERED - 1), Issued),
    Timeline#{first := earliest([First, Sequence]), issued := [Sequence | Kept],
              forgotten := lists:max([Forgotten | Dropped])}.

-spec merged(timeline(), Peers :: [timeline()]) -> timeline().
%% The members of a cluster adopt the latest timeline, and pool what they know about it.
merged(Own, Peers) ->
    {_, Name, Latest} =
        lists:max([{Of =/= ?INITIAL, Of, One} || #{name := Of} = One <- [Own | Peers]]),
    Values = fun(Key) ->
                     [map_get(Key, One) || #{name := Of} = One <- [Own | Peers], Of =:= Name]
             end,
    Pooled = acknowledged(lists:append(Values(acknowledged)),
                          succeeding(lists:append(Values(succeeds)), Latest)),
    Recoveries = [Recovery || #{name := Of, recoveries := Known} <- [Own | Peers], Of =:= Name,
                              Recovery <- Known],
    Shared = with_recoveries(Recoveries, Pooled#{first := earliest(Values(first))}),
    with_own(joining(Own, Peers), Shared).

-spec recovered(Lost :: [binary()], timeline()) -> timeline().
%% The recovery sorts after the node's backups and recoveries, even if the clock was set back.
recovered(Lost, #{issued := Issued, forgotten := Forgotten} = Timeline) ->
    Known = maps:get(recoveries, Timeline, []),
    Earlier = [Sequence || #{sequence := Sequence} <- Known] ++ [Forgotten | Issued],
    Next = max(os:system_time(microsecond), lists:max(Earlier) + 1),
    with_recoveries([#{sequence => Next, lost => Lost} | Known], Timeline).

-spec acknowledged([name()], timeline()) -> timeline().
acknowledged(Names, #{acknowledged := Known} = Timeline) ->
    Timeline#{acknowledged := lists:usort(Names ++ Known)}.

-spec succeeding([succession()], timeline()) -> timeline().
%% Of two successions of one timeline, the one that covers more applies.
succeeding(Successions, #{succeeds := Known} = Timeline) ->
    Timeline#{succeeds := lists:ukeysort(1, lists:reverse(lists:sort(Successions ++ Known)))}.

-spec to_json(timeline()) -> #{atom() => term()}.
to_json(#{name := Name, first := First, restored_at := Restored,
          succeeds := Successions} = Timeline) ->
    (maps:without([name, first, restored_at], Timeline))#{
      timeline => Name,
      timeline_since => case Name of
                            ?INITIAL -> 0;
                            _ -> First
                        end,
      restored => Restored,
      succeeds => [#{timeline => Of, through => Through, node => Node}
                   || {Of, Through, Node} <- Successions]}.

%% ------------------------------------------------------------------

-spec joining(timeline(), Peers :: [timeline()]) -> timeline().
%% A member without backups continues the sequence numbers of the others.
joining(#{issued := []} = Own, Peers) ->
    Last = lists:max([hd(Issued ++ [Forgotten])
                      || #{issued := Issued, forgotten := Forgotten} <- [Own | Peers]]),
    Own#{joined := Last > 0, forgotten := Last};
joining(Own, _) ->
    Own.

-spec with_recoveries([recovery()], timeline()) -> timeline().
with_recoveries([], Timeline) ->
    Timeline;
with_recoveries(Recoveries, Timeline) ->
    IsOlder = fun(#{sequence := One}, #{sequence := Other}) -> One =< Other end,
    Timeline#{recoveries => lists:usort(IsOlder, Recoveries)}.

-spec with_own(Own :: timeline(), Shared :: timeline()) -> timeline().
with_own(Own, Shared) ->
    maps:merge(Shared, maps:with([instance, joined, issued, forgotten], Own)).

-spec earliest([non_neg_integer()]) -> non_neg_integer().
%% 0 stands for none.
earliest(Sequences) ->
    hd([Sequence || Sequence <- lists:sort(Sequences), Sequence > 0] ++ [0]).

-spec next_name(Previous :: name()) -> name().
%% It sorts after the previous one, even if the clock was set back.
next_name(Previous) ->
    {Date, Time} = calendar:system_time_to_universal_time(os:system_time(second), second),
    Now = iolist_to_binary(io_lib:format("~4..0b~2..0b~2..0b-~2..0b~2..0b~2..0b",
                                         tuple_to_list(Date) ++ tuple_to_list(Time))),
    Prefix = lists:max([Now | [Previous || Previous =/= ?INITIAL]]),
    <<Prefix/binary, "-", (random_hex(3))/binary>>.

-spec random_hex(Bytes :: pos_integer()) -> binary().
random_hex(Bytes) ->
    iolist_to_binary([io_lib:format("~2.16.0b", [Byte])
                      || <<Byte>> <= crypto:strong_rand_bytes(Bytes)]).
