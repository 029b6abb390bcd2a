#!/bin/sh
# Unpacks Debian 12's libraries and Erlang for ARM64 into build/arm64-root, once, and installs the cross compiler: what the preset
# `arm64` builds with. mirror.sh selects the mirror.
set -eu

project=$(cd "$(dirname "$0")/../.." && pwd -P)
root=$project/build/arm64-root
packages="$(sh "$project/tests/packages.sh" libraries) libc6-dev busybox-static erlang-base erlang-crypto erlang-asn1 erlang-os-mon erlang-runtime-tools"

sh "$project/tests/packages.sh" arm64
mkdir -p "$project/build"
ln -sfn "${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup/gcc-aarch64" \
    "$project/build/arm64-gcc"
[ "$(cat "$root/.packages" 2> /dev/null)" != "$packages" ] || exit 0
mirror=$(sh "$project/tests/matrix/mirror.sh")
rm -rf "$root"
mkdir -p "$root"
mmdebstrap --variant=extract --architectures=arm64 --include="$packages" bookworm "$root" "$mirror" < /dev/null
echo "$packages" > "$root/.packages"
