#!/bin/sh
# .ci/run runs the same suites every time, stops at the first stage that fails, and says how to repeat it.
set -eu
# shellcheck source=tests/runner/sample_project.sh
. "$(dirname "$0")/sample_project.sh"
gate='always always.debian first'

expect 0 "$gate" 'sh .ci/run'
expect_line '3 passed, 0 failed, 0 skipped'
[ "$(turns)" = 0 ] || fail "turns $(turns)"

# Neither an earlier run, the commit nor the caller's variables select anything.
git -c user.name=test -c user.email=test@example.com commit --quiet --allow-empty --message next
expect 0 "$gate" 'HOT_BACKUP_TEST_TURN=5 HOT_BACKUP_TEST_RABBITMQ=debian HOT_BACKUP_SOAK=1 sh .ci/run'
[ "$(turns)" = 0 ] || fail "turns $(turns)"

expect 1 '' 'FAILS=packages.core sh .ci/run'
expect 1 '' "FAILS=packages.core $(repeating_command)"

expect 1 '' 'FAILS=build sh .ci/run'
expect_line '  cmake --preset release && cmake --build build/release --target all tests/all'

expect 1 first 'FAILS=first sh .ci/run'
expect 1 first "FAILS=first $(repeating_command)"

expect 1 "$gate" 'FAILS=always sh .ci/run'
expect_line 'Failed:'
expect 1 'always always.debian' "FAILS=always $(repeating_command)"
expect 1 always "FAILS=always $(repeating_command)"

# A skipped case must run on the other broker.
expect 0 "$gate" 'SKIPS=always sh .ci/run'
expect_line 'Skipped, but run on another broker:'
expect 1 "$gate" "SKIPS='always always.debian' sh .ci/run"
expect_line 'FAILED: with --strict no case may be left out'
