#!/usr/bin/env escript
%% What dialyzer finds: dialyzer.escript EBIN...
%%
%% Dialyzer needs a table of what OTP's modules do. A table of all of them would take a minute or
%% two, so it has only the modules that ours refer to. It is kept for the user.
-mode(compile).

main(Ebins) ->
    Modules = referred_to([Beam || Ebin <- Ebins, Beam <- beams(Ebin)]),
    Name = io_lib:format("otp-~s-~b.plt", [erlang:system_info(version), erlang:phash2(Modules)]),
    Plt = filename:join(filename:basedir(user_cache, "rabbitmq-hot-backup"), Name),
    ok = filelib:ensure_dir(Plt),
    case filelib:is_regular(Plt) of
        true -> ok;
        false -> build(Plt, Modules)
    end,
    Warnings = dialyzer:run([{analysis_type, succ_typings},
                             {init_plt, Plt},
                             {files_rec, Ebins},
                             {warnings, [unmatched_returns | no_unknown()]}]),
    [io:put_chars(dialyzer:format_warning(Warning, [{filename_opt, fullpath}]))
     || Warning <- Warnings],
    halt(case Warnings of [] -> 0; _ -> 1 end).

%% Under a name of its own until it is complete: an interrupted run leaves nothing that looks whole, and two at once do not meet.
build(Plt, Files) ->
    Part = Plt ++ "." ++ os:getpid(),
    _ = dialyzer:run([{analysis_type, plt_build}, {output_plt, Part}, {files, Files}]),
    ok = file:rename(Part, Plt).

beams(Directory) ->
    filelib:wildcard(filename:join(Directory, "*.beam")).

%% The files of OTP whose functions, types or behaviours these beams use. Without the two others,
%% some of those functions would have wider types.
referred_to(Beams) ->
    Names = lists:usort([erl_anno, erts_internal | modules([code_of(Beam) || Beam <- Beams])]),
    [File || Application <- [erts, kernel, stdlib, mnesia],
             File <- beams(code:lib_dir(Application, ebin)),
             lists:member(list_to_atom(filename:basename(File, ".beam")), Names)].

code_of(Beam) ->
    {ok, {_, [{abstract_code, {raw_abstract_v1, Forms}}]}} = beam_lib:chunks(Beam, [abstract_code]),
    Forms.

modules({remote, _, {atom, _, Module}, _}) -> [Module];
modules({function, {atom, _, Module}, _, _}) -> [Module];
modules({remote_type, _, [{atom, _, Module} | Rest]}) -> [Module | modules(Rest)];
modules({attribute, _, behaviour, Module}) -> [Module];
modules(Form) when is_tuple(Form) -> modules(tuple_to_list(Form));
modules(Forms) when is_list(Forms) -> lists:flatmap(fun modules/1, Forms);
modules(_) -> [].

%% From OTP 26 on dialyzer would name RabbitMQ's functions, which it cannot see; xref.escript
%% looks for those that do not exist.
no_unknown() ->
    case list_to_integer(erlang:system_info(otp_release)) >= 26 of
        true -> [no_unknown];
        false -> []
    end.
