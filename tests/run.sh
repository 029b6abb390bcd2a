#!/bin/sh
# Installs what is needed, then builds and runs a tier of tests (tests/suites.txt), on real brokers in temporary directories. It
# continues after a failure, and ends with a summary that names what failed or was skipped.
set -eu

usage() {
    cat << 'END'
usage: sh tests/run.sh [--core | --extended | --changed | --fast | --soak | --matrix] [--strict] [--record] [-R REGEX]

Without options: the default tier, which has the unit tests of the core, and what the README shows on real brokers.

  --core      what CI always adds: linters, exactness, safety of the broker and of backups, earlier releases, sanitizers
  --extended  all suites that the default tier does not have
  --changed   the linters on your changed files, and the suites that depend on them most directly
  --fast      only the unit tests, with sanitizers
  --soak      all suites with many more rounds, new seeds and all samples, for hours
  --matrix    what needs a broker, on the other RabbitMQ releases of conda-forge and Debian; and ARM64
  --strict    fail if the default RabbitMQ is missing, or a case runs on no broker; by itself, runs all suites
  --record    write the times of the suites that pass into tests/suites.txt
  -R REGEX    only suites whose names in tests/suites.txt match; by itself, from all tiers. Fails if none matches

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
        --core | --extended | --changed | --fast | --matrix)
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
mode=${mode:-all}
[ "$mode" != changed ] || [ -z "$filter" ] || reject "-R cannot be combined with --changed"
[ "$record" = no ] || [ -z "${HOT_BACKUP_SOAK:-}" ] || reject "--record does not apply to --soak"

cd "$(dirname "$0")/.."
# shellcheck source=tests/runner/suites.sh
. tests/runner/suites.sh
if [ "$mode" = matrix ]; then
    [ -z "$strict" ] || reject "--strict does not apply to --matrix"
    sh tests/packages.sh extended debootstrap
    cmake --preset release
    cmake --build --preset release -j "$processors" --target all tests/all
    exec sh tests/matrix/run.sh ${filter:+-R "$filter"}
fi

started=$(date +%s)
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
excluded=
[ -z "$missing_rabbitmq" ] && [ "${HOT_BACKUP_TEST_RABBITMQ:-}" != debian ] || excluded='[.]debian$'

log=build/$mode.log
mkdir -p build
: > "$log"

# run_both_builds TIERS: advances the sanitized build in the processor time that the other suites leave idle. run_suites completes
# that build later, and reports its errors.
run_both_builds() {
    if [ -z "$filter" ] && cmake --preset debug > /dev/null 2>&1; then
        # The list is meant to be split into words.
        # shellcheck disable=SC2046
        chrt --idle 0 ninja -C build/debug -j 1 $(list_suites debug "$1" .) > /dev/null 2>&1 &
        builder=$!
        run_suites release "$1" .
        # If the build has finished, another process may have its pid.
        ! grep -qs "^PPid:.$$\$" "/proc/$builder/status" || kill "$builder" || true
        wait "$builder" || true
    else
        run_suites release "$1" "${filter:-.}"
    fi
    run_suites debug "$1" "${filter:-.}"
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
        run_suites release "$all_tiers" "$filter"
    elif [ ! -s "$log" ]; then
        echo "No suite depends on what has changed."
        exit
    fi
}

all_tiers='default|core|extended'
case $mode in
    default) run_suites release default "${filter:-.}" ;;
    core) run_both_builds core ;;
    extended) run_both_builds 'core|extended' ;;
    all) run_both_builds "$all_tiers" ;;
    fast) run_suites debug "$all_tiers" "${filter:-.}" ;;
    changed) run_changed ;;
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
status=0
sh tests/summary.sh $strict "$log" || status=1
if [ "$mode" = default ]; then
    echo "This was the default tier. To run all other suites, which takes up to two hours: sh tests/run.sh --extended"
    echo "To run those of one feature, for example: sh tests/run.sh -R undo"
fi
exit "$status"
