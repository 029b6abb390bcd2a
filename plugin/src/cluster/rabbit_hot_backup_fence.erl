%% Keeps out the nodes that `recover-cluster` has fenced, after a restart too: sidecar/recovery/fence.hpp.
-module(rabbit_hot_backup_fence).

-export([prelaunch/0, boot/0, start_link/0]).

-spec prelaunch() -> pid().
%% Khepri starts before any plugin, so the settings schema calls this, shortly before distribution starts.
prelaunch() ->
    spawn(fun Await() -> case is_alive() of true -> boot(); false -> timer:sleep(5), Await() end end).

-spec boot() -> ok.
boot() ->
    Fence = fun(Node) ->
                    true = erlang:set_cookie(Node, binary_to_atom(base64:encode(crypto:strong_rand_bytes(24)))),
                    erlang:disconnect_node(Node)
            end,
    rabbit_hot_backup_guard:protect(fun() -> lists:foreach(Fence, fenced()) end, ok).

-spec start_link() -> {ok, pid()}.
start_link() ->
    {ok, proc_lib:spawn_link(fun() -> true = register(?MODULE, self()), watch([]) end)}.

-spec watch(Reviewed :: [node()]) -> no_return().
%% The program admits nodes that are empty, and tells new members of the fence.
watch(Reviewed) ->
    Fenced = rabbit_hot_backup_guard:protect(fun fenced/0, []),
    Review = fun() ->
                     Running = lists:sort(rabbit_hot_backup_compat:running()),
                     _ = [{ok, _} = rabbit_hot_backup_program:run(["recover-cluster", "--review-fence", ["--node=", atom_to_binary(node())]], 60000)
                          || Running =/= Reviewed orelse lists:any(fun is_listening/1, Fenced)],
                     Running
             end,
    receive
        _ -> watch(Reviewed)
    after case Fenced of [] -> infinity; _ -> 500 end ->
            watch(rabbit_hot_backup_guard:protect(Review, Reviewed))
    end.

-spec is_listening(node()) -> boolean().
is_listening(Node) ->
    [Name, Host] = string:split(atom_to_list(Node), "@"),
    [Port || {port, Port, _} <- [erl_epmd:port_please(Name, Host, 500)]] =/= [].

-spec fenced() -> [node()].
fenced() ->
    [binary_to_atom(Node) || {ok, Text} <- [file:read_file(<<(rabbit_hot_backup_compat:data_dir())/binary, "/hot_backup_fence">>)],
                             Line <- string:lexemes(Text, "\n"), [Node, _, <<"fenced">>] <- [string:lexemes(Line, " ")]] -- [node()].
