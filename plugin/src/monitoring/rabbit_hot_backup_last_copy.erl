%% The newest backup of this node that was copied to the destination that `copy_to` names.
%%
%% It is recorded in a file beside the data directory, so its age is known after a restart even
%% while the destination is unreachable, which is when it matters.
-module(rabbit_hot_backup_last_copy).

-export([read/0, copied/2, appended/4, rewind/1, left_to/1, take_over/1, assessed/1, evidence/0]).
-export([news/0, heard/2, age/1, time_of/1]).

-export_type([state/0, point/0, news/0]).

-type state() :: off | none | {copied, Backup :: binary(), point() | none} | {left_to, node()}.
%% `off`: no destination is configured. `none`: nothing was copied to it yet.
%% `left_to`: another cluster member shares the repository and makes the copies.

-type point() :: #{id := binary(), time := UnixMilliseconds :: integer(),
                   omits_transient := boolean(), since => binary()}.
%% The recovery point (sidecar/diagnostics/recovery_point.hpp) of the last backup that omits
%% nothing, and was copied or unchanged. With a frequent schedule, so were all from `since` to it.

-type news() :: {Destination :: binary() | none, point() | none}.

-type details() :: #{time := UnixMilliseconds :: integer(), point := point() | none,
                     is_appended := boolean()}.
%% `time`: the instant of the backup, or of a later one that was unchanged.

-type entry() :: {copied, Backup :: binary(), details()} | {left_to, node()} | none.

%% In milliseconds.
-define(TIMEOUT, 60000).

-spec read() -> state().
%% Reads the record. It is ignored if it is unreadable or for another destination. The point is not
%% newer than that of a member that is down, which can no longer report its own.
read() ->
    case current_entry() of
        {copied, Backup, #{point := Own}} ->
            Down = [Point || {Node, Point} <- maps:to_list(points_of_peers()),
                             not lists:member(Node, nodes()),
                             lists:member(Node, rabbit_hot_backup_compat:members())],
            {copied, Backup, lists:foldl(fun older/2, Own, Down)};
        State ->
            State
    end.

-spec age(point()) -> Milliseconds :: number().
age(#{id := Backup, time := Time}) ->
    rabbit_hot_backup_clock_steps:age(Backup, Time).

-spec evidence() -> map() | state().
%% The record for the program, with its facts from the last listing of the destination.
evidence() ->
    case current_entry() of
        {copied, Backup, Details} ->
            Details#{id => Backup, node => node(), peers => points_of_peers(),
                     facts => read_facts(facts_file()),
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
    record_copy(Destination, Backup, Backup, #{}).

-spec appended(Destination :: binary(), Backup :: binary(), Since :: binary(), Until :: binary()) ->
          ok.
%% For a frequent schedule: every backup from `Since` to `Until` was copied or unchanged, and the
%% last one that was copied is `Backup`.
appended(Destination, Backup, Since, Until) ->
    record_copy(Destination, Backup, Until, #{since => Since}).

-spec rewind(Remaining :: rabbit_hot_backup_program:object()) -> ok.
%% The recorded copy was deleted. This is the newest one that the destination still has.
rewind(#{<<"id">> := Backup, <<"time">> := Instant} = Remaining) ->
    Point = case Remaining of
                #{<<"point">> := #{<<"id">> := Id, <<"time">> := Time,
                                   <<"omits_transient">> := Omits}} ->
                    #{id => Id, time => Time, omits_transient => Omits};
                #{} ->
                    none
            end,
    case current_entry() of
        {copied, _, _} ->
            record(rabbit_hot_backup_settings:copy_to(),
                   {copied, Backup, #{time => Instant, point => Point, is_appended => false}});
        _ ->
            ok
    end.

-spec record_copy(Destination :: binary(), Backup :: binary(), Until :: binary(),
                  #{since => binary()}) -> ok.
record_copy(Destination, Backup, Until, Chain) ->
    Earlier = case entry(Destination) of
                  {copied, _, #{point := Known}} ->
                      Known;
                  _ ->
                      %% Before the first copy, they are about another destination.
                      _ = prim_file:delete(earlier_facts_file()),
                      none
              end,
    {Instant, Point} = case describe(Until) of
                           {Time, none} -> {Time, Earlier};
                           {Time, New} -> {Time, maps:merge(New, Chain)}
                       end,
    Details = #{time => Instant, point => Point, is_appended => Chain =/= #{}},
    record(Destination, {copied, Backup, Details}).

-spec describe(Backup :: binary()) -> {Instant :: integer(), point() | none}.
describe(Backup) ->
    Repository = rabbit_hot_backup_settings:repository(),
    Request = #{repository => Repository, backup => Backup},
    Options = #{lane => {repository, Repository}, timeout => ?TIMEOUT},
    case rabbit_hot_backup_worker:request('recovery-point', Request, Options) of
        {ok, #{<<"instant">> := Instant, <<"time">> := Time, <<"omits_transient">> := Omits}} ->
            {Instant, #{id => Backup, time => Time, omits_transient => Omits}};
        {ok, #{<<"instant">> := Instant}} ->
            {Instant, none};
        _ ->
            {ok, Start} = time_of(Backup),
            {Start, none}
    end.

-spec news() -> news().
%% What the other members have to know of this one's copies, in case it goes down.
news() ->
    Point = case current_entry() of
                {copied, _, #{point := Own}} -> Own;
                _ -> none
            end,
    {rabbit_hot_backup_settings:copy_to(), Point}.

-spec heard(node(), news()) -> ok.
%% Only rabbit_hot_backup_monitor calls this.
heard(Node, News) ->
    rabbit_hot_backup_compat:remember(copies_of_peers, (peers())#{Node => News}).

-spec peers() -> #{node() => news()}.
peers() ->
    application:get_env(rabbitmq_hot_backup, copies_of_peers, #{}).

-spec points_of_peers() -> #{node() => point()}.
%% Of those that copy to this node's destination. Nothing is known about any other.
points_of_peers() ->
    Own = rabbit_hot_backup_settings:copy_to(),
    maps:from_list([{Node, Point} || rabbit_hot_backup_settings:schedule_scope() =:= cluster,
                                     {Node, {Destination, #{} = Point}} <- maps:to_list(peers()),
                                     Destination =:= Own]).

-spec older(point(), point() | none) -> point() | none.
older(#{id := Id} = One, #{id := OtherId}) when Id < OtherId -> One;
older(_, Other) -> Other.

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
time_of(Backup) ->
    rabbit_hot_backup_cluster_id:time_of(Backup).

%% ------------------------------------------------------------------

-spec current_entry() -> entry() | off.
current_entry() ->
    case rabbit_hot_backup_settings:copy_to() of
        none -> off;
        Destination -> entry(Destination)
    end.

-spec entry(Destination :: binary()) -> entry().
entry(Destination) ->
    case file:consult(file()) of
        {ok, [{Destination, {copied, _, #{time := _, point := _}} = Entry}]} -> Entry;
        {ok, [{Destination, {copied, Backup}}]} -> entry_of_version_1(Backup, time_of(Backup));
        {ok, [{Destination, {left_to, Node}}]} when is_atom(Node) -> {left_to, Node};
        _ -> none
    end.

-spec entry_of_version_1(Backup :: binary(), {ok, Start :: integer()} | error) -> entry().
entry_of_version_1(Backup, {ok, Start}) ->
    Point = #{id => Backup, time => Start, omits_transient => false},
    {copied, Backup, #{time => Start, point => Point, is_appended => false}};
entry_of_version_1(_, error) ->
    none.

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
