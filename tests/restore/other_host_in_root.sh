#!/bin/sh
# What other_host.sh does within its own system.
# shellcheck source=tests/install/debian_node.sh
. /tmp/debian_node.sh
export PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
unset RABBITMQ_NODENAME RABBITMQ_HOT_BACKUP_REPOSITORY
name_machine() {
    hostname "$1"
    printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$1" > /etc/hosts
}
# What stands indented below "Start it", up to the next empty line.
printed_commands() {
    awk '/^Start it/ { below = 1; next }
         below && /^  / { print substr($0, 3); some = 1; next }
         some { exit }' /tmp/restored
}
check_queue() { # NODE
    rabbitmqctl -q -n "$1" list_queues name --no-table-headers | grep -qx orders || fail "$1 has not the queue"
}

cp -a /tmp/usr/. /usr/
. /tmp/quick_boot.sh
boot_quickly /usr/lib/rabbitmq/plugins
home=$(ls -d /usr/lib/rabbitmq/lib/rabbitmq_server-*)
install -d -o rabbitmq -g rabbitmq /var/backups/rabbitmq
echo "PLUGINS_DIR=/usr/lib/rabbitmq/plugins:$home/plugins" > /etc/rabbitmq/rabbitmq-env.conf
echo '[rabbitmq_hot_backup].' > /etc/rabbitmq/enabled_plugins
cp /etc/rabbitmq/rabbitmq-env.conf /tmp/first-env.conf
# The matrix also runs this test in roots of other Debian releases, which have no systemd.
install /dev/stdin /usr/local/bin/systemctl << 'END'
#!/bin/sh
. /tmp/waiting.sh
[ "$*" = "start rabbitmq-server" ] || fail "unexpected: systemctl $*"
rabbitmq-server > /tmp/node.log 2>&1 < /dev/null &
await_node
END

name_machine oldbox
systemctl start rabbitmq-server
rabbitmqctl -q eval 'rabbit_amqqueue:declare(rabbit_misc:r(<<"/">>, queue, <<"orders">>), true, false, [], none, <<"guest">>).' > /dev/null
rabbitmq-hot-backup create || fail "no backup"
rabbitmqctl -q shutdown

name_machine newbox
rm -rf /var/lib/rabbitmq/mnesia/*
rabbitmq-hot-backup restore latest --target-dir /var/lib/rabbitmq/mnesia/rabbit@oldbox > /tmp/restored
printed_commands > /tmp/start
grep -q NODENAME=rabbit@oldbox /tmp/start || fail "the output does not name the node: $(cat /tmp/restored)"
sh -e /tmp/start
check_queue rabbit@oldbox
rabbitmqctl -q shutdown # finds the node by the same file

# A machine that knows nothing of it, and a directory that the service does not look into.
name_machine newbox
cp /tmp/first-env.conf /etc/rabbitmq/rabbitmq-env.conf
mkdir /srv/queues
rabbitmq-hot-backup restore latest --target-dir /srv/queues/restored > /tmp/restored
printed_commands > /tmp/start
sh -e /tmp/start < /dev/null > /tmp/node.log 2>&1 &
await_node -n rabbit@oldbox
check_queue rabbit@oldbox
[ "$(stat -c %U /srv/queues/restored)" = rabbitmq ] || fail "the files are not those of who runs the node"
