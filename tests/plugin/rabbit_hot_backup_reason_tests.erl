%% No Erlang term reaches a user: reasons become words, and terms go to the log only.
-module(rabbit_hot_backup_reason_tests).

-include_lib("eunit/include/eunit.hrl").

-export([log/2]).

-import(rabbit_hot_backup_reason, [describe/1]).

known_reasons_test_() ->
    Stack = [{lists, nth, 2, []}],
    [?_assertEqual(Words, describe(Reason))
     || {Reason, Words} <-
            [{killed, <<"the process was killed">>},
             {{timeout, {gen_server, call, [self(), x]}}, <<"the operation timed out">>},
             {{{noproc, {gen_server, call, [x, y]}}, Stack},
              <<"a required process is not running">>},
             {{{nodedown, 'rabbit@b'}, {gen_server, call, []}}, <<"node rabbit@b is unreachable">>},
             {{{badmatch, {error, emfile}}, Stack}, <<"too many open files">>},
             {{error, {file_error, "LATEST.LOG", enospc}}, <<"no space left on device">>},
             {{shutdown, #{code => failed, message => <<"why">>}}, <<"why">>}]].

an_unknown_reason_goes_to_the_log_only_test() ->
    ok = logger:add_handler(?MODULE, ?MODULE, #{config => self()}),
    Words = [describe(Reason)
             || Reason <- [{badmatch, {surprise, self()}}, surprise, "surprise", #{}]],
    ok = logger:remove_handler(?MODULE),
    ?assertEqual([<<"internal error (see the broker's log)">>], lists:usort(Words)),
    receive {logged, Line} -> ?assertNotEqual(nomatch, string:find(Line, "{badmatch,{surprise,<"))
    after 0 -> error(nothing_logged)
    end.

log(#{msg := {Format, Arguments}}, #{config := Test}) when is_list(Format) ->
    Test ! {logged, io_lib:format(Format, Arguments)};
log(_, _) ->
    ok.

only_the_log_and_files_get_terms_test_() ->
    {timeout, 120, fun only_the_log_and_files_get_terms/0}.

only_the_log_and_files_get_terms() ->
    Beams =
        filelib:wildcard(filename:join(filename:dirname(code:which(rabbit_hot_backup)), "*.beam")),
    ?assert(length(Beams) > 100),
    Found = [{Module, Format}
             || Beam <- Beams,
                {ok, {Module, [{abstract_code, {_, Forms}}]}} <-
                    [beam_lib:chunks(Beam, [abstract_code])],
                Format <- strings(Forms),
                re:run(Format, "~[0-9.*]*[tlkK]*[pPwW]", [unicode]) =/= nomatch,
                not is_allowed(Module, Format)],
    ?assertEqual([], Found).

strings({call, _, {remote, _, {atom, _, rabbit_hot_backup_compat}, {atom, _, log}}, _}) -> [];
strings({call, _, {remote, _, {atom, _, logger}, _}, _}) -> [];
strings({call, _, {atom, _, log}, [{atom, _, _Level}, _, _]}) -> [];
strings({string, _, Text}) -> [Text];
strings(Form) when is_tuple(Form) -> strings(tuple_to_list(Form));
strings(Forms) when is_list(Forms) -> lists:flatmap(fun strings/1, Forms);
strings(_) -> [].

%% Files for file:consult/1, and an opaque token.
is_allowed(_, "~p." ++ _) -> true;
is_allowed(rabbit_hot_backup_compat, "~w") -> true;
%% They quote a term that the user wrote, in advanced.config or with `rabbitmqctl eval`.
is_allowed(Module, Format) ->
    lists:member({Module, Format}, [{rabbit_hot_backup_settings, "~tp"},
                                    {rabbit_hot_backup_parameter, "~0tp"}]).
