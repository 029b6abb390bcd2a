%% The options of a queue restore: the one table from which the HTTP API gets its fields, and the
%% program its arguments. No option names a file.
-module(rabbit_hot_backup_restore_options).

-export([types/0, filter_types/0, undo_types/0, undo_arguments/1, has_period/1, check_filter/1,
         check_undo/1, arguments/1, describe/1]).

-export_type([selection/0]).

-type value() :: binary() | [binary()] | boolean() | pos_integer().

-type selection() :: #{atom() => value()}.

-type row() :: {Key :: atom(), Type :: atom(), Option :: string()}.

%% In bytes. The broker keeps the filter of each waiting request in memory.
-define(LARGEST_FILTER, 100000).

-spec scope() -> [row()].
%% The target comes first and the lists last, because the audit log truncates the options.
scope() ->
    [{as, text, "--as"},
     {to_vhost, text, "--to-vhost"},
     {via_exchange, flag_or_text, "--via-exchange"},
     {to_origin, boolean, "--to-origin"},
     {at, text, "--at"},
     {since, text, "--since"},
     {until, text, "--until"},
     {as_of, text, "--as-of"},
     {entered_only, boolean, "--entered-only"},
     {skip_retries, boolean, "--skip-retries"},
     {source, text, "--source"},
     {queue_type, text, "--queue-type"},
     {all, boolean, "--all"},
     {everything, boolean, "--everything"},
     {users, boolean, "--users"},
     {permissions, boolean, "--permissions"},
     {parameters, boolean, "--parameters"},
     {if_empty, boolean, "--if-empty"},
     {missing, boolean, "--missing"},
     {append, boolean, "--append"},
     {consumed, boolean, "--consumed"},
     {restore_access, boolean, "--restore-access"},
     {definitions_only, boolean, "--definitions-only"},
     {messages_only, boolean, "--messages-only"},
     {allow_eviction, boolean, "--allow-eviction"},
     {allow_minority, boolean, "--allow-minority"},
     {keep_dead_lettering, boolean, "--keep-dead-lettering"},
     {keep_deadlines, boolean, "--keep-deadlines"},
     {hold_links, boolean, "--hold-links"},
     {rate_limit, size, "--rate-limit"},
     {vhosts, texts, "--vhost"},
     {queues, texts, "--queue"},
     {exclude_vhosts, texts, "--exclude-vhost"},
     {exclude_queues, texts, "--exclude-queue"},
     {only_digests, texts, "--only-digest"},
     {messages, text, "--message"}].

-spec filter() -> [row()].
%% The message filter, which browsing shares.
filter() ->
    [{grep, text, "--grep"},
     {regex, boolean, "--regex"},
     {ignore_case, boolean, "--ignore-case"},
     {header, texts, "--header"},
     {property, texts, "--property"},
     {routing_key, text, "--routing-key"},
     {only_ids, texts, "--only-id"},
     {skip_ids, texts, "--skip-id"},
     {match_by, text, "--match-by"}].

-spec undo() -> [row()].
%% Access comes first and the lists last, because the audit log truncates the options.
undo() ->
    Shared = [lists:keyfind(Key, 1, scope())
              || Key <- [as, all, since, until, allow_eviction, hold_links, queues]],
    [{restore_access, boolean, "--restore-access"},
     {user, text, "--user"},
     {queue, text, "--queue"},
     {vhost, text, "--vhost"},
     {exchange, text, "--exchange"},
     {event, text, "--event"},
     {again, boolean, "--again"},
     {yes, boolean, "--yes"},
     {no_backup, boolean, "--no-backup"}]
        ++ Shared
        ++ [{events, texts, "--event"}].

-spec check_undo(selection()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% Rejects what arguments cannot express: without any --queue or --event, --vhost undoes a vhost.
check_undo(Selection) ->
    case [Key || {Key, Items} <- maps:to_list(maps:with([queues, events], Selection)),
                 Items =:= [] orelse lists:member(<<>>, Items)] of
        [] ->
            ok;
        [Key | _] ->
            {error, rabbit_hot_backup_protocol:error(
                      usage, "\"~ts\" is empty, or has an empty item", [Key],
                      "List at least one name or ID, or omit the list.")}
    end.

-spec undo_types() -> #{atom() => atom()}.
undo_types() ->
    types(undo()).

-spec undo_arguments(selection()) -> [iodata()].
%% An undo starts all links unless it is told otherwise, so `false` needs no option.
undo_arguments(Selection) ->
    arguments(undo(), maps:filter(fun(_, Value) -> Value =/= false end, Selection)).

-spec types() -> #{atom() => atom()}.
%% The option types, for rabbit_hot_backup_mgmt_body:fields/2.
types() ->
    types(scope() ++ filter()).

-spec filter_types() -> #{atom() => atom()}.
filter_types() ->
    types(filter()).

-spec types([row()]) -> #{atom() => atom()}.
types(Rows) ->
    maps:from_list([{Key, Type} || {Key, Type, _} <- Rows]).

-spec has_period(selection()) -> boolean().
%% Whether times select the backups, instead of an ID.
has_period(Selection) ->
    is_map_key(since, Selection) orelse is_map_key(as_of, Selection).

-spec check_filter(selection()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% Rejects what arguments cannot express: without any --only-id, all messages are selected.
check_filter(#{only_ids := []}) ->
    {error, rabbit_hot_backup_protocol:error(usage, "\"only_ids\" is empty", [],
                                             "List at least one ID, or omit the field.")};
check_filter(#{only_digests := []}) ->
    {error, rabbit_hot_backup_protocol:error(usage, "\"only_digests\" is empty")};
check_filter(Selection) ->
    Filter = maps:with(maps:keys(filter_types()), Selection),
    case map_size(Filter) > 0 andalso iolist_size(rabbit_hot_backup_compat:encode_json(Filter)) of
        Size when is_integer(Size), Size > ?LARGEST_FILTER ->
            {error, rabbit_hot_backup_protocol:error(
                      usage, "the message filter has ~b bytes; the limit is ~b",
                      [Size, ?LARGEST_FILTER],
                      "For long lists of IDs, run rabbitmq-hot-backup with --only-ids or "
                      "--skip-ids.")};
        _ ->
            ok
    end.

-spec arguments(selection()) -> [iodata()].
%% `was_latest`: the caller resolved `latest`, so an interrupted restore keeps its own backup.
%% Filter values may be message contents.
arguments(Selection) ->
    arguments([{was_latest, boolean, "--was-latest"} | scope()], Selection)
        ++ rabbit_hot_backup_program:private(arguments(filter(), Selection)).

-spec describe(selection()) -> binary().
%% Formats a selection for the audit log, without filter values, which may be message contents.
describe(Selection) ->
    Filter = [Option || {_, _, Option} = Row <- filter(), arguments([Row], Selection) =/= []],
    iolist_to_binary(lists:join(" ", Filter ++ arguments(scope(), Selection))).

-spec arguments([row()], selection()) -> [iodata()].
arguments(Rows, Selection) ->
    lists:append([words(Option, maps:get(Key, Selection)) || {Key, _, Option} <- Rows,
                                                             is_map_key(Key, Selection)]).

-spec words(Option :: string(), value()) -> [iodata()].
words("--keep-deadlines", false) -> ["--no-keep-deadlines"];
words("--hold-links", false) -> ["--no-hold-links"];
words("--consumed", false) -> ["--no-consumed"];
words("--skip-retries", false) -> ["--no-skip-retries"];
words(_, false) -> [];
words("--grep", <<>>) -> [];
words(Option, true) -> [Option];
%% After a bare `=`, the program would take the next argument as the value.
words(Option, <<>>) -> [Option, ""];
words(Option, Text) when is_binary(Text) -> [[Option, "=", Text]];
words(Option, Number) when is_integer(Number) -> words(Option, integer_to_binary(Number));
words(Option, Texts) -> lists:append([words(Option, Text) || Text <- Texts]).
