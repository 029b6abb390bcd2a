#!/bin/sh
# Prints the directory of a system with the RabbitMQ of a Debian release, and makes it first if it is not there:
#
#   sh tests/matrix/root.sh RELEASE [VERSION]
#
# RELEASE is such as trixie or trixie-backports. A root with another RabbitMQ than VERSION is made anew: testing moves on.
# It is kept for the next run, in HOT_BACKUP_ROOTS or below /var/cache. mirror.sh selects the mirror.
set -eu

release=$1 version=${2:-} codename=${1%-backports}
roots=${HOT_BACKUP_ROOTS:-/var/cache/rabbitmq-hot-backup/roots}
root=$roots/$release

# What the tests need there: they are compiled elsewhere, but the plugin and its own tests run on the Erlang of the release.
packages=rabbitmq-server,erlang-base,erlang-dev,erlang-eunit,erlang-tools,ninja-build,iproute2,strace,xxhash,ca-certificates
# Clients of the other protocols. debootstrap does not find the CFFI backend by its virtual name.
packages=$packages,python3-celery,python3-cffi-backend,python3-paho-mqtt,python3-pika,python3-qpid-proton,python3-stomp

# A change of what belongs into a root makes it anew.
made=$root/.rabbitmq-hot-backup
mkdir -p "$roots"
exec 9> "$roots/.lock"
flock 9
if [ "$(cat "$made" 2> /dev/null)" = "$packages" ] && [ -d "$root/usr/lib/rabbitmq/lib/${version:+rabbitmq_server-$version}" ]; then
    echo "$root"
    exit
fi

mirror=$(sh "$(dirname "$0")/mirror.sh")
echo "Making a root of Debian $release in $root" >&2
rm -rf "$root" "$root.partial"
# A release that this debootstrap does not know yet is made like unstable.
script=/usr/share/debootstrap/scripts/$codename
[ -e "$script" ] || script=/usr/share/debootstrap/scripts/sid
make_root() {
    debootstrap --variant=minbase --include="$packages" "$codename" "$root.partial" "$mirror" "$script" || return
    [ "$release" != "$codename" ] || return 0
    sed "s/ $codename / $release /" "$root.partial/etc/apt/sources.list" > "$root.partial/etc/apt/sources.list.d/backports.list"
    # No package may start its service.
    printf '#!/bin/sh\nexit 101\n' | install /dev/stdin "$root.partial/usr/sbin/policy-rc.d"
    chroot "$root.partial" sh -ec "apt-get update; DEBIAN_FRONTEND=noninteractive apt-get install -y -t $release rabbitmq-server; rm /usr/sbin/policy-rc.d"
}
if ! make_root > "$root.log" 2>&1; then
    tail -n 20 "$root.log" >&2
    echo "root.sh: debootstrap failed; all of its output is in $root.log" >&2
    exit 1
fi
rm -rf "$root.partial/var/cache/apt/archives" "$root.partial/var/lib/apt/lists"
# What an installed system has.
printf '127.0.0.1\tlocalhost\n::1\tlocalhost\n' > "$root.partial/etc/hosts"
echo "$packages" > "$root.partial/.rabbitmq-hot-backup"
mv "$root.partial" "$root"
echo "$root"
