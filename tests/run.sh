#!/bin/sh
# Installs what is needed, asks the linters, builds and runs every test: the unit tests with AddressSanitizer and UndefinedBehaviorSanitizer
# first, then everything as it ships, on real brokers in temporary directories. Ends with a summary that names what was left out.
set -eu

usage() {
    cat << 'END'
usage: sh tests/run.sh [--changed | --fast | --soak | --matrix] [--strict] [-R REGEX]

  --changed  only the tests that your change can touch, by folder
  --fast     only the unit tests, with sanitizers
  --soak     the tests of exactness and the repository's model with many more rounds, and all game days, for hours
  --matrix   instead: what needs a broker on the other RabbitMQ releases of conda-forge and Debian; and ARM64
  --strict   fail if anything is left out: the default RabbitMQ, or a case that runs on no broker
  -R REGEX   only tests whose names match

HOT_BACKUP_TEST_RABBITMQ selects another broker than the one in tests/default_rabbitmq: a version, `debian` or a directory.
END
}

changed=no
fast=no
matrix=no
strict=
filter=
linters=
while [ $# -gt 0 ]; do
    case $1 in
        --changed) changed=yes ;;
        --fast) fast=yes ;;
        --soak) export HOT_BACKUP_SOAK=1 ;;
        --matrix) matrix=yes ;;
        --strict) strict=--strict ;;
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
    [ -z "$strict" ] || { echo "run.sh: --strict does not apply to --matrix" >&2; exit 2; }
    sh tests/packages.sh debootstrap
    cmake --preset release
    cmake --build --preset release -j "$processors" --target all tests/all
    exec sh tests/matrix/run.sh ${filter:+-R "$filter"}
fi
sh tests/packages.sh

# Without the default RabbitMQ every suite runs on Debian's (tests/harness/rabbitmq.hpp).
missing_rabbitmq=
case ${HOT_BACKUP_TEST_RABBITMQ:-} in
    '') missing_rabbitmq=$(sh tests/packages.sh missing rabbitmq) ;;
    [0-9]*) sh tests/packages.sh rabbitmq "$HOT_BACKUP_TEST_RABBITMQ" ;;
esac
if [ -n "$missing_rabbitmq" ] && [ -n "$strict" ]; then
    echo "run.sh: --strict needs $missing_rabbitmq, which tests/packages.sh installs with micromamba" >&2
    exit 1
fi
# A second run on the same broker would prove nothing.
repetitions=
[ -z "$missing_rabbitmq" ] && [ "${HOT_BACKUP_TEST_RABBITMQ:-}" != debian ] || repetitions='[.]debian$'

# finish STATUS: prints the summary of the builds that were tested, and exits.
tested=
finish() {
    status=$1
    echo
    # The list is meant to be split into words.
    # shellcheck disable=SC2086
    sh tests/summary.sh $strict $tested || status=1
    if [ -n "$missing_rabbitmq" ] && [ "$fast" = no ]; then
        echo "Left out: $missing_rabbitmq with Khepri, which tests/packages.sh installs with micromamba. All brokers were Debian's."
    fi
    exit "$status"
}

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
        tools.summary) echo summary_sample ;;
        *) echo "${1%.debian}" ;;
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
    tested="$tested build/$preset"
    ctest --test-dir "build/$preset" -j $((processors * 3)) --output-on-failure --no-tests=error "$@" || {
        sh tests/failures.sh "build/$preset"
        finish 1
    }
    began=$(date +%s)
}

if [ "$changed" = yes ]; then
    sh tests/changed.sh --files | xargs -r sh tests/lint.sh
    filter=$(sh tests/changed.sh)
    [ -n "$filter" ] || { echo "Nothing changed that a test could notice."; exit 0; }
    echo "Tests that the change can touch: $filter"
elif [ -z "$filter" ]; then
    # Beside the first build: alone they keep only one core busy. They outlast a cached build, and would then
    # starve the unit tests if they had a higher priority (tests/watched.sh).
    mkdir -p build
    { nice -n 8 sh tests/lint.sh > build/lint.log 2>&1 && took "the linters"; } &
    linters=$!
    trap wait EXIT
fi
run_tests debug unit_tests -L '^unit$'
if [ -n "$linters" ] && ! wait "$linters"; then
    # Last, so that the end of a long log shows why the run failed.
    cat build/lint.log >&2
    exit 1
fi
[ -z "$linters" ] || cat build/lint.log
[ "$fast" = yes ] || run_tests release "all tests/all" -LE '^unit$' ${repetitions:+-E "$repetitions"}
finish 0
