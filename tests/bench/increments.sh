#!/bin/sh
# Builds and runs the benchmark of backups that are built upon each other: sh tests/bench/increments.sh [--megabytes N] [--queues N] [--new N] [--rounds N]
set -eu
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/../.."
sh tests/packages.sh restic
cmake --preset release > /dev/null
cmake --build --preset release --target bench -j "$(nproc)"
exec build/release/tests/bench/bench increments "$@"
