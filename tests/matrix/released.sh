#!/bin/sh
# Builds a released version from the repository's history, unless it is built already, and prints its build directory:
#
#   sh tests/matrix/released.sh [--dist] [COMMIT]
#
# The default is the last release. With --dist, it builds the archive, the packages and the image, and prints their directory.
set -eu

last_release=a84ff310
kind=released result=build
if [ "${1:-}" = --dist ]; then
    kind=packaged result=build/dist
    shift
fi
commit=${1:-$last_release}
project=$(cd "$(dirname "$0")/../.." && pwd -P)
source=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup/$kind-$commit
# The installation suites run as root in another user's checkout.
in_checkout() { git -c safe.directory="$project" -C "$project" "$@"; }

mkdir -p "$source"
exec 9> "$source.lock"
flock 9
if [ ! -e "$source/.complete" ]; then
    if ! in_checkout cat-file -e "$commit^{commit}"; then
        echo "released.sh: this checkout lacks the commit $commit. Run \`git fetch --unshallow\`." >&2
        exit 1
    fi
    in_checkout archive "$commit" | tar -x -C "$source"
    if [ "$kind" = packaged ]; then
        # With Debian's GCC and CMake, as it was released.
        PATH=/usr/bin:$PATH sh "$source/plugin/release.sh" 27 >&2
        rm -r "$source/build/release"
    else
        # Unoptimized, Clang needs a third of the time of the release build.
        cmake -S "$source" -B "$source/build" -G Ninja -DCMAKE_C_COMPILER=clang-22 -DCMAKE_CXX_COMPILER=clang++-22 \
            -DCMAKE_C_FLAGS=-O2 -DCMAKE_CXX_FLAGS=-w >&2
        cmake --build "$source/build" >&2
    fi
    touch "$source/.complete"
fi
echo "$source/$result"
