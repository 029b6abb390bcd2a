#!/bin/sh
# Prints a command for each failure in a log of tests/run.sh, which repeats it with the same broker,
# samples and seed. Prints nothing if nothing has failed.
# usage: sh tests/runner/repeat.sh LOG
set -eu

awk -v quote="'" '
function finish(    command) {
    if (suite == "" || is_done) return
    if (!failures++) print "To repeat:"
    if (ENVIRON["HOT_BACKUP_TEST_RABBITMQ"] != "")
        command = "HOT_BACKUP_TEST_RABBITMQ=" quote ENVIRON["HOT_BACKUP_TEST_RABBITMQ"] quote " "
    if (turn != "" && turn != "HOT_BACKUP_TEST_TURN=0") command = command turn " "
    if (seed != "") command = command seed " "
    if (step != "") print "  " step
    else print "  " command "sh tests/run.sh " (soak ? "--soak " : "") "-R " quote "^" suite "$" quote
}
BEGIN { soak = ENVIRON["HOT_BACKUP_SOAK"] != "" }
/^[0-9]+\/[0-9]+ Test: / { finish(); suite = $3; is_done = 0; turn = seed = step = "" }
/^\[step failed\] / { step = substr($0, 15) }
/^HOT_BACKUP_TEST_TURN=[0-9]+$/ && turn == "" { turn = $0 }
# Otherwise the seed is fixed, and naming it would make some suites play only that one.
/^HOT_BACKUP_SEED=[0-9]+$/ && (soak || ENVIRON["HOT_BACKUP_SEED"] != "") { seed = $0 }
/^\[suite (passed|skipped)\]$/ { is_done = 1 }
END { finish() }' "$1"
