%% Whether the recovery command that the operator keeps is outdated. The program decides
%% (sidecar/setup/recovery_review.hpp), and this module keeps its last answer.
-module(rabbit_hot_backup_recovery).

-export([review/0, warnings_after/1]).

%% Called by the program.
-export([warning/0, renew/0, leave_note/2]).

%% In milliseconds.
-define(TIMEOUT, 30000).

-spec warning() -> binary().
%% Empty if there is none.
warning() ->
    application:get_env(rabbitmq_hot_backup, recovery_warning, <<>>).

-spec review() -> Warning :: binary().
review() ->
    Earlier = warning(),
    case request("review-recovery", #{record => file()}) of
        {ok, #{<<"warning">> := Warning}} ->
            _ = [rabbit_hot_backup_compat:log(warning, "~ts", [Warning])
                 || Warning =/= Earlier, Warning =/= <<>>],
            ok = rabbit_hot_backup_compat:remember(recovery_warning, Warning),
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
            ok = application:unset_env(rabbitmq_hot_backup, recovery_warning),
            failure_in(request("review-recovery", #{record => file()}))
    end.

-spec leave_note(Location :: binary(), Destination :: binary()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
%% For `setup`, while the node still has the credentials of the location.
leave_note(Location, Destination) ->
    failure_in(request("move-note", #{location => Location, destination => Destination})).

-spec failure_in(Result :: term()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% A timeout is none: the old location may be gone, and the periodic review repeats this one.
failure_in({error, Error}) -> {error, Error};
failure_in(_) -> ok.

-spec request(Command :: string(), map()) -> Result :: term().
request(Command, Fields) ->
    case rabbit_hot_backup_identity:current() of
        none ->
            none;
        Identity ->
            State = rabbit_hot_backup_identity:to_json(Identity),
            rabbit_hot_backup_program:request(Command, Fields#{node => node(), state => State},
                                              rabbit_hot_backup_store:all_variables(), ?TIMEOUT)
    end.

-spec file() -> binary().
file() ->
    <<(rabbit_hot_backup_compat:data_dir())/binary, "-backup_recovery">>.
