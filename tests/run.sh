#!/bin/sh
# Installs what is needed, asks the linters, builds and runs every test: the unit tests with AddressSanitizer and UndefinedBehaviorSanitizer
# first, then everything as it ships, on real brokers in temporary directories. Ends with ctest's summary; the exit code says the rest.
set -eu

usage() {
    cat << 'END'
usage: sh tests/run.sh [--changed | --fast | --soak | --matrix] [-R REGEX]

  --changed  only the tests that your change can touch, by folder
  --fast     only the unit tests, with sanitizers
  --soak     the tests of exactness with ten times the rounds, for an hour or so
  --matrix   instead: what needs a broker on each other RabbitMQ of Debian's, in a system of its own; and ARM64
  -R REGEX   only tests whose names match
END
}

changed=no
fast=no
matrix=no
filter=
linters=
while [ $# -gt 0 ]; do
    case $1 in
        --changed) changed=yes ;;
        --fast) fast=yes ;;
        --soak) export HOT_BACKUP_SOAK=1 ;;
        --matrix) matrix=yes ;;
        -R) [ $# -ge 2 ] || { usage >&2; exit 2; }
            filter=$2
            shift ;;
        -h | --help) usage; exit 0 ;;
        *) echo "run.sh: unknown option: $1" >&2; usage >&2; exit 2 ;;
    esac
    shift
done

# A fresh Debian has no locale; names in tests have non-ASCII letters.
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/.."
processors=$(nproc)
if [ "$matrix" = yes ]; then
    sh tests/packages.sh debootstrap
    cmake --preset release
    cmake --build --preset release -j "$processors" --target all tests/all
    exec sh tests/matrix/run.sh ${filter:+-R "$filter"}
fi
sh tests/packages.sh

# took STEP: says how long it is since the step before.
began=$(date +%s)
took() {
    now=$(date +%s)
    echo "run.sh: $1 took $((now - began)) s"
    began=$now
}

# target_of TEST: what has to be built for it.
target_of() {
    case $1 in
        plugin.*) echo hot_backup_plugin_tests ;;
        ui.*) echo throwaway_broker ;;
        install.* | restore.other_host | tools.changed) echo all ;;
        *) echo "$1" ;;
    esac
}

# run_tests PRESET TARGETS CTEST_OPTION...: builds and runs the tests that the options name: all of them with TARGETS, or those that the filter
# lets through.
run_tests() {
    preset=$1 targets=$2
    shift 2
    cmake --preset "$preset"
    if [ -n "$filter" ]; then
        set -- "$@" -R "$filter"
        targets=$(ctest --test-dir "build/$preset" -N "$@" | sed -n 's/^ *Test *#[0-9]*: //p' |
            while read -r test; do target_of "$test"; done | sort -u)
        [ -n "$targets" ] || return 0
    fi
    # The list is meant to be split into words.
    # shellcheck disable=SC2086
    cmake --build --preset "$preset" -j "$processors" --target $targets
    took "the $preset build"
    # Tests wait for a good part of their time. The places of the exactness suites are a share of these.
    ctest --test-dir "build/$preset" -j $((processors * 3)) --output-on-failure --no-tests=error "$@" || {
        code=$?
        sh tests/failures.sh "build/$preset"
        return "$code"
    }
    began=$(date +%s)
}

if [ "$changed" = yes ]; then
    sh tests/changed.sh --files | xargs -r sh tests/lint.sh
    filter=$(sh tests/changed.sh)
    [ -n "$filter" ] || { echo "Nothing changed that a test could notice."; exit 0; }
    echo "Tests that the change can touch: $filter"
elif [ -z "$filter" ]; then
    # Beside the first build: alone they keep only one core busy.
    { sh tests/lint.sh && took "the linters"; } &
    linters=$!
    trap wait EXIT
fi
run_tests debug unit_tests -L '^unit$'
[ -z "$linters" ] || wait "$linters"
[ "$fast" = yes ] || run_tests release "all tests/all" -LE '^unit$'
