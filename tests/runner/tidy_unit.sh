#!/bin/sh
# Runs clang-tidy on a unit, unless it has passed before with the same contents, headers, configuration and version. Only findings
# in the files that FILE_LIST names count.
# usage: [PRECOMPILED_HEADER=FILE] sh tests/runner/tidy_unit.sh CLANG_TIDY FILE_LIST UNIT COMPILER_OPTION...
set -eu
tidy=$1 file_list=$2 unit=$3
shift 3
passed=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup/clang-tidy

# Whole files are hashed, because the preprocessor would drop NOLINT comments. The unit's directory is temporary.
"clang++-${tidy##*-}" "$@" -M -MT unit -MF "$unit.d" "$unit"
key=$({
    "$tidy" --version | grep version
    echo "$*" | sed "s|${unit%/*}||g"
    grep -Fo -f "$file_list" "$unit.d"
    sed 's/^unit://; s/\\$//' "$unit.d" | xargs cat "$0" .clang-tidy
} | xxh128sum | cut -d ' ' -f 1)
[ ! -e "$passed/${key:?}" ] || exit 0

[ -z "${PRECOMPILED_HEADER:-}" ] || set -- "$@" -include-pch "$PRECOMPILED_HEADER"
"$tidy" --quiet --config-file=.clang-tidy --line-filter="$(jq -Rnc '[{name: inputs}]' "$file_list")" "$unit" -- "$@"
mkdir -p "$passed"
touch "$passed/$key"
