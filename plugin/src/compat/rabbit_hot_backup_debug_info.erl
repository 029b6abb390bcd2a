%% Reads the debug information of RabbitMQ's modules, and tests requirements against it. It runs
%% none of that code, and needs no plugin on the node.
-module(rabbit_hot_backup_debug_info).

-export([read/2, meets_all/2, field_names/2]).

-export_type([forms/0, requirement/0]).

-type forms() :: [tuple()].

-type requirement() :: {accepts, Function :: atom(), FirstArgument :: pattern()}
                     | {accepts_only, Function :: atom(), FirstArguments :: [pattern()]}
                     | {contains, Function :: atom(), pattern()}
                     | {mentions, atom()}
                     | {exports, Function :: atom(), arity()}
                     | {fields, Record :: atom(), Position :: pos_integer(), [atom()]}
                     | {has_fields, Record :: atom(), [atom()]}
                     | {either, [requirement()], [requirement()]}.
%% `accepts_only`: the function accepts one of these requests, and no other form of any of them.
%% `fields` follow each other from that position, and `'$end'` follows the last field of a record.
%% `has_fields` may be anywhere in it.

-type pattern() :: atom() | tuple().
%% An atom matches itself and a variable of that name. `'_'` matches anything.

-define(TIMEOUT, 10000).

-spec read(module(), node()) -> forms().
%% Empty if the module is missing, or has no debug information.
read(Module, Node) ->
    case erpc:call(Node, code, get_object_code, [Module], ?TIMEOUT) of
        {_, Beam, _} ->
            case erpc:call(Node, beam_lib, chunks, [Beam, [abstract_code]], ?TIMEOUT) of
                {ok, {_, [{abstract_code, {_, Forms}}]}} -> Forms;
                _ -> []
            end;
        error ->
            []
    end.

-spec field_names(Record :: atom(), forms()) -> [atom()].
%% The first is at position 2. Empty if there is no such record.
field_names(Record, Forms) ->
    [field_name(Field) || {attribute, _, record, {Name, Fields}} <- Forms, Name =:= Record,
                          Field <- Fields].

-spec field_name(tuple()) -> atom().
field_name({typed_record_field, Field, _}) -> field_name(Field);
field_name({record_field, _, {atom, _, Name}}) -> Name;
field_name({record_field, _, {atom, _, Name}, _Default}) -> Name.

-spec meets_all(forms(), [requirement()]) -> boolean().
meets_all(Forms, Requirements) ->
    lists:all(fun(Requirement) -> meets(Forms, Requirement) end, Requirements).

-spec meets(forms(), requirement()) -> boolean().
meets(Forms, {accepts, Function, Request}) ->
    lists:any(fun(Argument) -> matches(Argument, Request) end, first_arguments(Function, Forms));
meets(Forms, {accepts_only, Function, Requests}) ->
    Names = lists:map(fun request_name/1, Requests),
    Arguments = [Argument || Argument <- first_arguments(Function, Forms),
                             lists:member(argument_name(Argument), Names)],
    IsKnown = fun(Argument) ->
                      lists:any(fun(Request) -> matches(Argument, Request) end, Requests)
              end,
    Arguments =/= [] andalso lists:all(IsKnown, Arguments);
meets(Forms, {contains, Function, Pattern}) ->
    contains(clauses(Function, Forms), Pattern);
meets(Forms, {mentions, Atom}) ->
    contains(Forms, Atom);
meets(Forms, {exports, Function, Arity}) ->
    Exports = lists:append([Functions || {attribute, _, export, Functions} <- Forms]),
    lists:member({Function, Arity}, Exports);
meets(Forms, {fields, Record, Position, Expected}) ->
    Names = [Record | field_names(Record, Forms)] ++ ['$end'],
    lists:sublist(lists:nthtail(min(Position - 1, length(Names)), Names), length(Expected))
        =:= Expected;
meets(Forms, {has_fields, Record, Expected}) ->
    Expected -- field_names(Record, Forms) =:= [];
meets(Forms, {either, First, Second}) ->
    meets_all(Forms, First) orelse meets_all(Forms, Second).

-spec clauses(Function :: atom(), forms()) -> [tuple()].
clauses(Function, Forms) ->
    [Clause || {function, _, Name, _, Clauses} <- Forms, Name =:= Function, Clause <- Clauses].

-spec first_arguments(Function :: atom(), forms()) -> [tuple()].
first_arguments(Function, Forms) ->
    [Argument || {clause, _, [Argument | _], _, _} <- clauses(Function, Forms)].

-spec request_name(pattern()) -> atom().
request_name(Request) when is_tuple(Request) -> element(1, Request);
request_name(Request) -> Request.

-spec argument_name(Form :: tuple()) -> atom().
argument_name({atom, _, Name}) -> Name;
argument_name({tuple, _, [First | _]}) -> argument_name(First);
argument_name({match, _, {var, _, _}, Right}) -> argument_name(Right);
argument_name({match, _, Left, _}) -> argument_name(Left);
argument_name(_) -> '_'.

-spec matches(Form :: term(), pattern()) -> boolean().
matches(_, '_') ->
    true;
matches({Kind, _, Name}, Name) when Kind =:= atom; Kind =:= var ->
    true;
matches({match, _, Left, Right}, Pattern) ->
    matches(Left, Pattern) orelse matches(Right, Pattern);
matches({tuple, _, Elements}, Pattern) when length(Elements) =:= tuple_size(Pattern) ->
    lists:all(fun({Element, Part}) -> matches(Element, Part) end,
              lists:zip(Elements, tuple_to_list(Pattern)));
matches(_, _) ->
    false.

-spec contains(Form :: term(), pattern()) -> boolean().
contains(Form, Pattern) when is_tuple(Form) ->
    matches(Form, Pattern) orelse contains(tuple_to_list(Form), Pattern);
contains([First | Rest], Pattern) ->
    contains(First, Pattern) orelse contains(Rest, Pattern);
contains(Leaf, Pattern) ->
    Leaf =:= Pattern.
