#!/bin/sh
# A skip never looks like a pass, and never hides a failure: sample suites go through ctest, tests/watched.sh and tests/summary.sh.
# usage: summary_test.sh SUMMARY_SAMPLE_PROGRAM
set -eu
sample=$1
project=$(cd "$(dirname "$0")/../.." && pwd -P)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset HOT_BACKUP_TEST_RABBITMQ HOT_BACKUP_TEST_TURN

log=$work/build/Testing/Temporary/LastTest.log
printf '%s default 1 0 0\n' skipped partly failed late empty twice twice.debian halves halves.debian node silent lacking turning > "$work/suites.txt"
cat > "$work/CMakeLists.txt" << END
cmake_minimum_required(VERSION 4.4)
project(sample LANGUAGES NONE)
enable_testing()
set(PROJECT_SOURCE_DIR "$project")
set(suite_table "$work/suites.txt")
include("$project/tests/watched_test.cmake")
add_watched_test(skipped unit 60 "$sample" skips)
add_watched_test(partly unit 60 "$sample" passes,skips)
add_watched_test(failed unit 60 "$sample" skips,fails)
add_watched_test(late unit 60 "$sample" "fails before it skips")
add_watched_test(empty unit 60 "$sample" "passes,asserts nothing")
add_watched_test(twice unit 60 "$sample" "needs Debian")
add_watched_test(halves unit 60 "$sample" "has two parts")
also_on_debian(twice halves)
add_watched_test(node unit 60 echo "ok 1 - a page # SKIP no browser")
add_watched_test(silent unit 60 sh -c "exit 77")
add_watched_test(lacking unit 60 false)
set_property(TEST lacking PROPERTY ENVIRONMENT "HOT_BACKUP_TEST_SKIP=no browser")
add_watched_test(turning unit 60 awk [[BEGIN { exit ENVIRON["HOT_BACKUP_TEST_TURN"] != 7 }]])
END
cmake -S "$work" -B "$work/build" -G Ninja > /dev/null

# expect SUITES CTEST_STATUS STRICT_STATUS LINE...
expect() {
    suites=$1 expected="$2 $3" ctest=0 strict=0
    shift 3
    ctest --test-dir "$work/build" -R "$suites" > /dev/null 2>&1 || ctest=1
    sh "$project/tests/summary.sh" --strict "$log" > "$work/summary" || strict=1
    [ "$ctest $strict" = "$expected" ] || { echo "FAILED: $suites: exit statuses $ctest $strict, expected $expected"; exit 1; }
    for line in "$@"; do
        grep -Fxq "$line" "$work/summary" || { cat "$work/summary"; echo "FAILED: $suites: no line '$line'"; exit 1; }
    done
}

expect skipped 0 1 'Left out:' '  skipped: skips (a reason)' '0 passed, 0 failed, 1 skipped'
sh "$project/tests/summary.sh" "$log" > /dev/null
expect partly 0 1 '  partly: skips (a reason)' '1 passed, 0 failed, 0 skipped'
expect 'failed|late|empty' 1 1 'Failed:' '  empty' '0 passed, 3 failed, 0 skipped'
grep -q '^  late: .*summary_sample.cpp:[0-9]*: FAILED: ' "$work/summary"
expect twice 0 0 'Skipped, but run on another broker:' '  twice: needs Debian (another broker)' 'Skipped cases: 1, of which 0 ran nowhere'
expect 'twice$' 0 1 'Skipped cases: 1, of which 1 ran nowhere'
expect halves 0 0 '  halves: has two parts: the second (another broker)' 'Skipped cases: 1, of which 0 ran nowhere'
expect 'halves$' 0 1 'Left out:' '1 passed, 0 failed, 0 skipped'
expect node 0 1 '  node: a page (no browser)'
expect silent 0 1 '  silent: all cases (no reason given)'
expect lacking 0 1 '  lacking: all cases (no browser)' '0 passed, 0 failed, 1 skipped'
expect nothing 0 1 'FAILED: no suite ran'

# A suite gets the turn, and a failure names it.
expect turning 1 1 '0 passed, 1 failed, 0 skipped'
sh "$project/tests/failures.sh" "$log" | grep -qx HOT_BACKUP_TEST_TURN=0
export HOT_BACKUP_TEST_TURN=7
expect turning 0 0 '1 passed, 0 failed, 0 skipped'

# expect_rejected CMAKE_LINE MESSAGE
cp "$work/CMakeLists.txt" "$work/valid"
expect_rejected() {
    { cat "$work/valid"; echo "$1"; } > "$work/CMakeLists.txt"
    if cmake "$work/build" > "$work/output" 2>&1 || ! grep -q "$2" "$work/output"; then
        echo "FAILED: $1 is not rejected with '$2'"
        exit 1
    fi
}
expect_rejected 'add_watched_test(unlisted unit 60 true)' 'unlisted is in no tier'
expect_rejected 'suites_need(root node)' 'node needs root'
