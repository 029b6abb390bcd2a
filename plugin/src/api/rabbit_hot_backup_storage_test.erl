%% Tests a proposed repository and copy destination before they are saved.
%%
%% An HTTP request supplies only the locations, never an endpoint or credentials.
-module(rabbit_hot_backup_storage_test).

-export([check/4, check_privacy/2]).

-type place() :: {Setting :: binary(), Location :: binary()}.

%% For each location, in seconds.
-define(TIMEOUT, 15).

-spec check(Changed :: [binary()], Valid :: [{rabbit_hot_backup_setting:setting(), term()}],
            [rabbit_hot_backup_store:variable()], Writes :: boolean()) ->
          {Tested :: [binary()], [rabbit_hot_backup_parameter:problem()]}.
%% Tests only the changed locations, so that an outage of another one does not block the change.
check(Changed, Valid, Variables, Writes) ->
    Places = [{Name, rabbit_hot_backup_compat:path(Value)}
              || {#{name := Name, key := Key}, Value} <- Valid,
                 Key =:= repository orelse Key =:= copy_to, Value =/= none],
    Proposed = [Place || {Name, _} = Place <- Places, lists:member(Name, Changed)],
    case [filename:split(Location) -- [<<".">>] || Proposed =/= [], {_, Location} <- Places] of
        [Same, Same] ->
            {[], [{<<"copy_to">>,
                   <<"copy_to is the repository itself: use another machine or disk">>}]};
        _ ->
            {[Name || Writes, {Name, _} <- Proposed],
             [{Name, unicode:characters_to_binary([Name, ": ", string:trim(Reason, trailing, ".")])}
              || Writes, {Name, _} = Place <- Proposed,
                 {error, Reason} <- [test(Place, Variables)]]}
    end.

-spec check_privacy(Old :: rabbit_hot_backup_parameter:parameter(),
                    New :: rabbit_hot_backup_parameter:parameter()) ->
          ok | {error, rabbit_hot_backup_protocol:error()}.
%% Refuses a new location whose backups would be refused for lack of a key. Whether it works is not
%% tested, because its disk may be mounted later.
check_privacy(Old, New) ->
    Variables = rabbit_hot_backup_store:all_variables(New,
                                                      rabbit_hot_backup_local_settings:current()),
    Refusals = [Error || not rabbit_hot_backup_settings:allows_unencrypted(New),
                         Place <- places(New) -- places(Old),
                         {error, #{code := usage} = Error} <- [probe(Place, false, Variables)]],
    case Refusals of
        [] -> ok;
        [First | _] -> {error, First}
    end.

-spec places(rabbit_hot_backup_parameter:parameter()) -> [place()].
places(Parameter) ->
    case rabbit_hot_backup_settings:locations(Parameter) of
        {Repository, none} -> [{<<"repository">>, Repository}];
        {Repository, Destination} -> [{<<"repository">>, Repository}, {<<"copy_to">>, Destination}]
    end.

-spec test(place(), [rabbit_hot_backup_store:variable()]) -> ok | {error, unicode:chardata()}.
test({_, Location} = Place, Variables) ->
    case probe(Place, true, Variables) of
        {ok, _} ->
            ok;
        {error, Error} ->
            {error, rabbit_hot_backup_protocol:format_error(Error)};
        timeout ->
            {error, io_lib:format("~ts did not respond within ~b seconds", [Location, ?TIMEOUT])}
    end.

-spec probe(place(), Writes :: boolean(), [rabbit_hot_backup_store:variable()]) ->
          {ok, rabbit_hot_backup_program:object()} | {error, rabbit_hot_backup_protocol:error()} |
          timeout.
probe({Name, Location}, Writes, Variables) ->
    Request = #{setting => Name, location => Location, writes => Writes},
    rabbit_hot_backup_worker:request(probe, Request,
                                     #{variables => Variables, timeout => ?TIMEOUT * 1000}).
