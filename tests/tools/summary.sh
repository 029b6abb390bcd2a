#!/bin/sh
# A skip never looks like a pass, and never hides a failure: sample suites go through ctest, tests/watched.sh and tests/summary.sh.
# usage: summary.sh SUMMARY_SAMPLE_PROGRAM
set -eu
sample=$1
project=$(cd "$(dirname "$0")/../.." && pwd -P)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset HOT_BACKUP_TEST_RABBITMQ

cat > "$work/CMakeLists.txt" << END
cmake_minimum_required(VERSION 3.18)
project(sample LANGUAGES NONE)
enable_testing()
set(PROJECT_SOURCE_DIR "$project")
include("$project/tests/watched_test.cmake")
add_watched_test(skipped unit 60 "$sample" skips)
add_watched_test(partly unit 60 "$sample" passes,skips)
add_watched_test(failed unit 60 "$sample" skips,fails)
add_watched_test(late unit 60 "$sample" "fails before it skips")
add_watched_test(empty unit 60 "$sample" "passes,asserts nothing")
add_watched_test(twice unit 60 "$sample" "needs Debian")
also_on_debian(twice)
add_watched_test(node unit 60 echo "ok 1 - a page # SKIP no browser")
END
cmake -S "$work" -B "$work/build" -G Ninja > /dev/null

# expect SUITES CTEST_STATUS STRICT_STATUS LINE...
expect() {
    suites=$1 expected="$2 $3" ctest=0 strict=0
    shift 3
    ctest --test-dir "$work/build" -R "$suites" > /dev/null 2>&1 || ctest=1
    sh "$project/tests/summary.sh" --strict "$work/build" > "$work/summary" || strict=1
    [ "$ctest $strict" = "$expected" ] || { echo "FAILED: $suites: exit statuses $ctest $strict, expected $expected"; exit 1; }
    for line in "$@"; do
        grep -Fxq "$line" "$work/summary" || { cat "$work/summary"; echo "FAILED: $suites: no line '$line'"; exit 1; }
    done
}

expect skipped 0 1 'Left out:' '  skipped: skips (a reason)' 'suites: 0 passed, 0 failed, 1 skipped'
sh "$project/tests/summary.sh" "$work/build" > /dev/null
expect partly 0 1 '  partly: skips (a reason)' 'suites: 1 passed, 0 failed, 0 skipped'
expect 'failed|late|empty' 1 1 'suites: 0 passed, 3 failed, 0 skipped'
expect twice 0 0 'Skipped, but run on another broker:' '  twice: needs Debian (another broker)' 'Skipped cases: 1, of which 0 ran nowhere'
expect 'twice$' 0 1 'Skipped cases: 1, of which 1 ran nowhere'
expect node 0 1 '  node: a page (no browser)'
