%% Message search across queues and backups: one limited run of `search`, in the caller's process.
-module(rabbit_hot_backup_search).

-export([run/1]).

-export_type([question/0]).

-type question() :: #{limit := pos_integer(), seconds := pos_integer(), atom() => term()}.
%% The other keys are those of rabbit_hot_backup_restore_options.

%% How long the program may take beyond the search itself, in milliseconds.
-define(OVERHEAD, 20000).

-spec run(question()) ->
          {ok, rabbit_hot_backup_program:object()} | {error, rabbit_hot_backup_protocol:error()}.
%% Runs the search and returns the program's summary, with the `hits`.
run(#{limit := Limit, seconds := Seconds} = Question) ->
    Arguments = ["search", "--repository", rabbit_hot_backup_settings:repository(),
                 "--hits", integer_to_list(Limit), "--seconds", integer_to_list(Seconds)
                 | rabbit_hot_backup_commands:own_backups()]
        ++ rabbit_hot_backup_restore_options:arguments(Question),
    case rabbit_hot_backup_read_limiter:pass(
           fun() -> rabbit_hot_backup_program:run(Arguments, Seconds * 1000 + ?OVERHEAD) end) of
        {ok, Objects} ->
            [Summary] = rabbit_hot_backup_program:of_type(<<"summary">>, Objects),
            {ok, Summary#{<<"hits">> => rabbit_hot_backup_program:of_type(<<"match">>, Objects)}};
        {error, Error} ->
            {error, Error}
    end.
