#!/bin/sh
# Runs a test within a time limit. When it fails, says how busy the machine was meanwhile, and so whether to look at the product
# or at a time limit first. What it took of the processor is in ctest's log, and its result for tests/summary.sh: exit status 77
# means that every case was skipped.
# usage: sh tests/watched.sh BUILD_DIRECTORY ROW_OF_SUITES_TXT SECONDS COMMAND [ARGUMENT...]
set -u

build=$1 row=$2 limit=$3
shift 3
# For an extended run (tests/runner/extended.sh). The suite itself may run others, which do not count.
record=${HOT_BACKUP_TEST_RECORD:-/dev/null}
unset HOT_BACKUP_TEST_RECORD
finish() {  # RESULT STATUS
    echo "$row $1" >> "$record"
    exit "$2"
}
# The turn selects the samples (tests/harness/rotation.hpp).
export HOT_BACKUP_TEST_TURN="${HOT_BACKUP_TEST_TURN:-0}"
echo "HOT_BACKUP_TEST_TURN=$HOT_BACKUP_TEST_TURN"
# Noting the whole stack of each allocation takes a fifth of the time. A case that is run by hand shows it.
export ASAN_OPTIONS="malloc_context_size=2:${ASAN_OPTIONS:-}"
# Tests start the product thousands of times, and the leak check at exit is half of a short command. So it runs there in every
# fourth turn and in the soak; the test programs always have it. The sanitizer replaces %b with the program's name.
if [ $((HOT_BACKUP_TEST_TURN % 4)) -ne 3 ] && [ -z "${HOT_BACKUP_SOAK:-}" ]; then
    ASAN_OPTIONS="include_if_exists='$(cd "$(dirname "$0")" && pwd)/harness/%b.asan':$ASAN_OPTIONS"
fi
# No test may ask a cloud's metadata service for credentials.
export HOT_BACKUP_NO_METADATA_SERVICE=true AWS_EC2_METADATA_DISABLED=true
skip() {
    printf '[case skipped] all cases\t%s\n[suite skipped]\n' "$1"
    finish skipped 77
}
[ -z "${HOT_BACKUP_TEST_SKIP:-}" ] || skip "$HOT_BACKUP_TEST_SKIP"
[ "$(id -u)" -eq 0 ] || case ${HOT_BACKUP_TEST_NEEDS:-} in
    root) skip "needs root" ;;
    sudo) sudo -n true 2> /dev/null || skip "needs root, or sudo without a password" ;;
esac
# Its Erlang is too new for the modules of the build.
if [ "${HOT_BACKUP_TEST_RABBITMQ:-}" = 4.3 ]; then
    tests=$(dirname "$0")
    sh "$tests/packages.sh" rabbitmq 4.3 || skip "RabbitMQ 4.3 cannot be installed"
    erlang=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup/rabbitmq-4.3/lib/erlang
    sh "$tests/harness/recompile_plugin.sh" "$build" "$erlang" || finish failed 1
fi
began=$(date +%s)
# Sandboxes have niceness 10. Beside other tests at 0 they would get a tenth of a core.
# Ctrl-C does not reach the process group of timeout, so that ends the test when this script dies.
# A shell would outlive the signal until a command in the foreground ends.
env --default-signal=INT,QUIT setpriv --pdeathsig TERM \
    nice -n 8 timeout --kill-after=10 "$limit" "$@" &
wait $!
code=$?
echo "[suite times] user and system, of this shell and of the test:"
times
case $code in
    0) echo "[suite passed]"; finish passed 0 ;;
    77) echo "[suite skipped]"; finish skipped 77 ;;
esac

seconds=$(($(date +%s) - began))
[ "$seconds" -lt "$limit" ] || echo "ended by its time limit of $limit s"
processors=$(nproc)
read -r minute five_minutes _ < /proc/loadavg
[ "$seconds" -lt 120 ] && load=$minute || load=$five_minutes
awk -v seconds="$seconds" -v load="$load" -v processors="$processors" 'BEGIN {
    printf "failed after %d s; load %s on %d processors: ", seconds, load, processors
    if (load > 6 * processors)
        printf "each process had a small part of one. Time limits are to blame first: run it alone\n"
    else
        printf "no more than usual for tests. The product or the test is to blame, not the machine\n"
}'
finish failed "$code"
