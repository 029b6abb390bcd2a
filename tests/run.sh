#!/bin/sh
# Installs what is needed, then builds and runs a tier of tests (tests/suites.txt), on real brokers in temporary directories. It
# continues after a failure, and ends with a summary that names what failed or was skipped.
set -eu

usage() {
    cat << 'END'
usage: sh tests/run.sh [--core | --extended | --fast | --soak | --matrix] [--strict] [--record] [-R REGEX]
       sh tests/run.sh --extended [--failed | --restart]

Without options: the default tier, which has the main unit tests, and what the README shows on real brokers.

  --core      the rest of .ci/run: linters, unit tests, exactness, safety of the broker and of backups, earlier releases
  --extended  all other suites, with new samples. It resumes an unfinished run, and lists what has not passed yet
  --failed    only the suites that have failed in that run
  --restart   discard that run, and start a new one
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

mode='' selection='' strict='' filter='' soak='' record=no
while [ $# -gt 0 ]; do
    case $1 in
        --core | --extended | --fast | --matrix)
            [ -z "$mode" ] || reject "$1 cannot be combined with --$mode"
            mode=${1#--} ;;
        --failed | --restart)
            [ -z "$selection" ] || reject "$1 cannot be combined with $selection"
            selection=$1 ;;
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
[ -z "$selection" ] || [ "$mode" = extended ] || reject "$selection needs --extended"
[ "$selection" != --failed ] || [ -z "$filter" ] || reject "-R cannot be combined with --failed"
[ "$record" = no ] || [ -z "${HOT_BACKUP_SOAK:-}" ] || reject "--record does not apply to --soak"

cd "$(dirname "$0")/.."
# shellcheck source=tests/runner/suites.sh
. tests/runner/suites.sh
# shellcheck source=tests/runner/extended.sh
. tests/runner/extended.sh
PATH=$(sh tests/packages.sh path node)
if [ "$mode" = matrix ]; then
    [ -z "$strict" ] || reject "--strict does not apply to --matrix"
    sh tests/packages.sh extended debootstrap
    cmake --preset release
    cmake --build --preset release -j "$processors" --target all tests/all
    exec sh tests/matrix/run.sh ${filter:+-R "$filter"}
fi

case $mode in
    all | fast) tiers='default|core|extended' ;;
    *) tiers=$mode ;;
esac
names=${filter:-.}
if [ -z "$(rows_of "$tiers" "$names")" ]; then
    echo "run.sh: no suite matches $names; tests/suites.txt lists the suites and their tiers" >&2
    exit 1
fi

started=$(date +%s)
announce "Installing missing packages"
for tier in extended core default; do
    ! rows_of "$tiers" "$names" | grep -Fxq "$(rows_of "$tier" .)" || break
done
sh tests/packages.sh "$tier"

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

if [ "$mode" = extended ]; then
    open_extended_run "$selection"
    if [ "$selection" = --failed ]; then
        names=$(extended_suites failed | pattern_of_lines)
        [ "$names" != '^()$' ] || { echo "No suite has failed."; print_extended_run; exit; }
    elif [ -z "$filter" ]; then
        names=$(extended_suites 'failed|skipped|not run' | pattern_of_lines)
    fi
fi

log=build/$mode.log
mkdir -p build
: > "$log"
[ "$mode" = fast ] || run_suites release "$tiers" "$names"
run_suites debug "$tiers" "$names"
[ "$record" = no ] || node tests/runner/record.js "$log"

sh tests/failures.sh "$log"
announce "Summary of $log"
if [ -n "$missing_rabbitmq" ] && [ "$mode" != fast ]; then
    echo "Left out: $missing_rabbitmq with Khepri, which tests/packages.sh installs with micromamba. All brokers were the distribution's."
fi
status=0
sh tests/summary.sh $strict "$log" || status=1
if [ "$mode" = extended ]; then
    print_extended_run
    # The build may lack a suite of the table.
    [ -n "$filter" ] || [ "$selection" = --failed ] || [ -z "$(extended_suites 'not run')" ] || status=1
elif [ "$mode" = default ] && [ "$status" -eq 0 ]; then
    echo "This was the default tier. To run everything that a change must pass: sh .ci/run"
    echo "To run the suites of one feature, for example: sh tests/run.sh -R undo"
fi
sh tests/runner/repeat.sh "$log"
exit "$status"
