#!/usr/bin/env escript
%% Generates the files that derive from the settings table (rabbit_hot_backup_setting_table).
%%
%%   settings.escript build SCHEMA HEADER   writes both files, and prints the application defaults
%%   settings.escript docs                  updates the reference in docs/reference/settings.md
%%   settings.escript check-docs            fails if that reference is out of date

-define(NOTICE, "Generated from rabbit_hot_backup_setting_table.erl by plugin/settings.escript.").

main(["build", Schema, Header]) ->
    load("settings/rabbit_hot_backup_setting_table"),
    Settings = rabbit_hot_backup_setting_table:all(),
    update(Schema, schema(Settings)),
    update(Header, header(Settings)),
    io:put_chars(defaults(Settings));
main(["docs"]) ->
    update(manual_path(), manual());
main(["check-docs"]) ->
    case is_current(manual_path(), manual()) of
        true ->
            ok;
        false ->
            io:put_chars("docs/reference/settings.md is out of date: "
                         "run `escript plugin/settings.escript docs`\n"),
            halt(1)
    end.

schema(Settings) ->
    ["%% " ?NOTICE "\n"
     "%% Values are passed on as text, so that an invalid one cannot stop the broker from\n"
     "%% booting. The translation sets nothing. It is the only code of a plugin that runs before\n"
     "%% Khepri starts.\n"
     "{translation, \"rabbitmq_hot_backup.fence\", fun(_) ->\n"
     "    try\n"
     "        Directory = maps:get(data_dir, rabbit_prelaunch:get_context()),\n"
     "        [_ | _] = filelib:wildcard(\"{.,rabbitmq_metadata}/hot_backup_fence\", Directory),\n"
     "        ok = rabbit_hot_backup_loader:open(),\n"
     "        rabbit_hot_backup_fence:prelaunch(Directory)\n"
     "    catch\n"
     "        _:_ -> ok\n"
     "    end,\n"
     "    cuttlefish:unset()\n"
     "end}.\n"
     | [io_lib:format("{mapping, \"hot_backup.~s\", \"rabbitmq_hot_backup.~s\", "
                      "[{datatype, string}]}.~n",
                      [Name, dotted(Key)]) || #{name := Name, key := Key} <- Settings]].

dotted({List, Key}) -> [dotted(List), ".", dotted(Key)];
dotted(Key) -> atom_to_list(Key).

defaults(Settings) ->
    Entries = [case Key of
                   {List, _} -> {List, []};
                   _ -> {Key, Default}
               end || #{key := Key, default := Default} <- Settings],
    lists:join(",\n         ",
               [io_lib:format("{~p, ~p}", [Key, Value]) || {Key, Value} <- lists:usort(Entries)]).

header(Settings) ->
    Variables = [{Variable, Type =:= {storage, path}}
                 || #{variable := {repository, Variable}, type := Type} <- Settings]
        ++ [{Variable, Type =:= path}
            || {Variable, Type} <- rabbit_hot_backup_setting_table:other_store_variables()],
    ["// " ?NOTICE "\n#pragma once\n\nnamespace hot_backup::setting_table {\n\n",
     [["inline constexpr const char* default_repository = \"", Default, "\";\n\n"]
      || #{key := repository, default := Default} <- Settings],
     "// A setting's names in rabbitmq.conf, in advanced.config and in the environment.\n"
     "struct Setting { const char* in_settings; const char* in_terms; const char* variable; };\n",
     [io_lib:format("inline constexpr Setting ~s{\"hot_backup.~s\", \"~s\", \"\"};~n",
                    [Key, Name, Key])
      || #{name := Name, key := Key, variable := none} <- Settings, is_atom(Key)],
     "inline constexpr Setting store_settings[]{\n",
     [io_lib:format("    {\"hot_backup.~s\", \"~s\", \"~s\"},~n", [Name, Key, Variable])
      || #{name := Name, key := Key, variable := {_, Variable}} <- Settings],
     "};\n\n// The repository's variables that the CLI accepts from a node.\n"
     "struct Variable { const char* name; bool is_path; };\n"
     "inline constexpr Variable store_variables[]{\n",
     [io_lib:format("    {\"~s\", ~s},~n", [Variable, IsPath]) || {Variable, IsPath} <- Variables],
     "};\n\n}  // namespace hot_backup::setting_table\n"].

%% The reference is the paragraph after the notice.
manual() ->
    [load(Source)
     || Source <- ["settings/rabbit_hot_backup_setting_table", "settings/rabbit_hot_backup_setting",
                   "settings/rabbit_hot_backup_quantity", "compat/rabbit_hot_backup_compat"]],
    Notice = <<"<!-- " ?NOTICE " -->\n\n">>,
    {ok, Text} = file:read_file(manual_path()),
    [Before, Rest] = binary:split(Text, Notice),
    [_, After] = binary:split(Rest, <<"\n\n">>),
    [Before, Notice, "| Setting | Default | Description |\n|---|---|---|\n",
     sections(rabbit_hot_backup_setting_table:all()), "\n", After].

sections([]) ->
    [];
sections([#{section := Section} | _] = Settings) ->
    {Own, Others} = lists:partition(fun(#{section := Each}) -> Each =:= Section end, Settings),
    [[["| **", title(Section), "** | | |\n"] || Section =/= general],
     [["| `hot_backup.", Name, "` | `", default_text(Setting), "` | ", Description, " |\n"]
      || #{name := Name, description := [_ | _] = Description} = Setting <- Own]
     | sections(Others)].

title(schedule) -> "[Schedule](schedule.md)";
title(retention) -> "[Retention](retention.md#rules)";
title(copies) -> "[Off-site copies](schedule.md#off-site-copies)";
title(message_log) -> "[Message log](../messages.md#the-message-log)";
title(undo_log) -> "[Undo log](undo-rules.md#the-undo-log)";
title(s3) -> "[S3](../s3.md)";
title(azure) -> "[Azure](../s3.md#azure)";
title(google) -> "[Google Cloud Storage](../s3.md#google-cloud-storage)";
title(standby) -> "[Standby](../standby.md)";
title(notify) -> "[Notifications](../monitoring.md#get-an-alert-when-backups-fail)";
title(hooks) -> "[Hooks](schedule.md#hooks)".

default_text(#{default := Default} = Setting) ->
    case rabbit_hot_backup_setting:write(Setting, Default) of
        null -> "none";
        Text when is_binary(Text) -> Text;
        Other -> io_lib:write(Other)
    end.

load(Source) ->
    {ok, Module, Beam} = compile:file(path("src/" ++ Source), [binary, report_errors]),
    {module, Module} = code:load_binary(Module, Source, Beam).

manual_path() -> path("../docs/reference/settings.md").

path(Relative) -> filename:join(filename:dirname(escript:script_name()), Relative).

%% An unchanged file keeps its timestamp, so nothing is recompiled.
update(Path, Text) ->
    ok = filelib:ensure_dir(Path),
    is_current(Path, Text) orelse (ok = file:write_file(Path, unicode:characters_to_binary(Text))).

is_current(Path, Text) ->
    file:read_file(Path) =:= {ok, unicode:characters_to_binary(Text)}.
