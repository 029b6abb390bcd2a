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
    grep -Ev '^(docs/images/|tests/(bench/|matrix/|lint.sh|tidy.sh))' |
    # One source file stands for the others in its folder.
    awk '{ key = $0 } !/_test[.]cpp$/ { sub(/[^\/]*[.](cpp|hpp|erl|ejs)$/, "", key) } !seen[key]++' > "$work/files"

# ^(a|b[.](c|d)) as three lines: a, b[.]c and b[.]d.
each_name() {
    sed -E 's/^\^\((.*)\)$/\1/; :more
        s/([^|(]*)\(([^|)]*)\|([^)]*)\)([^|]*)/\1\2\4|\1(\3)\4/; t more
        s/[()]//g' | tr '|' '\n'
}

failed=0
while read -r file; do
    sh tests/changed.sh "$file" | each_name > "$work/names"
    grep -q . "$work/names" || { echo "FAILED: no test is named for $file"; failed=1; }
    while read -r name; do
        grep -Eq "^$name" "$work/tests" || { echo "FAILED: for $file there is no test that matches '$name'"; failed=1; }
    done < "$work/names"
done < "$work/files"

# A change of what makes a backup exact runs the suites that prove it.
for file in sidecar/capture/cut.cpp sidecar/rabbitmq/file_rules.cpp sidecar/backup/image.cpp plugin/src/stop/rabbit_hot_backup_holder.erl; do
    [ -e "$file" ] || { echo "FAILED: there is no $file"; failed=1; }
    sh tests/changed.sh "$file" | each_name | grep -qx exactness || { echo "FAILED: $file does not select exactness"; failed=1; }
done
exit "$failed"
