#!/bin/sh
# Builds and runs the benchmark of a backup each minute (about seven minutes): sh tests/bench/minutes.sh [--rate MB...] [--rounds N]
set -eu
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/../.."
sh tests/packages.sh
cmake --preset release > /dev/null
cmake --build --preset release --target bench -j "$(nproc)"
exec build/release/tests/bench/bench minutes "$@"
