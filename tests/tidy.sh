#!/bin/sh
# Runs clang-tidy on those of the given C++ files that were added after .clang-tidy. A renamed file is not new.
# usage: sh tests/tidy.sh PATH_FROM_THE_TOP...
set -eu
cd "$(dirname "$0")/.."

[ "$(git rev-parse --is-shallow-repository)" = false ] ||
    echo "tidy.sh: left out: files older than this shallow clone; run git fetch --unshallow" >&2
# If the configuration arrived through a merge, this is the merge.
base=$(git log --first-parent --diff-filter=A --no-patch --format=%H -- .clang-tidy | tail -n 1)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Renames are followed commit by commit, because later edits can hide them from a single diff.
{
    git ls-tree -r --name-only "$base"
    git log --reverse --topo-order -M --diff-filter=R --name-status --format= "$base..HEAD"
    git diff -M --diff-filter=R --name-status HEAD
    git diff -M --diff-filter=R --name-status "$base"
} | awk -F '\t' 'NF == 1 || $2 in old { old[$NF]; print $NF }' > "$work/old"
printf '%s\n' "$@" | grep -Fxv -f "$work/old" > "$work/added" || exit 0

# Library headers take most of the time, so a folder's files are checked together, as they are compiled.
while read -r file; do
    case $file in
        sidecar/* | erlang_port/* | *_test.cpp | *.hpp) unit=${file%/*} ;;
        *) unit=$file ;;
    esac
    echo "#include \"$file\"" >> "$work/$(echo "$unit" | tr / -).cpp"
done < "$work/added"

# For the generated headers. tests/run.sh may be configuring build/debug at the same time.
cmake --preset debug -B "$work/build" > /dev/null
printf '%s\n' "$work"/*.cpp | xargs -P "$(nproc)" -I {} \
    clang-tidy-19 --quiet --config-file=.clang-tidy --line-filter="$(jq -Rnc '[{name: inputs}]' "$work/added")" {} -- \
    -std=c++20 -w -fno-caret-diagnostics -I . -I "$work/build/generated" -isystem /usr/lib/erlang/usr/include -D_REENTRANT
