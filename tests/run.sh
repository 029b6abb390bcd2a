#!/bin/sh
# Installs what is needed, then builds and runs a tier of tests (tests/suites.txt), on real brokers in temporary directories. It
# continues after a failure, and ends with a summary that names what failed or was skipped.
set -eu

usage() {
    cat << 'END'
usage: sh tests/run.sh [--extended | --changed | --fast | --soak | --matrix] [--strict] [--record] [-R REGEX]

Without options: the default tier, which has the unit tests and the main suite of every feature.

  --extended  all other suites, the unit tests with sanitizers, and the slow linters
  --changed   the linters on your changed files, and the suites that depend on them most directly
  --fast      only the unit tests, with sanitizers
  --soak      both tiers with many more rounds, new seeds, all game days and the long platform tests, for hours
  --matrix    what needs a broker, on the other RabbitMQ releases of conda-forge and Debian; and ARM64
  --strict    fail if the default RabbitMQ is missing, or a case runs on no broker; by itself, runs both tiers
  --record    write the times of the suites that pass into tests/suites.txt
  -R REGEX    only suites whose names match; by itself, from both tiers. Fails if none matches

HOT_BACKUP_TEST_RABBITMQ selects another broker than the one in tests/default_rabbitmq: a version such as 4.3 or 3.13.7,
`debian` or a directory.
END
}

reject() {
    echo "run.sh: $1" >&2
    usage >&2
    exit 2
}

mode='' strict='' filter='' soak='' record=no
while [ $# -gt 0 ]; do
    case $1 in
        --extended | --changed | --fast | --matrix)
            [ -z "$mode" ] || reject "$1 cannot be combined with --$mode"
            mode=${1#--} ;;
        --soak) soak=1; export HOT_BACKUP_SOAK=1 ;;
        --strict) strict=--strict ;;
        --record) record=yes ;;
        -R) [ $# -ge 2 ] || reject "-R needs a regular expression"
            filter=$2
            shift ;;
        -h | --help) usage; exit 0 ;;
        *) reject "unknown option: $1" ;;
    esac
    shift
done
[ -n "$mode$strict$filter$soak" ] || mode=default
mode=${mode:-both}
[ "$mode" != changed ] || [ -z "$filter" ] || reject "-R cannot be combined with --changed"
[ "$record" = no ] || [ -z "${HOT_BACKUP_SOAK:-}" ] || reject "--record does not apply to --soak"

# A fresh Debian has no locale; names in tests have non-ASCII letters.
export LC_ALL=C.UTF-8
cd "$(dirname "$0")/.."
processors=$(nproc)
if [ "$mode" = matrix ]; then
    [ -z "$strict" ] || reject "--strict does not apply to --matrix"
    sh tests/packages.sh extended debootstrap
    cmake --preset release
    cmake --build --preset release -j "$processors" --target all tests/all
    exec sh tests/matrix/run.sh ${filter:+-R "$filter"}
fi

started=$(date +%s)
announce() {
    seconds=$(($(date +%s) - started))
    printf '\n== %d:%02d %s\n' $((seconds / 60)) $((seconds % 60)) "$1"
}

announce "Installing missing packages"
if [ "$mode" = default ]; then sh tests/packages.sh; else sh tests/packages.sh extended; fi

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

# The output of all suites, in the format of ctest's log.
log=build/$mode.log
mkdir -p build
: > "$log"
status=0

# log_failure NAME: a step that fails counts as a suite.
log_failure() {
    echo "0/0 Test: $1" >> "$log"
}

# list_suites CTEST_OPTION...
list_suites() {
    ctest "$@" -N | sed -n 's/^ *Test *#[0-9]*: //p'
}

# run_suites PRESET TARGETS CTEST_OPTION...: builds TARGETS and the suites that the options and the filter select, and runs those.
run_suites() {
    preset=$1 targets=$2 build=build/$1 prefix=
    shift 2
    [ "$preset" = release ] || prefix=sanitized/
    set -- --test-dir "$build" "$@" ${filter:+-R "$filter"} ${repetitions:+-E "$repetitions"}
    [ -n "${HOT_BACKUP_SOAK:-}" ] || set -- "$@" -LE '^soak$'
    cmake --preset "$preset" > /dev/null || { log_failure "${prefix}build"; return; }
    suites=$(list_suites "$@")
    [ -n "$suites" ] || return 0

    announce "Building $build"
    # The lists are meant to be split into words. After an error, tests would run on stale programs.
    # shellcheck disable=SC2086
    cmake --build "$build" -j "$processors" --target $targets $suites -- -k 0 || { log_failure "${prefix}build"; return; }

    announce "Running $(echo "$suites" | wc -l) suites of $build"
    # Without its record of earlier runs, ctest starts suites in the same order every time.
    rm -rf "$build/Testing/Temporary"
    # Suites wait for much of their time, so each core has three slots.
    ctest "$@" -j $((processors * 3)) --output-on-failure --no-label-summary || status=1
    sed "s|^[0-9]*/[0-9]* Test: |&$prefix|" "$build/Testing/Temporary/LastTest.log" >> "$log"
}

# beside_sanitized_build COMMAND...: advances the sanitized build in the processor time that COMMAND leaves idle. run_suites
# completes that build later, and reports its errors.
beside_sanitized_build() {
    if [ -n "$filter" ] || ! cmake --preset debug > /dev/null 2>&1; then
        "$@"
        return
    fi
    units=$(list_suites --test-dir build/debug -L '^unit$')
    # shellcheck disable=SC2086
    chrt --idle 0 ninja -C build/debug -j 1 $units > /dev/null 2>&1 &
    builder=$!
    "$@"
    # If the build has finished, another process may have its pid.
    ! grep -qs "^PPid:.$$\$" "/proc/$builder/status" || kill "$builder" || true
    wait "$builder" || true
}

run_changed() {
    [ -e .git ] || reject "--changed needs a Git checkout"
    base=$(git merge-base HEAD '@{upstream}' 2> /dev/null || git merge-base HEAD main 2> /dev/null || git rev-parse HEAD)
    files=$(git diff --name-only --no-renames "$base"; git ls-files --others --exclude-standard)
    existing=$(for file in $files; do [ ! -e "$file" ] || echo "$file"; done)
    announce "Linting the changed files"
    # shellcheck disable=SC2086
    [ -z "$existing" ] || sh tests/lint.sh $existing || [ $? -eq 77 ] || log_failure lint
    cmake --preset release > /dev/null
    # shellcheck disable=SC2086
    filter=$(node tests/runner/changed.js build/release $files)
    if [ -n "$filter" ]; then
        run_suites release all
    elif [ ! -s "$log" ]; then
        echo "No suite depends on what has changed."
        exit
    fi
}

# tests/all also has the programs that no suite runs, such as the benchmarks.
everything="all tests/all"
[ -z "$filter" ] || everything=all
case $mode in
    default) run_suites release all -L '^default$' ;;
    extended) beside_sanitized_build run_suites release "$everything" -L '^extended$' ;;
    both) beside_sanitized_build run_suites release "$everything" ;;
    changed) run_changed ;;
esac
case $mode in
    extended | both | fast) run_suites debug '' -L '^unit$' ;;
esac
if [ -n "$filter" ] && [ ! -s "$log" ]; then
    echo "run.sh: no suite matches $filter; tests/suites.txt lists the suites and their tiers" >&2
    exit 1
fi
[ "$record" = no ] || node tests/runner/record.js "$log" || log_failure record

sh tests/failures.sh "$log"
announce "Summary of $log"
if [ -n "$missing_rabbitmq" ] && [ "$mode" != fast ]; then
    echo "Left out: $missing_rabbitmq with Khepri, which tests/packages.sh installs with micromamba. All brokers were the distribution's."
fi
sh tests/summary.sh $strict "$log"
exit "$status"
