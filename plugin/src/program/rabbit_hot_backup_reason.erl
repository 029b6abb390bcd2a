%% Describes the exit reasons and error terms of the VM in words.
%%
%% No Erlang term is shown to a user. An error message contains what describe/1 returns; the term
%% itself goes to the broker's log only.
-module(rabbit_hot_backup_reason).

-export([describe/1]).

%% A reason may contain message bodies or the whole state of a process.
-define(LOGGED_DEPTH, 12).

-spec describe(term()) -> binary().
%% A lower-case clause without a full stop. Logs the term unless the clause says all of it.
describe(Reason) ->
    case words(Reason) of
        unknown ->
            ok = log(Reason),
            <<"internal error (see the broker's log)">>;
        Words ->
            _ = [log(Reason) || not is_atom(Reason)],
            unicode:characters_to_binary(Words)
    end.

-spec log(term()) -> ok.
log(Reason) ->
    rabbit_hot_backup_compat:log(warning, "details of an error: ~0tP", [Reason, ?LOGGED_DEPTH]).

-spec words(term()) -> unicode:chardata() | unknown.
words(timeout) -> "the operation timed out";
words(noproc) -> "a required process is not running";
words(killed) -> "the process was killed";
words(Reason) when Reason =:= normal; Reason =:= shutdown -> "the process was stopped";
words(Reason) when Reason =:= noconnection; Reason =:= nodedown -> "the node is unreachable";
words(system_limit) -> "the node reached its limit of processes, ports or tables";
words({nodedown, Node}) when is_atom(Node) -> ["node ", atom_to_list(Node), " is unreachable"];
words({shutdown, #{code := _, message := Message}}) when is_binary(Message) -> Message;
words({shutdown, _}) -> words(shutdown);
words({file_error, _, Reason}) -> words(Reason);
words({Tag, Reason}) when Tag =:= error; Tag =:= 'EXIT'; Tag =:= badrpc; Tag =:= badmatch ->
    words(Reason);
%% A call that failed, and an exception with its stack trace.
words({Reason, {_, _, Arguments}}) when is_list(Arguments) -> words(Reason);
words({Reason, [{_, _, _, _} | _]}) -> words(Reason);
words(Reason) when is_atom(Reason) ->
    case erl_posix_msg:message(Reason) of
        "unknown POSIX error" ++ _ -> unknown;
        Words -> Words
    end;
words(_) -> unknown.
