%% The boot steps that finish a node restore: docs/reference/restore-node-rules.md, "The first
%% start". They do nothing unless the restore has left a pending directory.
%%
%% RabbitMQ starts plugins in no defined order, and some of them admit clients or move messages. So
%% the messages are delivered in a boot step, before any plugin starts. For that time, it runs the
%% few processes that the program's session needs.
%%
%% Each step runs in a process of its own with a deadline, so none can fail or block the boot.
-module(rabbit_hot_backup_first_start).

-export([before_recovery/0, boot/0]).

%% In milliseconds, from the beginning of the step.
-define(LINKS_LIMIT, 60000).
-define(PATIENCE_WITH_ABSENT_MEMBERS, 10000).
-define(PATIENCE, 30000).
-define(DELIVERY_LIMIT, 120000).
-define(STEP_LIMIT, 180000).

-define(PAUSE, 250).

-spec before_recovery() -> ok.
%% RabbitMQ also runs the steps when the plugin is enabled later.
before_recovery() ->
    run_bounded(fun prepare/0, ?LINKS_LIMIT).

-spec boot() -> ok.
boot() ->
    ok = run_bounded(fun finish/0, ?STEP_LIMIT),
    rabbit_hot_backup_guard:protect(fun() -> rabbit_hot_backup_pending:set_phase(finished) end, ok).

-spec run_bounded(fun(() -> ok), Milliseconds :: pos_integer()) -> ok.
run_bounded(Step, Milliseconds) ->
    {Pid, Monitor} = spawn_monitor(Step),
    receive
        {'DOWN', Monitor, process, Pid, _} -> ok
    after Milliseconds ->
            exit(Pid, kill),
            receive {'DOWN', Monitor, process, Pid, _} -> ok end
    end.

%% ------------------------------------------------------------------
%% Before the queues recover

-spec prepare() -> ok.
prepare() ->
    ok = rabbit_hot_backup_pending:new_boot(),
    case rabbit_hot_backup_pending:exists() of
        true ->
            ok = note_first_start(),
            hold_links(rabbit_hot_backup_pending:path("links.json"));
        false ->
            ok
    end.

-spec note_first_start() -> ok.
%% The restore has put a mark where RabbitMQ deletes it when it starts a vhost. From here on, the
%% mark outlasts failed boots, until the node serves.
note_first_start() ->
    Data = unicode:characters_to_list(rabbit_hot_backup_compat:data_dir()),
    Marks = filelib:wildcard("msg_stores/vhosts/*/msg_store_transient/hot_backup_pending", Data),
    Unserved = rabbit_hot_backup_pending:path("unserved"),
    lists:foreach(fun(Mark) -> file:rename(filename:join(Data, Mark), Unserved) end, Marks).

-spec hold_links(File :: binary()) -> ok.
%% If another member has got further, it has held them, and the user may have started them since.
hold_links(File) ->
    case file:read_file(File) of
        {ok, Json} ->
            IsFirst = lists:all(fun({_, #{phase := Phase}}) -> Phase =/= finished end,
                                rabbit_hot_backup_pending:peers()),
            Links = [lists:map(fun base64:decode/1, Link)
                     || IsFirst, Link <- rabbit_hot_backup_compat:decode_json(Json)],
            lists:foreach(fun remove_link/1, Links),
            [] = lists:filter(fun is_defined/1, Links),
            ok = file:delete(File);
        {error, enoent} ->
            ok
    end.

-spec remove_link([binary()]) -> ok.
%% RabbitMQ deletes the parameter, and then fails to notify its plugin, which is not running yet.
remove_link([VHost, Component, Name]) ->
    Clear = fun() -> rabbit_runtime_parameters:clear(VHost, Component, Name, <<"hot-backup">>) end,
    _ = rabbit_hot_backup_guard:protect(Clear, ok),
    rabbit_hot_backup_compat:log(warning, "the restore holds ~ts ~ts in vhost ~ts",
                                 [Component, Name, VHost]).

-spec is_defined([binary()]) -> boolean().
is_defined([VHost, Component, Name]) ->
    rabbit_runtime_parameters:lookup(VHost, Component, Name) =/= not_found.

%% ------------------------------------------------------------------
%% After they have recovered

-spec finish() -> ok.
finish() ->
    case filelib:is_file(rabbit_hot_backup_pending:path("unserved"))
        andalso not rabbit_hot_backup_compat:is_booted() of
        true ->
            Start = erlang:monotonic_time(millisecond),
            Supervisor = start_processes(),
            ok = rabbit_hot_backup_pending:set_phase(recovered),
            ok = deliver(Start),
            ok = rabbit_hot_backup_pending:set_phase(attempted),
            ok = await_peers(Start),
            ok = rabbit_hot_backup_programs:end_all(),
            proc_lib:stop(Supervisor);
        false ->
            ok
    end.

-spec start_processes() -> Supervisor :: pid().
%% They and their tables end with the caller.
start_processes() ->
    {ok, Modules} = application:get_key(rabbitmq_hot_backup, modules),
    ok = code:ensure_modules_loaded(Modules),
    ok = rabbit_hot_backup_local_settings:load(),
    ok = rabbit_hot_backup_activity:new(),
    ok = rabbit_hot_backup_dead_letters:new(),
    {ok, Supervisor} = rabbit_hot_backup_sup:start_for_delivery(),
    Supervisor.

-spec deliver(Start :: integer()) -> ok.
deliver(Start) ->
    Outcome = rabbit_hot_backup_pending:attempt(false, max(0, ?DELIVERY_LIMIT - elapsed(Start))),
    case {elapsed(Start) < patience(Outcome), Outcome} of
        {true, _} ->
            timer:sleep(?PAUSE + rand:uniform(?PAUSE)),
            deliver(Start);
        {false, busy} ->
            ok;
        {false, _} ->
            rabbit_hot_backup_pending:record(Outcome)
    end.

-spec patience(rabbit_hot_backup_pending:outcome() | busy) -> Milliseconds :: non_neg_integer().
%% Until when another attempt is worth delaying the boot.
patience(busy) ->
    ?DELIVERY_LIMIT;
patience(#{may_succeed_soon := false}) ->
    0;
patience(_) ->
    Absent = rabbit_hot_backup_compat:members() -- [node() | nodes()],
    case {has_peer_in([booting]), Absent} of
        {true, _} -> ?DELIVERY_LIMIT;
        {false, []} -> ?PATIENCE;
        {false, _} -> ?PATIENCE_WITH_ABSENT_MEMBERS
    end.

-spec await_peers(Start :: integer()) -> ok.
%% This node's clients could consume from the queues that the others have yet to compare.
await_peers(Start) ->
    case has_peer_in([booting, recovered]) andalso elapsed(Start) < ?DELIVERY_LIMIT of
        true ->
            timer:sleep(?PAUSE),
            await_peers(Start);
        false ->
            ok
    end.

-spec has_peer_in([rabbit_hot_backup_pending:phase()]) -> boolean().
has_peer_in(Phases) ->
    lists:any(fun({_, #{phase := Phase}}) -> lists:member(Phase, Phases) end,
              rabbit_hot_backup_pending:peers()).

-spec elapsed(Start :: integer()) -> Milliseconds :: integer().
elapsed(Start) ->
    erlang:monotonic_time(millisecond) - Start.
