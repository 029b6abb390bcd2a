%% The newest backup of this node that was copied to the destination that `copy_to` names.
%%
%% It is recorded in a file beside the data directory, so its age is known after a restart even
%% while the destination is unreachable, which is when it matters.
-module(rabbit_hot_backup_last_copy).

-export([read/0, copied/2, appended/4, left_to/1, take_over/1, assessed/1, evidence/0]).
-export([time_of/1]).

-export_type([state/0]).

-type state() :: off | none | {copied, Backup :: binary(), UnixMilliseconds :: integer()}
               | {left_to, node()}.
%% `off`: no destination is configured. `none`: nothing was copied to it yet. The time is the one in
%% the ID of the backup, or of a later one that was unchanged.
%% `left_to`: another cluster member shares the repository and makes the copies.

-type entry() :: {copied, Backup :: binary()} | {left_to, node()} | none.

-spec read() -> state().
%% Reads the record. It is ignored if it is unreadable or for another destination.
read() ->
    case rabbit_hot_backup_settings:copy_to() of
        none -> off;
        Destination -> with_unchanged(state(entry(Destination)))
    end.

-spec evidence() -> map() | state().
%% Like read/0, but a copy comes with the program's facts from the last listing of the destination.
evidence() ->
    case read() of
        {copied, Backup, Time} ->
            (maps:with([since], appends(Backup)))#{
              id => Backup, time => Time, node => node(), facts => read_facts(facts_file()),
              earlier_facts => read_facts(earlier_facts_file())};
        State ->
            State
    end.

-spec assessed(Result :: {ok, rabbit_hot_backup_assessment:assessment()} | term()) -> ok.
%% After a listing that has failed, or that cannot be saved, the earlier facts are no evidence. They
%% only tell which backup was the last complete one.
assessed({ok, #{<<"facts">> := Facts}}) ->
    case rabbit_hot_backup_term_file:replace(facts_file(), Facts) of
        ok -> ok;
        {error, _} -> retire_facts()
    end;
assessed(_) ->
    retire_facts().

-spec read_facts(File :: binary()) -> binary().
read_facts(File) ->
    case prim_file:read_file(File) of
        {ok, Facts} -> Facts;
        {error, _} -> <<>>
    end.

-spec retire_facts() -> ok.
%% On a full disk, a deletion can succeed where a rename fails.
retire_facts() ->
    _ = prim_file:rename(facts_file(), earlier_facts_file()),
    _ = prim_file:delete(facts_file()),
    ok.

-spec facts_file() -> binary().
facts_file() ->
    iolist_to_binary([file(), "_facts"]).

-spec earlier_facts_file() -> binary().
earlier_facts_file() ->
    iolist_to_binary([file(), "_earlier_facts"]).

-spec copied(Destination :: binary(), Backup :: binary()) -> ok.
copied(Destination, Backup) ->
    %% Before the first copy, they are about another destination.
    _ = entry(Destination) =:= none andalso prim_file:delete(earlier_facts_file()),
    record(Destination, {copied, Backup}).

-spec appended(Destination :: binary(), Backup :: binary(), Since :: binary(), Until :: binary()) ->
          ok.
%% For a frequent schedule: every backup from `Since` to `Until` was copied or unchanged, and the
%% last one that was copied is `Backup`.
appended(Destination, Backup, Since, Until) ->
    {ok, From} = time_of(Since),
    {ok, To} = time_of(Until),
    ok = copied(Destination, Backup),
    rabbit_hot_backup_compat:remember(appended_copies,
                                      #{backup => Backup, since => From, until => To}).

-spec appends(Backup :: binary()) -> #{backup => binary(), since => integer(), until => integer()}.
appends(Backup) ->
    case application:get_env(rabbitmq_hot_backup, appended_copies, #{}) of
        #{backup := Backup} = Appends -> Appends;
        #{} -> #{}
    end.

-spec with_unchanged(state()) -> state().
with_unchanged({copied, Backup, Time}) -> {copied, Backup, maps:get(until, appends(Backup), Time)};
with_unchanged(State) -> State.

-spec left_to(node()) -> ok.
left_to(Node) ->
    case rabbit_hot_backup_settings:copy_to() of
        none -> ok;
        Destination -> record(Destination, {left_to, Node})
    end.

-spec take_over(Destination :: binary()) -> ok.
%% This node makes the copies from now on, so it has to report when they fail.
take_over(Destination) ->
    case entry(Destination) of
        {left_to, _} -> record(Destination, none);
        _ -> ok
    end.

-spec time_of(Backup :: term()) -> {ok, UnixMilliseconds :: integer()} | error.
%% The time in a backup's ID, which is not after its instant.
time_of(<<Year:4/binary, Month:2/binary, Day:2/binary, "T", Hour:2/binary, Minute:2/binary,
          Seconds/binary>>) ->
    Time = [Year, "-", Month, "-", Day, "T", Hour, ":", Minute, ":", Seconds],
    rabbit_hot_backup_time:parse(iolist_to_binary(Time));
time_of(_) ->
    error.

%% ------------------------------------------------------------------

-spec state(term()) -> state().
state({copied, Backup}) ->
    case time_of(Backup) of
        {ok, Milliseconds} -> {copied, Backup, Milliseconds};
        error -> none
    end;
state({left_to, Node}) when is_atom(Node) ->
    {left_to, Node};
state(_) ->
    none.

-spec entry(Destination :: binary()) -> term().
entry(Destination) ->
    case file:consult(file()) of
        {ok, [{Destination, Entry}]} -> Entry;
        _ -> none
    end.

-spec record(Destination :: binary(), entry()) -> ok.
record(Destination, Entry) ->
    case entry(Destination) =:= Entry
        orelse rabbit_hot_backup_term_file:write(file(), [{Destination, Entry}]) of
        {error, Reason} ->
            rabbit_hot_backup_compat:log(
              warning, "cannot write ~ts, so the reported age of the newest copy is too high: ~ts",
              [file(), file:format_error(Reason)]);
        _ ->
            ok
    end.

-spec file() -> binary().
file() ->
    <<(rabbit_hot_backup_compat:data_dir())/binary, "-backup_last_copy">>.
