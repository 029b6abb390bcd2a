%% Keeps out the nodes that `recover-cluster` has fenced, after a restart too: sidecar/recovery/fence.hpp.
-module(rabbit_hot_backup_fence).

-export([prelaunch/1, boot/0, start_link/0]).

-spec prelaunch(DataDirectory :: file:filename()) -> pid().
%% Khepri starts before any plugin, so the settings schema calls this, shortly before distribution starts.
prelaunch(Directory) ->
    spawn(fun() -> ok = net_kernel:monitor_nodes(true), guard_launch(Directory) end).

-spec guard_launch(file:filename()) -> ok.
%% The node's own start is a `nodeup` too. It starts under a temporary name first, and forgets those cookies.
guard_launch(Directory) ->
    receive {nodeup, _} -> _ = [enforce(Directory) || whereis(?MODULE) =:= undefined], guard_launch(Directory) after 60000 -> ok end.

-spec boot() -> ok.
boot() ->
    enforce(rabbit_hot_backup_compat:data_dir()).

-spec enforce(file:filename_all()) -> ok.
enforce(Directory) ->
    Fence = fun(Node) ->
                    true = erlang:set_cookie(Node, binary_to_atom(base64:encode(crypto:strong_rand_bytes(24)))),
                    erlang:disconnect_node(Node)
            end,
    rabbit_hot_backup_guard:protect(fun() -> lists:foreach(Fence, fenced(Directory)) end, ok).

-spec start_link() -> {ok, pid()}.
start_link() ->
    {ok, proc_lib:spawn_link(fun() -> true = register(?MODULE, self()), watch([]) end)}.

-spec watch(Reviewed :: [node()]) -> no_return().
%% The program admits nodes that are empty, and tells new members of the fence.
watch(Reviewed) ->
    Fenced = rabbit_hot_backup_guard:protect(fun() -> fenced(rabbit_hot_backup_compat:data_dir()) end, []),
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

-spec fenced(file:filename_all()) -> [node()].
fenced(Directory) ->
    [binary_to_atom(Node) || {ok, Text} <- [file:read_file(filename:join(Directory, "hot_backup_fence"))],
                             Line <- string:lexemes(Text, "\n"), [Node, _, <<"fenced">>] <- [string:lexemes(Line, " ")]] -- [node()].
