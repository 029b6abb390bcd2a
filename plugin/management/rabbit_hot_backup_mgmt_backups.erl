%% Resources of the API: the backups, what is in one, and its protection.
-module(rabbit_hot_backup_mgmt_backups).

-export([methods/1, answer/3]).
-export([find/3, find_in_cluster/2, find_to_read/2, page/2]).
-import(rabbit_hot_backup_mgmt_reply, [must/1]).

-type name() :: backups | backup | queues | files | configuration | log | findings | definitions
              | protection | messages.

-type reply() :: rabbit_hot_backup_mgmt_reply:answer().

-spec methods(name()) -> [binary()].
methods(backups) -> [<<"HEAD">>, <<"GET">>, <<"POST">>];
methods(backup) -> [<<"HEAD">>, <<"GET">>, <<"DELETE">>];
methods(protection) -> [<<"PUT">>, <<"DELETE">>];
methods(messages) -> [<<"POST">>];
methods(_) -> [<<"HEAD">>, <<"GET">>].

-spec answer(get | post | put | delete, name(), rabbit_hot_backup_mgmt_resource:request()) ->
          reply().
answer(get, backups, #{query := Query}) ->
    rabbit_hot_backup_mgmt_list:backups(repository, Query);
answer(post, backups, #{actor := Actor, body := Body}) ->
    Types = #{this_node => boolean, new_repository => boolean, full => boolean,
              allow_missing => flag_or_texts, tags => texts, transient => boolean},
    Options = rabbit_hot_backup_mgmt_body:fields(Body, Types),
    Wanted = case Options of
                 #{allow_missing := true} -> Options#{allow_missing := any};
                 #{allow_missing := false} -> Options#{allow_missing := []};
                 #{} -> Options
             end,
    rabbit_hot_backup_mgmt_reply:started(
      rabbit_hot_backup:start_backup(Wanted#{actor => Actor, manual => true}));
answer(post, messages, #{bindings := #{id := Id}, query := Query} = Request) ->
    of_one(post, messages, must(find_to_read(Id, Query)), Request);
answer(Method, Name, #{bindings := #{id := Id}, query := Query} = Request) ->
    Found = case Method =:= get andalso was_listed(Id) of
                true -> {ok, Id};
                false when Method =:= get -> find(repository, Id, Query, read);
                false -> find(repository, Id, Query, change)
            end,
    of_one(Method, Name, must(Found), Request).

-spec of_one(get | post | put | delete, name(), Backup :: binary(),
             rabbit_hot_backup_mgmt_resource:request()) -> reply().
of_one(get, backup, Backup, _) ->
    {ok, rabbit_hot_backup_json:backup(must(rabbit_hot_backup_contents:show(Backup)))};
of_one(delete, backup, Backup, #{actor := Actor, query := Query}) ->
    case rabbit_hot_backup_mgmt_page:flag(<<"all_nodes">>, Query) of
        true -> rabbit_hot_backup:delete_on_all_nodes(Backup, Actor);
        false -> rabbit_hot_backup:delete(Backup, Actor)
    end;
of_one(get, queues, Backup, #{query := Query}) ->
    page(fun(Options) -> rabbit_hot_backup_contents:list(Backup, "queues", metadata, Options) end, Query);
of_one(post, messages, Backup, #{body := Body, actor := Actor}) ->
    Filter = rabbit_hot_backup_restore_options:filter_types(),
    case rabbit_hot_backup_mgmt_body:fields(Body, Filter#{queue => text, from => positive,
                                                          count => positive}) of
        #{queue := _} = Question ->
            case rabbit_hot_backup:messages(Backup, Question, Actor) of
                later -> accepted;
                Answer -> Answer
            end;
        #{} ->
            {error, rabbit_hot_backup_protocol:error(usage, "the field \"queue\" is required")}
    end;
of_one(get, files, Backup, #{query := Query}) ->
    page(fun(Options) -> rabbit_hot_backup_contents:list(Backup, "files", files_of(Query), Options) end,
         Query);
of_one(get, configuration, Backup, #{query := Query, actor := Actor}) ->
    rabbit_hot_backup_audit:record(read_configuration, Actor, #{backup => Backup},
                                   list(Backup, "configuration", files_of(Query)));
of_one(get, log, Backup, _) ->
    list(Backup, "log", whole);
of_one(get, findings, Backup, _) ->
    list(Backup, "findings", whole);
of_one(get, definitions, Backup, #{actor := Actor}) ->
    Read = rabbit_hot_backup_contents:definitions(Backup),
    Json = must(rabbit_hot_backup_audit:record(read_definitions, Actor, #{backup => Backup}, Read)),
    {ok_text, Json};
of_one(put, protection, Backup, #{body := Body, actor := Actor}) ->
    Fields = rabbit_hot_backup_mgmt_body:fields(Body, #{reason => text}),
    Reason = maps:get(reason, Fields, <<>>),
    rabbit_hot_backup:protect(Backup, Reason, Actor);
of_one(delete, protection, Backup, #{actor := Actor}) ->
    rabbit_hot_backup:unprotect(Backup, Actor).

-spec files_of([{binary(), binary() | true}]) -> {files, Node :: binary()}.
%% Of a cluster's backup each node has its own files.
files_of(Query) ->
    {files, rabbit_hot_backup_mgmt_page:text(<<"node">>, Query, atom_to_binary(node()))}.

-spec page(fun((Options :: [iodata()]) ->
                   {ok, [rabbit_hot_backup_program:object()], Counts :: rabbit_hot_backup_program:object()}
                 | {error, rabbit_hot_backup_protocol:error()}),
           [{binary(), binary() | true}]) -> reply().
%% The program sorts, filters and cuts: the broker never holds more than the page.
page(Read, Query) ->
    {Range, Options} = rabbit_hot_backup_mgmt_page:options(Query),
    case Read(Options) of
        {ok, Items, Counts} ->
            rabbit_hot_backup_mgmt_page:of_part(Range, rabbit_hot_backup_json:items(Items), Counts);
        {error, Error} ->
            {error, Error}
    end.

-spec list(Backup :: binary(), List :: string(), rabbit_hot_backup_contents:whose()) -> reply().
%% One that is bounded by what it is.
list(Backup, List, Whose) ->
    case rabbit_hot_backup_contents:list(Backup, List, Whose, []) of
        {ok, Items, _} -> {ok, rabbit_hot_backup_json:items(Items)};
        {error, Error} -> {error, Error}
    end.

-spec find(rabbit_hot_backup_catalogue:place(), Id :: binary(), [{binary(), binary() | true}]) ->
          {ok, binary()} | {error, rabbit_hot_backup_protocol:error()}.
%% The ID of an existing backup; unlike the program, it accepts no prefix of an ID. `latest` is the
%% newest readable backup or, with `at` in the query, the last one at or before that time.
find(Place, Id, Query) ->
    find(Place, Id, Query, read).

-spec find(rabbit_hot_backup_catalogue:place(), Id :: binary(), [{binary(), binary() | true}], read | change) ->
          {ok, binary()} | {error, rabbit_hot_backup_protocol:error()}.
find(Place, <<"latest">>, Query, Purpose) ->
    case rabbit_hot_backup_mgmt_page:time(<<"at">>, Query) of
        none -> latest(Place, #{purpose => Purpose}, "latest");
        {ok, Moment} ->
            latest(Place, #{purpose => Purpose, at => Moment}, "at or before that time");
        {error, Invalid} -> {error, Invalid}
    end;
find(Place, Id, _, _) ->
    case rabbit_hot_backup_catalogue:find(Place, Id) of
        {ok, null} -> {error, no_backup(Id)};
        {ok, _} -> {ok, Id};
        {error, Error} -> {error, Error}
    end.

-spec was_listed(Id :: binary()) -> boolean().
%% Saves a new listing for a request that waits for the program, which reports a deleted backup itself.
was_listed(Id) ->
    rabbit_hot_backup_catalogue:last_listed(Id) =/= [].

-spec find_to_read(Id :: binary(), [{binary(), binary() | true}]) ->
          {ok, binary()} | {error, rabbit_hot_backup_protocol:error()}.
find_to_read(Id, Query) ->
    case was_listed(Id) of
        true -> {ok, Id};
        false -> find_in_cluster(Id, Query)
    end.

-spec find_in_cluster(Id :: binary(), [{binary(), binary() | true}]) ->
          {ok, binary()} | {error, rabbit_hot_backup_protocol:error()}.
%% If this node's repository has no such backup, a cluster backup that the other nodes have.
find_in_cluster(Id, Query) ->
    case {find(repository, Id, Query), nodes(), rabbit_hot_backup_program:check_id(Id)} of
        {{error, #{code := not_found}} = Absent, [_ | _], ok} ->
            Selector = case {Id, rabbit_hot_backup_mgmt_page:time(<<"at">>, Query)} of
                           {<<"latest">>, {ok, Moment}} ->
                               %% The program rejects a time in the future.
                               Time = min(Moment, os:system_time(millisecond)),
                               ["--at=", calendar:system_time_to_rfc3339(Time, [{unit, millisecond}, {offset, "Z"}])];
                           _ -> Id
                       end,
            %% A backup that is listed here was passed over on purpose.
            case [Other || Other <- rabbit_hot_backup_contents:resolve(Selector),
                           find(repository, Other, []) =/= {ok, Other}] of
                [Backup] when Id =:= Backup; Id =:= <<"latest">> -> {ok, Backup};
                _ -> Absent
            end;
        {Found, _, _} ->
            Found
    end.

-spec latest(rabbit_hot_backup_catalogue:place(), Criteria :: map(), Description :: string()) ->
          {ok, binary()} | {error, rabbit_hot_backup_protocol:error()}.
latest(Place, Criteria, Description) ->
    case rabbit_hot_backup_catalogue:query(Place, Criteria#{kind => latest}) of
        {ok, #{<<"backup">> := null}} ->
            {error, no_backup(Description)};
        {ok, #{<<"backup">> := Id, <<"unreadable">> := Unreadable}} ->
            _ = [rabbit_hot_backup_compat:log(
                   warning, "using ~ts as the latest backup: ~ts is newer but cannot be read",
                   [Id, Newer]) || Newer <- Unreadable],
            {ok, Id};
        {error, Error} ->
            {error, Error}
    end.

-spec no_backup(iodata()) -> rabbit_hot_backup_protocol:error().
no_backup(Which) ->
    rabbit_hot_backup_protocol:error(not_found, "there is no backup ~ts", [Which]).
