#!/bin/sh
# Sourced by compose.sh and systemd.sh: the steps that they share, on the node in $container.
: "${container:?}"

hot_backup() { podman exec "$container" rabbitmq-hot-backup "$@"; }

api() {  # PATH [CURL_OPTION...]
    url=http://localhost:15672/api/$1
    shift
    nsenter --net --target "$(podman inspect --format '{{.State.Pid}}' "$container")" \
        curl --silent --show-error --fail-with-body --noproxy '*' --user guest:guest "$url" "$@"
}

# Publishes a persistent message, and waits for its confirm. $orders is the expected queue length.
orders=0
add_order() {
    quietly api queues/%2f/orders --request PUT --data '{"durable": true}'
    quietly api exchanges/%2f/amq.default/publish --data '{"routing_key": "orders",
        "payload": "order", "payload_encoding": "string", "properties": {"delivery_mode": 2}}'
    orders=$((orders + 1))
    expect_orders
}
expect_orders() {
    await "the queue does not have $orders messages" in_container "$container" '
        {ok, Queue} = rabbit_amqqueue:lookup({resource, <<"/">>, queue, <<"orders">>}),
        [{messages, '"$orders"'}] = rabbit_amqqueue:info(Queue, [messages])'
}
purge_orders() { quietly api queues/%2f/orders/contents --request DELETE; }

is_idle() { api hot-backup/status | jq -e '.running == []'; }
is_backing_up() { api hot-backup/status | jq -e '.running != []'; }

# The node has all messages, and can back up, copy and prune. Every backup is intact.
expect_working_node() {
    await_container "$container"
    expect_orders
    add_order
    await "a job does not end" is_idle
    quietly hot_backup run-now
    quietly hot_backup verify --all
}

pause_schedule() {
    quietly podman exec "$container" rabbitmqctl set_hot_backup schedule none
    await "the last scheduled backup does not end" \
        in_container "$container" 'false = rabbit_hot_backup_schedule:is_busy()'
    await "a job does not end" is_idle
}

# interrupt_backup COMMAND...: the command must stop the node and start it again.
interrupt_backup() {
    # A scheduled backup would meet the rate limit first, and not end.
    schedule=$(api hot-backup/settings |
        jq --raw-output '.settings[] | select(.name == "schedule") | .value // "none"')
    pause_schedule
    quietly podman exec --user rabbitmq "$container" sh -c \
        'head -c 20M /dev/urandom > "/var/lib/rabbitmq/mnesia/rabbit@$(hostname)/ballast"'
    quietly podman exec "$container" rabbitmqctl set_hot_backup rate_limit 10kB
    hot_backup run-now > "$STATE/interrupted" 2>&1 &
    round=$!
    await "the backup does not start" is_backing_up
    "$@"
    ! wait "$round" || fail "the interrupted backup reports success"
    ! grep 'Please report' "$STATE/interrupted" || fail "the stop causes an internal error"
    await_container "$container"
    quietly podman exec "$container" sh -ec \
        'rm /var/lib/rabbitmq/mnesia/*/ballast; rabbitmqctl clear_hot_backup rate_limit'
    quietly podman exec "$container" rabbitmqctl set_hot_backup schedule "$schedule"
    expect_working_node
}

new_disk() {  # DIRECTORY
    mkdir -p "$1"
    sh "$PROJECT/tests/harness/mount_disk.sh" "$1"
}

# survive_full_disk DISK RESTART_COMMAND...: DISK is from new_disk, and holds the repository.
survive_full_disk() {
    filler=$1/filler
    shift
    must_fail 'No space left' fallocate --length 1T "$filler"
    "$@"
    await_container "$container"
    add_order
    must_fail 'space|full' hot_backup run-now
    must_fail 'space|full' hot_backup check
    quietly api health/checks/alarms
    rm "$filler"
    expect_working_node
}

# Prints the directory with the last release's files, from which the soak upgrades. Building them
# takes several minutes, so other runs follow the steps of an upgrade with this build alone.
previous_release() { sh "$PROJECT/tests/matrix/released.sh" --dist; }

# The version alone does not tell a release from the commits that follow it.
plugin_checksum() {
    podman exec "$container" rabbitmqctl eval '
        {application:get_key(rabbitmq_hot_backup, vsn),
         rabbit_hot_backup_setting_table:module_info(md5)}.'
}
