%% Exports what the files of a classic queue lack of its transient messages:
%% docs/internals/format.md, "transient/". The queue must be flushed afterwards.
%%
%% Memory: the sequence numbers, references to one page of messages, and one encoded message.
-module(rabbit_hot_backup_transient).

-export([run/2, export/3]).

-define(PAGE, 1024).
-define(PIECE_BYTES, 256 * 1024).
%% For each call to the queue, in milliseconds.
-define(TIMEOUT, 10000).

-define(END, 0).
-define(LANE, 1).
-define(MESSAGE, 2).

-type write(Sink) :: fun((binary(), Sink) -> Sink).

-spec run(rabbit_hot_backup_compat:queue(), rabbit_hot_backup_stream:hand_over()) ->
          ok | {error, term()}.
%% docs/internals/protocol.md, `transient_stream`.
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
        | {error, old_release | unknown_state | no_answer | down}.
%% Writes nothing for a queue without transient messages.
export(Name, Write, Sink) ->
    try
        rabbit_hot_backup_classic_compat:can_read_memory() orelse error(old_release),
        Queue = rabbit_hot_backup_queue_compat:server(Name),
        case rabbit_hot_backup_classic_compat:list_memory(Queue, ?TIMEOUT) of
            {Count, []} -> {ok, Count, Sink};
            {Count, Lanes} -> {ok, Count, lanes(Queue, 1, Lanes, Write, Sink)}
        end
    catch
        error:old_release -> {error, old_release};
        error:_ -> {error, unknown_state};
        exit:timeout -> {error, no_answer};
        exit:_ -> {error, down}
    end.

-spec lanes(pid(), pos_integer(), [rabbit_hot_backup_classic_compat:lane()], write(Sink), Sink) -> Sink.
lanes(_, _, [], Write, Sink) ->
    Write(<<?END, 0:128>>, Sink);
lanes(Queue, Number, [{First, Sequences} | Lanes], Write, Sink) ->
    Begun = Write(<<?LANE, First:64, 0:64>>, Sink),
    lanes(Queue, Number + 1, Lanes, Write, pages(Queue, Number, lists:sort(Sequences), Write, Begun)).

-spec pages(pid(), Lane :: pos_integer(), [non_neg_integer()], write(Sink), Sink) -> Sink.
pages(_, _, [], _, Sink) ->
    Sink;
pages(Queue, Lane, Sequences, Write, Sink) ->
    Page = lists:sublist(Sequences, ?PAGE),
    Add = fun({Sequence, Message}, Before) ->
                  Term = rabbit_hot_backup_classic_compat:encode(Message),
                  pieces(Term, Write, Write(<<?MESSAGE, Sequence:64, (byte_size(Term)):64>>, Before))
          end,
    Messages = rabbit_hot_backup_classic_compat:read_memory(Queue, Lane, Page, ?TIMEOUT),
    pages(Queue, Lane, lists:nthtail(length(Page), Sequences), Write, lists:foldl(Add, Sink, Messages)).

-spec pieces(binary(), write(Sink), Sink) -> Sink.
pieces(<<Piece:(?PIECE_BYTES)/binary, Rest/binary>>, Write, Sink) ->
    pieces(Rest, Write, Write(Piece, Sink));
pieces(Last, Write, Sink) ->
    Write(Last, Sink).
