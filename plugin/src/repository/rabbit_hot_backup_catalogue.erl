%% What backups there are, and what is done with them that takes too little time to be a job.
%%
%% The program reads and changes the repository. What it said of the list is kept until it says that
%% something has changed: a page that is looked at all day costs next to nothing.
%%
%% Object storage bills even that question. There the program is asked only after changed/0: the
%% plugin calls it for what it does itself, and every few minutes for what others have done.
%%
%% A second process keeps the list of the off-site copies, so that a destination that hangs delays
%% nothing else. It checks for changes on every request, and never otherwise.
-module(rabbit_hot_backup_catalogue).

-behaviour(gen_server).

-export([start_link/0, start_link/1]).
-export([list/0, view/1, view/2, index/1, fetch/2, space/0, is_encrypted/0, assessment/0, assess/2]).
-export([last_verified/0, show/1, show/2, part/3, part/4, definitions/1]).
-export([protect/2, unprotect/1, note/3, delete/1, delete/2, prune/2, own_backups/0]).
-export([plan_prune/3, plan_prune/4]).
-export([changed/0, changed_on_all/0, expire/1, forget/0]).
-export([init/1, handle_call/3, handle_cast/2]).

-export_type([place/0, listing/0, space/0, pruning/0]).

-type place() :: repository | {copies, Destination :: binary()}.
%% Functions without this argument use the repository.

-type listing() :: {[rabbit_hot_backup_program:object()],
                    rabbit_hot_backup_protocol:error() | undefined}.
%% The objects that `list` prints of backups (docs/reference/json.md), the oldest first; and what
%% was wrong with one of them, or with the repository.

-type space() :: #{free_bytes := non_neg_integer(), total_bytes := non_neg_integer(),
                   used_bytes := non_neg_integer()}.
%% `used_bytes`: by all backups together.
%% The file system that the repository is on.

-type pruning() :: dry_run | remove | {remove, LockPatience :: non_neg_integer()}.
%% How long another writer of the repository is waited for, in milliseconds.

-type question() :: list | space | encrypted | assessment
                  | {view, place(), fun((listing()) -> term())} | {index, place()}.

%% How long the program may take to say whether the list has changed, to read manifests, and to
%% remove packs, in milliseconds.
-define(GLANCE, 5000).
-define(LOOK, 60000).
-define(REMOVE, 600000).
%% How long a user's deletion waits for the lock, which a backup holds until just after its job ends.
-define(BRIEF_WAIT, 5000).
%% A change of protection may wait for several nodes that do not respond.
-define(CHANGE, 300000).
%% How old the space may be, and for how long what was wrong with a list is believed, in seconds.
-define(AGE, 30).
%% With it the program always reads the list.
-define(NO_STAMP, <<"none">>).
%% How often a listing is repeated because the node's state changed meanwhile.
-define(RELISTS, 2).
%% How many backups one call copies, so that other callers get their turn.
-define(FETCH, 500).
-define(COPIES, rabbit_hot_backup_copy_catalogue).

-record(state, {stamp = ?NO_STAMP :: binary(),  % of `list --unless`
                listing = {[], undefined} :: listing(),
                space = unknown :: {ok, space()} | unknown,
                encrypted = unknown :: boolean() | unknown,
                index :: binary() | undefined,  % once it was asked for
                looked :: integer() | undefined,  % the tick at which the last look began
                assessment = #{} :: rabbit_hot_backup_assessment:assessment(),
                basis :: term(),  % of the assessment
                read :: integer() | undefined,  % when, in seconds of the monotonic clock
                %% The object storage of which all this is believed until changed/0.
                believed :: binary() | undefined,
                %% A look at the repository that has not come back.
                stuck :: rabbit_hot_backup_os_process:os_process() | undefined}).

-spec start_link() -> {ok, pid()} | {error, term()}.
start_link() ->
    start_link(?MODULE).

-spec start_link(?MODULE | ?COPIES) -> {ok, pid()} | ignore | {error, term()}.
start_link(Name) ->
    gen_server:start_link({local, Name}, ?MODULE, [], []).

-spec list() -> listing().
list() ->
    ask(list, {[], stalled(location(repository))}).

-spec view(fun((listing()) -> Result)) -> Result.
view(Function) ->
    view(repository, Function).

-spec view(place(), fun((listing()) -> Result)) -> Result.
%% What the function makes of the list, where the list is: ten thousand backups are not copied for
%% each question. The function must not ask this process anything. The schedule waits for it, so its
%% cost must not depend on a request: use index/1 for that.
view(Place, Function) ->
    case ask({view, Place, Function}, stalled) of
        {viewed, Result} -> Result;
        {raised, Class, Reason} -> erlang:raise(Class, Reason, []);
        stalled -> Function({[], stalled(location(Place))})
    end.

-spec index(place()) -> {Stamp :: binary() | none, listing()}.
%% The list with only an index entry for each backup. It is handed over as one shared binary, so a
%% caller costs this process nothing, whatever it does with it.
index(Place) ->
    case ask({index, Place}, stalled) of
        {?NO_STAMP, Packed} -> {none, binary_to_term(Packed)};
        {Stamp, Packed} -> {Stamp, binary_to_term(Packed)};
        stalled -> {none, {[], stalled(location(Place))}}
    end.

-spec fetch(place(), Ids :: [binary()]) -> [rabbit_hot_backup_program:object()].
%% Those that the last listing has, in the same order.
fetch(_, []) ->
    [];
fetch(Place, Ids) ->
    {Now, Later} = lists:split(min(?FETCH, length(Ids)), Ids),
    Found = gen_server:call(server(Place), {fetch, maps:from_list([{Id, true} || Id <- Now])}, infinity),
    [Backup || Id <- Now, #{Id := Backup} <- [Found]] ++ fetch(Place, Later).

-spec space() -> {ok, space()} | unknown.
%% Of a disk, half a minute old at most. Of a repository that is not there yet it is that of where it will be.
space() ->
    ask(space, unknown).

-spec is_encrypted() -> boolean() | unknown.
%% As of the last listing. Unknown while the repository does not exist, or cannot be opened.
is_encrypted() ->
    ask(encrypted, unknown).

-spec assessment() -> rabbit_hot_backup_assessment:assessment().
%% As of the last listing.
assessment() ->
    ask(assessment, #{}).

-spec last_verified() -> Backup :: binary() | none.
%% This node's newest verified backup, after a fresh look at the repository.
last_verified() ->
    ok = changed(),
    ok = view(fun(_) -> ok end),
    case assessment() of
        #{<<"last_checked">> := #{<<"backup">> := Backup}} -> Backup;
        #{} -> none
    end.

-spec assess(Location :: binary(), FirstLine :: pos_integer()) ->
          {ok, rabbit_hot_backup_assessment:assessment()} | {error, rabbit_hot_backup_protocol:error()}
        | {late, rabbit_hot_backup_os_process:os_process()}.
%% Of any repository, as it is now. Runs in the caller's process, and keeps no list.
assess(Location, FirstLine) ->
    {Result, _} = run_list(Location, ?NO_STAMP, FirstLine),
    case {Result, assessment_in(Result)} of
        {{late, Process}, _} -> {late, Process};
        {{error, #{code := Code} = Error, _}, None} when None =:= #{}, Code =/= not_found -> {error, Error};
        {_, Assessment} -> {ok, Assessment}
    end.

-spec changed() -> ok.
%% The next answer has to reflect the repository as it is now.
changed() ->
    gen_server:cast(?MODULE, changed).

-spec changed_on_all() -> ok.
%% Other nodes may share the repository. The caller does not wait for a connection that is stuck.
changed_on_all() ->
    _ = spawn(fun() -> gen_server:abcast(nodes(), ?MODULE, changed) end),
    changed().

-spec expire(Seconds :: non_neg_integer()) -> ok.
%% As changed/0, if the repository was not looked at for so long.
expire(Seconds) ->
    gen_server:cast(?MODULE, {expire, Seconds}).

-spec forget() -> ok.
%% The next answer needs a complete listing, even if no file has changed.
forget() ->
    gen_server:cast(?MODULE, forget).

-spec ask(question(), Otherwise :: term()) -> term().
ask(What, Otherwise) ->
    Server = case What of
                 {view, Place, _} -> server(Place);
                 {index, Place} -> server(Place);
                 _ -> ?MODULE
             end,
    try
        gen_server:call(Server, {What, tick()}, ?LOOK + 2 * ?GLANCE)
    catch
        exit:{timeout, _} -> Otherwise
    end.

-spec server(place()) -> ?MODULE | ?COPIES.
server(repository) -> ?MODULE;
server({copies, _}) -> ?COPIES.

-spec tick() -> integer().
tick() ->
    erlang:unique_integer([monotonic]).

-spec location(place()) -> binary().
location(repository) -> rabbit_hot_backup_settings:repository();
location({copies, Destination}) -> Destination.

-spec stalled(Location :: binary()) -> rabbit_hot_backup_protocol:error().
stalled(Location) ->
    rabbit_hot_backup_protocol:error(
      stalled, "the repository ~ts is not responding", [Location], "Check its disk or network.").

-spec show(Backup :: binary()) ->
          {ok, rabbit_hot_backup_program:object()} | {error, rabbit_hot_backup_protocol:error()}.
show(Backup) ->
    show(repository, Backup).

-spec show(place(), Backup :: binary()) ->
          {ok, rabbit_hot_backup_program:object()} | {error, rabbit_hot_backup_protocol:error()}.
%% What `show` prints of it, without what may be long.
show(Place, Backup) ->
    case look_into(Place, Backup, ["--without=queues,files"]) of
        {ok, Objects} -> {ok, summary(Objects)};
        {error, Error} -> {error, Error}
    end.

-spec part(Backup :: binary(), List :: string(), Options :: [iodata()]) ->
          {ok, [rabbit_hot_backup_program:object()], Counts :: rabbit_hot_backup_program:object()}
        | {error, rabbit_hot_backup_protocol:error()}.
part(Backup, List, Options) ->
    part(repository, Backup, List, Options).

-spec part(place(), Backup :: binary(), List :: string(), Options :: [iodata()]) ->
          {ok, [rabbit_hot_backup_program:object()], Counts :: rabbit_hot_backup_program:object()}
        | {error, rabbit_hot_backup_protocol:error()}.
%% A part of one of its lists, as `show --list` prints it. The caller limits it by options: there
%% may be a hundred thousand queues.
part(Place, Backup, List, Options) ->
    case look_into(Place, Backup, ["--list", List | Options]) of
        {ok, Objects} ->
            Items = [Object || #{<<"message_type">> := Type} = Object <- Objects,
                               Type =/= <<"summary">>, Type =/= <<"skipped">>],
            {ok, Items, summary(Objects)};
        {error, Error} ->
            {error, Error}
    end.

-spec look_into(place(), Backup :: binary(), [iodata()]) ->
          {ok, [rabbit_hot_backup_program:object()]}
        | {error, rabbit_hot_backup_protocol:error()}.
look_into(Place, Backup, Options) ->
    case rabbit_hot_backup_program:check_id(Backup) of
        ok ->
            Arguments = ["show", "--repository", location(Place), Backup | Options],
            rabbit_hot_backup_read_limiter:pass(
              fun() -> rabbit_hot_backup_program:run(Arguments, ?LOOK) end);
        {error, Error} ->
            {error, Error}
    end.

-spec summary([rabbit_hot_backup_program:object()]) -> rabbit_hot_backup_program:object().
summary(Objects) ->
    [Summary] = [Object || #{<<"message_type">> := <<"summary">>} = Object <- Objects],
    Summary.

-spec definitions(Backup :: binary()) ->
          {ok, Json :: binary()} | {error, rabbit_hot_backup_protocol:error()}.
%% What `definitions` prints of it.
definitions(Backup) ->
    case rabbit_hot_backup_program:check_id(Backup) of
        ok ->
            Arguments = in_repository("definitions") ++ [Backup],
            rabbit_hot_backup_read_limiter:pass(
              fun() -> rabbit_hot_backup_program:print(Arguments, ?LOOK) end);
        {error, Error} ->
            {error, Error}
    end.

-spec note(Backup :: binary(), Text :: iodata(), When :: integer()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
%% Writes into its log what happened at that time, in Unix milliseconds.
note(Backup, Text, When) ->
    Time = calendar:system_time_to_rfc3339(When, [{unit, millisecond}, {offset, "Z"}]),
    done(run("note", Backup, ["--when", Time, ["--text=", Text]], ?LOOK)).

-spec protect(Backup :: binary(), Reason :: binary()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
%% The reason may be empty.
protect(Backup, Reason) ->
    change(run("protect", Backup, [["--reason=", Reason] || Reason =/= <<>>], ?CHANGE)).

-spec unprotect(Backup :: binary()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
unprotect(Backup) ->
    change(run("unprotect", Backup, [], ?CHANGE)).

-spec delete(Backup :: binary()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
delete(Backup) ->
    delete(Backup, this_node).

-spec delete(Backup :: binary(), this_node | all_nodes) -> ok | {error, rabbit_hot_backup_protocol:error()}.
delete(Backup, Scope) ->
    change(run("delete", Backup, [retry_lock(?BRIEF_WAIT) | ["--all-nodes" || Scope =:= all_nodes]], ?REMOVE)).

-spec prune([iodata()], pruning()) ->
          {ok, [rabbit_hot_backup_program:object()]}
        | {error, rabbit_hot_backup_protocol:error()}.
%% Removes what the rules, as the program's options, do not keep; or only says what it would remove.
%% It concerns this node's own backups only.
prune(Rules, dry_run) ->
    plan_prune(location(repository), Rules, rabbit_hot_backup_identity:current());
prune(Rules, remove) ->
    prune(Rules, {remove, ?BRIEF_WAIT});
prune(Rules, {remove, LockPatience}) ->
    Patience = retry_lock(LockPatience),
    Result = rabbit_hot_backup_program:run(in_repository("prune") ++ own_backups() ++ [Patience | Rules],
                                           LockPatience + ?REMOVE),
    ok = changed(),
    Result.

-spec retry_lock(Milliseconds :: non_neg_integer()) -> iodata().
retry_lock(Milliseconds) ->
    ["--retry-lock=", integer_to_list(Milliseconds div 1000)].

-spec plan_prune(Location :: binary(), Rules :: [iodata()], rabbit_hot_backup_identity:identity() | none) ->
          {ok, [rabbit_hot_backup_program:object()]} | {error, rabbit_hot_backup_protocol:error()}.
%% What the retention of a node with this identity and timeline would delete.
plan_prune(Location, Rules, Identity) ->
    plan_prune(Location, Rules, Identity, rabbit_hot_backup_store:all_variables()).

-spec plan_prune(Location :: binary(), Rules :: [iodata()],
                 rabbit_hot_backup_identity:identity() | none,
                 [rabbit_hot_backup_store:variable()]) ->
          {ok, [rabbit_hot_backup_program:object()]} | {error, rabbit_hot_backup_protocol:error()}.
plan_prune(Location, Rules, Identity, Variables) ->
    rabbit_hot_backup_program:run(["prune", "--repository", Location, "--dry-run",
                                   rabbit_hot_backup_assessment:option(Identity) | Rules],
                                  Variables, ?LOOK).

-spec own_backups() -> [iodata()].
%% The options that restrict a command to the backups of this node's present data.
own_backups() ->
    [rabbit_hot_backup_assessment:option(rabbit_hot_backup_identity:current())].

-spec run(Command :: string(), Backup :: binary(), [iodata()], pos_integer()) ->
          {ok, [rabbit_hot_backup_program:object()]}
        | {error, rabbit_hot_backup_protocol:error()}.
run(Command, Backup, Options, Milliseconds) ->
    case rabbit_hot_backup_program:check_id(Backup) of
        ok -> rabbit_hot_backup_program:run(in_repository(Command) ++ [Backup | Options] ++ own_backups(),
                                            Milliseconds);
        {error, Error} -> {error, Error}
    end.

-spec in_repository(Command :: string()) -> [iodata()].
in_repository(Command) ->
    [Command, "--repository", rabbit_hot_backup_settings:repository()].

-spec change({ok, term()} | {error, rabbit_hot_backup_protocol:error()}) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
change(Result) ->
    ok = changed_on_all(),
    done(Result).

-spec done({ok, term()} | {error, rabbit_hot_backup_protocol:error()}) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
done({ok, _}) -> ok;
done({error, Error}) -> {error, Error}.

%% ------------------------------------------------------------------

-spec init([]) -> {ok, #state{}}.
init([]) ->
    {ok, #state{}}.

-spec handle_call({question(), Asked :: integer()} | {fetch, #{Id :: binary() => true}}, gen_server:from(), #state{}) ->
          {reply, term(), #state{}}.
handle_call({fetch, Ids}, _, #state{listing = {Backups, _}} = State) ->
    {reply, maps:from_list([{Id, Backup} || #{<<"backup">> := Id} = Backup <- Backups, is_map_key(Id, Ids)]), State};
handle_call({list, Asked}, _, State) ->
    Looked = as_of(Asked, repository, State),
    {reply, Looked#state.listing, Looked};
handle_call({{view, Place, Function}, Asked}, _, State) ->
    Looked = as_of(Asked, Place, State),
    Answer = try
                 {viewed, Function(Looked#state.listing)}
             catch
                 Class:Reason -> {raised, Class, Reason}
             end,
    {reply, Answer, Looked};
handle_call({{index, Place}, Asked}, _, State) ->
    Indexed = with_index(as_of(Asked, Place, State)),
    {reply, {Indexed#state.stamp, Indexed#state.index}, Indexed};
handle_call({assessment, _}, _, State) ->
    {reply, State#state.assessment, State};
handle_call({encrypted, _}, _, State) ->
    {reply, State#state.encrypted, State};
handle_call({space, Asked}, _, State) ->
    Looked = case age(State) =< ?AGE of
                 true -> State;
                 false -> as_of(Asked, repository, State)
             end,
    {reply, Looked#state.space, Looked}.

-spec handle_cast(term(), #state{}) -> {noreply, #state{}}.
handle_cast(changed, State) ->
    {noreply, State#state{believed = undefined}};
handle_cast(forget, State) ->
    {noreply, State#state{stamp = ?NO_STAMP, believed = undefined}};
handle_cast({expire, Seconds}, State) ->
    case age(State) >= Seconds of
        true -> handle_cast(changed, State);
        false -> {noreply, State}
    end;
handle_cast(_, State) ->
    {noreply, State}.

-spec with_index(#state{}) -> #state{}.
with_index(#state{index = undefined, listing = {Backups, Error}} = State) ->
    State#state{index = term_to_binary({lists:map(fun rabbit_hot_backup_listing:index_entry/1, Backups), Error})};
with_index(State) ->
    State.

-spec as_of(Asked :: integer(), place(), #state{}) -> #state{}.
%% One look serves all who asked before it began. So nobody waits for more than two, however many
%% requests are ahead.
as_of(_, {copies, Destination}, State) ->
    look(Destination, State);
as_of(Asked, repository, #state{looked = Looked} = State) when is_integer(Looked), Asked < Looked ->
    State;
as_of(_, repository, State) ->
    current(State).

-spec current(#state{}) -> #state{}.
current(#state{believed = Believed} = State) ->
    Began = tick(),
    case {rabbit_hot_backup_settings:repository(), has_current_basis(State)} of
        {Believed, true} ->
            State;
        {Repository, _} ->
            Looked = (look(Repository, State#state{believed = undefined}))#state{looked = Began},
            case filename:pathtype(Repository) =/= absolute andalso has_answered(Looked#state.listing) of
                true -> Looked#state{believed = Repository};
                false -> Looked
            end
    end.

-spec has_current_basis(#state{}) -> boolean().
has_current_basis(#state{basis = Basis}) ->
    Basis =:= rabbit_hot_backup_assessment:basis(rabbit_hot_backup_identity:current()).

-spec has_answered(listing()) -> boolean().
has_answered({[], #{code := Code}}) -> Code =:= not_found;
has_answered({_, undefined}) -> true;
has_answered({_, #{code := Code}}) -> Code =:= damaged.

-spec age(#state{}) -> non_neg_integer() | infinity.
age(#state{read = undefined}) -> infinity;
age(#state{read = Read}) -> erlang:monotonic_time(second) - Read.

-spec look(Location :: binary(), #state{}) -> #state{}.
%% A look that hangs is not followed by a second.
look(Location, #state{stuck = undefined} = State) ->
    {Result, Basis} = run_list(Location, known(State), ?GLANCE),
    case Result of
        {ok, [#{<<"changed">> := false} | Objects]} ->
            unchanged(State#state{space = space(Objects, State)});
        {ok, Objects} -> listed(Location, Objects, undefined, State#state{basis = Basis});
        {error, Error, Objects} -> listed(Location, Objects, Error, State#state{basis = Basis});
        {late, Process} -> #state{listing = {[], stalled(Location)}, stuck = Process}
    end;
look(Location, #state{stuck = Process} = State) ->
    case rabbit_hot_backup_os_process:wait(Process, 0) of
        gone -> look(Location, State#state{stuck = undefined});
        running -> State
    end.

-spec run_list(Location :: binary(), Stamp :: binary(), FirstLine :: pos_integer()) ->
          {rabbit_hot_backup_program:result(), Basis :: term()}.
run_list(Location, Stamp, FirstLine) ->
    run_list(Location, Stamp, FirstLine, ?RELISTS).

-spec run_list(binary(), binary(), pos_integer(), Retries :: non_neg_integer()) ->
          {rabbit_hot_backup_program:result(), Basis :: term()}.
run_list(Location, Stamp, FirstLine, Retries) ->
    Identity = rabbit_hot_backup_identity:current(),
    Result = rabbit_hot_backup_program:run_all(["list", "--repository", Location, "--changes", "--unless", Stamp,
                                                rabbit_hot_backup_assessment:option(Identity)], FirstLine, ?LOOK),
    case rabbit_hot_backup_assessment:follow(assessment_in(Result), Identity) of
        outdated when Retries > 0 -> run_list(Location, Stamp, FirstLine, Retries - 1);
        outdated -> {Result, outdated};
        current -> {Result, rabbit_hot_backup_assessment:basis(Identity)}
    end.

-spec assessment_in(rabbit_hot_backup_program:result()) -> rabbit_hot_backup_assessment:assessment().
assessment_in({ok, Objects}) -> rabbit_hot_backup_assessment:find(Objects);
assessment_in({error, _, Objects}) -> rabbit_hot_backup_assessment:find(Objects);
assessment_in({late, _}) -> #{}.

-spec unchanged(#state{}) -> #state{}.
%% What was wrong with a list is not believed for longer because of this.
unchanged(#state{listing = {_, undefined}} = State) ->
    State#state{read = erlang:monotonic_time(second)};
unchanged(State) ->
    State.

-spec known(#state{}) -> Stamp :: binary().
known(#state{stamp = Stamp, listing = {_, Error}} = State) ->
    case (Error =:= undefined orelse age(State) =< ?AGE) andalso has_current_basis(State) of
        true -> Stamp;
        false -> ?NO_STAMP
    end.

-spec listed(Location :: binary(), [rabbit_hot_backup_program:object()],
             rabbit_hot_backup_protocol:error() | undefined, #state{}) -> #state{}.
%% A part in doubt is no backup.
listed(Location, Objects, Error, #state{listing = {Known, KnownError}} = State) ->
    Told = [Object || #{<<"message_type">> := <<"summary">>} = Object <- Objects],
    Names = [Ids || #{<<"message_type">> := <<"names">>, <<"backups">> := Ids} <- Objects],
    Assessment = rabbit_hot_backup_assessment:find(Objects),
    %% A backup whose data is back is not among the changes.
    CorruptBefore = maps:get(<<"corrupt">>, State#state.assessment, 0),
    IsRepaired = maps:get(<<"corrupt">>, Assessment, 0) < CorruptBefore,
    case listing(Names, Told, Known) of
        {ok, Backups}
          when Names =:= []; KnownError =:= undefined, Error =:= undefined, not IsRepaired ->
            #state{stamp = case Objects of
                               [#{<<"stamp">> := Stamp} | _] -> Stamp;
                               _ -> ?NO_STAMP
                           end,
                   listing = {rabbit_hot_backup_assessment:relate(Backups, Assessment), Error},
                   assessment = Assessment,
                   basis = State#state.basis,
                   space = space(Objects, State),
                   encrypted = encrypted(Objects),
                   read = erlang:monotonic_time(second)};
        _ ->
            look(Location, #state{})
    end.

-spec listing(Names :: [[binary()]], Told, Known) -> {ok, Backups} | unknown
              when Told :: Backups, Known :: Backups, Backups :: [rabbit_hot_backup_program:object()].
%% All there are. Of a list that is known the program tells the names, and what has changed.
listing([], Told, _) ->
    {ok, Told};
listing([Ids], Told, Known) ->
    ById = maps:from_list([{Id, Backup} || #{<<"backup">> := Id} = Backup <- Known ++ Told]),
    case lists:all(fun(Id) -> is_map_key(Id, ById) end, Ids) of
        true -> {ok, [map_get(Id, ById) || Id <- Ids]};
        false -> unknown
    end.

-spec space([rabbit_hot_backup_program:object()], #state{}) -> {ok, space()} | unknown.
%% What backups take is not counted again while they are the same.
space(Objects, #state{space = Known}) ->
    case [Object || #{<<"free_bytes">> := _} = Object <- Objects] of
        [#{<<"free_bytes">> := Free, <<"total_bytes">> := Total, <<"used_bytes">> := Used}] ->
            {ok, #{free_bytes => Free, total_bytes => Total, used_bytes => Used}};
        [#{<<"free_bytes">> := Free, <<"total_bytes">> := Total}] when Known =/= unknown ->
            {ok, Space} = Known,
            {ok, Space#{free_bytes := Free, total_bytes := Total}};
        _ ->
            unknown
    end.

-spec encrypted([rabbit_hot_backup_program:object()]) -> boolean() | unknown.
encrypted([#{<<"message_type">> := <<"repository">>, <<"encrypted">> := Encrypted} | _]) -> Encrypted;
encrypted([_ | Objects]) -> encrypted(Objects);
encrypted([]) -> unknown.
