#!/bin/sh
# Sourced after platform/functions.sh: runs the API server's pods of the cluster "hot" on Podman.
# The tests call these functions where the operator and a kubelet would act. POD is an ordinal.
models=$PROJECT/tests/install/kubernetes

# `exec` and `logs` need a kubelet, so Podman serves them.
kubectl() {
    case "$1 $2" in
        "exec -i") (name=$3-$5 && shift 6 && podman exec --interactive "$name" "$@") ;;
        "exec "*) (name=$2-$4 && shift 5 && podman exec "$name" "$@") ;;
        "logs "*) podman logs "$2-$4" ;;
        *) command kubectl "$@" ;;
    esac
}

enter_namespace() {  # NAME
    namespace=$1
    kill_pods
    quietly kubectl create namespace "$1"
    quietly kubectl label namespace "$1" pod-security.kubernetes.io/enforce=restricted
    quietly kubectl config set-context --current --namespace "$1"
}

set_quota() {
    quietly kubectl create quota compute \
        --hard requests.cpu=4,requests.memory=16Gi,limits.cpu=8,limits.memory=16Gi
    await "the quota has no effect" satisfies quota/compute .status.used
}

satisfies() { kubectl get "$1" -o json | jq -en "input | $2"; }  # RESOURCE JQ_CONDITION
claim_directory() { echo "$STATE/volumes/$(kubectl get pvc "$1" -o 'jsonpath={.metadata.uid}')"; }
address_of() { echo "10.88.0.10$1"; }  # POD

# Sets $pods.
reconcile() {
    kubectl get rabbitmqcluster hot -o json | python3 "$models/operator_model.py" > "$STATE/owned"
    quietly kubectl apply -f "$STATE/owned"
    pods=$(jq 'range(.items[-1].spec.replicas)' "$STATE/owned")
}
await_admission() {
    if ! (await "the pods are not admitted" satisfies statefulset/hot-server \
        '.status.observedGeneration == .metadata.generation and .status.replicas == .spec.replicas')
    then
        kubectl get events >&2
        exit 1
    fi
}

prepare_pod() {  # POD
    kubectl get pods,pvc,secrets,configmaps -o json |
        python3 "$models/prepare_pod.py" "hot-server-$1" "$STATE/volumes" > "$STATE/prepared"
}

# create_containers POD: kills the old ones. The pod's emptyDirs remain, as after a power cut.
create_containers() {
    quietly podman pod rm --force --ignore --time 0 "hot-server-$1"
    await "pod $1 or one of its volumes does not exist" prepare_pod "$1"
    changes='.spec.hostAliases = [inputs / " " | {ip: .[0], hostnames: .[1:]}]'
    can_limit_resources || changes="$changes | del(.. | .resources?)"
    for peer in $pods; do
        echo "$(address_of "$peer") hot-server-$peer.hot-nodes.$namespace"
    done | jq -nR --slurpfile pod "$STATE/prepared" "\$pod[0] | $changes" > "$STATE/pod"
    quietly podman kube play --start=false --network podman --ip "$(address_of "$1")" "$STATE/pod"
}

# Runs those of the pod that was created last, in order, until one fails.
run_init_containers() {
    for name in $(jq -r '"\(.metadata.name)-\(.spec.initContainers[].name)"' "$STATE/pod"); do
        podman start --attach "$name" || return
    done
}

start_pod() {  # POD
    create_containers "$1"
    podman pod start "hot-server-$1" > /dev/null ||
        fail "pod $1 does not start: $(podman pod logs "hot-server-$1" 2>&1)"
}

await_pod() {  # POD
    # await prints /run/*.log if it fails.
    log=/run/hot-server-$1.log
    ln -sf "$(podman inspect -f '{{.HostConfig.LogConfig.Path}}' "hot-server-$1-rabbitmq")" "$log"
    for stage in 'Starting RabbitMQ' 'Running boot step recovery' 'Server startup complete'; do
        await "pod $1 does not log \"$stage\"" grep "$stage" "$log"
    done
}

start_cluster() {
    reconcile
    await_admission
    for pod in $pods; do start_pod "$pod"; done
    for pod in $pods; do await_pod "$pod"; done
}

kill_pods() { quietly podman pod rm --all --force --time 0; }

# terminate_pod POD: the operator's grace period is seven days, so no container may need SIGKILL.
terminate_pod() {
    names=$(kubectl get pod "hot-server-$1" -o 'jsonpath={.spec.containers[*].name}')
    for name in $names; do
        quietly podman kill --signal TERM "hot-server-$1-$name"
    done
    for name in $names; do
        status=$(timeout 120 podman wait "hot-server-$1-$name") || fail "$name ignores SIGTERM"
        [ "$status" -eq 0 ] || fail "after SIGTERM, $name exits with status $status"
    done
}

# recreate_pod POD: from the current manifest, with new emptyDirs.
recreate_pod() {
    reconcile
    await_admission
    quietly kubectl delete pod "hot-server-$1"
    start_pod "$1"
    await_pod "$1"
}

roll_out() {
    for pod in $(echo "$pods" | sort -r); do
        terminate_pod "$pod"
        recreate_pod "$pod"
    done
}

# delete_cluster FILE: waits until the data volumes and the operator's Secrets are gone too.
delete_cluster() {
    kill_pods
    quietly kubectl delete -f "$1"
    quietly kubectl wait --for=delete --timeout=120s statefulset/hot-server \
        pod/hot-server-0 pod/hot-server-1 pod/hot-server-2 pvc/persistence-hot-server-0 \
        pvc/persistence-hot-server-1 pvc/persistence-hot-server-2 \
        secret/hot-default-user secret/hot-erlang-cookie configmap/hot-server-conf
}
