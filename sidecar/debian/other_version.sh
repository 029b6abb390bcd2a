# shellcheck shell=sh
# Whether the node on this machine is running with another version of the plugin.
runs_other_version() {
    grep -qs rabbitmq_hot_backup "${RABBITMQ_ENABLED_PLUGINS_FILE:-/etc/rabbitmq/enabled_plugins}" &&
        holds_in_node 'not lists:member(application:get_key(rabbitmq_hot_backup, vsn),
                                        [undefined, {ok, "@PROJECT_VERSION@"}]).'
}
holds_in_node() { [ "$(timeout 60 rabbitmqctl --quiet eval "$1" 2> /dev/null)" = true ]; }
