#!/bin/sh
# Prints a directory with name service modules, and fills it first if it is not there. Nothing is installed.
#
#   sh tests/connect/modules.sh own      this system's libnss-myhostname, which its own programs can load
#   sh tests/connect/modules.sh foreign  as root: a root file system with Debian 13's C library and modules
set -eu

cache=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup
directory=$cache/modules-$1
case $1 in
    own) packages=libnss-myhostname ;;
    foreign) packages=libc6,libnss-myhostname,libnss-resolve,libnss-systemd,libidn2-0,openssl-provider-legacy ;;
    *) echo "modules.sh: unknown kind $1; expected own or foreign" >&2; exit 2 ;;
esac

mkdir -p "$cache"
exec 9> "$directory.lock"
flock 9
if [ "$(cat "$directory.complete" 2> /dev/null)" != "$packages" ]; then
    rm -rf --one-file-system "$directory.complete" "$directory"
    if [ "$1" = own ]; then
        mkdir "$directory"
        (cd "$directory" && apt-get download -q -o APT::Sandbox::User="$(id -un)" "$packages" && dpkg-deb -x ./*.deb .)
    else
        mirror=$(sh "$(dirname "$0")/../matrix/mirror.sh")
        unshare --mount mmdebstrap --quiet --variant=extract --include="$packages" trixie "$directory" "$mirror" < /dev/null
    fi >&2
    echo "$packages" > "$directory.complete"
fi
echo "$directory"
