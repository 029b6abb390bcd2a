# shellcheck shell=sh
# Whether the node on this machine is running with another version of the plugin.
runs_other_version() {
    grep -qs rabbitmq_hot_backup "${RABBITMQ_ENABLED_PLUGINS_FILE:-/etc/rabbitmq/enabled_plugins}" &&
        holds_in_node 'not lists:member(application:get_key(rabbitmq_hot_backup, vsn),
                                        [undefined, {ok, "@PROJECT_VERSION@"}]).'
}
# If the node fails to answer this, it may have one.
may_have_spool() {
    ! holds_in_node '
        Data = case erlang:function_exported(rabbit, data_dir, 0) of
                   true -> rabbit:data_dir();
                   false -> mnesia:system_info(directory)
               end,
        filelib:wildcard("hot_backup_spool", Data) ++ filelib:wildcard("*/hot_backup_spool", Data) =:= [].'
}
# preinst leaves this for postinst, once a backup has the spools.
# shellcheck disable=SC2034
backed_up=/run/rabbitmq-hot-backup.backed-up
# A node that is too slow to answer is not down: a guess could skip its backup, or its restart.
holds_in_node() {
    timed_out=124
    outcome=0
    answer=$(timeout 60 rabbitmqctl --quiet eval "$1" 2> /dev/null) || outcome=$?
    if [ "$outcome" -eq $timed_out ]; then
        echo "rabbitmq-hot-backup: the node does not answer. Repeat the installation when it does." >&2
        exit 1
    fi
    [ "$answer" = true ]
}
