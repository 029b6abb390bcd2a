%% What a node remembers of its repositories.
-module(rabbit_hot_backup_repositories_tests).

-include_lib("eunit/include/eunit.hrl").

-import(rabbit_hot_backup_repositories, [known/1, remember_copies/2]).

repositories_test_() ->
    {foreach,
     fun() ->
             Directory = hot_backup_harness:temp_dir(),
             application:set_env(mnesia, dir, filename:join(Directory, "rabbit@node")),
             Directory
     end,
     fun hot_backup_harness:remove/1,
     [fun(Directory) -> fun() -> Test(Directory) end end
      || Test <- [fun the_latest_of_each_path_is_known/1, fun what_cannot_be_read_is_not_known/1,
                  fun what_cannot_be_written_is_an_error/1, fun old_ones_are_forgotten/1,
                  fun copies_do_not_become_the_last_repository/1]]}.

remember(Path, Id) ->
    rabbit_hot_backup_repositories:remember(Path, Id, none).

copies_do_not_become_the_last_repository(Directory) ->
    ok = remember(<<"/a">>, <<"1">>),
    ok = remember_copies(<<"/copies">>, <<"2">>),
    [File] = filelib:wildcard(filename:join(Directory, "rabbit@node-*")),
    ?assertEqual({ok, [{<<"/a">>, <<"1">>}, {<<"/copies">>, <<"2">>}]}, file:consult(File)).

the_latest_of_each_path_is_known(_) ->
    ?assertEqual(none, known(<<"/a">>)),
    ok = remember(<<"/a">>, <<"1">>),
    ok = remember(<<"/caf\303\251 \"b\"/">>, <<"2">>),
    ok = remember(<<"/a">>, <<"3">>),
    ?assertEqual({ok, <<"3">>}, known(<<"/a">>)),
    ?assertEqual({ok, <<"2">>}, known(<<"/caf\303\251 \"b\"/">>)).

what_cannot_be_read_is_not_known(Directory) ->
    ok = remember(<<"/a">>, <<"1">>),
    [File] = filelib:wildcard(filename:join(Directory, "rabbit@node-*")),
    ok = file:write_file(File, "{<<\"/a\">>, "),
    ?assertEqual(none, known(<<"/a">>)),
    ok = remember(<<"/a">>, <<"2">>),
    ?assertEqual({ok, <<"2">>}, known(<<"/a">>)).

what_cannot_be_written_is_an_error(Directory) ->
    application:set_env(mnesia, dir, filename:join([Directory, "nowhere", "rabbit@node"])),
    ?assertMatch({error, #{message := _, hint := _}}, remember(<<"/a">>, <<"1">>)).

old_ones_are_forgotten(Directory) ->
    ok = remember(<<"/a">>, <<"id">>),
    [File] = filelib:wildcard(filename:join(Directory, "rabbit@node-*")),
    ok = file:write_file(File, [io_lib:format("~p.~n", [{integer_to_binary(N), <<"id">>}])
                                || N <- lists:seq(1, 100)]),
    ok = remember(<<"/a">>, <<"id">>),
    ?assertEqual(none, known(<<"100">>)),
    ?assertEqual({ok, <<"id">>}, known(<<"99">>)).
