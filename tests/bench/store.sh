#!/bin/sh
# Builds and runs the benchmark of repositories in a store of objects: sh tests/bench/store.sh [--megabytes N] [--backups N]
set -eu
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/../.."
sh tests/packages.sh awscli
cmake --preset release > /dev/null
cmake --build --preset release --target bench -j "$(nproc)"
exec build/release/tests/bench/bench store "$@"
