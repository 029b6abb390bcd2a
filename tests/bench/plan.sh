#!/bin/sh
# Builds and runs the benchmark of the plan of a live restore (about two minutes): sh tests/bench/plan.sh [--queues N] [--policies N] [--rounds N]
set -eu
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/../.."
sh tests/packages.sh
cmake --preset release > /dev/null
cmake --build --preset release --target bench -j "$(nproc)"
exec build/release/tests/bench/bench plan "$@"
