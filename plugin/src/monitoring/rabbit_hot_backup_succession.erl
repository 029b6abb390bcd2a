%% Succession: an administrator's confirmation that other timelines have ended, which brings their
%% backups under this timeline's retention. docs/reference/identity.md, "Timelines".
%%
%% A review lists what retention would then delete, on every running member and in the off-site
%% copies. Its token is valid as long as those timelines and the retention rules stay the same.
-module(rabbit_hot_backup_succession).

-export([review/1, confirm/2]).

%% Called by other members.
-export([survey/0, deletions/1]).

-type error() :: {error, rabbit_hot_backup_protocol:error()}.
-type other() :: rabbit_hot_backup_identity_change:other().
-type place() :: {Location :: binary(), Rules :: [iodata()]}.
-type survey() :: [{place(), rabbit_hot_backup_assessment:assessment()}].
-type deletions() :: #{repository := binary(), backups := [binary()]}.
-type review() :: #{timelines := [#{atom() => term()}], deletions := [deletions()],
                    token := binary()}.

%% How long a member may take to read its repositories, in milliseconds.
-define(ANSWER, 180000).

-spec review(rabbit_hot_backup_timeline:name() | earlier) -> {ok, review()} | error().
%% Previews a succession. A concurrent timeline may belong to a live broker, so it must be named.
review(Wanted) ->
    then(on_members(survey, []),
         fun(Survey) ->
                 case select(Wanted, timelines(Survey)) of
                     [] -> {error, nothing_to_succeed(Wanted)};
                     Others -> review(Others, Survey)
                 end
         end).

-spec confirm(Token :: binary(), rabbit_hot_backup_jobs:actor()) -> ok | error().
%% Confirms a succession cluster-wide. The next retention run deletes the backups.
confirm(Token, Actor) ->
    then(on_members(survey, []),
         fun(Survey) ->
                 All = timelines(Survey),
                 succeed([Others
                          || [_ | _] = Others <- [select(earlier, All) | [[One] || One <- All]],
                             token(Others, Survey) =:= Token], Actor)
         end).

-spec survey() -> {ok, survey()} | error().
survey() ->
    ok = rabbit_hot_backup_identity:refresh(),
    collect([case rabbit_hot_backup_catalogue:assess(Location) of
                 {ok, Assessment} ->
                     {ok, [{Place, maps:with([<<"other_timelines">>], Assessment)}]};
                 {error, Error} ->
                     {error, Error};
                 timeout ->
                     {error, not_responding(Location)}
             end || {Location, _} = Place <- places()]).

-spec deletions([rabbit_hot_backup_timeline:succession()]) -> {ok, [deletions()]} | error().
deletions(Successions) ->
    #{timeline := Timeline} = Identity = rabbit_hot_backup_identity:current(),
    Confirmed = Identity#{timeline := rabbit_hot_backup_timeline:succeeding(Successions, Timeline)},
    %% Manual backups count, because their week only delays the deletion.
    collect([case rabbit_hot_backup_commands:plan_prune(Location, ["--no-keep-manual" | Rules],
                                                         Confirmed) of
                 {ok, Objects} -> {ok, [#{repository => Location, backups => Ids}
                                        || #{<<"removed">> := [_ | _] = Ids} <- Objects]};
                 {error, #{code := not_found}} -> {ok, []};
                 {error, Error} -> {error, Error}
             end || {Location, [_ | _] = Rules} <- places()]).

%% ------------------------------------------------------------------

-spec review([other(), ...], survey()) -> {ok, review()} | error().
review(Others, Survey) ->
    then(on_members(deletions, [successions(Others)]),
         fun(Deletions) ->
                 {ok, #{timelines => [maps:with([timeline, backups, newest, concurrent], One)
                                      || One <- Others],
                        deletions => lists:usort(Deletions), token => token(Others, Survey)}}
         end).

-spec succeed(Matches :: [[other()]], rabbit_hot_backup_jobs:actor()) -> ok | error().
succeed([], _) ->
    {error, rabbit_hot_backup_protocol:error(
              usage, "the token is invalid, or the timelines or retention rules have changed since "
                     "the review",
              [], "Review the succession again.")};
succeed([Others | _], Actor) ->
    Names = iolist_to_binary(lists:join(" ", [Name || #{timeline := Name} <- Others])),
    Succeed = fun(Timeline) ->
                      rabbit_hot_backup_timeline:succeeding(successions(Others), Timeline)
              end,
    rabbit_hot_backup_audit:record(confirm_succession, Actor, #{timeline => Names},
                                   rabbit_hot_backup_identity:change_timeline(Succeed)).

-spec places() -> [place()].
places() ->
    [{Location, rabbit_hot_backup_settings:retention_options(Rules)}
     || {Location, Rules} <-
            [{rabbit_hot_backup_settings:repository(), rabbit_hot_backup_settings:retention()},
             {rabbit_hot_backup_settings:copy_to(), rabbit_hot_backup_settings:copy_retention()}],
        Location =/= none].

-spec timelines(survey()) -> [other()].
timelines(Survey) ->
    rabbit_hot_backup_identity_change:timelines([Assessment || {_, Assessment} <- Survey]).

-spec select(rabbit_hot_backup_timeline:name() | earlier, [other()]) -> [other()].
select(earlier, Others) -> [Other || #{concurrent := false} = Other <- Others];
select(Name, Others) -> [Other || #{timeline := Of} = Other <- Others, Of =:= Name].

-spec successions([other()]) -> [rabbit_hot_backup_timeline:succession()].
successions(Others) ->
    [{Name, Through, Node} || #{timeline := Name, through := Through, node := Node} <- Others].

-spec token([other()], survey()) -> binary().
token(Others, Survey) ->
    Reviewed = {rabbit_hot_backup_identity:timeline(), successions(Others),
                lists:usort([Place || {Place, _} <- Survey])},
    iolist_to_binary(io_lib:format("~8.16.0b", [erlang:phash2(Reviewed, 1 bsl 32)])).

-spec on_members(Function :: atom(), [term()]) -> {ok, list()} | error().
%% A member without the plugin applies no retention.
on_members(Function, Arguments) ->
    collect([case rabbit_hot_backup_release:call(Node, ?MODULE, Function, Arguments, ?ANSWER) of
                 {badrpc, {'EXIT', {undef, _}}} -> {ok, []};
                 {badrpc, _} -> {error, not_responding(atom_to_binary(Node))};
                 Result -> Result
             end || Node <- rabbit_hot_backup_compat:running()]).

-spec collect([{ok, [Item]} | error()]) -> {ok, [Item]} | error().
collect(Results) ->
    case lists:keyfind(error, 1, Results) of
        false -> {ok, lists:append([Items || {ok, Items} <- Results])};
        Error -> Error
    end.

-spec then({ok, list()} | error(), fun((list()) -> Result)) -> Result | error().
then({ok, Items}, Next) -> Next(Items);
then({error, Error}, _) -> {error, Error}.

-spec not_responding(binary()) -> rabbit_hot_backup_protocol:error().
not_responding(What) ->
    rabbit_hot_backup_protocol:error(
      stalled, "cannot determine what would be deleted: ~ts is not responding", [What],
      "Check its disk or network, then try again.").

-spec nothing_to_succeed(rabbit_hot_backup_timeline:name() | earlier) ->
          rabbit_hot_backup_protocol:error().
nothing_to_succeed(earlier) ->
    rabbit_hot_backup_protocol:error(not_found, "there is no earlier timeline to succeed", [],
                                     "A timeline that ran concurrently with this one has to "
                                     "be named.");
nothing_to_succeed(Name) ->
    rabbit_hot_backup_protocol:error(not_found, "there is no timeline \"~ts\" to succeed", [Name],
                                     "`rabbitmq-hot-backup show` prints the timeline of a backup.").
