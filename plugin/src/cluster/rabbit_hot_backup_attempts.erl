%% The attempts of a cluster backup to hold all nodes still at one moment: when they meet and for
%% how long they wait for each other, what came of it, and whether there is another one.
%%
%% What is not proven (rabbit_hot_backup_overlap) has not happened. Nobody was harmed by it: a node
%% goes on when its time is over, whatever the others do.
-module(rabbit_hot_backup_attempts).

-export([new/1, remember/2, next/1, number/1, is_polite/1, unanswered/1, appoint/4, judge/4,
         missed/3, verdict/1]).

-export_type([attempts/0, armed/0, stop/0, miss/0]).

-type miss() :: committed | late | refused | apart | silent | leaderless | unsettled.
%% Why an attempt was of no use: metadata was changed around it; a node came too late or was not
%% done in time; an engine did not take its files; the nodes did not stand still together; a node
%% did not answer while it was prepared; none of them leads the metadata store; a dead letter was
%% in transit.

-type armed() :: #{node() => #{holder := pid(), max_pause := pos_integer(), members => [node()],
                               bounds := rabbit_hot_backup_ping:bounds(), dead_letters => term()}}.

-type reports() :: #{node() => {rabbit_hot_backup_holder:held(), rabbit_hot_backup_ping:bounds()}}.

-type stop() :: #{attempts := pos_integer(), pause_us := non_neg_integer(),
                  overlap_us := non_neg_integer(), window_us := non_neg_integer(),
                  round_trip_us := non_neg_integer(), proof := binary(), instant := integer(),
                  nodes := [#{node := binary(), began_us := integer(), ended_us := integer()}]}.
%% As it is written down: docs/internals/protocol.md, `part_prepared`.

-record(attempts, {number = 0 :: non_neg_integer(),
                   window :: pos_integer(),
                   lead :: pos_integer(),
                   %% Milliseconds that a message needs to leave before a pause.
                   send_time = 0 :: non_neg_integer(),
                   misses = #{} :: #{miss() => pos_integer()},
                   waited = 0 :: non_neg_integer()}).

-opaque attempts() :: #attempts{}.

%% How long nodes wait for each other, in microseconds, at least. Over TLS nothing passes while they
%% stand still, so each waits for all of that time, and the clocks have to prove it.
-define(WINDOW, 25 * 1000).
-define(TLS_WINDOW, 8 * 1000).
%% How long before they meet they are told, and at the most when some came too late.
-define(LEAD, 10 * 1000).
-define(LONGEST_LEAD, 160 * 1000).
%% From this many misses by commits on, metadata writers are locked out.
-define(POLITE, 4).
%% How long busy nodes are waited for, and the pause between attempts once the quick ones are used up,
%% in milliseconds.
-define(PATIENCE, 120 * 1000).
-define(SLOW_RETRY, 5000).

-spec new(plain | tls) -> attempts().
new(plain) -> #attempts{window = first_window(?WINDOW), lead = ?LEAD};
new(tls) -> #attempts{window = first_window(?TLS_WINDOW), lead = ?LEAD, send_time = 1}.

-spec first_window(Least :: pos_integer()) -> pos_integer().
first_window(Least) ->
    max(Least, persistent_term:get(?MODULE, 0)).

-spec remember(stop(), attempts()) -> ok.
%% The next backup starts from the window that has succeeded, because each miss costs a pause.
%% Replacing a small integer starts no garbage collection.
remember(Stop, Attempts) ->
    persistent_term:put(?MODULE, next_window(Stop, Attempts)).

-spec next_window(stop(), attempts()) -> non_neg_integer().
%% A window that was wide enough from the start shrinks. It does so quickly if a node did not hear
%% the others, because its pause has then lasted for the whole window.
next_window(#{window_us := Window}, #attempts{misses = #{apart := _}}) -> Window;
next_window(#{window_us := Window, proof := <<"clocks">>}, _) -> Window div 2;
next_window(#{window_us := Window}, _) -> Window - Window div 8.

-spec next(attempts()) -> attempts().
next(#attempts{number = Number} = Attempts) ->
    Attempts#attempts{number = Number + 1}.

-spec number(attempts()) -> non_neg_integer().
number(#attempts{number = Number}) ->
    Number.

-spec is_polite(attempts()) -> boolean().
is_polite(#attempts{misses = Misses}) ->
    maps:get(committed, Misses, 0) < ?POLITE.

-spec verdict(miss()) -> rabbit_hot_backup_instant:verdict().
%% What the engines hear of it.
verdict(Miss) when Miss =:= committed; Miss =:= late; Miss =:= unsettled -> Miss;
verdict(_) -> apart.

%% ------------------------------------------------------------------
%% The appointment

-spec unanswered(armed()) -> [node()].
%% The nodes that did not answer another node's ping. No overlap could be proven with them, so a
%% pause, and the lock of the metadata store before it, would be in vain.
unanswered(Armed) ->
    lists:usort([Node || #{bounds := Bounds} <- maps:values(Armed),
                         {Node, #{round_trip_us := unknown}} <- maps:to_list(Bounds)]).

-spec appoint(rabbit_hot_backup_part:id(), Here :: node(), armed(), attempts()) ->
          {ok, #{node() => rabbit_hot_backup_holder:appointment()}} | {unknown, node()}.
%% When each of them stops, by its own clock. `unknown`: a node whose clock did not answer.
appoint(Id, Here, Armed, #attempts{number = Number, lead = Lead} = Attempts) ->
    #{bounds := Bounds} = maps:get(Here, Armed),
    case [Node || Node <- maps:keys(Armed), Node =/= Here, bounds_of(Node, Bounds) =:= none] of
        [Node | _] ->
            {unknown, Node};
        [] ->
            Validation = rabbit_hot_backup_dead_letters:agree(maps:values(Armed)),
            Ahead = max(Lead, 3 * round_trip(Armed)),
            At = rabbit_hot_backup_overlap:now_us() + Ahead,
            Window = window(Armed, Attempts),
            Of = fun(Node, #{max_pause := MaxPause, holder := Holder}) ->
                         Validation#{
                           at => there(At, Node, Here, Bounds), window => Window,
                           max_pause => MaxPause, attempt => {Id, Number},
                           send_time => Attempts#attempts.send_time,
                           peers => [Peer || #{holder := Peer} <- maps:values(Armed),
                                             Peer =/= Holder]}
                 end,
            {ok, maps:map(Of, Armed)}
    end.

-spec there(rabbit_hot_backup_overlap:moment(), node(), node(), rabbit_hot_backup_ping:bounds()) ->
          rabbit_hot_backup_overlap:moment().
there(Moment, Here, Here, _) -> Moment;
there(Moment, Node, _, Bounds) -> rabbit_hot_backup_overlap:there(Moment, bounds_of(Node, Bounds)).

-spec bounds_of(node(), rabbit_hot_backup_ping:bounds()) ->
          rabbit_hot_backup_overlap:bounds() | none.
bounds_of(Node, Bounds) ->
    case Bounds of
        #{Node := #{bounds := Known}} -> Known;
        #{} -> none
    end.

-spec window(armed(), attempts()) -> non_neg_integer().
%% Never longer than any of them may be held.
window(Armed, #attempts{window = Window}) ->
    lists:min([Window | [MaxPause || #{max_pause := MaxPause} <- maps:values(Armed)]]).

-spec round_trip(armed()) -> non_neg_integer().
round_trip(Armed) ->
    lists:max([0 | [Time || #{bounds := Bounds} <- maps:values(Armed),
                            #{round_trip_us := Time} <- maps:values(Bounds), is_integer(Time)]]).

%% ------------------------------------------------------------------
%% What came of it

-spec judge(Here :: node(), armed(), reports(), attempts()) -> {held, stop()} | {miss, miss()}.
judge(Here, Armed, Reports, Attempts) ->
    Outcomes = [Outcome || {#{outcome := Outcome}, _} <- maps:values(Reports)],
    Misses = [committed, late, refused, unsettled],
    case [Outcome || Outcome <- Misses, lists:member(Outcome, Outcomes)] of
        [Miss | _] ->
            {miss, Miss};
        [] ->
            Stood = [Held#{node => Node} || {Node, {Held, _}} <- maps:to_list(Reports)],
            case rabbit_hot_backup_overlap:prove(Stood, known(Armed, Reports)) of
                {proven, Proof} -> {held, stop(Here, Armed, Stood, Proof, Attempts)};
                {apart, _} -> {miss, apart}
            end
    end.

-spec known(armed(), reports()) -> rabbit_hot_backup_overlap:known().
known(Armed, Reports) ->
    maps:from_list([{{Here, There}, {bounds_of(There, Before), bounds_of(There, Later)}}
                    || {Here, #{bounds := Before}} <- maps:to_list(Armed),
                       {_, Later} <- [maps:get(Here, Reports)],
                       There <- maps:keys(Armed), There =/= Here]).

-spec stop(node(), armed(), [rabbit_hot_backup_overlap:stood()],
           rabbit_hot_backup_overlap:proof(), attempts()) -> stop().
%% The instant is the moment at which the last one stopped, by this node's clock.
stop(Here, Armed, Stood, #{overlap_us := Overlap, proof := Proof},
     #attempts{number = Number} = Attempts) ->
    #{bounds := Bounds} = maps:get(Here, Armed),
    Times = [{Node, Began - ahead(Node, Here, Bounds), Ended - ahead(Node, Here, Bounds)}
             || #{node := Node, began := Began, ended := Ended} <- Stood],
    Last = lists:max([Began || {_, Began, _} <- Times]),
    #{attempts => Number,
      pause_us => lists:max([Pause || #{pause_us := Pause} <- Stood]),
      overlap_us => Overlap,
      window_us => window(Armed, Attempts),
      round_trip_us => round_trip(Armed),
      proof => atom_to_binary(Proof),
      instant => os:system_time(microsecond) - rabbit_hot_backup_overlap:now_us() + Last,
      nodes => [#{node => atom_to_binary(Node), began_us => Began - Last, ended_us => Ended - Last}
                || {Node, Began, Ended} <- lists:sort(Times)]}.

-spec ahead(node(), node(), rabbit_hot_backup_ping:bounds()) -> integer().
ahead(Node, Here, Bounds) ->
    there(0, Node, Here, Bounds).

%% ------------------------------------------------------------------
%% Another one

-spec missed(miss(), Slowest :: {node(), Microseconds :: non_neg_integer()}, attempts()) ->
          {again, Milliseconds :: pos_integer(), attempts()}
        | {given_up, rabbit_hot_backup_protocol:error()}.
%% `Slowest`: which node took how long to stop, or did not answer. The next attempt gives more of
%% what this one lacked, after a while.
missed(Miss, Slowest, #attempts{misses = Misses, waited = Waited} = Attempts) ->
    Count = maps:get(Miss, Misses, 0) + 1,
    Again = fun(Pause) ->
                    {again, Pause,
                     better(Miss, Slowest, Attempts#attempts{misses = Misses#{Miss => Count},
                                                             waited = Waited + Pause})}
            end,
    case {Count < most(Miss), is_busy(Miss) andalso Waited < ?PATIENCE} of
        {true, _} -> Again(pause(Miss, Count));
        {false, true} -> Again(?SLOW_RETRY);
        {false, false} -> {given_up, given_up(Miss, Slowest, Count)}
    end.

-spec is_busy(miss()) -> boolean().
%% These pass with time, and an attempt costs the nodes little.
is_busy(Miss) ->
    Miss =:= committed orelse Miss =:= refused.

-spec most(miss()) -> pos_integer().
most(committed) -> 20;
most(late) -> 6;
most(refused) -> 20;
most(apart) -> 10;
most(silent) -> 5;
most(leaderless) -> 20;
%% The programs stop insisting long before.
most(unsettled) -> 1000.

-spec pause(miss(), pos_integer()) -> pos_integer().
pause(unsettled, _) -> 1;
pause(committed, Count) -> 1 + 2 * Count;
pause(_, Count) -> 50 bsl min(Count, 5).

-spec better(miss(), {node(), non_neg_integer()}, attempts()) -> attempts().
better(apart, {_, Time}, #attempts{window = Window} = Attempts) ->
    Attempts#attempts{window = max(2 * Window, 3 * Time div 2)};
better(late, _, #attempts{lead = Lead} = Attempts) ->
    Attempts#attempts{lead = min(2 * Lead, ?LONGEST_LEAD)};
better(_, _, Attempts) ->
    Attempts.

-spec given_up(miss(), {node(), non_neg_integer()}, pos_integer()) ->
          rabbit_hot_backup_protocol:error().
given_up(committed, _, Count) ->
    rabbit_hot_backup_protocol:error(
      failed, "metadata changed during each of ~b attempts to pause the cluster", [Count],
      "Find what changes metadata continuously, such as a plugin that writes to a durable Mnesia "
      "table, and back up when it is less active.");
given_up(refused, _, Count) ->
    rabbit_hot_backup_protocol:error(
      failed, "a node's files could not be captured in ~b attempts to pause the cluster", [Count],
      "Back up when message rates are lower. The broker's output and log have the details.");
given_up(leaderless, _, _) ->
    rabbit_hot_backup_protocol:error(
      failed, "no participating node is the leader of the metadata store", [],
      "Run `rabbitmqctl cluster_status`, and start the nodes that are down.");
given_up(silent, {Node, _}, Count) ->
    rabbit_hot_backup_protocol:error(
      failed, "~ts was not ready in time in ~b attempts to pause the cluster", [Node, Count],
      "Check that node's load and network.");
given_up(_, {Node, Time}, Count) ->
    rabbit_hot_backup_protocol:error(
      failed, "the cluster's nodes could not be paused together in ~b attempts: ~ts took ~b ms to pause",
      [Count, Node, Time div 1000],
      lists:concat(["Allow a longer pause (max_pause), or back up when the disk of ", Node,
                    " is less busy."])).
