#!/bin/sh
# One container of a pod, as the cluster operator and the kubelet would start it from /run/resource.json: in the pod's network, with
# its host name, and with just the image, the volumes and the variables that the resource names. For kubernetes_in_root.sh.
# usage: pod.sh POD CONTAINER [COMMAND...]
set -eu
if [ "$$" -ne 1 ]; then
    exec nsenter --net="/run/netns/$1" unshare --mount --uts --pid --fork --kill-child --mount-proc sh "$0" "$@"
fi
pod=$1 name=$2
shift 2
hostname "$pod"

# of_container FILTER: `$volumes` are those of the pod.
of_container() {
    jq -r --arg name "$name" --arg pod "$pod" --slurpfile secrets /run/secrets.json '
        .spec.override.statefulSet.spec.template.spec | (.volumes + [{name: "persistence"}, {name: "rabbitmq-erlang-cookie"}]) as $volumes |
        (.initContainers + .containers)[] | select(.name == $name) | '"$1" /run/resource.json
}

mounts=$(of_container '.volumeMounts[] | . as $mount | ($volumes[] | select(.name == $mount.name)) // error("no such volume") |
    "\(.persistentVolumeClaim.claimName // "\($pod)/\(.name)") \($mount.mountPath)"')
if [ "$name" = rabbitmq ]; then
    mounts="$pod/rabbitmq-erlang-cookie /var/lib/rabbitmq
        $pod/persistence /var/lib/rabbitmq/mnesia
        $pod/settings /etc/rabbitmq
        $pod/log /var/log/rabbitmq
        $mounts"
    mount -t tmpfs -o ro tmpfs /opt/hot-backup
    export RABBITMQ_USE_LONGNAME=true RABBITMQ_NODENAME="rabbit@$pod.hot-nodes.shop"
else
    mount -t tmpfs -o ro tmpfs /opt/rabbitmq
    export HOME=/
    # Its commands are those of the image: the program and BusyBox.
    image_path=/usr/local/bin:/tmp/image/bin
fi
echo "$mounts" | while read -r volume directory; do
    install -d -g 0 -m 2775 "/volumes/$volume"
    mkdir -p "$directory"
    mount --bind "/volumes/$volume" "$directory"
done
mount -o remount,ro,bind /
mount -o remount,ro,bind /tmp

eval "$(of_container '(.envFrom[]? | $secrets[0][.secretRef.name] | to_entries[] | {name: .key, value}), .env[]? |
    @sh "export \(.name)=\(.value // (.valueFrom.secretKeyRef | values | $secrets[0][.name][.key]) //
        {"metadata.name": $pod, "metadata.namespace": "shop"}[.valueFrom.fieldRef.fieldPath])"')"
[ $# -gt 0 ] || eval "set -- $(of_container '.command // [] | @sh')"
[ $# -gt 0 ] || set -- rabbitmq-server
exec setpriv --reuid=999 --regid=999 --groups=0 --inh-caps=-all --bounding-set=-all --no-new-privs --pdeathsig=KILL \
    env PATH="${image_path:-$PATH}" "$@"
