#!/bin/sh
# Builds and runs a benchmark: sh tests/bench/run.sh NAME [OPTION...]. Without a name it lists them; NAME --help lists the options.
set -eu
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/../.."
case ${1:-} in
    full | increments | replicas) sh tests/packages.sh restic zstd ;;
    readers) sh tests/packages.sh zstd ;;
    store) sh tests/packages.sh awscli ;;
    *) sh tests/packages.sh ;;
esac
cmake --preset release > /dev/null
cmake --build --preset release --target bench -j "$(nproc)"
exec build/release/tests/bench/bench "$@"
