%% Resource of the API: message search across queues and backups.
-module(rabbit_hot_backup_mgmt_search).

-export([methods/1, answer/3]).

-spec methods(search) -> [binary()].
methods(search) -> [<<"POST">>].

-spec answer(post, search, rabbit_hot_backup_mgmt_resource:request()) ->
          rabbit_hot_backup_mgmt_reply:answer().
%% Other readers wait for a search, and give up after 30 seconds.
answer(post, search, #{body := Body, actor := Actor}) ->
    Filter = rabbit_hot_backup_restore_options:filter_types(),
    Types = Filter#{vhost => text, queues => texts, since => text, until => text,
                    limit => {up_to, 500}, seconds => {up_to, 20}},
    Fields = rabbit_hot_backup_mgmt_body:fields(Body, Types),
    VHosts = case Fields of
                 #{vhost := VHost} -> [VHost];
                 #{} -> []
             end,
    Defaults = #{limit => 100, seconds => 5, vhosts => VHosts},
    rabbit_hot_backup:search(maps:merge(Defaults, Fields), Actor).
