#!/bin/sh
# Runs the linters on the whole tree, tests too, or on some files. The compiler's warnings, xref and dialyzer are in the build and
# its tests.
# usage: sh tests/lint.sh [--only LINTER] [PATH_FROM_THE_TOP...]
#
# A linter that cannot run here is named. Exit status: 1 if a linter found something, 77 if none checked anything, otherwise 0.
set -u
cd "$(dirname "$0")/.." || exit 1

linters='clang-format shellcheck clang-tidy erlang-columns eslint actionlint'
if [ "${1:-}" = --only ]; then
    case " $linters " in
        *" ${2:-} "*) linters=$2 ;;
        *) echo "lint.sh: unknown linter \"${2:-}\"; expected one of: $linters" >&2; exit 2 ;;
    esac
    shift 2
fi
[ $# -gt 0 ] || set -- .
for path in "$@"; do
    [ -e "$path" ] || { echo "lint.sh: there is no $path in $PWD" >&2; exit 2; }
done
files=$(sh tests/runner/files.sh "$@") || exit 1

# skip REASON: ends the subshell of the linter.
skip() {
    printf '[case skipped] %s\t%s\n' "$linter" "$1"
    exit 77
}

# select_files PATTERN: ends the subshell of the linter if no name matches.
select_files() {
    selected=$(echo "$files" | grep -E "$1") || exit 77
}

need() {
    command -v "$1" > /dev/null || skip "$1 is not installed"
}

need_history() {
    { [ -e .git ] && [ "$(git rev-parse --is-shallow-repository)" = false ]; } || skip "finding new files needs the full Git history"
}

check() {
    echo "$selected" | xargs "$@"
}

run_linter() (
    case $linter in
        clang-format)
            select_files '[.](c|cpp|hpp)$'
            need clang-format-14
            check clang-format-14 --dry-run -Werror ;;
        shellcheck)
            select_files '[.]sh$|^[.]ci/'
            need shellcheck
            # SC2016: a script within a script is in single quotes on purpose.
            check shellcheck --external-sources --exclude=SC2016 ;;
        clang-tidy)
            select_files '[.](cpp|hpp)$'
            need_history
            need clang-tidy-22
            echo "$selected" | sh tests/runner/tidy.sh clang-tidy-22 ;;
        erlang-columns)
            select_files '[.](erl|hrl|escript)$'
            need_history
            base=0c1cd168
            git rev-parse --quiet --verify "$base^{commit}" > /dev/null || skip "the Git history lacks commit $base"
            selected=$(echo "$selected" | sh tests/runner/added_since.sh "$base") || exit
            # Continuation bytes of UTF-8 take no column.
            check env LC_ALL=C awk '{ gsub(/[\200-\277]/, "") }
                length > 100 { print FILENAME ":" FNR ": longer than 100 columns"; found = 1 }
                END { exit found }' ;;
        eslint)
            select_files '^(plugin/page|tests/(ui|transfer|runner))/[^/]*[.]js$'
            need npm
            mkdir -p build/lint
            cp tests/ui/package.json tests/ui/package-lock.json build/lint/
            (cd build/lint && sh ../../tests/ui/packages.sh "$(command -v node)" "$(command -v npm)" > /dev/null) || exit
            export NODE_PATH=build/lint/node_modules
            check "$NODE_PATH/.bin/eslint" --config tests/ui/eslint.config.js ;;
        actionlint)
            select_files '^[.]github/workflows/'
            directory=$(sh tests/packages.sh actionlint) || { need micromamba; exit 1; }
            check "$directory/bin/actionlint" ;;
    esac
)

status=77
for linter in $linters; do
    run_linter
    case $? in
        0) [ "$status" -eq 1 ] || status=0 ;;
        77) ;;
        *) echo "lint.sh: $linter found something" >&2; status=1 ;;
    esac
done
[ "$status" -ne 77 ] || echo "lint.sh: nothing was checked" >&2
exit "$status"
