#!/bin/sh
# Runs a script on a system of its own: this machine's as it lies on disk, seen through an overlay. What happens there stays there.
#
# It has a network, a host name and processes of its own, so a node may take the usual ports and the usual name. Needs root.
# What is in DIRECTORY/given lies in its /tmp, in_root.sh among it: that is what runs. With --with, PATH is seen there too, wherever it
# is mounted here.
# usage: own_system.sh DIRECTORY [--with PATH]... [ARGUMENT...]
set -eu

if [ "${own_system:-}" != entered ]; then
    exec env own_system=entered unshare --mount --net --uts --pid --fork --kill-child --propagation private sh "$0" "$@"
fi
work=$1
shift
overlay() {  # NAME LOWER TARGET
    mkdir -p "$work/layers/$1/upper" "$work/layers/$1/work" "$3"
    mount -t overlay overlay -o "lowerdir=$2,upperdir=$work/layers/$1/upper,workdir=$work/layers/$1/work" "$3"
}

ip link set lo up
echo own-system > /proc/sys/kernel/hostname
mkdir "$work/layers" "$work/root"
mount -t tmpfs -o size=2g tmpfs "$work/layers"
overlay system / "$work/root"
mount -t proc proc "$work/root/proc"
mount --rbind /dev "$work/root/dev"
mount -t tmpfs tmpfs "$work/root/tmp"
mount -t tmpfs tmpfs "$work/root/run"
# Last: it may lie in /tmp.
while [ "${1:-}" = --with ]; do
    overlay "with-$#" "$2" "$work/root$2"
    shift 2
done
printf '127.0.0.1 localhost own-system\n' > "$work/root/etc/hosts"
cp -R "$work"/given/* "$(dirname "$0")/waiting.sh" "$(dirname "$0")/quick_boot.sh" "$work/root/tmp/"
# Its Erlang shares the cores with other tests: it neither spins nor is bound to one.
unset ERL_EPMD_PORT
export ERL_AFLAGS="+sbwt none +sbwtdcpu none +sbwtdio none" RABBITMQ_SCHEDULER_BIND_TYPE=u
exec chroot "$work/root" /bin/sh /tmp/in_root.sh "$@"
