%% Requests to the program's workers: docs/internals/protocol.md, "Workers". Their names are in
%% sidecar/cli/worker/requests.cpp.
-module(rabbit_hot_backup_worker).

-export([request/3, in_time/1, start/2]).

-export_type([answer/0]).

-type lane() :: rabbit_hot_backup_idle_workers:lane().
-type object() :: rabbit_hot_backup_program:object().
-type error() :: {error, rabbit_hot_backup_protocol:error()}.
-type answer() :: {ok, object()} | error() | timeout.

-type options() :: #{timeout := pos_integer(), first_line => pos_integer(), lane => lane(),
                     variables => [rabbit_hot_backup_store:variable()]}.
%% Times are in milliseconds. Without a lane, the worker serves only this request. By default, only
%% a lane with a location gets the variables of the copy destination.

-spec request(Name :: atom(), Fields :: map(), options()) -> answer().
request(Name, Fields, #{timeout := Timeout} = Options) ->
    Lane = maps:get(lane, Options, once),
    Variables = case Options of
                    #{variables := Given} -> Given;
                    #{lane := {_, _}} -> rabbit_hot_backup_store:all_variables();
                    #{} -> rabbit_hot_backup_store:variables()
                end,
    Started = rabbit_hot_backup_program:start_in_worker(Lane, Name, Fields, Variables),
    case rabbit_hot_backup_program:await(Started, maps:get(first_line, Options, Timeout),
                                         Timeout) of
        {ok, [Summary]} -> {ok, maps:remove(<<"message_type">>, Summary)};
        {ok, _} -> {error, rabbit_hot_backup_program:not_understood()};
        {error, Error, _} -> {error, Error};
        {late, _} -> timeout
    end.

-spec in_time(answer()) -> {ok, object()} | error().
%% For a caller to which a timeout is an error like any other.
in_time(timeout) -> {error, rabbit_hot_backup_program:not_in_time()};
in_time(Answer) -> Answer.

-spec start(lane(), Arguments :: [iodata()]) ->
          {ok, rabbit_hot_backup_program:program()} | error().
%% As rabbit_hot_backup_program:start/1.
start(Lane, Arguments) ->
    Words = [unicode:characters_to_binary(Word) || Word <- Arguments ++ ["--json"]],
    rabbit_hot_backup_program:start_in_worker(Lane, command, #{arguments => Words},
                                              rabbit_hot_backup_store:all_variables()).
