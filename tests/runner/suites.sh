# shellcheck shell=sh
# Builds and runs suites, for tests/run.sh and tests/runner/rotate.sh. The caller sets $log, to which the output of all suites is
# appended in the format of ctest's log, and $started, in seconds since 1970.
#
# Suites are selected by a regular expression for their tiers, and one for their names in tests/suites.txt.

# A fresh Debian has no locale; names in tests have non-ASCII letters.
export LC_ALL=C.UTF-8
processors=$(nproc)

announce() {
    seconds=$(($(date +%s) - ${started:?}))
    printf '\n== %d:%02d %s\n' $((seconds / 60)) $((seconds % 60)) "$1"
}

# log_failure NAME: a step that fails counts as a suite.
log_failure() {
    echo "0/0 Test: $1" >> "${log:?}"
}

# prefix_of PRESET: of its suites in tests/suites.txt.
prefix_of() {
    [ "$1" = release ] || echo sanitized/
}

# list_suites PRESET TIERS NAMES: the suites of that build, without those that match $excluded.
list_suites() {
    prefix=$(prefix_of "$1")
    ctest --test-dir "build/$1" -N -L "^($2)\$" ${excluded:+-E "$excluded"} |
        sed -n "s|^ *Test *#[0-9]*: |$prefix|p" | grep -E -e "$3" | sed "s|^$prefix||"
}

# build_suites PRESET TIERS NAMES: sets $suites, and builds them.
build_suites() {
    suites=
    # Configuring the sanitized build needs Clang, which the default tier does not install.
    prefix=$(prefix_of "$1")
    awk -v tiers="^($2)\$" '$2 ~ tiers { print $1 }' tests/suites.txt | grep "^$prefix" | grep -Eq -e "$3" || return 0
    cmake --preset "$1" > /dev/null || return
    suites=$(list_suites "$@")
    [ -n "$suites" ] || return 0

    announce "Building build/$1"
    # Scripts use the product without naming it. The sanitized suites name all that they need.
    product=all
    [ "$1" = release ] || product=
    # The lists are meant to be split into words.
    # shellcheck disable=SC2086
    cmake --build "build/$1" -j "$processors" --target $product $suites -- -k 0
}

# without_postponed CTEST_LOG: those suites have not run, so they have neither passed nor been skipped.
without_postponed() {
    awk '/^[0-9]+\/[0-9]+ Test: / { suite = $3 }
        NR == FNR && /^\[suite postponed\]$/ { postponed[suite] }
        NR > FNR && !(suite in postponed)' "$1" "$1"
}

# run_suites PRESET TIERS NAMES: builds and runs them. The log has the result.
run_suites() {
    # After an error, tests would run on stale programs.
    build_suites "$@" || { log_failure "$(prefix_of "$1")build"; return; }
    [ -n "$suites" ] || return 0

    announce "Running $(echo "$suites" | wc -l) suites of build/$1"
    # Without its record of earlier runs, ctest starts suites in the same order every time.
    rm -rf "build/$1/Testing/Temporary"
    pattern="^($(echo "$suites" | sed 's/[.]/[.]/g' | paste -sd '|'))\$"
    # Suites wait for much of their time, so each core has three slots.
    ctest --test-dir "build/$1" -R "$pattern" -j $((processors * 3)) --output-on-failure --no-label-summary && passed=yes || passed=no
    results=build/$1/Testing/Temporary/LastTest.log
    without_postponed "$results" | sed "s|^[0-9]*/[0-9]* Test: |&$(prefix_of "$1")|" >> "$log"
    # ctest can also fail without a suite that did.
    if [ "$passed" = no ] && sh tests/summary.sh "$results" > /dev/null; then
        log_failure "$(prefix_of "$1")ctest"
    fi
}
