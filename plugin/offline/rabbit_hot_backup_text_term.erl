%% Text terms: Erlang terms in text written by RabbitMQ and Ra, which is Latin-1 in any locale.
-module(rabbit_hot_backup_text_term).

-export([read/1]).

-spec read(file:filename()) -> {ok, term()} | error.
%% Reads the first term of a file.
read(File) ->
    case file:read_file(File) of
        {ok, Text} -> first_of(erl_scan:string(binary_to_list(Text)));
        {error, _} -> error
    end.

-spec first_of(term()) -> {ok, term()} | error.
first_of({ok, [_ | _] = Tokens, _}) ->
    {First, Rest} = lists:splitwith(fun(Token) -> element(1, Token) =/= dot end, Tokens),
    case erl_parse:parse_term(First ++ lists:sublist(Rest, 1)) of
        {ok, Term} -> {ok, Term};
        {error, _} -> error
    end;
first_of(_) ->
    error.
