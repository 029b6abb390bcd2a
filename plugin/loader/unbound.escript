#!/usr/bin/env escript
%% Lets modules load on every release, whichever compiled them: unbound.escript BEAM...
%%
%% A compiler has earlier VMs refuse what it makes, whether they know the instructions in it or not:
%% by the highest instruction that it says to have used, and by the features that it names.
-mode(compile).

%% That of Erlang/OTP 23.
-define(HIGHEST, 170).

main(Beams) ->
    lists:foreach(fun release/1, Beams).

release(Beam) ->
    {ok, _, Chunks} = beam_lib:all_chunks(Beam),
    {ok, Binary} =
        beam_lib:build_module([chunk(Chunk) || {Name, _} = Chunk <- Chunks, Name =/= "Meta"]),
    ok = file:write_file(Beam, Binary).

chunk({"Code", <<Size:32, Set:32, _:32, Code/binary>>}) ->
    {"Code", <<Size:32, Set:32, ?HIGHEST:32, Code/binary>>};
chunk(Chunk) -> Chunk.
