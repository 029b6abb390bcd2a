#!/bin/sh
# An extended run can be interrupted, resumed and repeated in parts, until each suite has passed.
set -eu
# shellcheck source=tests/runner/sample_project.sh
. "$(dirname "$0")/sample_project.sh"
extended='sh tests/run.sh --extended'
all='long sanitized/first short'

# await DESCRIPTION COMMAND...
await() {
    description=$1
    shift
    for _ in $(seq 1200); do
        ! "$@" || return 0
        sleep 0.1
    done
    fail "timed out waiting for $description"
}
has_ended() { ! grep -qs '^State:.[^Z]' "/proc/$1/status"; }

# Ctrl-C signals the process group of the run. It keeps what has passed, and leaves no test running.
command='an interrupted run'
HANGS=long setsid env --default-signal=INT sh tests/run.sh --extended > "$work/output" 2>&1 &
run=$!
await 'the second suite' test -s "$work/hanging"
env kill -s INT -- "-$run"
wait "$run" && fail 'exit status 0'
await 'the end of the second suite' has_ended "$(cat "$work/hanging")"
turn=$(turns)
[ "$turn" -gt 0 ] || fail "turn $turn"

expect 1 'long sanitized/first' "FAILS=long $extended"
expect_line '  not run: long sanitized/first'
expect_line 'The extended run: 2 of 3 suites have passed.'
expect_line '  failed: long'
[ "$(turns)" = "$turn" ] || fail "turns $(turns) after $turn"
expect 1 long "FAILS=long $(repeating_command)"
[ "$(turns)" = "$turn" ] || fail "turns $(turns) after $turn"

# After a repair, -R repeats a suite that has passed, and its new result counts.
expect 1 short "FAILS=short $extended -R short"
expect_line '  failed: short long'
expect 0 'long short' "$extended --failed"
expect_line 'The extended run: 3 of 3 suites have passed.'
expect 0 '' "$extended --failed"

# A finished run is followed by a new one.
expect 0 short "HOT_BACKUP_TEST_TURN=10000 $extended -R short"
expect_line '  not run: long sanitized/first'
expect 0 '' "$extended --failed"
expect 0 "$all" "$extended --restart"
[ "$(turns)" -lt 10000 ] || fail "turns $(turns)"
[ -z "$(git status --porcelain)" ] || fail "it changed the repository"

expect 1 'first sanitized/first' "FAILS=first sh tests/run.sh --soak -R first"
repeating_command | grep -Eq '^HOT_BACKUP_SEED=[0-9]+ sh tests/run.sh --soak ' || fail 'no seed'

echo 'removed extended 1 0 0' >> tests/suites.txt
expect 1 "$all" "$extended --restart"
expect_line '  not run: removed'
expect 2 '' 'sh tests/run.sh --failed'
expect 1 '' "$extended -R always"
