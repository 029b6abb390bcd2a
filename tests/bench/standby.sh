#!/bin/sh
# Builds and runs the benchmark of the warm standby (about ten minutes):
# sh tests/bench/standby.sh [--messages N] [--seconds N]
set -eu
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/../.."
sh tests/packages.sh
cmake --preset release > /dev/null
cmake --build --preset release --target bench -j "$(nproc)"
exec build/release/tests/bench/bench standby "$@"
