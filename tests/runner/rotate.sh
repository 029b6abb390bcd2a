#!/bin/sh
# Runs those suites of the extended tier that are due and that end in time, in batches, so that the clock corrects the estimates.
# usage: sh tests/runner/rotate.sh LOG STARTED END      LOG has the suites that have run; times are in seconds since 1970
set -eu
cd "$(dirname "$0")/../.."
log=$1 started=$2 end=$3
# shellcheck source=tests/runner/suites.sh
. tests/runner/suites.sh

choose_batch() {
    batch=$(node tests/runner/rotate.js next "$log" build/release "$end")
}

choose_batch
while [ -n "$batch" ]; do
    # Compiling takes seconds or minutes, depending on the cache. So the batch is chosen again afterwards.
    for preset in release debug; do
        build_suites "$preset" extended "$batch" || { log_failure "$(prefix_of "$preset")build"; exit; }
    done
    choose_batch
    [ -n "$batch" ] || break

    # If the estimate was too low, the rest of the batch does not start. After the end, a batch has only suites that must run.
    export HOT_BACKUP_TEST_LAST_START=
    [ "$(date +%s)" -ge "$end" ] || HOT_BACKUP_TEST_LAST_START=$((end + 60))
    run_suites release extended "$batch"
    run_suites debug extended "$batch"
    previous=$batch
    choose_batch
    if [ "$batch" = "$previous" ]; then
        echo "rotate.sh: these suites of tests/suites.txt did not start: $previous" >&2
        log_failure rotation
        break
    fi
done
