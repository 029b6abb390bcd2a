#!/bin/sh
# docs/examples/kubernetes, played with pods (pod.sh): three of them lose their volumes and come back from a backup. Then a sidecar,
# encryption, and S3.
# shellcheck disable=SC1091
. /tmp/official_image.sh
cp -R /tmp/image/opt/hot-backup /opt/
cp -P /tmp/image/usr/local/bin/rabbitmq-hot-backup /usr/local/bin/
. /tmp/quick_boot.sh
boot_quickly /opt/hot-backup
remove_unused_plugins /opt/rabbitmq/plugins
mkdir /volumes
mount -t tmpfs tmpfs /volumes

ip link add pods type bridge
ip address add 10.9.0.1/24 dev pods
ip link set pods up
for n in 0 1 2; do
    ip netns add "hot-server-$n"
    ip link add "pod$n" master pods up type veth peer name eth0 netns "hot-server-$n"
    nsenter --net="/run/netns/hot-server-$n" sh -ec "ip link set lo up; ip link set eth0 up; ip address add 10.9.0.1$n/24 dev eth0"
    echo "10.9.0.1$n hot-server-$n.hot-nodes.shop hot-server-$n" >> /etc/hosts
done
echo '{"hot-backup-s3": {"AWS_ACCESS_KEY_ID": "key", "AWS_SECRET_ACCESS_KEY": "secret", "AWS_ENDPOINT_URL_S3": "http://10.9.0.1:8333",
    "AWS_EC2_METADATA_DISABLED": "true"}}' > /run/secrets.json

# define EXAMPLE [FILTER]: the resource, with what the reader changes in it.
define() {
    jq ".[] | select(.kind == \"RabbitmqCluster\") | ${2:-.}" "/tmp/$1.json" > /run/resource.json
    pods=$(jq -r 'range(.spec.replicas) | "hot-server-\(.)"' /run/resource.json)
}
containers() { jq -r ".spec.override.statefulSet.spec.template.spec.$1[].name" /run/resource.json; }
initialize() {  # POD
    for container in $(containers initContainers); do
        sh /tmp/pod.sh "$1" "$container" || fail "$container of $1"
    done
}
has_started() { grep "completed with" "/run/$1-rabbitmq.log"; }

# What the operator gives each pod. A new cluster has a new cookie.
furnish() {  # POD COOKIE
    install -d "/volumes/$1/settings" "/volumes/$1/rabbitmq-erlang-cookie"
    printf %s "$2" | install -o 999 -m 600 /dev/stdin "/volumes/$1/rabbitmq-erlang-cookie/.erlang.cookie"
    jq -r '"[rabbitmq_management,\(.spec.rabbitmq.additionalPlugins | join(","))]."' /run/resource.json > "/volumes/$1/settings/enabled_plugins"
    jq -r '.spec | .rabbitmq.additionalConfig // "", "loopback_users = none",
        (range(.replicas) | "cluster_formation.classic_config.nodes.\(. + 1) = rabbit@hot-server-\(.).hot-nodes.shop")' /run/resource.json \
        > "/volumes/$1/settings/rabbitmq.conf"
}
running=
create_cluster() {
    cookie=$(cat /proc/sys/kernel/random/uuid)
    secrets=$(jq --arg cookie "$cookie" '.["hot-erlang-cookie"] = {".erlang.cookie": $cookie}' /run/secrets.json)
    printf %s "$secrets" > /run/secrets.json
    for pod in $pods; do
        furnish "$pod" "$cookie"
        initialize "$pod"
        # Empty nodes join a first one, which has nobody to wait for. Restored ones wait for each other.
        is_first=no
        [ -n "$running" ] || [ -e "/volumes/$pod/persistence" ] || is_first=yes
        [ "$is_first" = no ] || sed -i /classic_config/d "/volumes/$pod/settings/rabbitmq.conf"
        for container in $(containers containers); do
            : > "/run/$pod-$container.log"
            sh /tmp/pod.sh "$pod" "$container" >> "/run/$pod-$container.log" 2>&1 < /dev/null &
            running="$running $!"
        done
        # RabbitMQ 3.10 can fail to boot if another node is setting up its feature flags at that moment.
        await "$pod does not boot" grep "Starting broker" "/run/$pod-rabbitmq.log"
        [ "$is_first" = no ] || await "$pod does not start" has_started "$pod"
    done
    for pod in $pods; do await "$pod does not start" has_started "$pod"; done
}
is_empty() { [ -z "$(ip netns pids "$1")" ]; }
delete_cluster() {
    for process in $running; do kill -KILL "$process"; done
    running=
    for pod in $pods; do await "$pod does not end" is_empty "$pod"; done
    rm -r /volumes/hot-server-* /run/hot-server-*.log
}
api() {  # NODE METHOD PATH [BODY]
    curl --silent --show-error --fail --noproxy '*' -u guest:guest -X "$2" "http://10.9.0.1$1:15672/api/$3" ${4:+-d "$4"}
}
fill() {  # NODE TYPE
    api "$1" PUT "queues/%2f/$2-$1" '{"durable": true, "arguments": {"x-queue-type": "'"$2"'"}}'
    api "$1" POST exchanges/%2f/amq.default/publish '{"routing_key": "'"$2-$1"'", "payload": "for '"$2-$1"'", "payload_encoding": "string",
        "properties": {"delivery_mode": 2}}' | grep -q true
}
has_message() { api "$1" POST "queues/%2f/$2-$1/get" '{"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto"}' | grep "for $2-$1"; }
back_up() { sh /tmp/pod.sh "hot-server-$1" rabbitmq rabbitmqctl hot_backup || fail "rabbitmqctl hot_backup"; }

define cluster
# After a reboot, init containers run again on the same volumes.
initialize hot-server-0
create_cluster
for n in 0 1 2; do fill "$n" classic; fill "$n" quorum; done
back_up 1
delete_cluster
define restore
create_cluster
for n in 0 1 2; do
    await "a classic queue lacks its message" has_message "$n" classic
    await "a quorum queue lacks its message" has_message "$n" quorum
done
sh /tmp/pod.sh hot-server-0 hot-backup-restore || fail "the init container, where there is data"
back_up 2
rabbitmq-hot-backup list --repository /volumes/hot-backups | grep -c "cluster of 3" | grep -qx 2 || fail "these are no backups of three nodes"

# One queue, in a pod: with rabbitmqctl and with the program.
in_pod() { sh /tmp/pod.sh hot-server-0 rabbitmq "$@" || fail "$*"; }
for restore in "rabbitmqctl restore_queue classic-0 --missing" \
    "/opt/rabbitmq/plugins/rabbitmq_hot_backup/priv/rabbitmq-hot-backup restore latest --queue classic-0"; do
    api 0 DELETE queues/%2f/classic-0/contents
    # shellcheck disable=SC2086 # a command with its arguments
    in_pod $restore
    has_message 0 classic || fail "the message is missing after: $restore"
done
delete_cluster

# The manifest of 1.0.0 gives the restore no cookie.
define restore-1.0.0
create_cluster
await "a quorum queue lacks its message after the restore of 1.0.0" has_message 2 quorum
delete_cluster

rm -r /volumes/hot-backups
define sidecar
create_cluster
# The node's health check and metrics count only backups that it can see, and that were verified.
await "the node sees no verified backup of its sidecar" api 0 GET hot-backup/health/checks/last-verified/within/1/days
sidecar=${running##* } running=${running% *}
process_one=$(pgrep --parent "$sidecar")
kill -TERM "$process_one"
await "the sidecar ignores SIGTERM" test ! -e "/proc/$process_one"
delete_cluster

# The kubelet mounts a Secret as links to files of root.
mount_key() {
    install -d /volumes/hot-server-0/hot-backup-key/..data
    install -m 644 /run/key /volumes/hot-server-0/hot-backup-key/..data/key
    ln -s ..data/key /volumes/hot-server-0/hot-backup-key/key
}
rm -r /volumes/hot-backups
rabbitmq-hot-backup key generate > /run/key
mount_key
define encrypted '.spec.replicas = 1'
create_cluster
fill 0 classic
back_up 0
delete_cluster
grep -q AES-256-GCM /volumes/hot-backups/repository.json || fail "encrypted.yaml does not encrypt"
mount_key
define restore_encrypted '.spec.replicas = 1'
initialize hot-server-0
grep -rq "for classic-0" /volumes/hot-server-0/persistence || fail "the message did not come back from the encrypted backup"
rm -r /volumes/hot-server-0

if [ ! -x /tmp/weed ]; then
    printf '[case skipped] s3.yaml\tSeaweedFS is not installed\n'
    exit
fi
mkdir /volumes/store
AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret AWS_EC2_METADATA_DISABLED=true \
    /tmp/weed server -s3 -ip=10.9.0.1 -dir=/volumes/store -master.telemetry=false -volume.max=100 > /volumes/store.log 2>&1 &
define s3 '.spec.replicas = 1'
create_cluster
await "there is no bucket" curl --silent --fail --noproxy '*' -X POST http://10.9.0.1:8888/buckets/backups/
fill 0 classic
back_up 0
delete_cluster
define restore '.spec.override.statefulSet.spec.template.spec.initContainers[1] |= (.envFrom = [{secretRef: {name: "hot-backup-s3"}}] |
    (.env[] | select(.name == "RABBITMQ_HOT_BACKUP_REPOSITORY").value) = "s3://backups/hot")'
initialize hot-server-0
grep -rq "for classic-0" /volumes/hot-server-0/persistence || fail "the message did not come back from the store"
