#!/bin/sh
# Sourced within own_system.sh: a node as Debian's package makes one, and nothing of ours.
set -eu
export LC_ALL=C.UTF-8 HOME=/root
cd /
# What follows would take a real node away.
[ "$(cat /proc/sys/kernel/hostname)" = own-system ] || { echo "FAILED: this is no system of its own" >&2; exit 1; }
# shellcheck source=tests/install/waiting.sh
. /tmp/waiting.sh
as_rabbitmq() { setpriv --reuid=rabbitmq --regid=rabbitmq --init-groups env HOME=/var/lib/rabbitmq "$@"; }

rm -rf /etc/rabbitmq/* /var/lib/rabbitmq/* /var/lib/rabbitmq/.erlang.cookie /var/log/rabbitmq/* /var/backups/rabbitmq
rm -rf /usr/lib/rabbitmq/plugins/rabbitmq_hot_backup-* /usr/lib/erlang/lib/rabbitmq_hot_backup-* /usr/lib/rabbitmq-hot-backup /usr/bin/rabbitmq-hot-backup
chown rabbitmq:rabbitmq /var/lib/rabbitmq /var/log/rabbitmq
# No service is started by an installation.
printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d
chmod 755 /usr/sbin/policy-rc.d
# Nor is the index of manual pages made anew.
rm -f /var/lib/man-db/auto-update
# As Debian's epmd.socket does. Then a command needs no second VM to start one: with +V that ends at once.
epmd -daemon
export RABBITMQ_CTL_ERL_ARGS="-env ERL_ZFLAGS +V"

start_node() {
    as_rabbitmq rabbitmq-server > /tmp/node.log 2>&1 < /dev/null &
    node=$!
    await_node
}
stop_node() {
    request_stop
    wait "$node" || true
}

# fill_queue PROGRAM: the queue `orders` gets three messages.
fill_queue() {
    in_node 'rabbit_amqqueue:declare({resource, <<"/">>, queue, <<"orders">>}, true, false, [], none, <<"guest">>)'
    printf '{"body": "order %s"}\n' 1 2 3 | "$1" import --queue //orders || fail "import"
}
purge_orders() {
    in_node '{ok, Queue} = rabbit_amqqueue:lookup({resource, <<"/">>, queue, <<"orders">>}), {ok, _} = rabbit_amqqueue:purge(Queue)'
}
# purge_and_restore PROGRAM: the latest backup has these three. The queue is left empty.
purge_and_restore() {
    purge_orders
    "$1" restore latest --queue orders || fail "restore"
    has_orders 3 || fail "the messages are not restored"
    purge_orders
}
