%% Reports who writes a global runtime parameter. RabbitMQ has no validation hook for these: it only
%% emits an event afterwards, on the node that wrote, with the name of the user. This module is the
%% handler of that event. It is the same from 3.8 to 4.3 unless a comment says otherwise.
-module(rabbit_hot_backup_parameter_compat).

-behaviour(gen_event).

-export([has_events/0, subscribe/1, unsubscribe/0, flush/0]).
-export([is_administrator/1, has_booted/0, imported_at_boot/1, in_boot_files_before/2]).
-export([init/1, handle_event/2, handle_call/2, handle_info/2]).

-include_lib("kernel/include/file.hrl").

%% Copied from rabbit.hrl.
-record(event, {type, props, reference, timestamp}).
-record(user, {username, tags, authz_backends}).

-type state() :: {Name :: atom(), Subscriber :: pid()}.

-spec has_events() -> boolean().
%% Whether RabbitMQ's event manager is running. False in a VM without RabbitMQ.
has_events() ->
    is_pid(whereis(rabbit_event)).

-spec subscribe(Name :: atom()) -> ok.
%% The caller receives `{parameter_written, User, Value}` for each write on this node. The value of
%% a deleted parameter is `[]`.
subscribe(Name) ->
    ok = gen_event:add_sup_handler(rabbit_event, ?MODULE, {Name, self()}).

-spec unsubscribe() -> ok.
unsubscribe() ->
    try gen_event:delete_handler(rabbit_event, ?MODULE, []) of
        _ -> ok
    catch
        exit:_ -> ok
    end.

-spec flush() -> ok.
%% Returns when the subscriber has the messages for the caller's own writes.
flush() ->
    ok = gen_event:call(rabbit_event, ?MODULE, flush, infinity).

-spec init(state()) -> {ok, state()}.
init(State) ->
    {ok, State}.

-spec handle_event(term(), state()) -> {ok, state()}.
%% Older releases report a deletion as `parameter_set` without a value.
handle_event(#event{type = Type, props = Properties}, {Name, Subscriber} = State)
  when Type =:= parameter_set; Type =:= parameter_cleared ->
    _ = case maps:from_list(Properties) of
            #{component := global, name := Name, user_who_performed_action := User} = Event ->
                Subscriber ! {parameter_written, name_of(User), maps:get(value, Event, [])};
            _ ->
                ok
        end,
    {ok, State};
handle_event(_, State) ->
    {ok, State}.

-spec handle_call(flush, state()) -> {ok, ok, state()}.
handle_call(flush, State) ->
    {ok, ok, State}.

-spec handle_info(term(), state()) -> {ok, state()}.
%% Every handler receives the messages that are meant for another, such as the event exchange.
handle_info(_, State) ->
    {ok, State}.

-spec name_of(User :: term()) -> binary().
%% The user name as valid UTF-8. Code that runs in the node may pass any term.
name_of(User) ->
    case is_binary(User) andalso unicode:characters_to_binary(User) of
        User when is_binary(User) -> User;
        _ -> unicode:characters_to_binary(io_lib:format("~0tp", [User]))
    end.

-spec is_administrator(User :: binary()) -> boolean().
%% A name under which nobody can log in belongs to code that runs in the node, such as `rabbitmqctl`
%% or the import of definitions at boot.
is_administrator(User) ->
    case rabbit_auth_backend_internal:lookup_user(User) of
        {ok, Internal} ->
            %% The tags, in both versions of the record.
            lists:member(administrator, element(4, Internal));
        {error, not_found} ->
            Backends = application:get_env(rabbit, auth_backends, []),
            lists:member(User, [<<"rmq-cli">>, <<"rmq-internal">>])
                orelse Backends =:= [rabbit_auth_backend_internal]
                orelse is_external_administrator(User)
    end.

-spec is_external_administrator(User :: binary()) -> boolean().
%% LDAP and HTTP backends can look up a user without a password. OAuth 2 cannot.
is_external_administrator(User) ->
    try rabbit_access_control:check_user_login(User, []) of
        {ok, #user{tags = Tags}} -> lists:member(administrator, Tags);
        _ -> false
    catch
        _:_ -> false
    end.

-spec has_booted() -> boolean().
%% RabbitMQ imports `load_definitions` after it has started the plugins, and before this is true.
has_booted() ->
    rabbit:is_running().

-spec imported_at_boot(Name :: atom()) -> [Value :: term()].
%% The parameter's values in the file of `management.load_definitions`. RabbitMQ imports that file
%% before it starts any plugin, so nobody receives the event.
imported_at_boot(Name) ->
    [Value || File <- files_in(application:get_env(rabbitmq_management, load_definitions, none)),
              Value <- values_in(File, Name)].

-spec in_boot_files_before(Name :: atom(), Seconds :: integer()) -> [Value :: term()].
%% The parameter's values in all local boot definitions that were last modified before that time.
in_boot_files_before(Name, Seconds) ->
    Paths = [application:get_env(Application, load_definitions, none)
             || Application <- [rabbit, rabbitmq_management]]
        ++ [Path || {ok, [_ | _] = Source} <- [application:get_env(rabbit, definitions)],
                    {local_path, Path} <- Source],
    [Value || File <- lists:flatmap(fun files_in/1, Paths),
              {ok, #file_info{mtime = Modified}} <- [file:read_file_info(File, [{time, posix}])],
              Modified < Seconds, Value <- values_in(File, Name)].

-spec files_in(Setting :: term()) -> [file:filename_all()].
files_in(Path) when is_list(Path); is_binary(Path) ->
    case file:list_dir(Path) of
        {ok, Names} -> [filename:join(Path, Name) || Name <- Names];
        {error, _} -> [Path]
    end;
files_in(_) ->
    [].

-spec values_in(file:filename_all(), Name :: atom()) -> [Value :: term()].
values_in(File, Name) ->
    try
        {ok, Json} = file:read_file(File),
        [Value || #{<<"name">> := Found, <<"value">> := Value}
                      <- maps:get(<<"global_parameters">>, rabbit_json:decode(Json), []),
                  Found =:= atom_to_binary(Name)]
    catch
        error:_ -> []
    end.
