%% Notices: the warnings and notes of a successful backup, as the engine worded them.
-module(rabbit_hot_backup_notices).

-export([from_engine/1, log/4, text/1]).

-export_type([notice/0]).

-type notice() :: #{kind := binary(), level := binary(), message := binary(), hint := binary()}.

%% The limit for each job in the history. The backup's own log has the other notices.
-define(MOST, 20).

-spec from_engine(term()) -> [notice()].
%% Drops malformed notices. Over the limit, keeps the last ones, which concern missing messages.
from_engine(Terms) when length(Terms) >= 0 ->
    Notices = [#{kind => Kind, level => Level, message => Message, hint => Hint}
               || #{kind := Kind, level := Level, message := Message, hint := Hint} <- Terms,
                  lists:all(fun is_text/1, [Kind, Level, Message, Hint])],
    lists:nthtail(max(0, length(Notices) - ?MOST), Notices);
from_engine(_) ->
    [].

-spec is_text(term()) -> boolean().
is_text(Term) ->
    is_binary(Term) andalso is_binary(unicode:characters_to_binary(Term)).

-spec log(Backup :: binary(), [notice()], IsScheduled :: boolean(), Digest) -> Digest
              when Digest :: rabbit_hot_backup_log_throttle:digest().
%% Logs the warnings; those of a schedule once an hour. Their texts change with every backup, so
%% they count as a repetition if their number and kinds are the same.
log(Backup, Notices, false, Digest) ->
    _ = [rabbit_hot_backup_compat:log(warning, "backup ~ts: ~ts", [Backup, text(Notice)])
         || #{level := <<"warning">>} = Notice <- Notices],
    Digest;
log(Backup, Notices, true, Digest) ->
    Event = {warnings, [Kind || #{level := <<"warning">>, kind := Kind} <- Notices]},
    case rabbit_hot_backup_log_throttle:add(Event, erlang:monotonic_time(millisecond), Digest) of
        {tell, _, Next} -> log(Backup, Notices, false, Next);
        {quiet, Next} -> Next
    end.

-spec text(notice()) -> binary().
%% One line for a log or a terminal. Queue names may contain control characters.
text(#{message := Message, hint := Hint}) ->
    iolist_to_binary(re:replace([Message | [[". ", Hint] || Hint =/= <<>>]], "\\p{Cc}", " ",
                                [global, unicode])).
