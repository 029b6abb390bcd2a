#!/bin/sh
# Sourced by the suites that boot many nodes. install.package, install.quickstart and install.container boot
# RabbitMQ as it comes.

# boot_quickly DIRECTORY: nodes load RabbitMQ's own modules together, by a module of the plugin that is found below DIRECTORY. They
# load their plugins as usual.
boot_quickly() {
    export RABBITMQ_BOOT_MODULE=rabbit_hot_backup_quick_boot RABBITMQ_SERVER_START_ARGS="-pz /tmp/boot"
    install -D -m 644 -t /tmp/boot "$(find "$1" -name "$RABBITMQ_BOOT_MODULE.beam")"
}

# remove_unused_plugins DIRECTORY: at each start, RabbitMQ reads the schema of every plugin that it has, enabled or not.
remove_unused_plugins() {
    for unused in auth_backend aws mqtt peer_discovery stomp trust_store web_mqtt web_stomp; do
        rm -rf "${1:?}/rabbitmq_$unused"*
    done
}
