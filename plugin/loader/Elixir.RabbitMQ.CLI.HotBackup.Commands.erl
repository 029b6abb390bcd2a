%% Loader hook: loading this module adds the plugin's other modules to the code path.
%%
%% Its name makes it the first of the plugin's modules to be loaded: a booting node loads the first
%% file in `ebin`, and rabbitmqctl the application's first module that is named like a command. It
%% is not a command, so rabbitmqctl then skips it.
-module('Elixir.RabbitMQ.CLI.HotBackup.Commands').

-export([]).

-on_load(open/0).

-spec open() -> ok.
open() ->
    rabbit_hot_backup_loader:open().
