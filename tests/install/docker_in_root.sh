#!/bin/sh
# docs/examples/docker, played with a read-only root.
# shellcheck disable=SC1091
. /tmp/official_image.sh
build_image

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
for example in /tmp/compose.json /tmp/encrypted.json; do
    file=$(jq -r '.[0].services.rabbitmq.configs[0].target' "$example")
    jq -r '.[0] | .configs[.services.rabbitmq.configs[0].source].content' "$example" > "$file"
done
mkdir /run/secrets
key=/run/secrets/$(jq -r '.[0].services.rabbitmq.secrets[0]' /tmp/encrypted.json)
rabbitmq-hot-backup key generate --key-file "$key" || fail "key generate"
chown rabbitmq "$key"
jq -r '.[0].services.rabbitmq.hostname' /tmp/compose.json > /proc/sys/kernel/hostname
echo "127.0.0.1 localhost $(hostname)" > /etc/hosts
mount -o remount,ro,bind /
! touch /var/tmp/x 2> /dev/null || fail "the root is not read-only"
mount -o remount,ro,bind /tmp

inside() {  # COMMAND...: as the container's own user
    setpriv --reuid=999 --regid=999 --clear-groups --inh-caps=-all --bounding-set=-all --no-new-privs "$@"
}
# Its own drills have to find the RabbitMQ that it is, also where that is not in PATH.
start_node() {
    inside env PATH=/usr/bin:/bin /opt/rabbitmq/sbin/rabbitmq-server > /run/node.log 2>&1 < /dev/null &
    node=$!
    await_node
}
stop_node() {
    request_stop
    wait "$node" || true
}

publish() {
    curl --silent --show-error --fail -u guest:guest -X PUT http://localhost:15672/api/queues/%2f/orders -d '{"durable": true}'
    curl --silent --show-error --fail -u guest:guest http://localhost:15672/api/exchanges/%2f/amq.default/publish -d '{"routing_key": "orders",
        "payload": "one", "payload_encoding": "string", "properties": {"delivery_mode": 2}}' > /dev/null
    await "there is no message" has_orders 1
}

start_node
# The node has started epmd, so a command needs no second VM to start one: with +V that ends at once.
export RABBITMQ_CTL_ERL_ARGS="-env ERL_ZFLAGS +V"
publish
inside rabbitmqctl eval 'application:get_env(rabbitmq_hot_backup, schedule).' | grep -qF "30 2 * * *" || fail "compose.yaml sets no schedule"

# By the node, and with the program.
inside rabbitmqctl hot_backup || fail "rabbitmqctl hot_backup"
inside rabbitmqctl verify_hot_backup --boot || fail "rabbitmqctl verify_hot_backup --boot"
inside rabbitmq-hot-backup create || fail "create"
inside rabbitmq-hot-backup verify latest --boot || fail "verify --boot"
inside rabbitmq-hot-backup list | grep "is encrypted" || fail "encrypted.yaml does not encrypt"
inside rabbitmq-plugins list | grep -q 'E\*.*rabbitmq_hot_backup' || fail "rabbitmq-plugins does not show the plugin"
[ -z "$(find /var/lib/rabbitmq -name 'rabbitmq-hot-backup-*')" ] || fail "a drill leaves something behind"
stop_node

inside rabbitmq-hot-backup restore latest --target-dir /var/lib/rabbitmq/mnesia/rabbit@rabbitmq --force || fail "restore"

# Where no modules are for the Erlang, or none that load, a node starts all the same, and says so.
mount -o remount,rw,bind /
is_without() { grep 'Backups are disabled: rabbitmq_hot_backup has no modules' /var/log/rabbitmq/*.log; }
plugin=/opt/rabbitmq/plugins/rabbitmq_hot_backup
for beam in "$plugin"/ebin-*/*; do echo garbage > "$beam"; done
start_node
await "the message is not restored" has_orders 1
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
