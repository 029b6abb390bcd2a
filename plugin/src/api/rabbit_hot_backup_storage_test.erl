%% Tests a proposed repository and copy destination before they are saved.
%%
%% An HTTP request supplies only the locations, never an endpoint or credentials.
-module(rabbit_hot_backup_storage_test).

-export([check/4]).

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
              || Writes, {Name, Location} <- Proposed,
                 {error, Reason} <- [probe(Location, Variables)]]}
    end.

-spec probe(Location :: binary(), [{string(), string()}]) -> ok | {error, unicode:chardata()}.
probe(Location, Variables) ->
    case rabbit_hot_backup_program:request("probe", #{location => Location}, Variables,
                                           ?TIMEOUT * 1000) of
        {ok, _} ->
            ok;
        {error, Error} ->
            {error, rabbit_hot_backup_protocol:format_error(Error)};
        timeout ->
            {error, io_lib:format("~ts did not respond within ~b seconds", [Location, ?TIMEOUT])}
    end.
