%% Keeps out the nodes that `recover-cluster` has fenced, also after a restart:
%% sidecar/lost_nodes/fence.hpp.
%%
%% While a node is fenced, this server has the program *review* the fence: admit the nodes that are
%% empty, and tell new members of it. The program sends `changed` when it has written the file.
-module(rabbit_hot_backup_fence).

-behaviour(gen_server).

-export([prelaunch/1, boot/0, start_link/0]).
-export([init/1, handle_call/3, handle_cast/2, handle_info/2]).

%% In milliseconds.
-define(LAUNCH_TIMEOUT, 60000).
-define(POLL_INTERVAL, 500).
-define(EPMD_TIMEOUT, 500).
-define(REVIEW_TIMEOUT, 60000).
-define(LONGEST_BACKOFF, 10000).

-record(state, {%% The running members, and the fenced nodes that are running.
                members = [] :: [node()],
                listening = [] :: [node()],
                %% The members at the last successful review.
                reviewed = [] :: [node()],
                %% Monotonic milliseconds: the last change of `members` or `listening`, and the
                %% earliest time of the next review.
                changed_at :: integer(),
                not_before :: integer()}).

%% ------------------------------------------------------------------
%% Applying the fence at boot

-spec prelaunch(DataDirectory :: file:filename()) -> pid().
%% Khepri starts before any plugin, so the settings schema calls this, shortly before distribution
%% starts.
prelaunch(Directory) ->
    spawn(fun() ->
                  ok = net_kernel:monitor_nodes(true),
                  guard_launch(Directory)
          end).

-spec guard_launch(file:filename()) -> ok.
%% The node's own start is a `nodeup` too. It starts under a temporary name first, and then forgets
%% the cookies, so the fence is applied each time until the plugin runs.
guard_launch(Directory) ->
    receive
        {nodeup, _} ->
            case whereis(?MODULE) of
                undefined -> enforce(Directory);
                _ -> ok
            end,
            guard_launch(Directory)
    after ?LAUNCH_TIMEOUT ->
            ok
    end.

-spec boot() -> ok.
boot() ->
    enforce(rabbit_hot_backup_compat:data_dir()).

-spec enforce(file:filename_all()) -> ok.
enforce(Directory) ->
    Enforce = fun() -> lists:foreach(fun lock_out/1, fenced(Directory)) end,
    rabbit_hot_backup_guard:protect(Enforce, ok).

-spec lock_out(node()) -> ok.
lock_out(Node) ->
    Cookie = binary_to_atom(base64:encode(crypto:strong_rand_bytes(24))),
    true = erlang:set_cookie(Node, Cookie),
    _ = erlang:disconnect_node(Node),
    ok.

%% ------------------------------------------------------------------
%% Reviews

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], []).

-spec init([]) -> {ok, #state{}, timeout()}.
init([]) ->
    Now = rabbit_hot_backup_time:now_ms(),
    {ok, #state{changed_at = Now, not_before = Now}, next_poll()}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {noreply, #state{}, timeout()}.
handle_call(_, _, State) ->
    {noreply, State, next_poll()}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}, timeout()}.
handle_cast(_, State) ->
    {noreply, State, next_poll()}.

-spec handle_info(term(), #state{}) -> {noreply, #state{}, timeout()}.
handle_info(timeout, State) ->
    Polled = rabbit_hot_backup_guard:protect(fun() -> poll(State) end, State),
    {noreply, Polled, next_poll()};
handle_info(_Changed, State) ->
    {noreply, State, next_poll()}.

-spec next_poll() -> timeout().
next_poll() ->
    case rabbit_hot_backup_guard:protect(fun fenced/0, []) of
        [] -> infinity;
        _ -> ?POLL_INTERVAL
    end.

-spec poll(#state{}) -> #state{}.
poll(Previous) ->
    State = observe(Previous),
    #state{members = Members, listening = Listening, reviewed = Reviewed} = State,
    IsNeeded = Members =/= Reviewed orelse Listening =/= [],
    IsDue = rabbit_hot_backup_time:now_ms() >= State#state.not_before,
    case IsNeeded andalso IsDue of
        true -> back_off(review(State));
        false -> State
    end.

-spec observe(#state{}) -> #state{}.
%% A node that starts or stops resets the backoff.
observe(State) ->
    Members = lists:sort(rabbit_hot_backup_compat:running()),
    Listening = lists:filter(fun is_listening/1, fenced()),
    case State of
        #state{members = Members, listening = Listening} ->
            State;
        #state{} ->
            Now = rabbit_hot_backup_time:now_ms(),
            State#state{members = Members, listening = Listening,
                        changed_at = Now, not_before = Now}
    end.

-spec review(#state{}) -> #state{}.
review(#state{members = Members} = State) ->
    Arguments = ["recover-cluster", "--review-fence", ["--node=", atom_to_binary(node())]],
    case rabbit_hot_backup_program:run(Arguments, ?REVIEW_TIMEOUT) of
        {ok, _} -> State#state{reviewed = Members};
        {error, _} -> State
    end.

-spec back_off(#state{}) -> #state{}.
%% Waits for a quarter of the time since the last change. The delay is short while a node boots, and
%% bounded because a node can be reset without a restart.
back_off(#state{changed_at = ChangedAt} = State) ->
    Now = rabbit_hot_backup_time:now_ms(),
    State#state{not_before = Now + min((Now - ChangedAt) div 4, ?LONGEST_BACKOFF)}.

-spec is_listening(node()) -> boolean().
is_listening(Node) ->
    [Name, Host] = string:split(atom_to_list(Node), "@"),
    try erl_epmd:port_please(Name, Host, ?EPMD_TIMEOUT) of
        {port, _, _} -> true;
        _ -> false
    catch
        _:_ -> false
    end.

%% ------------------------------------------------------------------
%% The file

-spec fenced() -> [node()].
fenced() ->
    fenced(rabbit_hot_backup_compat:data_dir()).

-spec fenced(file:filename_all()) -> [node()].
fenced(Directory) ->
    Files = rabbit_hot_backup_data_files:valid_paths(Directory, fence),
    Entries = lists:sort(lists:flatmap(fun entries/1, Files)),
    Newest = maps:from_list([{Node, IsFenced} || {_Version, IsFenced, Node} <- Entries]),
    lists:delete(node(), [Node || {Node, true} <- maps:to_list(Newest)]).

-spec entries(File :: binary()) -> [{Version :: integer(), IsFenced :: boolean(), node()}].
entries(File) ->
    case file:read_file(File) of
        {ok, Text} ->
            Lines = [string:lexemes(Line, " ") || Line <- string:lexemes(Text, "\n")],
            [{binary_to_integer(Version), Status =:= <<"fenced">>, binary_to_atom(Node)}
             || [Node, Version, Status] <- Lines];
        {error, _} ->
            []
    end.
