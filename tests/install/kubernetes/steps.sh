#!/bin/sh
# Sourced by examples.sh: the steps that its cases share.
page=docs/kubernetes.md
recovery='Restore a cluster into new volumes'
program=/opt/rabbitmq/plugins/rabbitmq_hot_backup/priv/rabbitmq-hot-backup
image=registry.example.com/rabbitmq-hot-backup

# follow HEADING REGEX: runs the matching commands of that section.
follow() {
    files=$(commands_of $page "$1" | xargs grep -lE -- "$2") || fail "\"$1\" has no command $2"
    for file in $files; do
        run_command "$file"
    done
}

in_pod() (  # POD COMMAND...
    name=hot-server-$1-rabbitmq
    shift
    podman exec "$name" "$@"
)

log_in() {
    credentials=$(kubectl get secret hot-default-user -o json |
        jq -r '.data | map_values(@base64d) | "\(.username):\(.password)"')
}
request() {  # POD METHOD PATH [BODY]
    curl --silent --show-error --fail-with-body --noproxy '*' --user "$credentials" \
        --max-time 60 --request "$2" "http://$(address_of "$1"):15672/api/$3" ${4:+--data "$4"}
}

# add_queue POD NAME TYPE: with one confirmed message.
add_queue() {
    quietly request "$1" PUT "queues/%2f/$2" \
        '{"durable": true, "arguments": {"x-queue-type": "'"$3"'"}}'
    quietly request "$1" POST exchanges/%2f/amq.default/publish '{"routing_key": "'"$2"'",
        "payload": "for '"$2"'", "payload_encoding": "string", "properties": {"delivery_mode": 2}}'
    output_has '"routed":true'
    echo "$1 $2" >> "$STATE/queues-${namespace:?}"
}
has_its_message() {  # POD QUEUE
    request "$1" POST "queues/%2f/$2/get" \
        '{"count": 2, "ackmode": "ack_requeue_true", "encoding": "auto"}' |
        jq -en --arg payload "for $2" 'input | debug | map(.payload) == [$payload]'
}
expect_messages() {
    while read -r holder queue; do
        await "$queue does not have exactly its message" has_its_message "$holder" "$queue"
    done < "$STATE/queues-$namespace"
}
expect_restored_files() {
    grep -rq 'for orders' "$(claim_directory persistence-hot-server-0)" ||
        fail "the message is not on the new volume"
}

# back_up POD: sets $BACKUP.
back_up() {
    quietly in_pod "$1" rabbitmqctl hot_backup
    BACKUP=$(newest_backup "$1" | jq -er .backup)
}
newest_backup() { in_pod "$1" $program list --latest 1 --json | jq 'select(.backup)'; }  # POD

has_verified_backup() { request 0 GET hot-backup/health/checks/last-verified/within/1/days; }

# Unpacks the last release's examples in $STATE/released, where they name its image.
load_previous_release() {
    [ ! -e "$STATE/released" ] || return 0
    previous=$(previous_release)
    mkdir "$STATE/released"
    tar -C "$STATE/released" --strip-components=4 --wildcards -xf "$previous"/*.tar.gz \
        '*/docs/examples/kubernetes'
    sed -i "s|$image:.*|$image:previous|" "$STATE/released"/*.yaml
    adapt_examples "$STATE/released"
    quietly podman load --input "$previous"/*.oci.tar
    quietly podman tag "$(sed -n 's/^Loaded image: //p' "$STATE/output")" $image:previous
}

# adapt_examples DIRECTORY: only cluster.yaml keeps three nodes.
adapt_examples() { sed -i 's/replicas: 3/replicas: 1/' "$1/encrypted.yaml" "$1/s3.yaml"; }

# start_before_upgrade EXAMPLE: the last release's in the soak, and otherwise the current one.
start_before_upgrade() {
    if is_soak; then
        load_previous_release
        quietly kubectl apply -f backups.yaml -f "$STATE/released/$1"
    else
        quietly kubectl apply -f backups.yaml -f "$1"
    fi
    start_cluster
    log_in
    add_queue 0 orders classic
    old_program=$(in_pod 0 cksum $program)
}
expect_new_program() {
    for pod in ${pods:?}; do
        new_program=$(in_pod "$pod" cksum $program)
        [ "$new_program" != "$old_program" ] || fail "pod $pod still has the old plugin"
    done
}
expect_upgrade() {
    if is_soak; then expect_new_program; fi
    expect_messages
}

# The new queue is in no backup, so a needless restore would lose it.
survive_reboot() {
    add_queue 0 before-reboot quorum
    # Ra saves a new queue's name with a delay, and loses the queue if it is killed before that.
    for pod in $pods; do
        quietly in_pod "$pod" rabbitmqctl eval 'ok = dets:sync(ra_directory_reverse).'
    done
    kill_pods
    start_cluster
    expect_messages
}

# begin_recovery MANIFEST: the manual's recipe, up to the choice of $BACKUP.
begin_recovery() {
    export MANIFEST="$1"
    kill_pods
    follow "$recovery" 'ignore-not-found|kubectl wait|kubectl patch'
    reconcile
    await_admission
    create_containers 0
    must_fail 'Set "backup" in the ConfigMap' run_init_containers
    follow "$recovery" 'kubectl logs'
    output_has "$BACKUP"
    follow "$recovery" 'create configmap'
}

finish_recovery() {
    start_cluster
    quietly kubectl logs hot-server-0 -c hot-backup-restore
    ! grep systemctl "$STATE/output" || fail "the restore prints a command that no pod has"
    log_in
    must_fail 401 request 0 GET users
    follow "$recovery" ADMIN
    quietly request 0 GET users
    expect_messages

    follow "$recovery" 'delete configmap|apply -f "'
    roll_out
    quietly satisfies pod/hot-server-0 'all(.spec.initContainers[]; .name != "hot-backup-restore")'
    expect_messages
    # The repository is the old one, with its key.
    restored=$BACKUP
    back_up 0
    quietly in_pod 0 $program show "$restored"
    quietly in_pod 0 $program verify --all
}

# single_node_life_cycle EXAMPLE
single_node_life_cycle() {
    start_before_upgrade "$1"
    back_up 0
    set_quota
    quietly kubectl apply -f "$1"
    roll_out
    expect_upgrade
    survive_reboot
    back_up 0
    delete_cluster "$1"
    begin_recovery "$1"
    finish_recovery
}
