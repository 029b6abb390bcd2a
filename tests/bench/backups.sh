#!/bin/sh
# Builds and runs the benchmark of repositories with many queues and many backups: sh tests/bench/backups.sh [--queues N] [--written N] [--backups N] [--rounds N]
set -eu
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/../.."
sh tests/packages.sh
cmake --preset release > /dev/null
cmake --build --preset release --target bench -j "$(nproc)"
exec build/release/tests/bench/bench backups "$@"
