# shellcheck shell=sh
# Builds and runs suites, for tests/run.sh. That sets $log, to which the output of all suites is appended in the format of ctest's log,
# and $started, in seconds since 1970.
#
# Suites are selected by a regular expression for their tiers, and one for their names in tests/suites.txt.

# A fresh Debian has no locale; names in tests have non-ASCII letters.
export LC_ALL=C.UTF-8
processors=$(nproc)

announce() {
    seconds=$(($(date +%s) - ${started:?}))
    printf '\n== %d:%02d %s\n' $((seconds / 60)) $((seconds % 60)) "$1"
}

# log_failure NAME COMMAND: a step that fails counts as a suite. The command repeats it.
log_failure() {
    printf '0/0 Test: %s\n[step failed] %s\n' "$1" "$2" >> "${log:?}"
}

# rows_of TIERS NAMES: the names of those suites in tests/suites.txt.
rows_of() {
    awk -v tiers="^($1)\$" '/^[a-z]/ && $2 ~ tiers { print $1 }' tests/suites.txt | grep -E -e "$2" || true
}

# pattern_of_lines: a regular expression that matches exactly the names on standard input.
pattern_of_lines() {
    echo "^($(sed 's/[.]/[.]/g' | paste -sd '|'))\$"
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

# run_suites PRESET TIERS NAMES: builds and runs them. The log has the result.
run_suites() {
    prefix=$(prefix_of "$1")
    # Configuring the sanitized build needs Clang's runtime, which only the extended tier installs.
    rows_of "$2" "$3" | grep -q "^$prefix" || return 0
    cmake --preset "$1" > /dev/null || { log_failure "${prefix}configuration" "cmake --preset $1"; return; }
    suites=$(list_suites "$@")
    [ -n "$suites" ] || return 0

    announce "Building build/$1"
    # Scripts use the product without naming it. The sanitized suites name all that they need.
    product=all
    [ "$1" = release ] || product=
    # The lists are meant to be split into words.
    # shellcheck disable=SC2086
    if ! cmake --build "build/$1" -j "$processors" --target $product $suites -- -k 0; then
        # Tests would run on stale programs.
        log_failure "${prefix}build" "cmake --preset $1 && cmake --build build/$1 --target ${product:+$product }tests/all"
        return
    fi

    announce "Running $(echo "$suites" | wc -l) suites of build/$1"
    # Without its record of earlier runs, ctest starts suites in the same order every time.
    rm -rf "build/$1/Testing/Temporary"
    pattern=$(echo "$suites" | pattern_of_lines)
    # Suites wait for much of their time, so each core has three slots.
    ctest --test-dir "build/$1" -R "$pattern" -j $((processors * 3)) --output-on-failure --no-label-summary && passed=yes || passed=no
    results=build/$1/Testing/Temporary/LastTest.log
    sed "s|^[0-9]*/[0-9]* Test: |&$prefix|" "$results" >> "$log"
    # ctest can also fail without a suite that did.
    if [ "$passed" = no ] && sh tests/summary.sh "$results" > /dev/null; then
        log_failure "${prefix}ctest" "ctest --test-dir build/$1 --rerun-failed --output-on-failure"
    fi
}
