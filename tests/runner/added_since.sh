#!/bin/sh
# Prints those files on standard input that were added after a commit. A renamed file is not new. Exits with status 77 if there are none.
# usage: sh tests/runner/added_since.sh COMMIT < PATHS_FROM_THE_TOP
set -eu
cd "$(dirname "$0")/../.."
base=$1
old=$(mktemp)
trap 'rm -f "$old"' EXIT

# Renames are followed commit by commit, because later edits can hide them from a single diff.
{
    git ls-tree -r --name-only "$base"
    git log --reverse --topo-order -M --diff-filter=R --name-status --format= "$base..HEAD"
    git diff -M --diff-filter=R --name-status HEAD
    git diff -M --diff-filter=R --name-status "$base"
} | awk -F '\t' 'NF == 1 || $2 in old { old[$NF]; print $NF }' > "$old"
grep -Fxv -f "$old" || exit 77
