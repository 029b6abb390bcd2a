%% What a checkpoint is where the metadata is in Khepri: before a stop only what makes it short, and
%% from a successful stop on an export of the store as it was in it.
-module(rabbit_hot_backup_khepri_checkpoint).

-export([start/0, stop/4, follow/3, read/2, release/1]).

-export_type([checkpoint/0, hold/1]).

-type hold(Over) :: fun((rabbit_hot_backup_khepri:position(),
                         rabbit_hot_backup_holder:unchanged()) ->
                               {ok, rabbit_hot_backup_holder:held()}
                             | committed
                             | {over, Over}
                             | {error, rabbit_hot_backup_protocol:error()}).
%% How the node is held, with the store locked. `committed`: not at all, for others do not have what
%% was committed before. `over`: the stop is not wanted any more.

%% Up to 4.2 plugins may keep messages in Mnesia here, too: what it had committed when its log was
%% written.
-record(checkpoint, {commits :: rabbit_hot_backup_baseline:commits() | unknown,
                     names :: rabbit_hot_backup_ra_names:names(),
                     export = none :: rabbit_hot_backup_export:export() | none}).

-opaque checkpoint() :: #checkpoint{}.

%% How long the name of a Ra server may be on its way to the file, in milliseconds: beforehand, and
%% while changes of metadata wait.
-define(REGISTRATION, 2000).
-define(LATE_REGISTRATION, 200).

-spec start() -> {ok, checkpoint()} | {error, rabbit_hot_backup_protocol:error()}.
start() ->
    ok = rabbit_hot_backup_late_writes:flush(),
    Commits = rabbit_hot_backup_baseline:commits(),
    case rabbit_hot_backup_baseline:flush_log() of
        {ok, _} -> {ok, #checkpoint{commits = Commits,
                                    names = rabbit_hot_backup_ra_names:flush(?REGISTRATION)}};
        {error, Error} -> {error, Error}
    end.

-spec stop(MaxPause :: pos_integer(), checkpoint(), Session :: pid(), hold(Over)) ->
          {ok, rabbit_hot_backup_holder:held(), checkpoint()}
        | {committed, checkpoint()}
        | {over, Over, checkpoint()}
        | {error, rabbit_hot_backup_protocol:error()}.
%% Holds the node while the store is locked, for `MaxPause` microseconds at the most.
stop(MaxPause, Earlier, Session, Hold) ->
    ok = release(Earlier),
    {Checkpoint, Locks} = settle(Earlier#checkpoint{export = none}),
    HoldAndRelease = fun(Position, Unchanged) ->
                             Held = Hold(Position, Unchanged),
                             ok = rabbit_hot_backup_table_locks:release(Locks),
                             Held
                     end,
    Result = stop_settled(MaxPause, Checkpoint, Session, HoldAndRelease),
    ok = rabbit_hot_backup_table_locks:release(Locks),
    Result.

-spec settle(checkpoint()) -> {checkpoint(), rabbit_hot_backup_table_locks:locks()}.
%% Who writes to Mnesia all the time waits from here to the end of the hold.
settle(Checkpoint) ->
    case rabbit_hot_backup_compat:dirty_writers() of
        [] -> {Checkpoint, none};
        _ ->
            Locks = rabbit_hot_backup_table_locks:take([], self()),
            Commits = rabbit_hot_backup_baseline:commits(),
            case rabbit_hot_backup_baseline:flush_log() of
                {ok, _} -> {Checkpoint#checkpoint{commits = Commits}, Locks};
                {error, _} -> {Checkpoint#checkpoint{commits = unknown}, Locks}
            end
    end.

-spec stop_settled(pos_integer(), checkpoint(), pid(), hold(Over)) ->
          {ok, rabbit_hot_backup_holder:held(), checkpoint()}
        | {committed, checkpoint()}
        | {over, Over, checkpoint()}
        | {error, rabbit_hot_backup_protocol:error()}.
stop_settled(MaxPause, Checkpoint, Session, Hold) ->
    case rabbit_hot_backup_store_lock:take(Session, MaxPause) of
        {ok, Lock} ->
            Named = latest_names(Checkpoint),
            case Hold(rabbit_hot_backup_store_lock:position(Lock), unchanged(Named, Lock)) of
                {ok, #{outcome := held} = Held} ->
                    export(Held, Named, Lock);
                {ok, Held} ->
                    ok = rabbit_hot_backup_store_lock:release(Lock),
                    {ok, Held, Named};
                committed ->
                    ok = rabbit_hot_backup_store_lock:release(Lock),
                    {committed, Named};
                {over, What} ->
                    ok = rabbit_hot_backup_store_lock:release(Lock),
                    {over, What, Named};
                {error, Error} ->
                    ok = rabbit_hot_backup_store_lock:release(Lock),
                    {error, Error}
            end;
        busy ->
            {committed, Checkpoint};
        {error, Error} ->
            {error, Error}
    end.

-spec follow(checkpoint(), rabbit_hot_backup_khepri:position(), Hold) -> Result
              when Hold :: fun((rabbit_hot_backup_holder:unchanged()) ->
                                      {ok, rabbit_hot_backup_holder:held()} | {error, Error}),
                   Result :: {ok, rabbit_hot_backup_holder:held()} | {error, Error},
                   Error :: rabbit_hot_backup_protocol:error().
%% Holds a node of a cluster whose store is locked on another one, at a position which the log here
%% must not be beyond.
follow(Checkpoint, Position, Hold) ->
    {#checkpoint{names = Names} = Settled, Locks} = settle(Checkpoint),
    Followed = Hold(fun() -> is_within(Position) andalso is_unchanged(Settled) end),
    ok = rabbit_hot_backup_table_locks:release(Locks),
    case Followed of
        {ok, #{outcome := held} = Held} ->
            case rabbit_hot_backup_ra_names:is_confirmed(Names) of
                true -> {ok, Held};
                false -> {ok, Held#{outcome := committed}}
            end;
        Other ->
            Other
    end.

-spec is_within(rabbit_hot_backup_khepri:position()) -> boolean().
%% Counters only. What another leader has written is of a later term.
is_within(#{last := Last, term := Term}) ->
    case rabbit_hot_backup_khepri:position() of
        {ok, #{term := Term, last := Here}} -> Here =< Last;
        {ok, #{term := Earlier}} -> Earlier < Term;
        {error, _} -> false
    end.

-spec read(checkpoint(), rabbit_hot_backup_stream:hand_over()) -> ok | {error, term()}.
%% Reads the store as it was in the stop; without a stop, as it is now.
read(#checkpoint{export = none}, HandOver) ->
    Export = rabbit_hot_backup_export:start(self(), fun() -> true end),
    case rabbit_hot_backup_export:await(Export, infinity) of
        {ok, _} ->
            Result = rabbit_hot_backup_export:read(Export, HandOver),
            ok = rabbit_hot_backup_export:stop(Export),
            Result;
        {error, Reason} ->
            {error, Reason}
    end;
read(#checkpoint{export = Export}, HandOver) ->
    rabbit_hot_backup_export:read(Export, HandOver).

-spec release(checkpoint()) -> ok.
release(#checkpoint{export = none}) -> ok;
release(#checkpoint{export = Export}) -> rabbit_hot_backup_export:stop(Export).

-spec latest_names(checkpoint()) -> checkpoint().
%% While the store is locked no queue can be declared, so the last names come soon. They are
%% compared with the file only later, when the lock is released.
latest_names(#checkpoint{names = Names} = Checkpoint) ->
    case rabbit_hot_backup_ra_names:is_unchanged(Names) of
        true -> Checkpoint;
        false ->
            Checkpoint#checkpoint{names = rabbit_hot_backup_ra_names:flush(?LATE_REGISTRATION)}
    end.

-spec unchanged(checkpoint(), rabbit_hot_backup_store_lock:lock()) ->
          rabbit_hot_backup_holder:unchanged().
unchanged(Checkpoint, Lock) ->
    fun() -> rabbit_hot_backup_store_lock:is_unchanged(Lock) andalso is_unchanged(Checkpoint) end.

-spec is_unchanged(checkpoint()) -> boolean().
%% Reads of ETS tables and nothing else.
is_unchanged(#checkpoint{names = Names, commits = Commits}) ->
    rabbit_hot_backup_ra_names:is_unchanged(Names)
        andalso rabbit_hot_backup_baseline:commits() =:= Commits.

-spec export(rabbit_hot_backup_holder:held(), checkpoint(), rabbit_hot_backup_store_lock:lock()) ->
          {ok, rabbit_hot_backup_holder:held(), checkpoint()}.
export(Held, #checkpoint{names = Names} = Checkpoint, Lock) ->
    case rabbit_hot_backup_store_lock:export(Lock) of
        {ok, Export, Time} ->
            Outcome = case rabbit_hot_backup_ra_names:is_confirmed(Names) of
                          true -> held;
                          false -> committed
                      end,
            {ok, Held#{outcome := Outcome, store_us => Time},
             Checkpoint#checkpoint{export = Export}};
        {error, Reason} ->
            rabbit_hot_backup_compat:log(
              info, "the metadata store changed before it could be exported: ~tp", [Reason]),
            {ok, Held#{outcome := committed}, Checkpoint}
    end.
