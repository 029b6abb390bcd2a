#!/bin/sh
# Runs a command with a private Podman: its own disk, API socket, processes and cgroups, and a
# network without a route out. All of that ends with the command. Needs root, or sudo.
# usage: isolate.sh COMMAND [ARGUMENT...]
#
# The command gets PROJECT, CACHE and the scratch directory STATE. `docker` is Podman, and
# $STATE/bin is first in PATH. HOT_BACKUP_TEST_ROOTS names the roots of tests/packages.sh that it
# needs besides `slim`.
set -eu
export XDG_CACHE_HOME="${XDG_CACHE_HOME:-${HOME:-/root}/.cache}"
if [ "$(id -u)" -ne 0 ]; then
    exec sudo --preserve-env=XDG_CACHE_HOME,DEBIAN_MIRROR,HOT_BACKUP_SOAK,HOT_BACKUP_TEST_PLUGINS \
        --preserve-env=HOT_BACKUP_TEST_WEED,HOT_BACKUP_TEST_ROOTS,HOT_BACKUP_TEST_TURN sh "$0" "$@"
fi
here=$(cd "$(dirname "$0")" && pwd -P)
export PROJECT="${here%/tests/install/platform}" CACHE="$XDG_CACHE_HOME/rabbitmq-hot-backup"
export LC_ALL=C.UTF-8 PATH="$PATH:/usr/sbin:/sbin"

skip() {
    printf '[case skipped] all cases\t%s\n' "$1"
    exit 77
}

check_requirements() {
    for tools in podman kubernetes; do
        [ -e "$CACHE/$tools/.complete" ] ||
            skip "needs $tools from conda-forge: sh tests/packages.sh platforms"
    done
    unshare --mount --cgroup --net true || skip "needs namespaces: a container must be privileged"
    [ -e /dev/loop-control ] || skip "needs a loop device"
}

# On a host that has both versions, v1 has the controllers. But only v2 tells systemd in a container
# that a service's last process has ended.
uses_cgroup_v2() {
    if echo "${HOT_BACKUP_TEST_ROOTS:-}" | grep -qw systemd; then
        grep -q '^0::' /proc/self/cgroup
    else
        [ "$(stat --file-system --format %T /sys/fs/cgroup)" = cgroup2fs ]
    fi
}

# Leaves only the cgroups of this cgroup namespace visible. Sets $hierarchies.
mount_cgroups() {
    if uses_cgroup_v2; then
        umount --recursive /sys/fs/cgroup
        hierarchies=/sys/fs/cgroup
        mount -t cgroup2 cgroup2 /sys/fs/cgroup
        return
    fi
    umount --recursive /sys/fs/cgroup
    mount -t tmpfs -o mode=755 tmpfs /sys/fs/cgroup
    while IFS=: read -r _ controllers _; do
        if [ -z "$controllers" ]; then
            mount --mkdir -t cgroup2 cgroup2 /sys/fs/cgroup/unified
        else
            mount --mkdir -t cgroup -o "$controllers" cgroup "/sys/fs/cgroup/${controllers#name=}"
        fi
    done < /proc/self/cgroup
    hierarchies=$(echo /sys/fs/cgroup/*)
}

# They are below the caller's, whose limits therefore still apply.
create_cgroups() {
    for hierarchy in $hierarchies; do
        group=$hierarchy/${STATE##*/}
        mkdir "$group" || skip "cannot create a cgroup in $hierarchy"
        groups="$groups $group"
        if [ "${hierarchy##*/}" = cpuset ]; then
            cat "$hierarchy/cpuset.cpus" > "$group/cpuset.cpus"
            cat "$hierarchy/cpuset.mems" > "$group/cpuset.mems"
        fi
    done
}

clean_up() {
    for group in $groups; do
        find "$group" -depth -type d -delete
    done
    rm -r "$STATE"
}

# In cgroup v2, only a group without processes can pass controllers to its children.
delegate_controllers() {
    [ -e /sys/fs/cgroup/cgroup.controllers ] || return 0
    mkdir /sys/fs/cgroup/test
    echo 0 > /sys/fs/cgroup/test/cgroup.procs
    sed 's/\</+/g' /sys/fs/cgroup/cgroup.controllers > /sys/fs/cgroup/cgroup.subtree_control
}

mount_private_directories() {
    # Podman cannot keep its layers on an overlay, which /var/tmp is in a container.
    truncate --size 32G "$STATE/disk"
    mkfs.ext4 -q -O ^has_journal "$STATE/disk"
    mount -o loop,noinit_itable,nobarrier "$STATE/disk" "$STATE"
    mount -t tmpfs -o mode=755 tmpfs /run
    mount -t tmpfs tmpfs /dev/shm

    # Podman writes to fixed paths in these, which may also contain the project and the cache.
    mount --mkdir --rbind "$PROJECT" /run/project
    mount --mkdir --rbind "$CACHE" /run/cache
    for directory in /etc /var/lib /var/cache; do
        sh "$here/overlay.sh" "$directory" "$directory"
    done
    mount --mkdir --move /run/project "$PROJECT"
    mount --mkdir --move /run/cache "$CACHE"
    rm -rf /etc/resolv.conf /etc/containers
    touch /etc/resolv.conf
    echo "127.0.0.1 localhost $(hostname)" > /etc/hosts
}

# The script runs itself twice more, each time in further namespaces.
case ${ISOLATION_STAGE:-host} in
    host)
        check_requirements
        for root in slim ${HOT_BACKUP_TEST_ROOTS:-}; do
            sh "$PROJECT/tests/packages.sh" root "$root" > /dev/null
        done
        sh "$PROJECT/tests/packages.sh" busybox > /dev/null
        ISOLATION_STAGE=cgroups exec unshare --mount --cgroup sh "$0" "$@"
        ;;
    cgroups)
        STATE=$(mktemp -d /var/tmp/hot-backup-platform.XXXXXX) groups=
        export STATE
        trap clean_up EXIT
        trap 'exit 130' HUP INT TERM
        mount_cgroups
        create_cgroups
        ISOLATION_STAGE=inside ISOLATION_GROUPS=$groups \
            unshare --mount --net --ipc --uts --pid --fork --kill-child --mount-proc sh -ec '
                for group in $ISOLATION_GROUPS; do echo 0 > "$group/cgroup.procs"; done
                exec unshare --cgroup sh "$@"' sh "$0" "$@"
        ;;
    inside)
        unset ISOLATION_STAGE ISOLATION_GROUPS
        ip link set lo up
        mount_cgroups
        delegate_controllers
        mount_private_directories
        exec catatonit -- sh "$here/with_podman.sh" "$@"
        ;;
esac
