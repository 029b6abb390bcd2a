%% What a boot does with the data files of 1.3.0, and with those that a reset of Khepri has left.
-module(rabbit_hot_backup_data_files_tests).

-include_lib("eunit/include/eunit.hrl").

-define(NEW, "rabbitmq_metadata/").
-define(SERVER, "coordination/rabbit@node/UID/config").

data_files_test_() ->
    Cases = [fun a_blank_node_stays_blank/0, fun old_files_move/0, fun old_files_are_newer/0,
             fun a_reset_ends_the_files_of_either_location/0, fun only_a_reset_deletes/0,
             fun a_reset_ends_an_unused_wal_link/0],
    {foreach,
     fun() ->
             Directory = hot_backup_harness:temp_dir(),
             application:set_env(mnesia, dir, Directory),
             Directory
     end,
     fun hot_backup_harness:remove/1, Cases}.

a_blank_node_stays_blank() ->
    boot(),
    ?assertEqual([], filelib:wildcard("*", directory())).

old_files_move() ->
    write(?SERVER, ""),
    write_all("", {khepri, <<"UID">>}),
    [write(Name, "") || Name <- ["hot_backup_settings~", "hot_backup_fence.1", "hot_backup_mine"]],
    ?assertEqual([path("hot_backup_fence"), path(?NEW "hot_backup_fence")], fence_paths()),
    boot(),
    ?assertEqual([?SERVER, "hot_backup_mine" | all(?NEW)], files()).

old_files_are_newer() ->
    write_all(?NEW, {mnesia, 1}),
    write(?NEW "hot_backup_spool/1.tap", ""),
    write(?NEW "hot_backup_fence", "b@host 2 admitted\n"),
    write_all("", {mnesia, 2}),
    write("hot_backup_fence", "b@host 1 fenced\n"),
    boot(),
    ?assertEqual(all(?NEW), files()),
    ?assertMatch({{mnesia, 2}, _}, binary_to_term(read(?NEW "hot_backup_settings"))),
    ?assertEqual(<<"b@host 1 fenced\nb@host 2 admitted\n">>, read(?NEW "hot_backup_fence")).

a_reset_ends_the_files_of_either_location() ->
    write(?SERVER, ""),
    [write_all(Location, {khepri, <<"EARLIER">>}) || Location <- ["", ?NEW]],
    ?assertEqual([], fence_paths()),
    boot(),
    ?assertEqual([?SERVER], files()).

only_a_reset_deletes() ->
    write("coordination", "not a directory"),
    Keeps = fun(Store) ->
                    write_all(?NEW, Store),
                    boot(),
                    files() =:= ["coordination" | all(?NEW)]
            end,
    ?assertEqual([true, true, true], lists:map(Keeps, [{khepri, <<"UID">>}, {mnesia, 1}, none])).

a_reset_ends_an_unused_wal_link() ->
    ok = file:make_symlink("elsewhere", path("quorum_wal")),
    Reset = fun(WalDirectory) ->
                    application:set_env(ra, wal_data_dir, path(WalDirectory)),
                    write_all(?NEW, {khepri, <<"EARLIER">>}),
                    boot(),
                    file:read_link(path("quorum_wal"))
            end,
    ?assertEqual({ok, "elsewhere"}, Reset("quorum_wal/rabbit@node")),
    ?assertEqual({error, enoent}, Reset("elsewhere")).

%% ------------------------------------------------------------------

boot() -> ok = rabbit_hot_backup_data_files:boot().

fence_paths() -> rabbit_hot_backup_data_files:valid_paths(directory(), fence).

all(Location) ->
    [Location ++ "hot_backup_" ++ Name
     || Name <- ["fence", "identity", "restored", "settings", "spool/undo/origin"]].

write_all(Location, Store) ->
    [write(Name, "") || Name <- all(Location)],
    write(Location ++ "hot_backup_settings",
          [term_to_binary({Store, {1, #{}}}), term_to_binary([])]).

files() ->
    [Name || Name <- filelib:wildcard("**", directory()), filelib:is_regular(path(Name))].

write(Name, Bytes) ->
    ok = filelib:ensure_dir(path(Name)),
    ok = file:write_file(path(Name), Bytes).

read(Name) ->
    {ok, Bytes} = file:read_file(path(Name)),
    Bytes.

path(Name) -> iolist_to_binary(filename:join(directory(), Name)).

directory() -> mnesia:system_info(directory).
