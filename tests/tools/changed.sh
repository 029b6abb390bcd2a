#!/bin/sh
# tests/changed.sh names tests for each file of the project, and only tests that exist.
# usage: changed.sh BUILD_DIRECTORY
set -eu
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
# From a copy: ctest would overwrite the log of the run that this test is a part of.
echo "subdirs(\"$1\")" > "$work/CTestTestfile.cmake"
ctest --test-dir "$work" -N | sed -n 's/^ *Test *#[0-9]*: //p' > "$work/tests"

cd "$(dirname "$0")/../.."
find README.md CMakeLists.txt docs erlang_port plugin sidecar tests -type f |
    grep -Ev '^(docs/images/|tests/(bench/|matrix/|lint.sh))' |
    # One source file stands for the others in its folder.
    awk '{ key = $0 } !/_test[.]cpp$/ { sub(/[^\/]*[.](cpp|hpp|erl|ejs)$/, "", key) } !seen[key]++' > "$work/files"
failed=0
while read -r file; do
    suites=$(sh tests/changed.sh "$file")
    if [ -z "$suites" ] || ! grep -Eq "$suites" "$work/tests"; then
        echo "FAILED: for $file there is no test that matches '$suites'"
        failed=1
    fi
done < "$work/files"
exit "$failed"
