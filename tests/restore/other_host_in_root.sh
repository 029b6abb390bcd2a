#!/bin/sh
# The part of other_host.sh that runs in the other system.
set -eu
export LC_ALL=C.UTF-8 HOME=/root PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin
unset ERL_EPMD_PORT RABBITMQ_NODENAME RABBITMQ_HOT_BACKUP_REPOSITORY
fail() {
    echo "FAILED: $*" >&2
    tail -n 40 /tmp/server.log /tmp/restored >&2
    exit 1
}
name_machine() {
    hostname "$1"
    printf '127.0.0.1 localhost\n127.0.1.1 %s\n' "$1" > /etc/hosts
}
await() { # NODE
    for _ in $(seq 240); do
        ss -Hltn 'sport = 5672' | grep -q . && rabbitmqctl -q -n "$1" await_startup --timeout 60 > /dev/null 2>&1 && return
        sleep 1
    done
    fail "$1 does not start"
}
# What stands indented below "Start it with", up to the next empty line.
printed_commands() {
    awk '/^Start it with/ { below = 1; next }
         below && /^  / { print substr($0, 3); some = 1; next }
         some { exit }' /tmp/restored
}
check_queue() { # NODE
    rabbitmqctl -q -n "$1" list_queues name --no-table-headers | grep -qx orders || fail "$1 has not the queue"
}

cp -a /tmp/usr/. /usr/
home=$(ls -d /usr/lib/rabbitmq/lib/rabbitmq_server-*)
mkdir -p /var/backups/rabbitmq /etc/rabbitmq /var/log/rabbitmq
chown rabbitmq: /var/backups/rabbitmq /var/log/rabbitmq /var/lib/rabbitmq
rm -rf /var/lib/rabbitmq/mnesia /var/lib/rabbitmq/.erlang.cookie
echo "PLUGINS_DIR=/usr/lib/rabbitmq/plugins:$home/plugins" > /etc/rabbitmq/rabbitmq-env.conf
echo '[rabbitmq_hot_backup].' > /etc/rabbitmq/enabled_plugins
cp /etc/rabbitmq/rabbitmq-env.conf /tmp/first-env.conf
# The unit's ExecStart, as its user.
cat > /usr/local/bin/systemctl <<'UNIT'
#!/bin/sh
[ "$*" = "start rabbitmq-server" ] || exit 1
cd /var/lib/rabbitmq
env -i PATH="$PATH" HOME=/var/lib/rabbitmq setsid runuser -u rabbitmq -- \
    /usr/lib/rabbitmq/bin/rabbitmq-server < /dev/null >> /tmp/server.log 2>&1 &
UNIT
chmod 755 /usr/local/bin/systemctl

name_machine oldbox
systemctl start rabbitmq-server
await rabbit@oldbox
rabbitmqctl -q eval 'rabbit_amqqueue:declare(rabbit_misc:r(<<"/">>, queue, <<"orders">>), true, false, [], none, <<"guest">>).' > /dev/null
rabbitmq-hot-backup create || fail "no backup"
rabbitmqctl -q shutdown

name_machine newbox
rm -rf /var/lib/rabbitmq/mnesia/*
rabbitmq-hot-backup restore latest --target-dir /var/lib/rabbitmq/mnesia/rabbit@oldbox > /tmp/restored
printed_commands > /tmp/start
grep -q NODENAME=rabbit@oldbox /tmp/start || fail "the output does not name the node"
sh -e /tmp/start
await rabbit@oldbox
check_queue rabbit@oldbox
rabbitmqctl -q shutdown # finds the node by the same file

# A machine that knows nothing of it, and a directory that the service does not look into.
name_machine newbox
cp /tmp/first-env.conf /etc/rabbitmq/rabbitmq-env.conf
mkdir /srv/queues
rabbitmq-hot-backup restore latest --target-dir /srv/queues/restored > /tmp/restored
printed_commands > /tmp/start
sh -e /tmp/start < /dev/null >> /tmp/server.log 2>&1 &
await rabbit@oldbox
check_queue rabbit@oldbox
[ "$(stat -c %U /srv/queues/restored)" = rabbitmq ] || fail "the files are not those of who runs the node"
