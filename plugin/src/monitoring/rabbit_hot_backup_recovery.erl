%% Whether the recovery command that the operator keeps is outdated. The program decides
%% (sidecar/setup/recovery_review.hpp), and this module keeps its last answer.
-module(rabbit_hot_backup_recovery).

-export([review/0, warnings_after/1, warning/0, has_new_key/0, renew/0]).
-export([leave_note/2, leave_succession/2, instructions/0, renew_on_all/0]).

%% In milliseconds.
-define(TIMEOUT, 30000).

-spec warning() -> binary().
%% Empty if there is none.
warning() ->
    maps:get(<<"warning">>, last_review(), <<>>).

-spec has_new_key() -> boolean().
%% Whether the key is among what has changed.
has_new_key() ->
    maps:get(<<"has_new_key">>, last_review(), false).

-spec last_review() -> map().
last_review() ->
    application:get_env(rabbitmq_hot_backup, recovery_review, #{}).

-spec review() -> Warning :: binary().
review() ->
    Earlier = warning(),
    case request('review-recovery', #{record => file()}) of
        {ok, #{<<"warning">> := Warning} = Review} ->
            _ = [rabbit_hot_backup_compat:log(warning, "~ts", [Warning])
                 || Warning =/= Earlier, Warning =/= <<>>],
            ok = rabbit_hot_backup_compat:remember(recovery_review, Review),
            Warning;
        _ ->
            Earlier
    end.

-spec warnings_after(ChangedSettings :: [binary()]) -> [binary()].
warnings_after(Names) ->
    case lists:member(<<"copy_to">>, Names) orelse lists:member(<<"repository">>, Names) of
        true ->
            %% Otherwise another member would go on with its warning for minutes.
            Peers = rabbit_hot_backup_compat:running() -- [node()],
            _ = rabbit_hot_backup_release:multicall(Peers, ?MODULE, review, [], ?TIMEOUT),
            [Warning || Warning <- [review()], Warning =/= <<>>];
        false ->
            []
    end.

-spec renew() -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% `setup` prints the current command.
renew() ->
    case prim_file:delete(file()) of
        {error, Reason} when Reason =/= enoent ->
            {error, rabbit_hot_backup_protocol:error(failed, "cannot delete ~ts: ~ts",
                                                     [file(), file:format_error(Reason)])};
        _ ->
            ok = application:unset_env(rabbitmq_hot_backup, recovery_review),
            failure_in(request('review-recovery', #{record => file()}))
    end.

-spec renew_on_all() -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% The user has kept the current instructions.
renew_on_all() ->
    Peers = rabbit_hot_backup_compat:running() -- [node()],
    _ = rabbit_hot_backup_release:multicall(Peers, ?MODULE, renew, [], ?TIMEOUT),
    renew().

-spec instructions() ->
          {ok, rabbit_hot_backup_program:object()} | {error, rabbit_hot_backup_protocol:error()}.
%% What `setup` prints to keep. It has paths, but no secret.
instructions() ->
    case request('recovery-instructions', #{}) of
        {_, _} = Answer -> Answer;
        _ -> {error, rabbit_hot_backup_program:not_in_time()}
    end.

-spec leave_note(Location :: binary(), Destination :: binary()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
%% For `setup`, while the node still has the credentials of the location.
leave_note(Location, Destination) ->
    failure_in(request('move-note', #{location => Location, destination => Destination})).

-spec leave_succession(Location :: binary(), Succession :: binary()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
%% For `recover`: only the node has its repository, and the credentials of its destination.
leave_succession(Location, Succession) ->
    failure_in(request(succession, #{location => Location, succession => Succession})).

-spec failure_in(Result :: term()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% A timeout is none: the old location may be gone, and the periodic review repeats this one.
failure_in({error, Error}) -> {error, Error};
failure_in(_) -> ok.

-spec request(Name :: atom(), map()) -> Result :: term().
request(Name, Fields) ->
    case rabbit_hot_backup_identity:current() of
        none ->
            none;
        Identity ->
            State = rabbit_hot_backup_identity:to_json(Identity),
            Options = #{variables => rabbit_hot_backup_store:all_variables(), timeout => ?TIMEOUT},
            rabbit_hot_backup_worker:request(Name, Fields#{node => node(), state => State}, Options)
    end.

-spec file() -> binary().
file() ->
    <<(rabbit_hot_backup_compat:data_dir())/binary, "-backup_recovery">>.
