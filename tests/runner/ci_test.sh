#!/bin/sh
# Runs .ci/run in a small project that has our runner, and suites that pass or fail on request.
set -eu
project=$(cd "$(dirname "$0")/../.." && pwd -P)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
unset HOT_BACKUP_SOAK HOT_BACKUP_TEST_RABBITMQ HOT_BACKUP_TEST_LAST_START
export XDG_CACHE_HOME="$work/cache"

mkdir -p "$work/project/tests"
cd "$work/project"
cp -R "$project/.ci" .
cp -R "$project/tests/runner" "$project"/tests/*.sh "$project/tests/watched_test.cmake" tests
mkdir tests/harness
echo 'exit 0' > tests/packages.sh
echo build > .gitignore
cat > tests/suites.txt << 'END'
first            default  1 0     0
always           core     1 0     0
always.debian    extended 1 0 99999
short            extended 1 0     1
long             extended 1 0 99999
sanitized/first  core     1 0     0
sanitized/always extended 1 0     1
END
cat > CMakePresets.json << 'END'
{"version": 3, "configurePresets": [
    {"name": "release", "generator": "Ninja", "binaryDir": "build/release"},
    {"name": "debug", "generator": "Ninja", "binaryDir": "build/debug", "cacheVariables": {"HOT_BACKUP_SANITIZE": "ON"}}]}
END
cat > CMakeLists.txt << 'END'
cmake_minimum_required(VERSION 3.18)
project(sample LANGUAGES NONE)
enable_testing()
include(tests/watched_test.cmake)
add_watched_test(first unit 60 true)
add_watched_test(always unit 60 sh ${PROJECT_SOURCE_DIR}/case.sh always)
add_watched_test(always.debian script 60 sh ${PROJECT_SOURCE_DIR}/case.sh always.debian)
add_watched_test(short script 60 sh ${PROJECT_SOURCE_DIR}/case.sh short)
add_watched_test(long script 60 true)
END
cat > case.sh << 'END'
case " ${SKIPS:-} " in
    *" $1 "*) printf '[case skipped] a case\tanother broker\n' ;;
    *) echo '[case passed] a case' ;;
esac
[ "$1" != "${FAILS:-}" ]
END
git init --quiet
git add .
git -c user.name=test -c user.email=test@example.com commit --quiet --message sample

# expect STATUS VARIABLE=VALUE LINE...
expect() {
    expected=$1 setting=$2 status=0
    shift 2
    env "$setting" sh .ci/run > "$work/output" 2>&1 || status=$?
    sed -n '/^== All tiers/,$p' "$work/output" > "$work/end"
    fail() { cat "$work/output"; echo "FAILED: with $setting: $1"; exit 1; }
    [ "$status" -eq "$expected" ] || fail "exit status $status"
    for line in "$@"; do
        grep -Fxq "$line" "$work/end" || fail "no line '$line'"
    done
}

turn_of() {
    node tests/runner/rotate.js turns | sed -n "s/^$1 //p"
}

# What does not fit is named.
turn=$(turn_of short)
expect 0 FAILS= 'Not run this time: 2 suites' '  long (no pass on record)' '5 passed, 0 failed, 0 skipped'
grep -Fxq "HOT_BACKUP_TEST_TURN=$turn" build/ci.log
[ "$(turn_of short)" -eq $((turn + 1)) ]

expect 1 FAILS=short 'Failed:' '  short'
[ "$(turn_of short)" -eq $((turn + 1)) ]

# A skipped case must run on the other broker, although that does not fit.
expect 0 SKIPS=always 'Skipped, but run on another broker:' 'Not run this time: 1 suites'
expect 1 'SKIPS=always always.debian' 'FAILED: with --strict no case may be left out'

# A suite whose time has passed does not start, and is not in the log.
HOT_BACKUP_TEST_LAST_START=1 sh tests/run.sh -R short > "$work/output" 2>&1 || true
grep -q 'short .*Skipped' "$work/output"
if grep 'Test: short' build/all.log; then exit 1; fi

printf '%s 1 0 1\n' 'removed extended' 'forgotten core' >> tests/suites.txt
expect 1 FAILS= 'FAILED: only suites of the extended tier may be omitted' '  rotation' '  removed (no pass on record)' '  always.debian (FAILED when it last ran)'
