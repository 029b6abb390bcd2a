%% What an engine may ask for: docs/internals/protocol.md, "Engine to plugin".
%%
%% Each operation becomes a plan, which the session carries out: an answer at once, work for a
%% worker because it may take a while, or a stream. The arguments are checked here.
-module(rabbit_hot_backup_operations).

-behaviour(rabbit_hot_backup_session).

-export([info/0, plan/3, not_done/2, progressed/2, unreadable/1]).
-import(rabbit_hot_backup_requests, [answer_of/1]).

-type context() :: #{session := pid(),
                     holder := pid(),
                     job := rabbit_hot_backup_jobs:id() | undefined,
                     part := rabbit_hot_backup_part:id() | undefined,
                     checkpoint := rabbit_hot_backup_instant:checkpoint() | undefined}.
%% Who asks, what it is a part of, and what it holds.

-type answer() :: rabbit_hot_backup_requests:answer().

-type plan() :: rabbit_hot_backup_session:plan().

%% The longest hold, in microseconds, whatever is asked for: clients would take the node for dead.
-define(LONGEST_PAUSE, 10 * 1000 * 1000).

%% The longest time that a queue gets to say what it holds, in milliseconds: the stream must not
%% stand still for so long that it is given up.
-define(LONGEST_INQUIRY, 10 * 1000).

-spec info() -> rabbit_hot_backup_protocol:details().
%% The metadata store is asked, which may be busy.
info() ->
    rabbit_hot_backup_describe:info().

-spec not_done(atom() | {unknown, binary()}, context()) -> ok.
%% A checkpoint that is activated nevertheless would be nobody's.
not_done(checkpoint_begin, #{session := Session, checkpoint := undefined}) ->
    rabbit_hot_backup_checkpoints:release(Session);
not_done(_, _) ->
    ok.

-spec progressed(rabbit_hot_backup_protocol:details(), context()) -> ok.
progressed(#{job := Job, phase := Phase, done := Done, total := Total},
           #{session := Session, job := Job, part := Part})
  when is_binary(Phase), is_integer(Done), is_integer(Total) ->
    _ = [rabbit_hot_backup_part:progressed(Part, {Phase, Done, Total}) || Part =/= undefined],
    rabbit_hot_backup_jobs:progress(Session, Job, #{phase => Phase, progress => {Done, Total}});
progressed(_, _) ->
    ok.

-spec unreadable(term()) -> rabbit_hot_backup_protocol:error().
unreadable(#{code := _, message := _} = Error) ->
    Error;
unreadable(Reason) ->
    rabbit_hot_backup_protocol:error(
      failed, "cannot read the data to stream: ~ts",
      [rabbit_hot_backup_reason:describe(Reason)],
      "Try again: a Mnesia checkpoint cannot be read while a node joins or leaves the cluster, or "
      "while a table is created or deleted. If the error persists, see the broker's log.").

-spec wishes(rabbit_hot_backup_jobs:id(), rabbit_hot_backup_jobs:part() | #{}) ->
          rabbit_hot_backup_jobs:wishes().
wishes(Id, Part) ->
    case rabbit_hot_backup_jobs:find(Id) of
        {ok, #{wishes := Wishes}} -> Wishes;
        _ -> rabbit_hot_backup_jobs:wishes(Part)
    end.

-spec with_schedule(rabbit_hot_backup_jobs:id(), Settings) -> Settings
              when Settings :: rabbit_hot_backup_protocol:details().
%% Only scheduled backups are paced, and only if no rate limit sets their speed.
with_schedule(Id, Settings) ->
    Scheduler = rabbit_hot_backup_jobs:scheduler(),
    case {rabbit_hot_backup_jobs:find(Id), Settings} of
        {{ok, #{actor := Scheduler}}, #{rate_limit := 0}} ->
            Settings#{scheduled => true, pacing => rabbit_hot_backup_settings:pacing()};
        {{ok, #{actor := Scheduler}}, _} ->
            Settings#{scheduled => true};
        _ ->
            Settings
    end.

-spec job_begun({ok, rabbit_hot_backup_jobs:id()} | {error, rabbit_hot_backup_protocol:error()},
                Repository :: binary()) -> answer().
job_begun({ok, Id}, Repository) ->
    Part = rabbit_hot_backup_part:of_job(Id),
    Log = rabbit_hot_backup_log_control:stored_in(Repository),
    Settings = #{max_pause => rabbit_hot_backup_settings:max_pause(),
                 rate_limit => rabbit_hot_backup_settings:rate_limit(),
                 compression => rabbit_hot_backup_settings:compression(),
                 secrets => rabbit_hot_backup_settings:secrets(),
                 transient => rabbit_hot_backup_transient:is_default(),
                 lock_patience => rabbit_hot_backup_contention:lock_patience(),
                 published => rabbit_hot_backup_jobs:published()},
    {ok, with_schedule(Id, maps:merge(Settings#{job => Id}, maps:merge(Log, wishes(Id, Part)))),
     #{job => Id, part => maps:get(cluster_backup, Part, undefined)}};
job_begun({error, Error}, _) ->
    {error, Error}.

-spec release_spool(Release :: fun(() -> term()), context()) -> plan().
release_spool(Release, #{part := Part}) ->
    {later, fun() ->
                    case Part =:= undefined andalso awaits_cluster_backup() of
                        true -> answer_of(ok);
                        false -> answer_of(Release())
                    end
            end}.

-spec awaits_cluster_backup() -> boolean().
%% The other members do not see a backup of this node alone, so the next scheduled backup of the
%% cluster stores the spools again.
awaits_cluster_backup() ->
    length(rabbit_hot_backup_compat:members()) > 1
        andalso rabbit_hot_backup_settings:schedules_cluster().

-spec plan(atom() | {unknown, binary()}, rabbit_hot_backup_protocol:details(), context()) ->
          plan().
plan(job_begin, #{kind := backup, repository := Repository} = Arguments, #{session := Session})
  when is_binary(Repository) ->
    Order = maps:with([kind, repository, job], Arguments),
    Begin = fun() -> rabbit_hot_backup_jobs:begin_job(Session, Order) end,
    case Begin() of
        {error, #{code := busy}} ->
            Wait = fun() -> rabbit_hot_backup_contention:start(backup, none, Begin) end,
            {later, fun() -> job_begun(Wait(), Repository) end};
        Begun ->
            {now, job_begun(Begun, Repository)}
    end;
plan(job_end, #{job := Id, outcome := Outcome} = Arguments, #{session := Session, part := Part})
  when Outcome =:= done; Outcome =:= failed; Outcome =:= cancelled ->
    case outcome(Arguments) of
        {ok, Details} ->
            case rabbit_hot_backup_jobs:end_job(Session, Id, Outcome, whole(Part, Details)) of
                ok -> {now, {ok, #{}, #{job => undefined, part => undefined}}};
                {error, Error} -> {now, {error, Error}}
            end;
        error ->
            bad_arguments(job_end)
    end;
plan(describe, Arguments, _) ->
    {later, fun() ->
                    {ok, maps:merge(rabbit_hot_backup_describe:describe(),
                                    known_repository(Arguments)), #{}}
            end};
plan(stamp, #{sequence := Sequence, forked := Forked}, _)
  when is_integer(Sequence), Sequence > 0, is_binary(Forked) ->
    {later, fun() ->
                    ok = rabbit_hot_backup_identity:stamp(Sequence, Forked),
                    {ok, #{state => rabbit_hot_backup_identity:to_json(rabbit_hot_backup_identity:current())}, #{}}
            end};
plan(remember_repository, #{path := Path, id := Id} = Arguments, _)
  when is_binary(Path), is_binary(Id) ->
    MasterKey = case Arguments of
                    #{master_key := Key} when is_binary(Key) -> Key;
                    _ -> none
                end,
    {later, fun() ->
                    case rabbit_hot_backup_repositories:remember(Path, Id, MasterKey) of
                        ok -> {ok, #{}, #{}};
                        {error, Error} -> {error, Error}
                    end
            end};
plan(checkpoint_begin, Arguments, #{session := Session, checkpoint := undefined} = Context) ->
    Lock = maps:get(lock, Arguments, false) =:= true,
    {later, fun() -> holding(rabbit_hot_backup_instant:start(at(Context), Session, Lock)) end};
plan(checkpoint_begin, _, _) ->
    {now, {error, rabbit_hot_backup_protocol:error(
                    busy, "this session already has a checkpoint", [],
                    "End it before starting another.")}};
plan(stop, _, #{checkpoint := undefined}) ->
    failed("cannot pause without a checkpoint");
plan(stop, #{max_pause := MaxPause} = Arguments, #{checkpoint := Checkpoint} = Context)
  when is_integer(MaxPause), MaxPause > 0 ->
    Longest = min(MaxPause, ?LONGEST_PAUSE),
    Validation = maps:get(dead_letters, Arguments, none),
    At = rabbit_hot_backup_instant:validating(at(Context), Validation),
    {later, fun() -> holding(rabbit_hot_backup_instant:stop(Longest, Checkpoint, At, Context)) end};
plan(log_warning, #{message := Message}, _) when is_binary(Message) ->
    {later, fun() -> answer_of(rabbit_hot_backup_compat:log(warning, "~ts", [Message])) end};
plan(checkpoint_stream, _, #{checkpoint := undefined}) ->
    failed("there is no checkpoint to stream");
plan(checkpoint_stream, #{stream := Stream}, #{checkpoint := Checkpoint})
  when is_integer(Stream), Stream >= 0 ->
    case rabbit_hot_backup_instant:has_metadata(Checkpoint) of
        true ->
            {stream, Stream,
             fun(HandOver) -> rabbit_hot_backup_instant:read(Checkpoint, HandOver) end};
        false ->
            failed("another node backs up the metadata")
    end;
plan(statistics_stream, #{stream := Stream}, _) when is_integer(Stream), Stream >= 0 ->
    {stream, Stream, fun rabbit_hot_backup_statistics:run/1};
plan(inventory_stream, #{stream := Stream, timeout := Timeout}, _)
  when is_integer(Stream), Stream >= 0, is_integer(Timeout), Timeout > 0 ->
    {stream, Stream, fun(HandOver) ->
                             rabbit_hot_backup_inventory:run(min(Timeout, ?LONGEST_INQUIRY),
                                                             HandOver)
                     end};
plan(flow_stream, #{stream := Stream}, _) when is_integer(Stream), Stream >= 0 ->
    {stream, Stream, fun rabbit_hot_backup_flow:run/1};
plan(census_stream, #{stream := Stream, flush := Flush, timeout := Timeout}, _)
  when is_integer(Stream), Stream >= 0, is_boolean(Flush), is_integer(Timeout), Timeout > 0 ->
    {stream, Stream, fun(HandOver) ->
                             rabbit_hot_backup_census:run(Flush, min(Timeout, ?LONGEST_INQUIRY),
                                                          HandOver)
                     end};
plan(transient_stream, #{stream := Stream, vhost := VHost, queue := Queue} = Request, _)
  when is_integer(Stream), Stream >= 0, is_binary(VHost), is_binary(Queue) ->
    Held = case Request of
               #{run := Run, held := ByLane} -> {Run, ByLane};
               #{} -> none
           end,
    {stream, Stream,
     fun(HandOver) -> rabbit_hot_backup_transient:run({VHost, Queue}, Held, HandOver) end};
plan(message_log_seal, #{stream := Stream}, _)
  when is_integer(Stream), Stream >= 0 ->
    {stream, Stream, fun rabbit_hot_backup_message_log:seal/1};
plan(receipts, #{add := Receipt}, _) when is_binary(Receipt) ->
    {later, fun() -> answer_of(rabbit_hot_backup_receipts:exchange(Receipt)) end};
plan(message_log_release, #{files := Files, deleted_members := Uids, cursor := Cursor}, Context)
  when length(Files) >= 0, length(Uids) >= 0, is_binary(Cursor) ->
    release_spool(fun() -> rabbit_hot_backup_message_log:release(Files, Uids, Cursor) end, Context);
plan(undo_log_seal, #{stream := Stream, instant := Instant}, _)
  when is_integer(Stream), Stream >= 0, is_integer(Instant) ->
    {stream, Stream, fun(HandOver) -> rabbit_hot_backup_undo_log:seal(Instant, HandOver) end};
plan(undo_log_release, #{cursor := Cursor}, Context) when is_binary(Cursor) ->
    release_spool(fun() -> rabbit_hot_backup_undo_log:release(Cursor) end, Context);
plan(checkpoint_end, _, #{session := Session, checkpoint := Checkpoint}) ->
    {end_checkpoint, fun() ->
                             _ = [rabbit_hot_backup_instant:release(Checkpoint)
                                  || Checkpoint =/= undefined],
                             ok = rabbit_hot_backup_checkpoints:deactivate(Session),
                             {ok, #{}, #{checkpoint => undefined}}
                     end};
plan(audit, Arguments, _) ->
    case rabbit_hot_backup_audit:reported(Arguments) of
        ok -> {now, {ok, #{}, #{}}};
        bad_arguments -> bad_arguments(audit)
    end;
plan(Operation, Arguments, _) when Operation =:= relay; Operation =:= relay_locate ->
    case rabbit_hot_backup_relay:plan(Operation, Arguments) of
        bad_arguments -> bad_arguments(Operation);
        Plan -> Plan
    end;
plan(definition_rules, _, _) ->
    {now, {ok, #{policy_keys => rabbit_hot_backup_compat:policy_keys(),
                 refused_arguments => rabbit_hot_backup_declaration:refused_arguments(),
                 exchange_types => rabbit_hot_backup_declaration:exchange_types(),
                 quorum_arguments => rabbit_hot_backup_declaration:quorum_arguments()}, #{}}};
plan(declare, #{definitions := Definitions}, _) when is_list(Definitions) ->
    case lists:all(fun rabbit_hot_backup_declaration:is_definition/1, Definitions) of
        true -> {later, fun() -> declare(Definitions) end};
        false -> bad_arguments(declare)
    end;
plan(withdraw_queue, #{vhost := VHost, queue := Queue}, _)
  when is_binary(VHost), is_binary(Queue) ->
    {later, fun() ->
                    {ok, #{withdrawn => rabbit_hot_backup_declaration:withdraw(VHost, Queue)}, #{}}
            end};
plan(route, #{vhost := VHost, messages := Messages}, _) when is_binary(VHost), is_list(Messages) ->
    if_valid(route, fun is_routable/1, Messages,
             fun() -> rabbit_hot_backup_routing:route(VHost, Messages) end);
plan(lock_queue, #{vhost := VHost, queue := Queue}, #{session := Session})
  when is_binary(VHost), is_binary(Queue) ->
    {later, fun() -> answer_of(rabbit_hot_backup_queue_lock:acquire({VHost, Queue}, Session)) end};
plan(fingerprint_stream, #{stream := Stream, vhost := VHost, queue := Queue,
                           source_queue := Source, source_version := Version,
                           identity_rules := Rules} = Request, _)
  when is_integer(Stream), Stream >= 0, is_binary(VHost), is_binary(Queue), is_binary(Source),
       is_binary(Version), is_binary(Rules) ->
    Known = maps:with([vhost, queue, source_queue, source_version, identity_rules], Request),
    {stream, Stream, fun(HandOver) -> rabbit_hot_backup_live_queue:run(Known, HandOver) end};
plan(hash_ring, #{vhost := VHost, exchange := Exchange, order := Order}, _)
  when is_binary(VHost), is_binary(Exchange), is_list(Order) ->
    {later, fun() -> {ok, rabbit_hot_backup_hash_ring:arrange(VHost, Exchange, Order), #{}} end};
plan(retain_messages, #{vhost := VHost, messages := Messages}, _) when is_binary(VHost) ->
    if_valid(retain_messages, fun is_retained/1, Messages,
             fun() -> rabbit_hot_backup_retained:retain(VHost, Messages) end);
plan(stream_info, #{vhost := VHost, queue := Queue, from_end := Counts}, _)
  when is_binary(VHost), is_binary(Queue), is_list(Counts) ->
    if_valid(stream_info, fun is_offset/1, Counts,
             fun() -> rabbit_hot_backup_osiris:info(VHost, Queue, Counts) end);
plan(stream_info, #{vhost := VHost, queue := Queue}, _) when is_binary(VHost), is_binary(Queue) ->
    {later, fun() -> answer_of(rabbit_hot_backup_osiris:info(VHost, Queue)) end};
plan(store_tracking, #{vhost := VHost, queue := Queue, entries := Entries, until := Until}, _)
  when is_binary(VHost), is_binary(Queue) ->
    Update = fun() -> rabbit_hot_backup_osiris:update_tracking(VHost, Queue, Entries, Until) end,
    case is_reachable(Until) of
        true -> if_valid(store_tracking, fun is_tracking/1, Entries, Update);
        false -> bad_arguments(store_tracking)
    end;
plan(store_tracking, #{vhost := VHost, queue := Queue, entries := Entries}, _)
  when is_binary(VHost), is_binary(Queue) ->
    if_valid(store_tracking, fun is_tracking/1, Entries,
             fun() -> rabbit_hot_backup_osiris:store_tracking(VHost, Queue, Entries) end);
plan(look_at_queues, #{queues := Queues}, _) ->
    if_valid(look_at_queues, fun is_queue/1, Queues, fun() -> look_at(Queues) end);
plan(keep_queues, #{queues := Queues}, _) ->
    if_valid(keep_queues, fun is_queue/1, Queues, fun() -> keep(Queues) end);
plan(Operation, Arguments, #{session := Session})
  when Operation =:= deliver_begin; Operation =:= deliver_part; Operation =:= deliver;
       Operation =:= deliver_end; Operation =:= deliver_status ->
    plan_delivery(Operation, Arguments, Session);
plan(Operation, Arguments, #{part := Part})
  when Operation =:= part_ready; Operation =:= part_prepared; Operation =:= cluster_published;
       Operation =:= part_share; Operation =:= part_shared; Operation =:= part_board;
       Operation =:= cluster_begin; Operation =:= cluster_status; Operation =:= cluster_cancel ->
    case rabbit_hot_backup_cluster_operations:plan(Operation, Arguments, Part) of
        bad_arguments -> bad_arguments(Operation);
        Plan -> Plan
    end;
plan(Operation, Arguments, #{session := Session})
  when Operation =:= standby_look; Operation =:= standby_lock; Operation =:= standby_write;
       Operation =:= standby_count; Operation =:= standby_take; Operation =:= standby_settle;
       Operation =:= standby_purge; Operation =:= standby_rules; Operation =:= standby_remove;
       Operation =:= standby_activity ->
    case rabbit_hot_backup_standby_operations:plan(Operation, Arguments, Session) of
        bad_arguments -> bad_arguments(Operation);
        Plan -> Plan
    end;
plan(Operation, _, _)
  when Operation =:= job_begin; Operation =:= job_end; Operation =:= stop;
       Operation =:= checkpoint_stream; Operation =:= statistics_stream;
       Operation =:= inventory_stream; Operation =:= remember_repository;
       Operation =:= census_stream; Operation =:= transient_stream; Operation =:= stamp;
       Operation =:= message_log_seal; Operation =:= message_log_release; Operation =:= receipts;
       Operation =:= undo_log_seal; Operation =:= undo_log_release;
       Operation =:= declare; Operation =:= withdraw_queue; Operation =:= route;
       Operation =:= lock_queue; Operation =:= fingerprint_stream; Operation =:= flow_stream;
       Operation =:= hash_ring; Operation =:= retain_messages;
       Operation =:= stream_info; Operation =:= store_tracking;
       Operation =:= look_at_queues; Operation =:= keep_queues ->
    bad_arguments(Operation);
plan({unknown, Name}, _, _) ->
    unsupported(Name);
plan(Operation, _, _) ->
    unsupported(atom_to_binary(Operation)).

-spec at(context()) -> rabbit_hot_backup_instant:at().
at(#{part := undefined}) -> fun rabbit_hot_backup_instant:alone/1;
at(#{part := Part}) -> fun(Step) -> rabbit_hot_backup_part:at(Part, Step) end.

-spec holding({ok, rabbit_hot_backup_protocol:details(), rabbit_hot_backup_instant:checkpoint()}
              | {error, rabbit_hot_backup_protocol:error()}) -> answer().
holding({ok, Result, Checkpoint}) -> {ok, Result, #{checkpoint => Checkpoint}};
holding({error, Error}) -> {error, Error}.

-spec known_repository(rabbit_hot_backup_protocol:details()) ->
          rabbit_hot_backup_protocol:details().
known_repository(#{repository := Path}) when is_binary(Path) ->
    case {rabbit_hot_backup_repositories:known(Path),
          rabbit_hot_backup_repositories:master_key(Path)} of
        {{ok, Id}, none} -> #{repository_id => Id};
        {{ok, Id}, MasterKey} -> #{repository_id => Id, master_key => MasterKey};
        {none, _} -> #{}
    end;
known_repository(_) ->
    #{}.

-spec bad_arguments(atom()) -> plan().
bad_arguments(Operation) ->
    {now, {error, rabbit_hot_backup_protocol:error(
                    failed, "invalid arguments for the operation ~ts", [Operation])}}.

-spec failed(string()) -> plan().
failed(Message) ->
    {now, {error, rabbit_hot_backup_protocol:error(failed, Message)}}.

-spec unsupported(binary()) -> plan().
unsupported(Operation) ->
    {now, {error, rabbit_hot_backup_protocol:error(
                    unsupported, "unknown operation ~ts", [Operation],
                    "Upgrade the plugin rabbitmq_hot_backup.")}}.

-spec outcome(rabbit_hot_backup_protocol:details()) ->
          {ok, rabbit_hot_backup_protocol:details()} | error.
outcome(#{outcome := done, backup := Backup, bytes := Bytes} = Arguments)
  when is_binary(Backup), is_integer(Bytes) ->
    Details = #{backup => Backup, bytes => Bytes,
                notices => rabbit_hot_backup_notices:from_engine(maps:get(notices, Arguments, []))},
    case Arguments of
        #{manifest_xxh3_128 := Digest} when is_binary(Digest) ->
            {ok, Details#{published => #{backup => Backup, manifest_xxh3_128 => Digest}}};
        #{} ->
            {ok, Details}
    end;
outcome(#{outcome := Outcome, error := #{message := Message} = Error} = Arguments)
  when Outcome =/= done, is_binary(Message) ->
    Known = rabbit_hot_backup_protocol:known_error(Error),
    {ok, (maps:with([bytes], Arguments))#{error => Known}};
outcome(_) ->
    error.

-spec whole(rabbit_hot_backup_part:id() | undefined, rabbit_hot_backup_protocol:details()) ->
          rabbit_hot_backup_protocol:details().
%% A part is no backup by itself: what was made is that of the cluster.
whole(Part, #{backup := _} = Details) when Part =/= undefined -> Details#{backup := Part};
whole(_, Details) -> Details.

%% ------------------------------------------------------------------
%% Restoring

-spec declare([rabbit_hot_backup_declaration:definition()]) -> answer().
%% The reasons of those that were refused, by their places.
declare(Definitions) ->
    Outcomes = rabbit_hot_backup_declaration:declare(Definitions),
    Numbered = lists:zip(lists:seq(0, length(Outcomes) - 1), Outcomes),
    {ok, #{refused => [#{number => Number, reason => Reason}
                       || {Number, {refused, Reason}} <- Numbered]}, #{}}.

-spec is_queue(term()) -> boolean().
is_queue({VHost, Name}) -> is_binary(VHost) andalso is_binary(Name);
is_queue(_) -> false.

-spec is_routable(term()) -> boolean().
is_routable({Exchange, RoutingKey, Properties}) ->
    is_binary(Exchange) andalso is_binary(RoutingKey) andalso is_binary(Properties);
is_routable(_) ->
    false.

-spec is_retained(term()) -> boolean().
is_retained({Topic, _, _, _}) -> is_binary(Topic);
is_retained(_) -> false.

-spec look_at([rabbit_hot_backup_compat:queue()]) -> {ok, map()}.
look_at(Queues) ->
    {ok, #{queues => rabbit_hot_backup_inventory:occupancy(Queues, ?LONGEST_INQUIRY)}}.

-spec keep([rabbit_hot_backup_compat:queue()]) -> ok.
keep(Queues) ->
    Renew = fun(Queue, _) -> rabbit_hot_backup_consumer_compat:renew_lease(Queue) end,
    _ = rabbit_hot_backup_inventory:ask_all(Renew, Queues, ?LONGEST_INQUIRY),
    ok.

-spec if_valid(Operation :: atom(), fun((term()) -> boolean()), Items :: term(),
               Work :: fun(() -> term())) -> plan().
%% Plans the work if `Items` is a list of valid items.
if_valid(Operation, IsValid, Items, Work) ->
    case is_list(Items) andalso lists:all(IsValid, Items) of
        true -> {later, fun() -> answer_of(Work()) end};
        false -> bad_arguments(Operation)
    end.

-spec plan_delivery(atom(), rabbit_hot_backup_protocol:details(), Session :: pid()) -> plan().
plan_delivery(Operation, Arguments, Session) ->
    case {Operation, key(Arguments), Arguments} of
        {deliver_begin, {ok, Key}, #{position := Position}}
          when is_integer(Position), Position >= 0 ->
            {later, fun() ->
                            answer_of(rabbit_hot_backup_delivery:open(Key, Session, Position))
                    end};
        {deliver_part, {ok, Key}, #{position := Position, body := Body}} when is_binary(Body) ->
            {later, fun() ->
                            answer_of(rabbit_hot_backup_delivery:append_part(
                                        Key, Session, Position, Body))
                    end};
        {deliver, {ok, Key}, #{position := Position, messages := Messages}} ->
            if_valid(deliver, fun is_message/1, Messages,
                     fun() ->
                             rabbit_hot_backup_delivery:deliver(Key, Session, Position, Messages)
                     end);
        {deliver_status, {ok, Key}, _} ->
            {later, fun() -> answer_of(rabbit_hot_backup_delivery:status(Key)) end};
        {deliver_end, {ok, Key}, _} ->
            {later, fun() -> answer_of(rabbit_hot_backup_delivery:close(Key, Session)) end};
        _ ->
            bad_arguments(Operation)
    end.

-spec key(rabbit_hot_backup_protocol:details()) -> {ok, rabbit_hot_backup_delivery:key()} | error.
key(#{transfer := Transfer, vhost := VHost, queue := Queue})
  when is_binary(Transfer), is_binary(VHost), is_binary(Queue) ->
    {ok, {Transfer, VHost, Queue}};
key(_) ->
    error.

-spec is_tracking(term()) -> boolean().
is_tracking({Type, Name, Value}) when Type =:= offset; Type =:= sequence ->
    is_binary(Name) andalso byte_size(Name) < 256 andalso is_between(0, Value, 1 bsl 64 - 1);
is_tracking({note, Name, Value}) ->
    is_binary(Name) andalso byte_size(Name) < 128 andalso is_offset(Value);
is_tracking(_) ->
    false.

-spec is_offset(term()) -> boolean().
is_offset(Number) -> is_between(0, Number, 1 bsl 62 - 1).

-spec is_reachable(term()) -> boolean().
%% Limits the fillers that take a stream to this offset to 5 MB.
is_reachable(Offset) -> is_between(0, Offset, 1 bsl 48).

-spec is_between(integer(), term(), integer()) -> boolean().
is_between(Least, Number, Most) ->
    is_integer(Number) andalso Least =< Number andalso Number =< Most.

-spec is_message(term()) -> boolean().
is_message({<<>>, <<>>, skipped, <<>>}) ->
    true;
is_message({Exchange, RoutingKey, {overdue, Form}, Bytes}) ->
    is_message({Exchange, RoutingKey, Form, Bytes});
is_message({Exchange, RoutingKey, {Received, Form}, Bytes})
  when is_integer(Received), Received >= 0, is_binary(Form) orelse tuple_size(Form) =:= 5 ->
    is_message({Exchange, RoutingKey, Form, Bytes});
is_message({<<>>, <<>>, {chunk, Records, FiltersSize, Trailer, LeastOffset, Marks}, Bytes})
  when is_list(Trailer), is_list(Marks), is_binary(Bytes), is_integer(FiltersSize) ->
    is_between(1, Records, 1 bsl 31)
        andalso (LeastOffset =:= none orelse is_reachable(LeastOffset))
        andalso lists:all(fun is_tracking/1, Trailer)
        andalso lists:all(fun({Key, Record}) -> is_integer(Key) andalso is_between(0, Record, Records - 1);
                             (_) -> false
                          end, Marks);
is_message({Exchange, RoutingKey, {Encoding, FormSize, PropertiesSize, BodyAt, BodySize}, Bytes}) ->
    (Encoding =:= container orelse Encoding =:= record)
        andalso lists:all(fun(Number) -> is_integer(Number) andalso Number >= 0 end,
                          [FormSize, PropertiesSize, BodyAt, BodySize])
        andalso lists:all(fun is_binary/1, [Exchange, RoutingKey, Bytes]);
is_message({Exchange, RoutingKey, Properties, Body}) ->
    is_binary(Exchange) andalso is_binary(RoutingKey) andalso is_binary(Properties)
        andalso is_binary(Body);
is_message(_) ->
    false.
