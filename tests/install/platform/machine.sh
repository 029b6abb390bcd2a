#!/bin/sh
# Sourced after functions.sh: the machine mq1, a container that boots Debian 12 with systemd and
# Debian's rabbitmq-server.service. It needs HOT_BACKUP_TEST_ROOTS=systemd.
machine=$STATE/machine

# Its files are in $machine, and survive a reboot.
create_machine() {
    overlay "$CACHE/roots/systemd" "$machine"
    echo '[rabbitmq_management].' > "$machine/etc/rabbitmq/enabled_plugins"
    set_service_variable 'ERL_AFLAGS=+sbwt none +sbwtdcpu none +sbwtdio none'
    set_service_variable RABBITMQ_SCHEDULER_BIND_TYPE=u
    set_service_variable HOT_BACKUP_NO_METADATA_SERVICE=true
    set_service_variable "TZ=$(zone_at_noon)"
    # A timer of apt could hold its lock.
    rm -r "$machine/etc/systemd/system/timers.target.wants"
}

set_service_variable() {  # NAME=VALUE
    drop_ins=$machine/etc/systemd/system/rabbitmq-server.service.d
    mkdir -p "$drop_ins"
    printf '[Service]\nEnvironment="%s"\n' "$1" >> "$drop_ins/test.conf"
}

# Replaces the server and Erlang. The unit, the user and the wrappers remain Debian's.
use_default_rabbitmq() {
    server=rabbitmq_server-$(cat "$PROJECT/tests/default_rabbitmq")
    rm -r "$machine/usr/lib/erlang" "$machine"/usr/lib/rabbitmq/lib/*
    copy_erlang "${default_broker:?}" "$machine/opt/lib"
    ln -s ../../opt/lib/erlang "$machine/usr/lib/"
    sed -i "s|$default_broker|/opt|" "$machine/opt/lib/erlang/bin/erl"
    copy_rabbitmq "$machine/usr/lib/rabbitmq/lib/$server"
    (cd "$machine/usr/lib/rabbitmq/bin" && ln -sf "../lib/$server/sbin"/* .)
    # This epmd lacks socket activation, so the node starts it.
    ln -s /dev/null "$machine/etc/systemd/system/epmd.socket"
    ln -s /dev/null "$machine/etc/systemd/system/epmd.service"
}

# boot_machine [PODMAN_OPTION...]: call enter_project first, because the machine can write there.
# shellcheck disable=SC2120 # few callers have options
boot_machine() {
    # On a real machine, root can inspect other users' processes.
    quietly podman run --detach --name mq1 --hostname mq1 --systemd always --cap-add SYS_PTRACE \
        --env LC_ALL=C.UTF-8 --env PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin \
        --volume "$PROJECT:$PROJECT" --workdir "$PROJECT" "$@" --rootfs "$machine" /sbin/init
    await_machine
}

await_machine() {
    await "systemd does not start" on_machine 'test -S /run/dbus/system_bus_socket'
    # Units that need real hardware may leave the system "degraded".
    on_machine 'systemctl is-system-running --wait' > /dev/null || true
    quietly on_machine 'systemctl status rabbitmq-server || { tail /var/log/rabbitmq/*; false; }'
    await_container mq1
}

on_machine() { podman exec mq1 sh -ec "$1"; }  # SHELL_COMMAND
