%% Recognizes a failure for lack of space. Retention normally follows a success, so without an
%% exception for these failures a full disk would stay full.
-module(rabbit_hot_backup_disk_full).

-export([is_cause_of/1]).

-spec is_cause_of(rabbit_hot_backup_protocol:error()) -> boolean().
%% By the words of ENOSPC and EDQUOT, of the program's own check, and of min_free_space: the
%% program's errors have no code for it.
is_cause_of(#{message := Message}) ->
    binary:match(Message, [<<"No space left on device">>, <<"quota exceeded">>,
                           <<"not enough space">>, <<"min_free_space">>]) =/= nomatch.
