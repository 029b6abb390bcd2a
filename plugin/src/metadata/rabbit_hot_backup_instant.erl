%% Establishes a backup's point in time: checkpoints the metadata, then pauses the node. If nothing
%% was committed in between, the files and the metadata are consistent.
%%
%% A cluster backup takes the same steps on every node, with a barrier before each. The barrier is a
%% callback (at/0) that receives the step reached and returns the next one. A single node continues
%% immediately (alone/1).
%%
%% With Mnesia, every node counts its commits, one node activates the checkpoint, and then every
%% node settles the transactions that it takes part in and flushes its log. So some node detects any
%% concurrent commit, either in its count or as a transaction to settle. If no count has grown by
%% the pause, the pause matches the checkpoint. For Khepri, see rabbit_hot_backup_khepri_instant.
%%
%% All steps run in the session's workers.
-module(rabbit_hot_backup_instant).

-export([start/3, stop/4, read/2, has_metadata/1, release/1]).

-export([alone/1, validating/2]).

-export_type([checkpoint/0, at/0, step/0, order/0, attempt/0, verdict/0]).

-type at() :: fun((step()) -> order()).

-type step() :: based
              | {activated, [Member :: node()]}
              | {armed, #{holder := pid(), max_pause := pos_integer(), members => [node()],
                          dead_letters => rabbit_hot_backup_dead_letters:offer() | none}}
              | {locked, #{position := rabbit_hot_backup_khepri:position(),
                           max_pause := pos_integer(), _ => _}}
              | committed
              | {held, rabbit_hot_backup_holder:held()}.
%% The step that the node has reached. `based`: the commits are counted. `armed`: the node can be
%% paused; `members` is for Khepri. `committed`: the metadata changed before the pause.

-type order() :: {activate, attempt(), [node()]}
               | {flush, attempt(), Metadata :: node()}
               | {lock, attempt(), [node()], Members :: pos_integer()}
               | {hold, attempt(), rabbit_hot_backup_holder:appointment(),
                  rabbit_hot_backup_khepri:position() | none}
               | {verdict, attempt(), verdict()}
               | {fail, rabbit_hot_backup_protocol:error()}.
%% The next step. `flush` names the node that stores the metadata for all nodes. `lock` and the
%% position are for Khepri.

-type attempt() :: non_neg_integer().

-type verdict() :: held | committed | late | refused | apart | unsettled.

-record(checkpoint, {%% Where the metadata of all nodes is streamed from.
                     name = none :: rabbit_hot_backup_checkpoints:name() | none,
                     locks = none :: rabbit_hot_backup_table_locks:locks(),
                     baseline :: rabbit_hot_backup_baseline:baseline()}).

-opaque checkpoint() :: #checkpoint{}
                      | {khepri, HasMetadata :: boolean(),
                         rabbit_hot_backup_khepri_checkpoint:checkpoint()}
                      | {void, verdict()}.
%% `void`: the attempt ended before the pause.

-type metadata() :: #{name := rabbit_hot_backup_checkpoints:name(),
                      locks := rabbit_hot_backup_table_locks:locks(),
                      result := rabbit_hot_backup_protocol:details()}.
%% The checkpoint of the node that stores the metadata.

-type started() :: {ok, rabbit_hot_backup_protocol:details(), checkpoint()}
                 | {error, rabbit_hot_backup_protocol:error()}.

-spec alone(step()) -> order().
%% The barrier for a single node: returns the next step immediately.
alone(based) ->
    case rabbit_hot_backup_compat:metadata_store() of
        mnesia -> {activate, 0, []};
        khepri -> {flush, 0, node()}
    end;
alone({activated, _}) -> {flush, 0, node()};
alone({armed, #{members := _}}) -> {lock, 0, [node()], 1};
alone({Step, #{max_pause := MaxPause} = Armed}) when Step =:= armed; Step =:= locked ->
    Validation = rabbit_hot_backup_dead_letters:agree([Armed]),
    {hold, 0, Validation#{max_pause => MaxPause}, none};
alone(committed) -> {verdict, 0, committed};
alone({held, #{outcome := Outcome}}) -> {verdict, 0, Outcome}.

-spec validating(at(), Mode :: term()) -> at().
%% Offers to validate dead letters, if the program asks for that.
validating(At, Mode) when Mode =:= insist; Mode =:= report ->
    fun(Step) -> At(with_offer(Step, Mode =:= insist)) end;
validating(At, _) ->
    At.

-spec with_offer(step(), Insist :: boolean()) -> step().
with_offer({Step, Armed}, Insist) when Step =:= armed; Step =:= locked ->
    {Step, Armed#{dead_letters => rabbit_hot_backup_dead_letters:offer(Insist)}};
with_offer(Step, _) ->
    Step.

%% ------------------------------------------------------------------
%% The checkpoint

-spec start(at(), Session :: pid(), Lock :: boolean()) -> started().
start(At, Session, Lock) ->
    case rabbit_hot_backup_compat:metadata_store() of
        mnesia ->
            case rabbit_hot_backup_metadata:await_tables() of
                ok -> start_mnesia(At, Session, Lock);
                {error, Error} -> {error, Error}
            end;
        khepri ->
            case At(based) of
                {flush, _, Leader} -> start_khepri(Leader =:= node());
                Other -> not_started(Other)
            end
    end.

-spec start_mnesia(at(), Session :: pid(), Lock :: boolean()) -> started().
%% Only the node with the metadata is asked to lock, before the others count.
start_mnesia(At, Session, Lock) ->
    ok = rabbit_hot_backup_baseline:keep_ram_nodes(),
    Locks = lock(Lock, Session),
    Commits = rabbit_hot_backup_baseline:commits(),
    case At(based) of
        {activate, _, Nodes} ->
            activate(At, Session, Nodes, Locks, Commits);
        {flush, _, _} ->
            flush(Commits, none);
        Other ->
            ok = rabbit_hot_backup_table_locks:release(Locks),
            not_started(Other)
    end.

-spec lock(boolean(), Session :: pid()) -> rabbit_hot_backup_table_locks:locks().
lock(true, Session) ->
    {Tables, _} = rabbit_hot_backup_metadata:tables(rabbit_hot_backup_compat:members()),
    rabbit_hot_backup_table_locks:take(Tables, Session);
lock(false, _) ->
    none.

-spec activate(at(), pid(), [node()], rabbit_hot_backup_table_locks:locks(),
               rabbit_hot_backup_baseline:commits()) -> started().
activate(At, Session, Nodes, Locks, Commits) ->
    {Tables, Skipped} = rabbit_hot_backup_metadata:tables(Nodes),
    case rabbit_hot_backup_checkpoints:activate(Session, Tables) of
        {ok, #{name := Name, instant := Instant, activation_us := Duration}} ->
            Result = #{checkpoint => rabbit_hot_backup_checkpoints:readable(Name),
                       tables => [atom_to_binary(Table) || Table <- Tables],
                       skipped => Skipped,
                       instant => Instant,
                       activation_us => Duration},
            Members = rabbit_hot_backup_compat:members(),
            Metadata = #{name => Name, locks => Locks, result => Result},
            case At({activated, Members}) of
                {flush, _, _} ->
                    flush(Commits, Metadata);
                Other ->
                    ok = forget(Metadata, Session),
                    not_started(Other)
            end;
        {error, Error} ->
            ok = rabbit_hot_backup_table_locks:release(Locks),
            {error, Error}
    end.

-spec flush(rabbit_hot_backup_baseline:commits(), metadata() | none) -> started().
%% On an error the session releases the checkpoint.
flush(Commits, Metadata) ->
    case {rabbit_hot_backup_checkpoints:settle_and_flush(Commits), Metadata} of
        {{ok, Baseline}, #{name := Name, locks := Locks, result := Result}} ->
            started(Result#{metadata => true},
                    #checkpoint{name = Name, locks = Locks, baseline = Baseline});
        {{ok, Baseline}, none} ->
            started(without_metadata(mnesia), #checkpoint{baseline = Baseline});
        {{error, Error}, none} ->
            {error, Error};
        {{error, Error}, #{locks := Locks}} ->
            ok = rabbit_hot_backup_table_locks:release(Locks),
            {error, Error}
    end.

-spec started(rabbit_hot_backup_protocol:details(), #checkpoint{}) -> started().
started(Result, #checkpoint{baseline = Baseline} = Checkpoint) ->
    {ok, maps:merge(Result#{store => mnesia}, rabbit_hot_backup_baseline:log(Baseline)),
     Checkpoint}.

-spec start_khepri(HasMetadata :: boolean()) -> started().
start_khepri(HasMetadata) ->
    Start = erlang:monotonic_time(microsecond),
    case {rabbit_hot_backup_khepri_checkpoint:start(), HasMetadata} of
        {{ok, Checkpoint}, true} ->
            Duration = erlang:monotonic_time(microsecond) - Start,
            {ok, (without_metadata(khepri))#{metadata := true,
                                             checkpoint := <<"export of the Khepri store">>,
                                             activation_us := Duration},
             {khepri, true, Checkpoint}};
        {{ok, Checkpoint}, false} ->
            {ok, without_metadata(khepri), {khepri, false, Checkpoint}};
        {{error, Error}, _} ->
            {error, Error}
    end.

-spec without_metadata(mnesia | khepri) -> rabbit_hot_backup_protocol:details().
without_metadata(Store) ->
    #{metadata => false, checkpoint => <<"with another node of the cluster">>, store => Store,
      tables => [], skipped => [], instant => os:system_time(microsecond), activation_us => 0}.

-spec forget(metadata(), Session :: pid()) -> ok.
forget(#{locks := Locks}, Session) ->
    ok = rabbit_hot_backup_table_locks:release(Locks),
    rabbit_hot_backup_checkpoints:release(Session).

-spec not_started(order()) -> started().
%% The program's next `stop` request reports the outcome of the attempt.
not_started({verdict, _, Verdict}) ->
    {ok, without_metadata(rabbit_hot_backup_compat:metadata_store()), {void, Verdict}};
not_started({fail, Error}) ->
    {error, Error}.

-spec has_metadata(checkpoint()) -> boolean().
%% Whether the metadata can be read on this node. In a cluster, only one node has it.
has_metadata(#checkpoint{name = Name}) -> Name =/= none;
has_metadata({khepri, HasMetadata, _}) -> HasMetadata;
has_metadata({void, _}) -> false.

-spec read(checkpoint(), rabbit_hot_backup_stream:hand_over()) -> ok | {error, term()}.
read(#checkpoint{name = Name}, HandOver) ->
    rabbit_hot_backup_metadata:run({mnesia, Name}, HandOver);
read({khepri, true, Checkpoint}, HandOver) ->
    rabbit_hot_backup_khepri_checkpoint:read(Checkpoint, HandOver).

-spec release(checkpoint()) -> ok.
%% Releases the checkpoint's resources. rabbit_hot_backup_checkpoints owns the Mnesia checkpoint.
release(#checkpoint{locks = Locks}) -> rabbit_hot_backup_table_locks:release(Locks);
release({khepri, _, Checkpoint}) -> rabbit_hot_backup_khepri_checkpoint:release(Checkpoint);
release({void, _}) -> ok.

%% ------------------------------------------------------------------
%% The stop

-spec stop(MaxPause :: pos_integer(), checkpoint(), at(),
           #{session := pid(), holder := pid(), _ => _}) ->
          {ok, rabbit_hot_backup_holder:held(), checkpoint()}
        | {error, rabbit_hot_backup_protocol:error()}.
%% Pauses the node, unless the attempt is already known to have failed.
stop(_, {void, Verdict} = Checkpoint, _, _) ->
    {ok, rabbit_hot_backup_holder:not_held(Verdict), Checkpoint};
stop(MaxPause, {khepri, HasMetadata, Checkpoint}, At, Context) ->
    case rabbit_hot_backup_khepri_instant:stop(MaxPause, Checkpoint, At, Context) of
        {ok, Held, Order, Stopped} ->
            case judged(Held, Order) of
                {ok, Result} ->
                    {ok, Result, {khepri, HasMetadata, Stopped}};
                {error, Error} ->
                    ok = rabbit_hot_backup_khepri_checkpoint:release(Stopped),
                    {error, Error}
            end;
        {error, Error} ->
            {error, Error}
    end;
stop(MaxPause, #checkpoint{baseline = Baseline} = Checkpoint, At, #{holder := Holder}) ->
    Unchanged = fun() -> rabbit_hot_backup_baseline:is_unchanged(Baseline) end,
    Step = case Unchanged() of
               true -> {armed, #{holder => Holder, max_pause => MaxPause}};
               false -> committed
           end,
    Stopped = case At(Step) of
                  {hold, _, Appointment, _} ->
                      hold(Appointment, At, Holder, Baseline, Unchanged);
                  Other ->
                      judged(rabbit_hot_backup_holder:not_held(apart), Other)
              end,
    case Stopped of
        {ok, #{outcome := refused} = Held} ->
            %% The program may stop the node again with the same checkpoint.
            {ok, Held, Checkpoint};
        {ok, Held} ->
            ok = release(Checkpoint),
            {ok, Held, Checkpoint};
        {error, Error} ->
            ok = release(Checkpoint),
            {error, Error}
    end.

-spec hold(rabbit_hot_backup_holder:appointment(), at(), Holder :: pid(),
           rabbit_hot_backup_baseline:baseline(), rabbit_hot_backup_holder:unchanged()) ->
          {ok, rabbit_hot_backup_holder:held()} | {error, rabbit_hot_backup_protocol:error()}.
hold(Appointment, At, Holder, Baseline, Unchanged) ->
    case rabbit_hot_backup_dead_letters:hold(Holder, Appointment, Unchanged) of
        {ok, Held} ->
            Confirmed = rabbit_hot_backup_baseline:confirm(Held, Baseline),
            ok = rabbit_hot_backup_holder:log(Confirmed),
            judged(Confirmed, At({held, Confirmed}));
        {error, Error} ->
            {error, Error}
    end.

-spec judged(rabbit_hot_backup_holder:held(), order()) ->
          {ok, rabbit_hot_backup_holder:held()} | {error, rabbit_hot_backup_protocol:error()}.
%% All nodes have the same outcome, whatever it was on this one.
judged(Held, {verdict, _, Verdict}) ->
    {ok, maps:without([began, ended, heard], Held#{outcome := Verdict})};
judged(_, {fail, Error}) ->
    {error, Error}.
