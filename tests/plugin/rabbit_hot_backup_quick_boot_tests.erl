-module(rabbit_hot_backup_quick_boot_tests).

-include_lib("eunit/include/eunit.hrl").

%% The list of stdlib is in a private table of OTP. A release that changes that table fails here.
only_what_a_boot_uses_is_listed_and_loaded_test_() ->
    {timeout, 120,
     fun() ->
         ?assertNot(erlang:module_loaded(mnesia_tm)),
         ok = rabbit_hot_backup_quick_boot:load(),
         ?assert(erlang:module_loaded(mnesia_tm)),
         {ok, Listed} = application:get_key(stdlib, modules),
         ?assert(lists:member(lists, Listed)),
         ?assertNot(lists:member(zip, Listed)),
         ?assertNot(erlang:module_loaded(zip)),
         ?assertEqual({module, zip}, code:ensure_loaded(zip))
     end}.
