#!/bin/sh
# Within platform/isolate.sh: docs/examples/kubernetes on a real API server, with the pods on
# Podman, by the commands of docs/kubernetes.md. Each turn runs a part of the examples' life cycles,
# and the soak all of them.
# usage: examples.sh [CASE...]
# shellcheck source=tests/install/platform/functions.sh
. "$PROJECT/tests/install/platform/functions.sh"
container=hot-server-0-rabbitmq
# shellcheck source=tests/install/life_cycle.sh
. "$PROJECT/tests/install/life_cycle.sh"
# shellcheck source=tests/install/kubernetes/pods.sh
. "$PROJECT/tests/install/kubernetes/pods.sh"
# shellcheck source=tests/install/kubernetes/steps.sh
. "$PROJECT/tests/install/kubernetes/steps.sh"
encryption='Encrypt the backups with a Secret'
store_address=10.9.0.1

create_key_secret() {
    rm -f hot-backup.key
    follow "$encryption" hot-backup.key
}
create_s3_secret() {
    quietly kubectl create secret generic hot-backup-s3 --from-literal AWS_REGION=us-east-1 \
        --from-literal AWS_ACCESS_KEY_ID=key --from-literal AWS_SECRET_ACCESS_KEY=secret \
        --from-literal AWS_ENDPOINT_URL_S3=http://$store_address:8333
}

# The charts are not available, so the operator's pod gets the additions of their values.
helm_values_as_cluster() {  # VALUES_FILE
    yq --slurp '.[1] as $values | .[0] | .spec.resources = $values.resources |
        .spec.override.statefulSet.spec.template.spec = ($values | {
            initContainers: (.initContainers // .customScripts.initContainers),
            containers: [{
                name: "rabbitmq",
                env: (.extraEnvVars // []),
                envFrom: [{secretRef: {name: (.extraEnvVarsSecret // empty)}}],
                volumeMounts: .extraVolumeMounts}],
            volumes: .extraVolumes})' s3.yaml "$1"
}

initialize_twice() {
    await_admission
    create_containers 0
    quietly run_init_containers
    quietly run_init_containers
}

quota_reboot_and_deletion() {
    enter_namespace examples
    set_quota
    create_key_secret
    create_s3_secret
    quietly kubectl apply -f backups.yaml
    for values in helm-values bitnami-values; do
        helm_values_as_cluster $values.yaml > "$STATE/$values.json"
    done
    for example in $(grep -l '^kind: RabbitmqCluster' ./*.yaml) "$STATE"/*-values.json; do
        echo "$example"
        quietly kubectl apply -f "$example"
        reconcile
        initialize_twice
        delete_cluster "$example"
        quietly satisfies pvc/hot-backups '.metadata.deletionTimestamp == null'
    done
}

# The control of the previous case.
quota_rejects_missing_limits() {
    enter_namespace unlimited
    set_quota
    yq 'del(.spec.override.statefulSet.spec.template.spec.initContainers[].resources)' \
        cluster.yaml > "$STATE/unlimited.json"
    quietly kubectl apply -f backups.yaml -f "$STATE/unlimited.json"
    reconcile
    await "the quota rejects no pod" satisfies events \
        'any(.items[]; .message | test("failed quota.*hot-backup-plugin"))'
    quietly kubectl delete quota compute
    initialize_twice
    delete_cluster "$STATE/unlimited.json"
}

sidecar_stops_and_restores() {
    enter_namespace sidecar
    quietly kubectl apply -f backups.yaml -f sidecar.yaml
    start_cluster
    log_in
    # The node's health check and metrics count only backups that it can see.
    await "the node sees no verified backup of its sidecar" has_verified_backup
    await "the sidecar does not finish its round" is_sidecar_idle
    add_queue 0 orders classic
    quietly in_pod 0 $program create
    terminate_pod 0
    quietly kubectl delete pvc/persistence-hot-server-0
    quietly kubectl delete pod/hot-server-0
    initialize_twice
    expect_restored_files
}
is_sidecar_idle() { podman top hot-server-0-hot-backup args | grep '^sleep 10'; }

encrypted_recovery() {
    enter_namespace recovery
    set_quota
    create_key_secret
    follow "$encryption" 'kubectl apply'
    start_cluster
    log_in
    add_queue 0 orders classic
    back_up 0
    grep -q AES-256-GCM "$(claim_directory hot-backups)/repository.json" ||
        fail "encrypted.yaml does not encrypt"

    # The hint's command must work, although the program is not in PATH.
    quietly in_pod 0 $program protect "$BACKUP"
    must_fail '`.* unprotect .*`' in_pod 0 $program delete "$BACKUP"
    quietly in_pod 0 sh -c "$(sed -n 's/.*`\(.*\)`.*/\1/p' "$STATE/output")"
    output_has "no longer protected: $BACKUP"

    quietly kubectl delete secrets --all
    follow "$encryption" 'create secret'
    # An init container that inherited a probe would be invalid.
    yq '.spec.override.statefulSet.spec.template.spec.containers[0].livenessProbe =
        {tcpSocket: {port: 5672}}' encrypted.yaml > "$STATE/own.json"
    begin_recovery "$STATE/own.json"
    initialize_twice
    output_has 'has data, so nothing is restored'
    expect_restored_files
}

encrypted_life_cycle() {
    enter_namespace encrypted
    create_key_secret
    quietly kubectl apply -f backups.yaml
    single_node_life_cycle encrypted.yaml
}

s3_life_cycle() {
    enter_namespace s3
    ip address add $store_address dev lo
    mkdir "$STATE/store"
    AWS_ACCESS_KEY_ID=key AWS_SECRET_ACCESS_KEY=secret "$weed" server -s3 -ip=$store_address \
        -dir="$STATE/store" -master.telemetry=false -volume.max=100 > /run/store.log 2>&1 &
    store=$!
    await "there is no bucket" curl --silent --fail --noproxy '*' --request POST \
        http://$store_address:8888/buckets/backups/
    create_s3_secret
    create_key_secret
    single_node_life_cycle s3.yaml
    kill "$store"
}

sidecar_life_cycle() {
    enter_namespace single
    quietly kubectl apply -f backups.yaml
    start_before_upgrade sidecar.yaml
    set_quota
    quietly kubectl apply -f sidecar.yaml
    terminate_pod 0
    recreate_pod 0
    expect_upgrade
    await "the sidecar does not finish its round" is_sidecar_idle
    survive_reboot
    await "the sidecar does not finish its round" is_sidecar_idle
    terminate_pod 0
    delete_cluster sidecar.yaml
    quietly kubectl apply -f sidecar.yaml
    start_cluster
    expect_messages
    await "the sidecar does not back up the restored node" is_sidecar_idle
    quietly in_pod 0 $program verify --all
}

expect_backup_of_three() {
    [ "$(newest_backup 0 | jq '.parts | length')" = 3 ] || fail "the backup lacks a node"
}

upgrade_cluster() {
    enter_namespace shop
    start_before_upgrade cluster.yaml
    add_queue 1 classic-1 classic
    add_queue 2 classic-2 classic
    for pod in $pods; do add_queue "$pod" "quorum-$pod" quorum; done
    back_up 1
    expect_backup_of_three
    set_quota
    follow 'Create the cluster' 'kubectl apply'
    roll_out
    expect_upgrade
    follow 'Create the cluster' 'kubectl exec'
}

restore_queue_in_pod() {
    run_section $page 'Run the program in a pod'
    before_purge=$(date --utc --date '1 second' +%FT%TZ)
    file=$(commands_of $page 'Restore a queue' | xargs grep -l restore_queue)
    sed -i "s/--at 14:05/--at $before_purge/" "$file"
    quietly request 0 DELETE queues/%2f/orders/contents
    run_command "$file"
    expect_messages
    quietly request 0 DELETE queues/%2f/orders/contents
    follow 'Restore a queue' ' undo '
    expect_messages
}

replace_lost_volume() {
    back_up 2
    quietly podman pod kill hot-server-0
    await "the others have no leader" has_its_message 1 quorum-0
    follow "Replace one pod's lost volume" 'forget_cluster_node|kubectl delete'
    start_pod 0
    await_pod 0
    follow "Replace one pod's lost volume" 'exec hot-server-0'
    expect_messages
}

recover_cluster() {
    back_up 1
    expect_backup_of_three
    complete=$BACKUP
    terminate_pod 2
    quietly in_pod 0 $program create --allow-missing rabbit@hot-server-2.hot-nodes.shop
    BACKUP=$(newest_backup 0 | jq -er .backup)
    delete_cluster cluster.yaml

    begin_recovery cluster.yaml
    for pod in $pods; do
        create_containers "$pod"
        must_fail 'lacks a node' run_init_containers
        [ -z "$(ls "$(claim_directory "persistence-hot-server-$pod")")" ] ||
            fail "pod $pod was restored from an incomplete backup"
    done
    BACKUP=$complete
    begin_recovery cluster.yaml
    finish_recovery
    expect_backup_of_three
}

umask 022
weed=${HOT_BACKUP_TEST_WEED:-$CACHE/seaweedfs/bin/weed}
load_plugin_image
sh "$PROJECT/tests/install/kubernetes/control_plane.sh"
can_limit_resources || echo "This cgroup delegates no controllers: the pods run without limits."
enter_project
follow Kubernetes '^docker tag|^cd '
adapt_examples .

if [ $# -gt 0 ]; then
    for selected in "$@"; do run_case "$selected"; done
    exit
fi
turns=6
run_case quota_reboot_and_deletion
run_case_in_turn 0 quota_rejects_missing_limits
run_case_in_turn 0 sidecar_stops_and_restores
run_case_in_turn 0 encrypted_recovery
run_case_in_turn 1 sidecar_life_cycle
run_case_in_turn 2 encrypted_life_cycle
if [ -x "$weed" ]; then
    run_case_in_turn 3 s3_life_cycle
elif has_turn 3; then
    skip_case s3_life_cycle "SeaweedFS is not installed"
fi

# Each case continues with the three nodes of the previous one.
if has_turn 4 || has_turn 5; then run_case upgrade_cluster; fi
run_case_in_turn 4 restore_queue_in_pod
run_case_in_turn 4 survive_reboot
run_case_in_turn 4 replace_lost_volume
run_case_in_turn 5 recover_cluster

if is_soak; then
    all_commands_ran $page Kubernetes '^docker push'
fi
