%% Sandbox login: an authentication backend that admits only the users that the program creates.
%%
%% A sandbox has the backup's users, but not the listeners, certificates and mechanisms that keep
%% them out of the real broker. They stay in its metadata, so that a drill can compare them. Every
%% protocol authenticates through `auth_backends`, which is empty while the sandbox boots: RabbitMQ
%% would reject a backend that belongs to no plugin.
-module(rabbit_hot_backup_sandbox_login).

-export([open/1, user_login_authentication/2]).

-spec open(Prefix :: binary()) -> ok.
%% From now on, admits the internal users whose names begin with `Prefix`.
open(Prefix) ->
    ok = persistent_term:put(?MODULE, Prefix),
    application:set_env(rabbit, auth_backends, [{?MODULE, rabbit_auth_backend_internal}]).

-spec user_login_authentication(User :: term(), Properties :: term()) -> tuple().
user_login_authentication(User, Properties) ->
    Prefix = persistent_term:get(?MODULE),
    Size = byte_size(Prefix),
    case User of
        <<Prefix:Size/binary, _/binary>> ->
            rabbit_auth_backend_internal:user_login_authentication(User, Properties);
        _ ->
            {refused, "a sandbox admits none of the backup's users", []}
    end.
