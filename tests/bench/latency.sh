#!/bin/sh
# Builds and runs the benchmark of confirm latency during scheduled backups (about three minutes):
# sh tests/bench/latency.sh [--rate MB] [--interval SECONDS] [--rounds N] [--queue-type TYPE]
set -eu
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/../.."
sh tests/packages.sh
cmake --preset release > /dev/null
cmake --build --preset release --target bench -j "$(nproc)"
exec build/release/tests/bench/bench latency "$@"
