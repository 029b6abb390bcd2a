# shellcheck shell=sh
# The record of an extended run, for tests/run.sh. The run takes hours, so it lasts through
# interruptions and repairs, until each suite has passed once.
#
# The record is in the user's cache. Its first line is `run TURN COMMIT`. tests/watched.sh appends
# `SUITE passed`, `failed` or `skipped` when a suite ends, and the last line for a suite counts.

# extended_results: `SUITE RESULT` for each suite of the tier.
extended_results() {
    rows_of extended . | grep -Ev -e "${excluded:-^$}" | awk '
        NR == FNR { result[$1] = $2; next }
        { print $1, $1 in result ? result[$1] : "not run" }' "$HOT_BACKUP_TEST_RECORD" -
}

# extended_suites RESULTS: the suites whose result matches this regular expression.
extended_suites() {
    extended_results | sed -En "s/ ($1)\$//p"
}

# open_extended_run [--failed | --restart]: resumes the run of this checkout and broker, or starts
# one. Exports its record and its turn.
open_extended_run() {
    records=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup/extended
    key=$(echo "$PWD ${HOT_BACKUP_TEST_RABBITMQ:-} ${HOT_BACKUP_SOAK:-}" | cksum | cut -d ' ' -f 1)
    export HOT_BACKUP_TEST_RECORD="$records/$key"
    mkdir -p "$records"

    verb=Resuming
    if [ "$1" = --restart ] || [ ! -s "$HOT_BACKUP_TEST_RECORD" ] ||
        { [ "$1" != --failed ] && [ -z "$(extended_suites 'failed|skipped|not run')" ]; }; then
        verb=Starting
        commit=$(git rev-parse --short HEAD 2> /dev/null || echo unknown)
        echo "run ${HOT_BACKUP_TEST_TURN:-$(shuf -i 1-9999 -n 1)} $commit" > "$HOT_BACKUP_TEST_RECORD"
    fi
    read -r _ turn commit < "$HOT_BACKUP_TEST_RECORD"
    export HOT_BACKUP_TEST_TURN="${HOT_BACKUP_TEST_TURN:-$turn}"
    announce "$verb the extended run of commit $commit, in turn $HOT_BACKUP_TEST_TURN"
    [ "$verb" = Starting ] || print_extended_run
}

print_extended_run() {
    echo "The extended run: $(extended_suites passed | wc -l) of $(extended_results | wc -l) suites have passed."
    for result in failed skipped 'not run'; do
        pending=$(extended_suites "$result" | paste -sd ' ')
        [ -z "$pending" ] || echo "$result: $pending" | fold -s -w 100 | sed '1s/^/  /; 2,$s/^/    /'
    done
}
