%% Whether there is as much free space as a scheduled backup is to leave.
-module(rabbit_hot_backup_space).

-export([check/0]).

%% In milliseconds.
-define(TIMEOUT, 10000).

-spec check() -> ok | {error, rabbit_hot_backup_protocol:error()}.
%% Where it is not known, the backup looks for itself whether it has space.
check() ->
    Repository = rabbit_hot_backup_settings:repository(),
    Options = #{lane => {repository, Repository}, timeout => ?TIMEOUT},
    case filename:pathtype(Repository) =:= absolute
        andalso rabbit_hot_backup_worker:request(space, #{location => Repository}, Options) of
        {ok, #{<<"free_bytes">> := Free, <<"total_bytes">> := Total}} when Total > 0 ->
            Needed = rabbit_hot_backup_settings:min_free_bytes(Total),
            case Free >= Needed of
                true -> ok;
                false -> {error, maps:put(cause, <<"no_space">>, too_little(Free, Needed))}
            end;
        _ ->
            %% Object storage has no limit. Any other problem is for the backup to report.
            ok
    end.

-spec too_little(non_neg_integer(), non_neg_integer()) -> rabbit_hot_backup_protocol:error().
too_little(Free, Needed) ->
    rabbit_hot_backup_protocol:error(
      failed, "only ~b MB are free in ~ts, but min_free_space requires ~b MB",
      [Free div 1000000, rabbit_hot_backup_settings:repository(), Needed div 1000000],
      "Delete backups, keep fewer of them (hot_backup.retention), or use a larger disk.").
