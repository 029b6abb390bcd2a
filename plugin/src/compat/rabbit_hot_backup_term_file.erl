%% Term files: the small state files that the plugin keeps beside the node's data directory.
-module(rabbit_hot_backup_term_file).

-export([write/2, replace/2, sync_parent/1]).

-spec write(File :: binary(), [term()]) ->
          ok | {error, file:posix() | badarg | terminated | system_limit}.
%% Replaces the file atomically and durably. file:consult/1 reads it.
write(File, Terms) ->
    replace(File, unicode:characters_to_binary([io_lib:format("~p.~n", [Term]) || Term <- Terms])).

-spec replace(File :: binary(), binary()) ->
          ok | {error, file:posix() | badarg | terminated | system_limit}.
%% Like write/2, for arbitrary bytes. Bypasses OTP's file server, which the broker needs.
replace(File, Bytes) ->
    Temporary = <<File/binary, "~">>,
    Result = case file:write_file(Temporary, Bytes, [raw, sync]) of
                 ok -> prim_file:rename(Temporary, File);
                 {error, Reason} -> {error, Reason}
             end,
    ok = sync_parent(File),
    Result.

-spec sync_parent(File :: binary()) -> ok.
%% Not every file system can sync a directory.
sync_parent(File) ->
    _ = [begin _ = file:sync(Directory), file:close(Directory) end
         || {ok, Directory} <- [file:open(filename:dirname(File), [raw, read, directory])]],
    ok.
