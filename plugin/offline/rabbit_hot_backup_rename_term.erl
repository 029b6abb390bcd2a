%% Term rename: replaces one node name with another in an Erlang term.
-module(rabbit_hot_backup_rename_term).

-export([names/3, term/2, encoded/2, path/2]).

-export_type([names/0]).

-record(names, {old :: node(), new :: node(), atoms :: #{atom() => atom()}}).

-opaque names() :: #names{}.

-define(VERSION, 131).
-define(COMPRESSED, 80).
-define(NEW_PID, 88).

-spec names(Old :: node(), New :: node(), Tables :: [atom()]) -> names().
%% Builds the renaming, including Mnesia tables named after the node, as for delayed messages.
names(Old, New, Tables) ->
    Atoms = [{Atom, list_to_atom(Before ++ atom_to_list(New) ++ After)}
             || Atom <- [Old | Tables],
                [Before, After] <- [string:split(atom_to_list(Atom), atom_to_list(Old))]],
    #names{old = Old, new = New, atoms = maps:from_list(Atoms)}.

-spec term(term(), names()) -> term().
term(Atom, #names{atoms = Atoms}) when is_atom(Atom) ->
    maps:get(Atom, Atoms, Atom);
term(Pid, #names{old = Old, new = New}) when is_pid(Pid), node(Pid) =:= Old ->
    %% It keeps its numbers, and so is of an earlier run of the node: dead, not out of reach.
    <<?VERSION, ?NEW_PID, Encoded/binary>> = term_to_binary(Pid),
    <<?VERSION, Node/binary>> = term_to_binary(New),
    Numbers = binary:part(Encoded, byte_size(Encoded), -12),
    binary_to_term(<<?VERSION, ?NEW_PID, Node/binary, Numbers/binary>>);
term([Head | Tail], Names) ->
    [term(Head, Names) | term(Tail, Names)];
term(Tuple, Names) when is_tuple(Tuple) ->
    list_to_tuple(term(tuple_to_list(Tuple), Names));
term(Map, Names) when is_map(Map) ->
    maps:from_list([entry(Key, Value, Names) || {Key, Value} <- maps:to_list(Map)]);
term(Other, _) ->
    Other.

-spec entry(term(), term(), names()) -> {term(), term()}.
entry(Key, [_ | _] = Path, Names) when Key =:= data_dir; Key =:= wal_data_dir ->
    {Key, path(Path, Names)};
entry(Key, Value, Names) ->
    {term(Key, Names), term(Value, Names)}.

-spec encoded(binary(), names()) -> binary().
%% Like term/2, for a term in the external format.
encoded(<<?VERSION, Tag, _/binary>> = Bytes, #names{old = Old} = Names) ->
    case Tag =/= ?COMPRESSED andalso binary:match(Bytes, atom_to_binary(Old)) of
        nomatch -> Bytes;
        _ -> term_to_binary(term(binary_to_term(Bytes), Names))
    end.

-spec path(string(), names()) -> string().
%% Renames the node in a path of Ra, whose directory is named after the node.
path(Path, #names{old = Old, new = New}) ->
    Pattern = "^(.*/(?:quorum|quorum_wal|coordination)/)\\Q" ++ atom_to_list(Old) ++ "\\E(?=/|$)",
    re:replace(Path, Pattern, "\\g{1}" ++ atom_to_list(New), [unicode, {return, list}]).
