%% History cache: what `history` prints about this node's backups (docs/reference/json.md).
%%
%% A run may read backups for some seconds. So there is one at a time, and its output is kept until
%% a backup is added, removed or found damaged.
-module(rabbit_hot_backup_history).

-behaviour(gen_server).

-export([start_link/0, of_queue/3, all_queues/0, queues_and_backlogs/0]).
-export([init/1, handle_call/3, handle_cast/2]).

-type answer() :: {ok, [rabbit_hot_backup_program:object()]}
                | {error, rabbit_hot_backup_protocol:error()}.

%% The output of a run is kept compressed: there may be tens of thousands of queues.
-type cache() :: {Fingerprint :: binary(), #{Arguments :: [iodata()] => binary()}}.

%% How long a run may take, in milliseconds.
-define(RUN, 120000).
-define(MOST_KEPT, 32).

-spec start_link() -> {ok, pid()} | ignore | {error, term()}.
start_link() ->
    gen_server:start_link({local, ?MODULE}, ?MODULE, [], [{hibernate_after, 1000}]).

-spec of_queue(VHost :: binary(), Name :: binary(), Samples :: pos_integer() | all) -> answer().
%% The history of one queue, and its last backlog. It has no `depth` if no backup has the queue.
of_queue(VHost, Name, Samples) ->
    ask([["--vhost=", VHost], ["--queue=", Name], "--backlogs"
         | [["--samples=", integer_to_list(Samples)] || Samples =/= all]]).

-spec all_queues() -> answer().
%% Every queue in any backup, each with the last backup that contains it.
all_queues() ->
    ask(["--deleted", "--all"]).

-spec queues_and_backlogs() -> answer().
%% Like all_queues/0 for a sample of the backups, plus the backlogs that queues may have lost.
queues_and_backlogs() ->
    ask(["--deleted", "--all", "--backlogs", "--samples=200"]).

-spec ask(Options :: [iodata()]) -> answer().
ask(Options) ->
    Arguments = ["history", "--repository", rabbit_hot_backup_settings:repository()
                 | rabbit_hot_backup_commands:own_backups() ++ Options],
    case rabbit_hot_backup_catalogue:readable_summary() of
        {ok, #{<<"count">> := 0}} ->
            {ok, []};
        {ok, #{<<"fingerprint">> := Fingerprint}} ->
            unpack(gen_server:call(?MODULE, {Fingerprint, Arguments}, infinity));
        {error, Error} ->
            {error, Error}
    end.

-spec unpack({ok, binary()} | {error, rabbit_hot_backup_protocol:error()}) -> answer().
unpack({ok, Packed}) -> {ok, binary_to_term(Packed)};
unpack({error, Error}) -> {error, Error}.

%% ------------------------------------------------------------------

-spec init([]) -> {ok, cache()}.
init([]) ->
    {ok, {<<>>, #{}}}.

-spec handle_call({Fingerprint :: binary(), Arguments :: [iodata()]}, gen_server:from(), cache()) ->
          {reply, {ok, binary()} | {error, rabbit_hot_backup_protocol:error()}, cache()}
        | {noreply, cache()}.
handle_call({Fingerprint, Arguments}, {Caller, _}, Cache) ->
    case {Cache, is_process_alive(Caller)} of
        {{Fingerprint, #{Arguments := Packed}}, _} ->
            {reply, {ok, Packed}, Cache};
        {_, false} ->
            %% The user left the page while the request waited.
            {noreply, Cache};
        {{Fingerprint, Kept}, true} when map_size(Kept) < ?MOST_KEPT ->
            run(Arguments, Cache);
        {_, true} ->
            run(Arguments, {Fingerprint, #{}})
    end.

-spec handle_cast(term(), cache()) -> {noreply, cache()}.
handle_cast(_, Cache) ->
    {noreply, Cache}.

-spec run(Arguments :: [iodata()], cache()) ->
          {reply, {ok, binary()} | {error, rabbit_hot_backup_protocol:error()}, cache()}.
run(Arguments, {Fingerprint, Kept} = Cache) ->
    Keep = fun(Objects) ->
                   Packed = term_to_binary(Objects, [compressed]),
                   {reply, {ok, Packed}, {Fingerprint, Kept#{Arguments => Packed}}}
           end,
    case rabbit_hot_backup_program:run_all(Arguments, ?RUN, ?RUN) of
        {ok, Objects} -> Keep(Objects);
        {error, #{code := not_found}, Objects} -> Keep(Objects);
        {error, Error, _} -> {reply, {error, Error}, Cache};
        {late, _} ->
            {reply, {error, rabbit_hot_backup_protocol:error(
                              stalled, "timed out reading the history of the backups", [],
                              "Run `rabbitmq-hot-backup history` on the node.")}, Cache}
    end.
