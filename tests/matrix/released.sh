#!/bin/sh
# Builds a released version from the repository's history, unless it is built already, and prints its build directory:
#
#   sh tests/matrix/released.sh COMMIT
set -eu

project=$(cd "$(dirname "$0")/../.." && pwd -P)
source=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup/released-$1

if [ ! -e "$source/.complete" ]; then
    if ! git -C "$project" cat-file -e "$1^{commit}"; then
        echo "released.sh: this checkout lacks the commit $1. Run \`git fetch --unshallow\`." >&2
        exit 1
    fi
    mkdir -p "$source"
    git -C "$project" archive "$1" | tar -x -C "$source"
    # Unoptimized, Clang needs a third of the time of the release build.
    cmake -S "$source" -B "$source/build" -G Ninja -DCMAKE_C_COMPILER=clang-19 -DCMAKE_CXX_COMPILER=clang++-19 \
        -DCMAKE_C_FLAGS=-O2 -DCMAKE_CXX_FLAGS=-w >&2
    cmake --build "$source/build" >&2
    touch "$source/.complete"
fi
echo "$source/build"
