%% Recognizes a failure for lack of space. Retention normally follows a success, so without an
%% exception for these failures a full disk would stay full.
-module(rabbit_hot_backup_disk_full).

-export([is_cause_of/1]).

-spec is_cause_of(rabbit_hot_backup_protocol:error()) -> boolean().
is_cause_of(Error) ->
    maps:get(cause, Error, none) =:= <<"no_space">>.
