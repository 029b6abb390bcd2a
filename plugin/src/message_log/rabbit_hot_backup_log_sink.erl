%% A log's sink: the channel from its taps to its writer, and from its spool process, which says
%% how much may be written. No sender ever blocks.
%%
%% What waits for the writer counts against the node's memory limit. Messages that do not fit are
%% dropped, but marks never are. So a writer that lets too many marks wait is replaced.
-module(rabbit_hot_backup_log_sink).

-export([new/2, current/1, keeps_up/1, writer/1, account/1, assert_current/1]).
-export([send_mark/3, mark_received/2, count_dropped/2]).
-export([allow/2, written/2, total_written/1, room/1]).

-export_type([sink/0]).

-record(sink, {log :: rabbit_hot_backup_spool_files:spool(),
               name :: atom(),
               writer :: pid(),
               account :: rabbit_hot_backup_memory:account(),
               counters :: atomics:atomics_ref()}).

-opaque sink() :: #sink{}.

%% The counters: the bytes that were written, the total that may be, whether that is known yet, and
%% the bytes of the waiting marks.
-define(WRITTEN, 1).
-define(CEILING, 2).
-define(IS_ALLOWED, 3).
-define(MARKS, 4).

%% In bytes: the memory of a waiting mark besides its data, and of all of them.
-define(MARK_OVERHEAD, 400).
-define(MOST_MARKS, (64 bsl 20)).

-spec new(rabbit_hot_backup_spool_files:spool(), Writer :: atom()) -> sink().
%% Makes the caller the writer. The sink is kept in the table that has the writer's name.
new(Log, Name) ->
    Sink = #sink{log = Log, name = Name, writer = self(), counters = atomics:new(4, []),
                 account = rabbit_hot_backup_memory:open(Log)},
    true = ets:insert(Name, Sink),
    Sink.

-spec current(Writer :: atom()) -> sink() | none.
current(Name) ->
    try hd(ets:lookup(Name, sink)) catch error:badarg -> none end.

-spec keeps_up(Writer :: atom()) -> boolean().
keeps_up(Name) ->
    case current(Name) of
        none -> false;
        #sink{counters = Counters} -> atomics:get(Counters, ?MARKS) < ?MOST_MARKS
    end.

-spec writer(sink()) -> pid().
writer(#sink{writer = Writer}) ->
    Writer.

-spec account(sink()) -> rabbit_hot_backup_memory:account().
account(#sink{account = Account}) ->
    Account.

-spec assert_current(sink()) -> ok.
%% Ends a tap that has outlived its writer.
assert_current(#sink{name = Name, writer = Writer}) ->
    Writer = whereis(Name),
    ok.

-spec send_mark(sink(), Mark :: term(), Size :: non_neg_integer()) -> ok.
%% Sends something that must not be dropped.
send_mark(#sink{writer = Writer} = Sink, Mark, Size) ->
    ok = assert_current(Sink),
    ok = count_marks(Sink, Size + ?MARK_OVERHEAD),
    Writer ! {mark, Mark, Size},
    ok.

-spec mark_received(sink(), Size :: non_neg_integer()) -> ok.
mark_received(Sink, Size) ->
    count_marks(Sink, -Size - ?MARK_OVERHEAD).

-spec count_marks(sink(), Bytes :: integer()) -> ok.
count_marks(#sink{account = Account, counters = Counters}, Bytes) ->
    ok = atomics:add(Counters, ?MARKS, Bytes),
    rabbit_hot_backup_memory:add(Account, Bytes).

-spec count_dropped(sink(), Messages :: non_neg_integer()) -> ok.
count_dropped(_, 0) ->
    ok;
count_dropped(#sink{log = Log} = Sink, Messages) ->
    ok = assert_current(Sink),
    rabbit_hot_backup_log_gap:count_dropped(Log, Messages).

-spec allow(sink() | none, Room :: integer()) -> ok.
%% Sets how much the spool may grow. That is kept as a total, which stays true if the writer stalls.
%% The first call also tells the writer that the spool exists.
allow(none, _) ->
    ok;
allow(#sink{writer = Writer, counters = Counters} = Sink, Room) ->
    ok = atomics:put(Counters, ?CEILING, total_written(Sink) + Room),
    case atomics:exchange(Counters, ?IS_ALLOWED, 1) of
        0 -> gen_server:cast(Writer, spool_exists);
        1 -> ok
    end.

-spec written(sink(), Bytes :: non_neg_integer()) -> ok.
written(#sink{counters = Counters}, Bytes) ->
    atomics:add(Counters, ?WRITTEN, Bytes).

-spec total_written(sink()) -> integer().
total_written(#sink{counters = Counters}) ->
    atomics:get(Counters, ?WRITTEN).

-spec room(sink()) -> integer().
%% The bytes that the spool may still grow by.
room(#sink{counters = Counters} = Sink) ->
    atomics:get(Counters, ?CEILING) - total_written(Sink).
