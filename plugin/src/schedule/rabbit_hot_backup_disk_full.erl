%% Recognizes a failure for lack of space. Retention normally follows a success, so without an
%% exception for these failures a full disk would stay full.
-module(rabbit_hot_backup_disk_full).

-export([is_cause_of/1]).

-spec is_cause_of(rabbit_hot_backup_protocol:error()) -> boolean().
is_cause_of(#{cause := Cause}) ->
    Cause =:= <<"no_space">>;
%% A cluster member with version 1.1.0 or earlier reports no cause.
is_cause_of(#{message := Message}) ->
    binary:match(Message, [<<"No space left on device">>, <<"quota exceeded">>,
                           <<"not enough space">>, <<"min_free_space">>]) =/= nomatch.
