#!/bin/sh
# Sums up runs of ctest, and names every suite that failed and every case, or part of one, that was skipped.
# usage: sh tests/summary.sh [--strict] LOG...      LOG: a copy of Testing/Temporary/LastTest.log
#
# A case is left out if it was skipped in NAME and did not run in NAME.debian either, or the other way round. With --strict that is
# a failure. The result lines come from tests/harness/main.cpp, hot_backup_harness.erl, Node.js (TAP) and tests/watched.sh.
set -eu

strict=0
if [ "${1:-}" = --strict ]; then
    strict=1
    shift
fi
awk -v strict="$strict" '
function key(name,    base) {
    base = suite
    sub(/[.]debian$/, "", base)
    sub(/^sanitized\//, "", base)
    return base ": " name
}
function skipped(name, reason) {
    skips[++skip_count] = suite ": " name " (" reason ")"
    skip_keys[skip_count] = key(name)
    last_with_reason = suites
}
function cause_of(number,    text) {
    text = causes[number]
    gsub(/ +/, " ", text)
    return text == "" ? "" : ":" substr(text, 1, 600)
}
function list(heading, left_out,    n, count) {
    for (n = 1; n <= skip_count; ++n)
        if (!(skip_keys[n] in ran) == left_out) {
            if (!count++) print heading
            print "  " skips[n]
        }
    return count
}

/^[0-9]+\/[0-9]+ Test: / { suite = names[++suites] = $3 }
# The end of a long log may be all that is kept, so the list of failed suites says where each failed.
/: FAILED:$/ && !(suites in causes) { cause_lines = 12 }
/^\[case |^-+$/ { cause_lines = 0 }
cause_lines-- > 0 { causes[suites] = causes[suites] " " $0 }
/^\[suite passed\]$/ { results[suites] = "passed" }
/^\[suite skipped\]$/ {
    results[suites] = "skipped"
    if (last_with_reason != suites) skipped("all cases", "no reason given")
}
match($0, /\[(case passed|case failed|part ran)\] /) { ran[key(substr($0, RSTART + RLENGTH))] }
match($0, /\[(case|part) skipped\] /) {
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
    if (strict && left_out) print "FAILED: with --strict no case may be left out"
    if (!suites) print "FAILED: no suite ran"
    for (n = 1; n <= suites; ++n)
        if (n in results) ++counts[results[n]]
        else print (failed++ ? "" : "Failed:\n") "  " names[n] cause_of(n)
    printf "%d passed, %d failed, %d skipped\n", counts["passed"], failed, counts["skipped"]
    exit (failed || !suites || strict && left_out)
}' "$@"
