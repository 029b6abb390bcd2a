#!/bin/sh
# Sourced within own_system.sh: a node as Debian's package makes one, and nothing of ours.
set -eu
export LC_ALL=C.UTF-8 HOME=/root
cd /
fail() { echo "FAILED: $*" >&2; exit 1; }
# What follows would take a real node away.
[ "$(cat /proc/sys/kernel/hostname)" = own-system ] || fail "this is no system of its own"
as_rabbitmq() { setpriv --reuid=rabbitmq --regid=rabbitmq --init-groups env HOME=/var/lib/rabbitmq "$@"; }

rm -rf /etc/rabbitmq/* /var/lib/rabbitmq/* /var/lib/rabbitmq/.erlang.cookie /var/log/rabbitmq/* /var/backups/rabbitmq
rm -rf /usr/lib/rabbitmq/plugins/rabbitmq_hot_backup-* /usr/lib/erlang/lib/rabbitmq_hot_backup-* /usr/lib/rabbitmq-hot-backup /usr/bin/rabbitmq-hot-backup
chown rabbitmq:rabbitmq /var/lib/rabbitmq /var/log/rabbitmq
# No service is started by an installation.
printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d

await() {  # DESCRIPTION COMMAND...
    what=$1; shift
    deadline=$(($(date +%s) + 120))
    while [ "$(date +%s)" -lt "$deadline" ]; do
        if "$@" > /tmp/await 2>&1; then return; fi
        sleep 0.1
    done
    cat /tmp/await /var/log/rabbitmq/*.log >&2 || true
    fail "$what"
}
start_node() {
    as_rabbitmq rabbitmq-server > /tmp/node.log 2>&1 < /dev/null &
    node=$!
    await "the node does not start" rabbitmqctl await_startup --timeout 10
}
stop_node() {
    rabbitmqctl stop > /dev/null
    wait "$node" || true
}
