#!/bin/sh
# Sums up the last run of ctest in each build directory, and names every case that was skipped.
# usage: sh tests/summary.sh [--strict] BUILD_DIRECTORY...
#
# A case is left out if it was skipped in NAME and did not run in NAME.debian either, or the other way round. With --strict that is
# a failure. The result lines come from tests/harness/main.cpp, hot_backup_harness.erl, Node.js (TAP) and tests/watched.sh.
set -eu

strict=0
if [ "${1:-}" = --strict ]; then
    strict=1
    shift
fi
for build in "$@"; do
    cat "$build/Testing/Temporary/LastTest.log"
done | awk -v strict="$strict" '
function key(name,    base) {
    base = suite
    sub(/[.]debian$/, "", base)
    return base ": " name
}
function skipped(name, reason) {
    skips[++skip_count] = suite ": " name " (" reason ")"
    skip_keys[skip_count] = key(name)
}
function list(heading, left_out,    n, count) {
    for (n = 1; n <= skip_count; ++n)
        if (!(skip_keys[n] in ran) == left_out) {
            if (!count++) print heading
            print "  " skips[n]
        }
    return count
}

/^[0-9]+\/[0-9]+ Test: / { suite = $3; ++suites }
/^\[suite passed\]$/ { ++suites_passed }
/^\[suite skipped\]$/ { ++suites_skipped }
match($0, /\[case (passed|failed)\] /) { ran[key(substr($0, RSTART + RLENGTH))] }
match($0, /\[case skipped\] /) {
    split(substr($0, RSTART + RLENGTH), fields, "\t")
    skipped(fields[1], fields[2])
}
match($0, /^ *(not )?ok [0-9]+ - /) {
    if (split(substr($0, RLENGTH + 1), fields, / # (SKIP|TODO) */) > 1) skipped(fields[1], fields[2])
    else ran[key(fields[1])]
}

END {
    list("Skipped, but run on another broker:", 0)
    left_out = list("Left out:", 1)
    printf "Skipped cases: %d, of which %d ran nowhere\n", skip_count, left_out
    failed = suites - suites_passed - suites_skipped
    printf "suites: %d passed, %d failed, %d skipped\n", suites_passed, failed, suites_skipped
    if (strict && left_out) print "FAILED: with --strict no case may be left out"
    exit (failed || strict && left_out)
}'
