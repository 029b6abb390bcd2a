%% What backups there are. A worker keeps the list (sidecar/cli/worker/backup_catalogue.hpp), and
%% this process its summary, whose size does not depend on the number of backups.
%%
%% The worker checks a directory for changes on every question. Object storage bills even that, so
%% it is checked only after changed/0: the plugin calls that for what it does itself, and every few
%% minutes for what others have done.
%%
%% The queries of users have a second process and worker, so that they cannot delay the schedule. A
%% third has the off-site copies, which it checks on every request, and never otherwise.
-module(rabbit_hot_backup_catalogue).

-behaviour(gen_server).

-export([start_link/0, start_link/1]).
-export([summary/0, readable_summary/0, find/2, last_listed/1, query/2, location/1]).
-export([published/0, space/1, assessment/0, facts_of_peers/0, assess/1, last_verified/0]).
-export([changed/0, changed_on_all/0, expire/1, forget/0]).
-export([init/1, handle_call/3, handle_cast/2]).

-export_type([place/0, summary/0, published/0, space/0]).

-type place() :: repository | {copies, Destination :: binary()}.
%% Functions without this argument use the repository.

-type summary() :: #{error := rabbit_hot_backup_protocol:error() | undefined, binary() => term()}.
%% docs/internals/protocol.md, "The list of backups". `error`: what was wrong with a backup, or with
%% the repository.

-type published() :: #{summary := summary(), last_readable := summary() | none,
                       is_readable := boolean()}.
%% The repository as of the last look. It is not readable if the packs of its newest backup are not.

-type space() :: #{free_bytes := non_neg_integer(), total_bytes := non_neg_integer(),
                   used_bytes := non_neg_integer()}.
%% Of the repository's file system. `used_bytes`: by all backups together.

-type error() :: {error, rabbit_hot_backup_protocol:error()}.
-type query() :: #{kind := atom(), atom() => term()} | none.
-type answer() :: {ok, term()} | error().
-type refresh() :: none | changes | all.

-type request() :: #{refresh := refresh(), query := query(), known := summary(),
                     first_line := pos_integer()}.
%% `known` spares a new worker the listing, if nothing has changed since.

%% How long the worker may take to say whether the list has changed, the same for a repository that
%% is not listed regularly, and to read the manifests, in milliseconds.
-define(GLANCE, 5000).
-define(FIRST_GLANCE, 10000).
-define(LOOK, 60000).
%% For what another member has in memory, in milliseconds.
-define(PEER_TIME, 2000).
%% How often a listing is repeated because the node's state changed meanwhile.
-define(RELISTS, 2).
-define(COPIES, rabbit_hot_backup_copy_catalogue).
-define(QUERIES, rabbit_hot_backup_query_catalogue).

-type server() :: ?MODULE | ?COPIES | ?QUERIES.

-record(state, {name :: server(),
                summary = without_list(undefined) :: summary(),
                basis = none :: term(),  % of the summary's assessment
                looked :: integer() | undefined,  % the tick at which the last look began
                read :: integer() | undefined,  % when, in seconds of the monotonic clock
                %% The object storage whose list is believed until changed/0.
                believed :: binary() | undefined}).

-spec start_link() -> {ok, pid()} | {error, term()}.
start_link() ->
    start_link(?MODULE).

-spec start_link(server()) -> {ok, pid()} | ignore | {error, term()}.
start_link(Name) ->
    gen_server:start_link({local, Name}, ?MODULE, Name, []).

-spec summary() -> summary().
summary() ->
    element(1, ask(?MODULE, repository, none)).

-spec readable_summary() -> {ok, summary()} | error().
readable_summary() ->
    Summary = summary(),
    if_readable(Summary, {ok, Summary}).

-spec find(place(), Id :: binary()) -> {ok, rabbit_hot_backup_program:object() | null} | error().
%% What `list` prints of the backup: docs/reference/json.md.
find(Place, Id) ->
    case {is_text(Id), Place} of
        {false, _} -> {ok, null};
        {true, repository} -> answer(?MODULE, repository, #{kind => backup, id => Id});
        {true, _} -> query(Place, #{kind => backup, id => Id})
    end.

-spec last_listed(Id :: binary()) -> [rabbit_hot_backup_program:object()].
%% Like find/2 without a check for changes. One object, or none.
last_listed(Id) ->
    [Backup || is_text(Id),
               {ok, #{} = Backup} <- [call({last_listed, #{kind => backup, id => Id}}, unknown)]].

-spec query(place(), query()) -> answer().
query(repository, Query) -> answer(?QUERIES, repository, Query);
query(Copies, Query) -> answer(?COPIES, Copies, Query).

-spec location(place()) -> binary().
location(repository) -> rabbit_hot_backup_settings:repository();
location({copies, Destination}) -> Destination.

-spec published() -> published().
%% Never waits.
published() ->
    try
        ets:lookup_element(?MODULE, published, 2)
    catch
        error:badarg ->
            #{summary => without_list(undefined), last_readable => none, is_readable => true}
    end.

-spec space(summary()) -> {ok, space()} | unknown.
space(#{<<"repository">> := #{<<"free_bytes">> := Free, <<"total_bytes">> := Total,
                              <<"used_bytes">> := Used}}) ->
    {ok, #{free_bytes => Free, total_bytes => Total, used_bytes => Used}};
space(#{}) ->
    unknown.

-spec assessment() -> rabbit_hot_backup_assessment:assessment().
%% As of the last look.
assessment() ->
    #{summary := #{<<"assessment">> := Assessment}} = published(),
    Assessment.

-spec facts_of_peers() -> [binary()].
%% What the other members have last said of their repositories. One of them has the record of the
%% cluster's drill, which still counts while that member is down.
facts_of_peers() ->
    Peers = rabbit_hot_backup_compat:members() -- [node()],
    Connected = [Peer || Peer <- Peers, lists:member(Peer, nodes())],
    Answers = rabbit_hot_backup_release:multicall(Connected, ?MODULE, assessment, [], ?PEER_TIME),
    Heard = [{Peer, Facts}
             || {Peer, {ok, #{<<"facts">> := Facts}}} <- lists:zip(Connected, Answers)],
    Earlier = application:get_env(rabbitmq_hot_backup, facts_of_peers, #{}),
    Known = maps:with(Peers, maps:merge(Earlier, maps:from_list(Heard))),
    _ = [rabbit_hot_backup_compat:remember(facts_of_peers, Known) || Known =/= Earlier],
    maps:values(Known).

-spec last_verified() -> Backup :: binary() | none.
%% This node's newest verified backup, after a fresh look at the repository.
last_verified() ->
    ok = changed(),
    case summary() of
        #{<<"assessment">> := #{<<"last_checked">> := #{<<"backup">> := Backup}}} -> Backup;
        #{} -> none
    end.

-spec assess(Location :: binary()) ->
          {ok, rabbit_hot_backup_assessment:assessment()} | error() | timeout.
%% Of any repository, as it is now. Runs in the caller's process.
assess(Location) ->
    Request = #{refresh => all, query => none, known => without_list(undefined),
                first_line => ?FIRST_GLANCE},
    {#{<<"assessment">> := Assessment, error := Error}, _, _} =
        list({upkeep, Location}, Request, ?RELISTS),
    case Error of
        #{code := stalled} -> timeout;
        #{code := Code} when Assessment =:= #{}, Code =/= not_found -> {error, Error};
        _ -> {ok, Assessment}
    end.

-spec changed() -> ok.
%% The next answer has to reflect the repository as it is now.
changed() ->
    tell(changed).

-spec changed_on_all() -> ok.
%% Other nodes may share the repository. The caller does not wait for a connection that is stuck.
changed_on_all() ->
    _ = [spawn(gen_server, abcast, [nodes(), Name, changed]) || Name <- [?MODULE, ?QUERIES]],
    changed().

-spec expire(Seconds :: non_neg_integer()) -> ok.
%% As changed/0, if the repository was not looked at for so long.
expire(Seconds) ->
    tell({expire, Seconds}).

-spec forget() -> ok.
%% The next answer needs a complete listing, even if no file has changed.
forget() ->
    tell(forget).

-spec tell(changed | forget | {expire, non_neg_integer()}) -> ok.
tell(Message) ->
    ok = gen_server:cast(?MODULE, Message),
    gen_server:cast(?QUERIES, Message).

-spec answer(server(), place(), query()) -> answer().
answer(Server, Place, Query) ->
    case lists:all(fun is_text/1, [Text || <<Text/binary>> <- maps:values(Query)]) of
        true ->
            {Summary, Answer} = ask(Server, Place, Query),
            if_readable(Summary, Answer);
        false ->
            {error, rabbit_hot_backup_protocol:error(usage, "the request is not valid UTF-8")}
    end.

-spec is_text(binary()) -> boolean().
%% Users' input may be anything, and a request is JSON.
is_text(Bytes) ->
    unicode:characters_to_binary(Bytes) =:= Bytes.

-spec if_readable(summary(), Answer) -> Answer | error().
%% A partial list marks its faulty entries. No repository means no backups yet.
if_readable(#{<<"count">> := 0, error := #{code := Code} = Error}, _) when Code =/= not_found ->
    {error, Error};
if_readable(_, Answer) ->
    Answer.

-spec ask(server(), place(), query()) -> {summary(), answer()}.
ask(Server, Place, Query) ->
    Stalled = stalled(location(Place)),
    call(Server, {ask, Place, Query, tick()}, {without_list(Stalled), {error, Stalled}}).

-spec call(Request :: term(), IfLate :: term()) -> term().
call(Request, IfLate) ->
    call(?MODULE, Request, IfLate).

-spec call(server(), Request :: term(), IfLate :: term()) -> term().
call(Server, Request, IfLate) ->
    try
        gen_server:call(Server, Request, ?LOOK + 2 * ?GLANCE)
    catch
        exit:{timeout, _} -> IfLate
    end.

-spec tick() -> integer().
tick() ->
    erlang:unique_integer([monotonic]).

-spec stalled(Location :: binary()) -> rabbit_hot_backup_protocol:error().
stalled(Location) ->
    rabbit_hot_backup_protocol:error(
      stalled, "the repository ~ts is not responding", [Location], "Check its disk or network.").

-spec without_list(rabbit_hot_backup_protocol:error() | undefined) -> summary().
without_list(Error) ->
    #{error => Error, <<"repository">> => #{}, <<"assessment">> => #{},
      <<"count">> => 0, <<"protected">> => 0, <<"unreadable">> => 0,
      <<"newest">> => null, <<"to_drill">> => <<>>, <<"highest_of_cluster">> => <<>>}.

%% ------------------------------------------------------------------

-spec init(server()) -> {ok, #state{}}.
init(Name) ->
    _ = [ets:new(?MODULE, [named_table, {read_concurrency, true}]) || Name =:= ?MODULE],
    {ok, #state{name = Name}}.

-spec handle_call(term(), gen_server:from(), #state{}) -> {reply, term(), #state{}}.
handle_call({ask, Place, Query, Asked}, _, State) ->
    {Answer, Next} = serve(Place, Query, Asked, State),
    {reply, {Next#state.summary, Answer}, Next};
handle_call({last_listed, _}, _, #state{summary = #{<<"count">> := 0}} = State) ->
    {reply, {ok, null}, State};
handle_call({last_listed, Query}, _, State) ->
    {Answer, Next} = look(location(repository), none, Query, State),
    {reply, Answer, Next}.

-spec handle_cast(changed | forget | {expire, non_neg_integer()}, #state{}) -> {noreply, #state{}}.
handle_cast(changed, State) ->
    {noreply, State#state{believed = undefined}};
handle_cast(forget, State) ->
    {noreply, State#state{basis = forgotten, believed = undefined}};
handle_cast({expire, Seconds}, State) ->
    case age(State) >= Seconds of
        true -> handle_cast(changed, State);
        false -> {noreply, State}
    end.

-spec serve(place(), query(), Asked :: integer(), #state{}) -> {answer(), #state{}}.
%% One look serves all who asked before it began. So nobody waits for more than two, however many
%% requests are ahead.
serve(Place, Query, Asked, #state{looked = Looked, believed = Believed} = State) ->
    Location = location(Place),
    Basis = rabbit_hot_backup_assessment:basis(rabbit_hot_backup_identity:current()),
    HasBasis = Basis =:= State#state.basis,
    IsServed = is_integer(Looked) andalso Asked < Looked,
    IsBelieved = Place =:= repository andalso Location =:= Believed andalso HasBasis,
    case {IsServed orelse IsBelieved, if_readable(State#state.summary, readable)} of
        {true, _} when Query =:= none -> {{ok, null}, State};
        {true, {error, Error}} -> {{error, Error}, State};
        {true, readable} -> look(Location, none, Query, State);
        {false, _} when HasBasis -> look(Location, changes, Query, State);
        {false, _} -> look(Location, all, Query, State)
    end.

-spec look(Location :: binary(), refresh(), query(), #state{}) -> {answer(), #state{}}.
look(Location, Refresh, Query, #state{name = Name} = State) ->
    Began = tick(),
    Known = case Refresh of
                changes -> State#state.summary;
                _ -> without_list(undefined)
            end,
    Request = #{refresh => Refresh, query => Query, known => Known, first_line => ?GLANCE},
    {Summary, Answer, Basis} = list({{list, Name}, Location}, Request, ?RELISTS),
    IsBelieved = filename:pathtype(Location) =/= absolute andalso has_answered(Summary),
    Believed = case IsBelieved of
                   true -> Location;
                   false -> undefined
               end,
    _ = [publish(Summary) || Name =:= ?MODULE, Refresh =/= none],
    case Refresh of
        none -> {Answer, State};
        _ -> {Answer, State#state{summary = Summary, basis = Basis, looked = Began,
                                  read = erlang:monotonic_time(second), believed = Believed}}
    end.

-spec publish(summary()) -> true.
publish(#{<<"assessment">> := Assessment} = Summary) ->
    Findings = case if_readable(Summary, listed) of
                   listed -> #{last_readable => Summary,
                               is_readable => not is_map_key(<<"unreadable">>, Assessment)};
                   {error, _} -> #{is_readable => false}
               end,
    ets:insert(?MODULE, {published, maps:merge(published(), Findings#{summary => Summary})}).

-spec list(Lane :: {term(), Location :: binary()}, request(), Retries :: non_neg_integer()) ->
          {summary(), answer(), Basis :: term()}.
list({_, Location} = Lane, #{refresh := Refresh, query := Query, known := Known} = Request,
     Retries) ->
    Identity = rabbit_hot_backup_identity:current(),
    Fields = #{location => Location, refresh => Refresh, query => Query,
               stamp => maps:get(<<"stamp">>, Known, none),
               state => iolist_to_binary(rabbit_hot_backup_identity:to_json(Identity))},
    Options = (maps:with([first_line], Request))#{lane => Lane, timeout => ?LOOK},
    {Summary, Answer} =
        decode(rabbit_hot_backup_worker:request(list, Fields, Options), Known, Location),
    Assessment = map_get(<<"assessment">>, Summary),
    case Refresh =/= none andalso rabbit_hot_backup_assessment:follow(Assessment, Identity) of
        outdated when Retries > 0 -> list(Lane, Request#{refresh := all}, Retries - 1);
        outdated -> {Summary, Answer, outdated};
        _ -> {Summary, Answer, rabbit_hot_backup_assessment:basis(Identity)}
    end.

-spec decode(rabbit_hot_backup_worker:answer(), Known :: summary(), Location :: binary()) ->
          {summary(), answer()}.
decode({ok, #{<<"unchanged">> := Space}}, #{<<"repository">> := Repository} = Known, _) ->
    {Known#{<<"repository">> := maps:merge(Repository, Space)}, {ok, null}};
decode({ok, #{<<"list">> := #{<<"error">> := Problem} = List} = Reply}, _, _) ->
    Error = case Problem of
                null -> undefined;
                _ -> rabbit_hot_backup_program:error_of(Problem)
            end,
    Answer = case Reply of
                 #{<<"refusal">> := Cause} -> {error, rabbit_hot_backup_program:error_of(Cause)};
                 #{} -> {ok, maps:get(<<"answer">>, Reply, null)}
             end,
    {List#{error => Error}, Answer};
decode({error, #{code := Code} = Error}, _, _) when Code =/= stalled ->
    {without_list(Error), {error, Error}};
decode(_, _, Location) ->
    {without_list(stalled(Location)), {error, stalled(Location)}}.

-spec has_answered(summary()) -> boolean().
has_answered(#{error := undefined}) -> true;
has_answered(#{<<"count">> := 0, error := #{code := Code}}) -> Code =:= not_found;
has_answered(#{error := #{code := Code}}) -> Code =:= damaged.

-spec age(#state{}) -> non_neg_integer() | infinity.
age(#state{read = undefined}) -> infinity;
age(#state{read = Read}) -> erlang:monotonic_time(second) - Read.
