#!/bin/sh
# Builds and runs the benchmark of transfers into a live broker (about three minutes): sh tests/bench/transfer.sh [--messages N] [--rounds N]
set -eu
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/../.."
export HOT_BACKUP_TEST_RABBITMQ="${HOT_BACKUP_TEST_RABBITMQ:-$(cat tests/default_rabbitmq)}"
sh tests/packages.sh
cmake --preset release > /dev/null
cmake --build --preset release --target bench -j "$(nproc)"
exec build/release/tests/bench/bench transfer "$@"
