#!/bin/sh
# What the linters of the field say of the whole tree, tests too, or of some files: sh tests/lint.sh [PATH_FROM_THE_TOP...]
# Silent when they find nothing. The compiler's warnings, xref and dialyzer are in the build and its tests.
set -u
cd "$(dirname "$0")/.." || exit 1
failed=0
found() {
    echo "lint.sh: $1 found something" >&2
    failed=1
}

for path in "$@"; do
    [ -e "$path" ] || { echo "lint.sh: there is no $path in $PWD" >&2; exit 2; }
done
files=$(git ls-files --cached --others --exclude-standard -- "$@" | while read -r file; do [ ! -f "$file" ] || echo "$file"; done)
# check PATTERN LINTER ARGUMENT...: on the files whose names match, if there are any.
check() {
    pattern=$1
    shift
    echo "$files" | grep -E "$pattern" | xargs -r "$@" || found "$1"
}

check '[.](c|cpp|hpp)$' clang-format --dry-run -Werror

# SC2016: a script within a script is in single quotes on purpose.
check '[.]sh$|^[.]ci/' shellcheck --external-sources --exclude=SC2016

# cppcheck keeps what it found in each file, by its content and that of its headers.
cache=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup/cppcheck
mkdir -p "$cache"
# Catch2's macros, which it cannot follow, as plain C++. What is suppressed it gets wrong: views into objects that live on, values that
# are moved on, literals and lists that it does not know yet.
check '[.](c|cpp)$' cppcheck --quiet --error-exitcode=1 --std=c++20 -I . -j "$(nproc)" --inline-suppr \
    --enable=warning,performance,portability --cppcheck-build-dir="$cache" \
    '-DTEST_CASE(...)=static void test_case()' '-DSECTION(...)=if(true)' '-DGENERATE(...)=1' \
    --suppress=returnDanglingLifetime --suppress=invalidLifetime \
    --suppress=syntaxError --suppress=cppcheckError --suppress=passedByValue

check '[.](cpp|hpp)$' tests/tidy.sh

page='^(plugin/page|tests/ui|tests/transfer)/[^/]*[.]js$'
if echo "$files" | grep -Eq "$page"; then
    mkdir -p build/lint
    cp tests/ui/package.json tests/ui/package-lock.json build/lint/
    (cd build/lint && sh ../../tests/ui/packages.sh "$(command -v node)" "$(command -v npm)" > /dev/null) || found npm
    export NODE_PATH=build/lint/node_modules
    check "$page" "$NODE_PATH/.bin/eslint" --config tests/ui/eslint.config.js
fi

workflow='^[.]github/workflows/'
if echo "$files" | grep -Eq "$workflow"; then
    if directory=$(sh tests/packages.sh actionlint); then
        check "$workflow" "$directory/bin/actionlint"
    else
        echo "lint.sh: left out: actionlint, which is not installed" >&2
        # Like everything from conda-forge, it is optional on a machine without micromamba.
        ! command -v micromamba > /dev/null || failed=1
    fi
fi

exit "$failed"
