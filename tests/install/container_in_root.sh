#!/bin/sh
# What container.sh does within its own system.
set -eu
export LC_ALL=C.UTF-8
cd /
fail() { echo "FAILED: $*" >&2; exit 1; }
[ "$(cat /proc/sys/kernel/hostname)" = own-system ] || fail "this is no system of its own"

# The official image: a tarball's layout below /opt, and a user with a number of its own. Nothing of Debian's packages.
mkdir -p /opt
mv /usr/lib/rabbitmq/lib/rabbitmq_server-* /opt/rabbitmq
rm -rf /usr/lib/rabbitmq /usr/lib/rabbitmq-hot-backup /usr/bin/rabbitmq-hot-backup /usr/lib/erlang/lib/rabbitmq_hot_backup-* /usr/sbin/rabbitmq* \
    /etc/rabbitmq/* /var/lib/rabbitmq /var/log/rabbitmq /var/backups/rabbitmq /usr/local/bin/rabbitmq-hot-backup
find /opt/rabbitmq/plugins -name 'rabbitmq_hot_backup-*' -delete
sed -i 's/^\(rabbitmq:[^:]*\):[0-9]*:[0-9]*/\1:999:999/' /etc/passwd
sed -i 's/^\(rabbitmq:[^:]*\):[0-9]*/\1:999/' /etc/group
export PATH=/opt/rabbitmq/sbin:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin HOME=/var/lib/rabbitmq
install -d -o 999 -g 999 /etc/rabbitmq /etc/rabbitmq/conf.d /var/lib/rabbitmq /var/log/rabbitmq

# docker build
cd /tmp
while read -r instruction arguments; do
    # shellcheck disable=SC2086 # the archive is named by a pattern
    case $instruction in
        ADD) tar -C "${arguments##* }" -xf ${arguments% *} ;;
        RUN) sh -ec "$arguments" < /dev/null > /tmp/build.log 2>&1 || { cat /tmp/build.log >&2; fail "RUN $arguments"; } ;;
        FROM) case $arguments in *-management) rabbitmq-plugins enable --offline rabbitmq_management < /dev/null > /dev/null ;; esac ;;
        '#' | '') ;;
        *) fail "this test does not know $instruction" ;;
    esac
done < Dockerfile
cd /

# The volumes, and the settings.
volume() {  # DIRECTORY: a new one has the owner of what is there in the image
    owner=$(stat -c %u:%g "$1")
    mount -t tmpfs tmpfs "$1"
    chown "$owner" "$1"
}
jq -r '.[0].services.rabbitmq.volumes[] | split(":")[1]' /tmp/compose.json > /tmp/volumes
[ -s /tmp/volumes ] || fail "compose.yaml has no volumes"
while read -r directory; do volume "$directory"; done < /tmp/volumes
volume /var/log/rabbitmq
file=$(jq -r '.[0].services.rabbitmq.configs[0].target' /tmp/compose.json)
jq -r '.[0].configs["hot-backup"].content' /tmp/compose.json > "$file"
jq -r '.[0].services.rabbitmq.hostname' /tmp/compose.json > /proc/sys/kernel/hostname
pod=hot-server-0.hot-nodes.shop
echo "127.0.0.1 localhost $(hostname) $pod" > /etc/hosts
mount -o remount,ro,bind /
! touch /var/tmp/x 2> /dev/null || fail "the root is not read-only"
mount -o remount,ro,bind /tmp

inside() {  # COMMAND...: as the container's own user
    setpriv --reuid=999 --regid=999 --clear-groups --inh-caps=-all --bounding-set=-all --no-new-privs "$@"
}
await() {  # DESCRIPTION COMMAND...
    what=$1; shift
    deadline=$(($(date +%s) + 120))
    while [ "$(date +%s)" -lt "$deadline" ]; do
        if "$@" > /run/await 2>&1; then return; fi
        sleep 0.1
    done
    cat /run/await /run/node.log /var/log/rabbitmq/*.log >&2 || true
    fail "$what"
}
# Its own drills have to find the RabbitMQ that it is, also where that is not in PATH.
start_node() {
    inside env PATH=/usr/bin:/bin /opt/rabbitmq/sbin/rabbitmq-server > /run/node.log 2>&1 < /dev/null &
    node=$!
    await "the node does not start" grep -q "Starting broker" /run/node.log
    await "the node does not start" inside rabbitmqctl await_startup --timeout 10
}
stop_node() {
    inside rabbitmqctl stop > /dev/null
    wait "$node" || true
}
messages() { inside rabbitmqctl --silent list_queues name messages | grep -q "^orders.*$1\$"; }

publish() {
    inside rabbitmqctl import_definitions > /run/output << END
{"queues": [{"name": "orders", "vhost": "/", "durable": true, "auto_delete": false, "arguments": {}}]}
END
    curl --silent --show-error --fail -u guest:guest http://localhost:15672/api/exchanges/%2f/amq.default/publish -d '{"routing_key": "orders",
        "payload": "one", "payload_encoding": "string", "properties": {"delivery_mode": 2}}' > /dev/null
    await "there is no message" messages 1
}

start_node
publish
inside rabbitmqctl eval 'application:get_env(rabbitmq_hot_backup, schedule).' | grep -qF "30 2 * * *" || fail "compose.yaml sets no schedule"

# By the node, and with the program.
inside rabbitmqctl hot_backup || fail "rabbitmqctl hot_backup"
inside rabbitmqctl verify_hot_backup --boot || fail "rabbitmqctl verify_hot_backup --boot"
inside rabbitmq-hot-backup create || fail "create"
inside rabbitmq-hot-backup verify latest --boot || fail "verify --boot"
inside rabbitmq-plugins list | grep -q 'E\*.*rabbitmq_hot_backup' || fail "rabbitmq-plugins does not show the plugin"
[ -z "$(find /var/lib/rabbitmq -name 'rabbitmq-hot-backup-*')" ] || fail "a drill leaves something behind"
stop_node

# Kubernetes: a pod backs itself up, loses its volume, and its init container restores the new one. The operator mounts the settings.
export POD=hot-server-0 NAMESPACE=shop BACKUP=latest RABBITMQ_USE_LONGNAME=true RABBITMQ_NODENAME=rabbit@$pod
volume /etc/rabbitmq/conf.d
jq -r '.[1].spec.rabbitmq.additionalConfig' /tmp/cluster.json > /etc/rabbitmq/conf.d/90-userDefinedConfiguration.conf
volume /var/lib/rabbitmq
start_node
publish
inside rabbitmqctl hot_backup || fail "rabbitmqctl hot_backup in a pod"
stop_node
volume /var/lib/rabbitmq
inside mkdir /var/lib/rabbitmq/mnesia
jq -r '.[0].spec.override.statefulSet.spec.template.spec.initContainers[0].command[2]' /tmp/restore.json > /run/restore
inside sh /run/restore || fail "the init container"
start_node
await "the message is not restored" messages 1
stop_node
inside sh /run/restore || fail "the init container, where there is data"

# A container beside the broker: it has the same network and volumes, and neither its processes nor its settings.
jq -r '.[0].spec.override.statefulSet.spec.template.spec.containers[0].command[2]' /tmp/sidecar.json > /run/sidecar
start_node
export RABBITMQ_HOT_BACKUP_REPOSITORY=/var/backups/rabbitmq
backups() { inside rabbitmq-hot-backup list --json | jq --slurp 'map(select(.message_type == "summary")) | length'; }
before=$(backups)
has_more() { cat /run/sidecar.log; [ "$(backups)" -gt "$before" ]; }
# shellcheck disable=SC2016 # its own shell has the arguments
unshare --mount --propagation unchanged --pid --fork --kill-child --mount-proc sh -c 'mount -t tmpfs tmpfs /etc/rabbitmq && exec "$@"' beside \
    setpriv --reuid=999 --regid=999 --clear-groups --inh-caps=-all --bounding-set=-all --no-new-privs sh /run/sidecar \
    > /run/sidecar.log 2>&1 < /dev/null &
sidecar=$!
await "the container beside the broker makes no backup" has_more
kill "$sidecar"
inside rabbitmq-hot-backup verify latest || fail "verify, of a backup that was made beside the broker"
stop_node

# Where no modules are for the Erlang, or none that load, a node starts all the same, and says so.
mount -o remount,rw,bind /
is_without() { grep 'runs without hot backups' /var/log/rabbitmq/*.log; }
plugin=$(echo /opt/rabbitmq/plugins/rabbitmq_hot_backup-*)
for beam in "$plugin"/ebin-*/*; do echo garbage > "$beam"; done
start_node
await "the node does not say that its modules do not load" is_without
stop_node
rm -r "$plugin"/ebin-* /var/log/rabbitmq/*
start_node
await "the node does not say that it has no modules" is_without
! grep WARNING /run/node.log || fail "the node misses modules"
inside rabbitmqctl list_queues > /dev/null || fail "rabbitmqctl, without modules"
inside rabbitmq-plugins disable rabbitmq_hot_backup > /dev/null || fail "rabbitmq-plugins disable, without modules"
inside rabbitmq-plugins enable rabbitmq_hot_backup > /dev/null || fail "rabbitmq-plugins enable, without modules"
stop_node
echo "backed up, verified, booted and restored in containers"
