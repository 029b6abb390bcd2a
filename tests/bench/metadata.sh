#!/bin/sh
# Builds and runs the benchmark of metadata backups (about five minutes): sh tests/bench/metadata.sh [--queues N] [--bindings N] [--rounds N]
set -eu
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/../.."
sh tests/packages.sh
cmake --preset release > /dev/null
cmake --build --preset release --target bench -j "$(nproc)"
exec build/release/tests/bench/bench metadata "$@"
