%% Exports what the files of a classic queue lack of its transient messages:
%% docs/internals/format.md, "transient/". The queue must be flushed afterwards.
%%
%% Memory: the sequence numbers, references to one page of messages, and a few megabytes of copies.
-module(rabbit_hot_backup_transient).

-export([run/2, export/3]).

-define(PAGE, 1024).
-define(PIECE_BYTES, 256 * 1024).
%% An upper bound of those copies.
-define(BUFFER_BYTES, (16 bsl 20)).
%% For each call to the queue, in milliseconds.
-define(TIMEOUT, 10000).

-define(END, 0).
-define(LANE, 1).
-define(MESSAGE, 2).

-type write(Sink) :: fun((binary(), Sink) -> Sink).

-spec run(rabbit_hot_backup_compat:queue(), rabbit_hot_backup_stream:hand_over()) ->
          ok | {error, term()}.
%% Streams a queue's transient messages: docs/internals/protocol.md, `transient_stream`.
run(Name, HandOver) ->
    Empty = rabbit_hot_backup_metadata:sink(HandOver),
    try
        rabbit_hot_backup_metadata:finish(
          case export(Name, fun(Bytes, Sink) -> add(#{data => Bytes}, Sink) end, Empty) of
              {ok, Count, Written} -> add(Count, Written);
              {error, Why} -> add(#{failed => Why}, Empty)
          end)
    catch
        throw:{error, Reason} -> {error, Reason}
    end.

-spec add(map(), rabbit_hot_backup_metadata:sink()) -> rabbit_hot_backup_metadata:sink().
add(Item, Sink) ->
    case rabbit_hot_backup_metadata:write(Sink, [Item]) of
        {ok, Written} -> Written;
        {error, Reason} -> throw({error, Reason})
    end.

-spec export(rabbit_hot_backup_compat:queue(), write(Sink), Sink) ->
          {ok, rabbit_hot_backup_classic_compat:count(), Sink}
        | {error, old_release | unknown_state | low_memory | no_answer | down}.
%% Writes nothing for a queue without transient messages.
export(Name, Write, Sink) ->
    try
        rabbit_hot_backup_classic_compat:can_read_memory() orelse error(old_release),
        Queue = rabbit_hot_backup_queue_compat:server(Name),
        true = rabbit_hot_backup_features:require(transient, node()),
        case could_raise_alarm(Queue) of
            true -> {error, low_memory};
            false -> export_memory(Queue, Write, Sink)
        end
    catch
        error:old_release -> {error, old_release};
        error:_ -> {error, unknown_state};
        exit:timeout -> {error, no_answer};
        exit:_ -> {error, down}
    end.

-spec export_memory(pid(), write(Sink), Sink) ->
          {ok, rabbit_hot_backup_classic_compat:count(), Sink}.
export_memory(Queue, Write, Sink) ->
    case rabbit_hot_backup_classic_compat:list_memory(Queue, ?TIMEOUT) of
        {Count, []} ->
            {ok, Count, Sink};
        {Count, Lanes} ->
            Lease = rabbit_hot_backup_memory:lease(?BUFFER_BYTES),
            try
                {ok, Count, lanes(Queue, 1, Lanes, Write, Sink)}
            after
                rabbit_hot_backup_memory:end_lease(Lease)
            end
    end.

-spec could_raise_alarm(pid()) -> boolean().
%% A queue that wakes up collects garbage, which takes up to four times its heap. Without headroom
%% the alarm is already set, as when an operator has blocked the publishers for a final backup.
could_raise_alarm(Queue) ->
    {memory, Heap} = process_info(Queue, memory),
    Headroom = rabbit_hot_backup_compat:memory_headroom(),
    0 < Headroom andalso Headroom < 4 * Heap + ?BUFFER_BYTES
        andalso (rabbit_hot_backup_classic_compat:is_hibernating(Queue)
                 orelse has_transient(Queue)).

-spec has_transient(pid()) -> boolean().
has_transient(Queue) ->
    {#{messages := All, persistent := Persistent}, _} =
        rabbit_hot_backup_classic_compat:count(Queue, ?TIMEOUT),
    All > Persistent.

-spec lanes(pid(), pos_integer(), [rabbit_hot_backup_classic_compat:lane()], write(Sink), Sink) ->
          Sink.
lanes(_, _, [], Write, Sink) ->
    Write(<<?END, 0:128>>, Sink);
lanes(Queue, Number, [{First, Sequences} | Lanes], Write, Sink) ->
    Begun = Write(<<?LANE, First:64, 0:64>>, Sink),
    lanes(Queue, Number + 1, Lanes, Write,
          pages(Queue, Number, lists:sort(Sequences), Write, Begun)).

-spec pages(pid(), Lane :: pos_integer(), [non_neg_integer()], write(Sink), Sink) -> Sink.
pages(_, _, [], _, Sink) ->
    Sink;
pages(Queue, Lane, Sequences, Write, Sink) ->
    %% The VM would let the copies of earlier pages pile up.
    true = erlang:garbage_collect(self(), [{type, minor}]),
    Page = lists:sublist(Sequences, ?PAGE),
    Add = fun({Sequence, Message}, {_, Before}) ->
                  {Sequence, message(Sequence, Message, Write, Before)}
          end,
    Messages = rabbit_hot_backup_classic_compat:read_memory(Queue, Lane, Page, ?TIMEOUT),
    {Last, Next} = lists:foldl(Add, {lists:last(Page), Sink}, Messages),
    Remaining = lists:dropwhile(fun(Sequence) -> Sequence =< Last end, Sequences),
    pages(Queue, Lane, Remaining, Write, Next).

-spec message(Sequence :: non_neg_integer(), Message :: term(), write(Sink), Sink) -> Sink.
%% A large message is written part by part, so that its body is not copied.
message(Sequence, Message, Write, Sink) ->
    Term = rabbit_hot_backup_classic_compat:encode(Message),
    Size = iolist_size(Term),
    Parts = [<<?MESSAGE, Sequence:64, Size:64>> | Term],
    case Size > ?PIECE_BYTES of
        true -> lists:foldl(fun(Part, Written) -> pieces(Part, Write, Written) end, Sink, Parts);
        false -> pieces(iolist_to_binary(Parts), Write, Sink)
    end.

-spec pieces(binary(), write(Sink), Sink) -> Sink.
pieces(<<Piece:(?PIECE_BYTES)/binary, Rest/binary>>, Write, Sink) ->
    pieces(Rest, Write, Write(Piece, Sink));
pieces(Last, Write, Sink) ->
    Write(Last, Sink).
