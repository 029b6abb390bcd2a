%% Runs the program for one command or request: listing, verifying, deleting, restoring. What it
%% can do, and what it prints with `--json`, is in docs/reference/json.md.
%%
%% A program belongs to the process that started it and ends with it. What it prints is bounded:
%% nothing that it does makes the broker's memory grow without an end.
-module(rabbit_hot_backup_program).

-export([check_id/1, private/1, of_type/2]).
-export([run/2, run/3, run_to_summary/2, run_all/3, print/2]).
-export([start/1, tell/2, received/2, error_of/1, exited/1, interrupt/1, leave/2, kill/1]).
-export([start_in_worker/4, await/3, not_in_time/0, not_understood/0]).
-export([start_for_bytes/1, ask/1, receive_bytes/2]).

-export_type([result/0, program/0, object/0]).

-type result() :: {ok, [object()]} | {error, rabbit_hot_backup_protocol:error(), [object()]}
                | {late, rabbit_hot_backup_os_process:os_process()}.

-type object() :: #{binary() => term()}.
%% A line that the program printed: `message_type` says what it is.

-type variables() :: [rabbit_hot_backup_store:variable()].

-record(program, {port :: port(),
                  relay :: pid(),
                  watch :: reference(),
                  process :: rabbit_hot_backup_os_process:os_process(),
                  %% Of a worker that is kept after this request.
                reuse = none :: rabbit_hot_backup_idle_workers:use() | none,
                line = [] :: iodata(),
                  %% Bytes: of the line, and of all lines but those that tell progress.
                  length = 0 :: non_neg_integer(),
                  printed = 0 :: non_neg_integer()}).

-opaque program() :: #program{}.

%% The longest line, and all of a run that is kept, in bytes. `show` of a node with tens of
%% thousands of queues prints some megabytes in a line.
-define(LONGEST_LINE, 64 * 1024 * 1024).
%% How long a killed program may take to be gone.
-define(DEATH, 5000).
%% The exit status after SIGKILL.
-define(KILLED, 137).
%% Among the arguments, marks them as private.
-define(PRIVATE, "--private-arguments").

-spec check_id(Backup :: binary()) -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% Whether this may be a backup's ID, `latest`, or the beginning of an ID. Anything else must not
%% get among the program's arguments, where it might be taken for an option.
check_id(Backup) ->
    case re:run(Backup, "^[0-9A-Za-z][0-9A-Za-z.]*$", [{capture, none}, dollar_endonly]) of
        match -> ok;
        nomatch -> {error, rabbit_hot_backup_protocol:error(
                             not_found, "there is no backup ~ts", [Backup],
                             "List the backups to see the available IDs.")}
    end.

-spec private([iodata()]) -> [iodata()].
%% Keeps a command with these arguments out of the process list, which every user of the machine
%% can read. A worker runs it.
private([]) -> [];
private(Arguments) -> [?PRIVATE | Arguments].

-spec of_type(Type :: binary(), [object()]) -> [object()].
%% Those with this `message_type`, without it.
of_type(Type, Objects) ->
    [maps:remove(<<"message_type">>, Object) || #{<<"message_type">> := Its} = Object <- Objects, Its =:= Type].

-spec run([iodata()], Milliseconds :: pos_integer()) ->
          {ok, [object()]} | {error, rabbit_hot_backup_protocol:error()}.
%% Runs it to its end and returns what it printed, but for its progress.
run(Arguments, Milliseconds) ->
    run(Arguments, rabbit_hot_backup_store:all_variables(), Milliseconds).

-spec run([iodata()], variables(), Milliseconds :: pos_integer()) ->
          {ok, [object()]} | {error, rabbit_hot_backup_protocol:error()}.
%% With other storage settings than those in effect.
run(Arguments, Variables, Milliseconds) ->
    case await(open(Arguments ++ ["--json"], lines, Variables), Milliseconds, Milliseconds) of
        {ok, Objects} -> {ok, Objects};
        {error, Error, _} -> {error, Error};
        {late, _} -> {error, not_in_time()}
    end.

-spec run_to_summary([iodata()], Milliseconds :: pos_integer()) ->
          {ok, [object()]} | {error, rabbit_hot_backup_protocol:error()}.
%% Like run/2, but ignores an error after the summary, which only repeats the findings.
run_to_summary(Arguments, Milliseconds) ->
    case run_all(Arguments, Milliseconds, Milliseconds) of
        {ok, Objects} ->
            {ok, Objects};
        {error, Error, Objects} ->
            case lists:reverse(Objects) of
                [#{<<"message_type">> := <<"summary">>} | _] -> {ok, Objects};
                _ -> {error, Error}
            end;
        {late, _} ->
            {error, not_in_time()}
    end.

-spec run_all([iodata()], FirstLine :: pos_integer(), Milliseconds :: pos_integer()) -> result().
%% Like run/2, but its first line has to come earlier, and on failure also returns what was printed
%% before. `late`: it was killed, which does not help while a disk does not answer it.
run_all(Arguments, FirstLine, Milliseconds) ->
    await(start(Arguments), FirstLine, Milliseconds).

-spec await({ok, program()} | {error, rabbit_hot_backup_protocol:error()},
            FirstLine :: pos_integer(), Milliseconds :: pos_integer()) -> result().
await({ok, Program}, FirstLine, Milliseconds) ->
    Now = erlang:monotonic_time(millisecond),
    collect(Program, [], Now + FirstLine, Now + Milliseconds);
await({error, Error}, _, _) ->
    {error, Error, []}.

-spec collect(program(), [object()], Deadline :: integer(), Last :: integer()) -> result().
%% After a line the last deadline counts.
collect(#program{port = Port, process = Process} = Program, Objects, Deadline, Last) ->
    receive
        {Port, _} = Message ->
            case received(Message, Program) of
                {printed, #{<<"message_type">> := <<"status">>}, Read} ->
                    collect(Read, Objects, Last, Last);
                {printed, _, #program{printed = Printed}} when Printed > ?LONGEST_LINE ->
                    kill(Program),
                    {error, printed_too_much(), lists:reverse(Objects)};
                {printed, Object, Read} ->
                    collect(Read, [Object | Objects], Last, Last);
                {more, Read} ->
                    collect(Read, Objects, Deadline, Last);
                {broken, Error} ->
                    kill(Program),
                    {error, Error, lists:reverse(Objects)};
                {exited, Code} ->
                    result(Code, lists:reverse(Objects))
            end
    after max(0, Deadline - erlang:monotonic_time(millisecond)) ->
            kill(Program),
            ok = rabbit_hot_backup_idle_workers:killed(Program#program.reuse, Process),
            {late, Process}
    end.

-spec result(non_neg_integer(), [object()]) ->
          {ok, [object()]} | {error, rabbit_hot_backup_protocol:error(), [object()]}.
result(0, Objects) ->
    {ok, Objects};
result(Code, Objects) ->
    {Errors, Others} = lists:partition(
                         fun(#{<<"message_type">> := Type}) -> Type =:= <<"error">> end, Objects),
    case Errors of
        [Error | _] -> {error, error_of(Error), Others};
        [] -> {error, exited(Code), Others}
    end.

-spec print([iodata()], Milliseconds :: pos_integer()) ->
          {ok, Text :: binary()} | {error, rabbit_hot_backup_protocol:error()}.
%% Runs it to its end without `--json` and returns what it printed: for what is a document.
print(Arguments, Milliseconds) ->
    case start_for_bytes(Arguments) of
        {ok, Program} ->
            collect_text(Program, [], 0, erlang:monotonic_time(millisecond) + Milliseconds);
        {error, Error} ->
            {error, Error}
    end.

-spec collect_text(program(), iodata(), non_neg_integer(), Deadline :: integer()) ->
          {ok, binary()} | {error, rabbit_hot_backup_protocol:error()}.
collect_text(Program, _, Read, _) when Read > ?LONGEST_LINE ->
    kill(Program),
    {error, printed_too_much()};
collect_text(Program, Text, Read, Deadline) ->
    case receive_bytes(Program, max(0, Deadline - erlang:monotonic_time(millisecond))) of
        {bytes, Bytes} ->
            collect_text(Program, [Text, Bytes], Read + byte_size(Bytes), Deadline);
        {exited, 0} ->
            {ok, iolist_to_binary(Text)};
        {exited, Code} ->
            %% Its own words are in the output of the broker's service.
            {error, (exited(Code))#{code := error_code(Code)}};
        timeout ->
            kill(Program),
            {error, not_in_time()}
    end.

-spec exited(Code :: non_neg_integer()) -> rabbit_hot_backup_protocol:error().
%% Why it ended, when it did not say so itself.
exited(Code) ->
    rabbit_hot_backup_carrier:exited(rabbit_hot_backup_settings:executable(), Code).

-spec start([iodata()]) -> {ok, program()} | {error, rabbit_hot_backup_protocol:error()}.
start(Arguments) ->
    open(Arguments ++ ["--json"], lines).

-spec start_for_bytes([iodata()]) ->
          {ok, program()} | {error, rabbit_hot_backup_protocol:error()}.
%% One whose output is no lines, read with receive_bytes/2.
start_for_bytes(Arguments) ->
    open(Arguments, bytes).

-spec open([iodata()], lines | bytes) ->
          {ok, program()} | {error, rabbit_hot_backup_protocol:error()}.
open(Arguments, How) ->
    open(Arguments, How, rabbit_hot_backup_store:all_variables()).

-spec open([iodata()], lines | bytes, variables()) ->
          {ok, program()} | {error, rabbit_hot_backup_protocol:error()}.
open(Arguments, How, Variables) ->
    Words = [unicode:characters_to_binary(Word) || Word <- Arguments, Word =/= ?PRIVATE],
    case lists:member(?PRIVATE, Arguments) of
        true -> start_in_worker(once, command, #{arguments => Words}, Variables);
        false -> launch(Words, How, environment(Variables) ++ limits())
    end.

-spec start_in_worker(rabbit_hot_backup_idle_workers:lane() | once, Request :: atom(),
                      Fields :: map(), variables()) ->
          {ok, program()} | {error, rabbit_hot_backup_protocol:error()}.
%% The end of the request then appears as the program's exit.
start_in_worker(Lane, Request, Fields, Variables) ->
    case find_worker(Lane, environment(Variables)) of
        {ok, Program} ->
            Limits = [unicode:characters_to_binary(Text) || {_, Text} <- limits()],
            ok = tell(Program, #{request => Request, fields => Fields,
                                 limits => iolist_to_binary(Limits)}),
            {ok, Program};
        {error, Error} ->
            {error, Error}
    end.

-spec find_worker(rabbit_hot_backup_idle_workers:lane() | once, variables()) ->
          {ok, program()} | {error, rabbit_hot_backup_protocol:error()}.
find_worker(once, Environment) ->
    launch([<<"worker">>, <<"--json">>], lines, Environment);
find_worker(Lane, Environment) ->
    %% A digest, because the variables have secrets.
    Digest = erlang:md5(term_to_binary({rabbit_hot_backup_settings:executable(), Environment})),
    Use = {Lane, Digest},
    Found = case rabbit_hot_backup_idle_workers:take(Use) of
                {ok, {Relay, Port, Process}} -> watched(Relay, Port, Process);
                none -> find_worker(once, Environment);
                stuck -> {error, not_in_time()}
            end,
    case Found of
        {ok, Program} -> {ok, Program#program{reuse = Use}};
        {error, Error} -> {error, Error}
    end.

-spec environment(variables()) -> variables().
environment(Variables) ->
    [{"RABBITMQ_ERLANG_COOKIE", atom_to_list(erlang:get_cookie())},
     {"HOT_BACKUP_PORT_NODE", atom_to_list(node())},
     {"HOT_BACKUP_PLUGIN_VERSION", binary_to_list(rabbit_hot_backup_release:version())}
     | Variables ++ rabbit_hot_backup_compat:variables()].

-spec limits() -> variables().
limits() ->
    rabbit_hot_backup_compat:limits_variable().

-spec launch(Arguments :: [binary()], lines | bytes, Environment :: variables()) ->
          {ok, program()} | {error, rabbit_hot_backup_protocol:error()}.
launch(Arguments, How, Environment) ->
    Executable = rabbit_hot_backup_settings:executable(),
    Settings = [{args, Arguments}, use_stdio, hide, {cd, "/"}, {env, Environment}],
    case rabbit_hot_backup_shared_port:open(Executable, Settings, How) of
        {ok, Relay, Port, Process} -> watched(Relay, Port, Process);
        {error, Reason} -> {error, rabbit_hot_backup_carrier:cannot_start(Executable, Reason)}
    end.

-spec watched(pid(), port(), rabbit_hot_backup_os_process:os_process()) ->
          {ok, program()} | {error, rabbit_hot_backup_protocol:error()}.
watched(Relay, Port, Process) ->
    case rabbit_hot_backup_programs:watch(Process) of
        {ok, Watch} ->
            {ok, #program{port = Port, relay = Relay, watch = Watch, process = Process}};
        stopping ->
            end_at_once(Relay, Port, Process),
            {error, rabbit_hot_backup_protocol:error(cancelled, "the plugin is being stopped")}
    end.

-spec end_at_once(pid(), port(), rabbit_hot_backup_os_process:os_process()) -> ok.
end_at_once(Relay, Port, Process) ->
    rabbit_hot_backup_os_process:kill(Process),
    _ = rabbit_hot_backup_os_process:wait(Process, ?DEATH),
    rabbit_hot_backup_shared_port:close(Relay, Port).

-spec received(term(), program()) ->
          {printed, object(), program()} | {more, program()}
        | {broken, rabbit_hot_backup_protocol:error()}
        | {exited, Code :: non_neg_integer()}
        | ignored.
%% What an Erlang message means that came to the program's owner. The exit code comes last.
received({Port, {data, {_, Piece}}}, #program{port = Port, length = Length})
  when Length + byte_size(Piece) > ?LONGEST_LINE ->
    {broken, printed_too_much()};
received({Port, {data, {noeol, Piece}}},
         #program{port = Port, line = Line, length = Length} = Program) ->
    {more, Program#program{line = [Line, Piece], length = Length + byte_size(Piece)}};
received({Port, {data, {eol, Piece}}},
         #program{port = Port, line = Line, length = Length, printed = Printed} = Program) ->
    Next = Program#program{line = [], length = 0},
    try rabbit_hot_backup_compat:decode_json(iolist_to_binary([Line, Piece])) of
        #{<<"message_type">> := <<"status">>} = Object ->
            {printed, Object, Next};
        #{<<"message_type">> := <<"done">>} ->
            ok = release(Program),
            {exited, 0};
        #{<<"message_type">> := _} = Object ->
            {printed, Object, Next#program{printed = Printed + Length + byte_size(Piece)}};
        _ ->
            {broken, not_understood()}
    catch
        error:_ -> {broken, not_understood()}
    end;
received({Port, {exit_status, Code}}, #program{port = Port, watch = Watch}) ->
    ok = rabbit_hot_backup_programs:forget(Watch),
    {exited, Code};
received({Port, broken}, #program{port = Port}) ->
    {broken, rabbit_hot_backup_protocol:error(
               failed, "the connection to the backup process was lost", [],
               "See the output of the broker's service for its last messages.")};
received(_, _) ->
    ignored.

-spec release(program()) -> ok.
%% A worker that is not kept exits at the end of its input.
release(#program{port = Port, relay = Relay, watch = Watch, process = Process, reuse = Use}) ->
    ok = case rabbit_hot_backup_idle_workers:keep(Use, {Relay, Port, Process}) of
             kept -> ok;
             refused -> rabbit_hot_backup_shared_port:close(Relay, Port)
         end,
    rabbit_hot_backup_programs:forget(Watch).

-spec ask(program()) -> ok.
%% One byte on its standard input, if it still runs.
ask(Program) ->
    send(Program, <<1>>).

-spec tell(program(), map()) -> ok.
%% A line of JSON, likewise. One at a time: with more unread the caller would be suspended.
tell(Program, Object) ->
    send(Program, [rabbit_hot_backup_compat:encode_json(Object), $\n]).

-spec send(program(), iodata()) -> ok.
send(#program{port = Port}, Bytes) ->
    try erlang:port_command(Port, Bytes) of
        true -> ok
    catch
        error:badarg -> ok
    end.

-spec receive_bytes(program(), Milliseconds :: non_neg_integer()) ->
          {bytes, binary()} | {exited, Code :: non_neg_integer()} | timeout.
%% Waits for what it prints next. Only its owner may.
receive_bytes(#program{port = Port, watch = Watch} = Program, Milliseconds) ->
    receive
        {Port, {data, Bytes}} ->
            {bytes, Bytes};
        {Port, broken} ->
            ok = kill(Program),
            {exited, ?KILLED};
        {Port, {exit_status, Code}} ->
            ok = rabbit_hot_backup_programs:forget(Watch),
            {exited, Code}
    after Milliseconds -> timeout
    end.

-spec printed_too_much() -> rabbit_hot_backup_protocol:error().
printed_too_much() ->
    rabbit_hot_backup_protocol:error(
      failed, "the backup process printed more than ~b bytes", [?LONGEST_LINE]).

-spec not_in_time() -> rabbit_hot_backup_protocol:error().
not_in_time() ->
    rabbit_hot_backup_protocol:error(
      stalled, "the backup process timed out", [],
      "Check the repository's disk or network.").

-spec not_understood() -> rabbit_hot_backup_protocol:error().
not_understood() ->
    rabbit_hot_backup_protocol:error(
      mismatch, "the backup process printed output that the plugin cannot parse", [],
      "Install the same version of the CLI and the plugin.").

-spec error_of(object()) -> rabbit_hot_backup_protocol:error().
%% The error that an object of the type `error` tells.
error_of(#{<<"exit_code">> := Code, <<"message">> := Message} = Object) ->
    Error = #{code => error_code(Code), message => Message,
              hint => maps:get(<<"hint">>, Object, <<>>)},
    case Object of
        #{<<"cause">> := Cause} -> Error#{cause => Cause};
        #{} -> Error
    end.

-spec error_code(non_neg_integer()) -> rabbit_hot_backup_protocol:error_code().
%% The exit codes of the program: docs/reference/json.md.
error_code(2) -> usage;
error_code(3) -> damaged;
error_code(10) -> not_found;
error_code(11) -> locked;
error_code(13) -> protected;
error_code(130) -> cancelled;
error_code(_) -> failed.

-spec interrupt(program()) -> ok.
%% Asks it to clean up and leave.
interrupt(#program{process = Process}) ->
    rabbit_hot_backup_os_process:interrupt(Process).

-spec leave(program(), Milliseconds :: pos_integer()) -> ok.
%% Waits for its end, and kills it when that does not come.
leave(#program{process = Process} = Program, Milliseconds) ->
    _ = rabbit_hot_backup_os_process:wait(Process, Milliseconds),
    kill(Program).

-spec kill(program()) -> ok.
%% Ends it at once. No message of it comes any more.
kill(#program{port = Port, relay = Relay, watch = Watch, process = Process}) ->
    ok = end_at_once(Relay, Port, Process),
    rabbit_hot_backup_programs:forget(Watch).
