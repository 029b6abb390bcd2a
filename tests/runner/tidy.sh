#!/bin/sh
# Runs clang-tidy on those C++ files on standard input that were added after .clang-tidy. A renamed file is not new. Exits with
# status 77 if there are none.
# usage: sh tests/runner/tidy.sh CLANG_TIDY < PATHS_FROM_THE_TOP
set -eu
cd "$(dirname "$0")/../.."
tidy=$1

# If the configuration arrived through a merge, this is the merge.
base=$(git log --first-parent --diff-filter=A --no-patch --format=%H -- .clang-tidy | tail -n 1)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

sh tests/runner/added_since.sh "$base" > "$work/new"

# The adapter for Catch2 3 compiles only where that is installed.
if [ -e /usr/include/catch2/catch_all.hpp ]; then
    set -- -I tests/harness/catch2_v3
    mv "$work/new" "$work/added"
else
    set --
    grep -Fxv tests/harness/catch2_v3/catch2/catch.hpp "$work/new" > "$work/added" || exit 77
fi

# Library headers take most of the time, so a folder's files are checked together, as they are compiled.
while read -r file; do
    case $file in
        sidecar/cli/* | sidecar/contents/* | sidecar/repository/* | sidecar/transfer/*) unit=$(echo "$file" | cut -d / -f 1,2) ;;
        sidecar/* | erlang_port/* | *_test.cpp | *.hpp) unit=${file%/*} ;;
        # Each program has the same entry point, and the last file replaces functions of libc.
        */fuzz_*.cpp | */*_main.cpp | */machine_faults.cpp) unit=$file ;;
        *) unit=${file%/*}/support ;;
    esac
    echo "#include \"$file\"" >> "$work/$(echo "$unit" | tr / -).cpp"
done < "$work/added"

# For the generated headers.
cmake --preset release -B "$work/build" > /dev/null
set -- --gcc-install-dir="$(dirname "$(g++ -print-libgcc-file-name)")" "$@"
set -- -std=c++23 -w -fno-caret-diagnostics -I . -I "$work/build/generated" \
    -isystem /usr/lib/erlang/usr/include -D_REENTRANT "$@"
# It halves the time of a small unit.
"clang++-${tidy##*-}" "$@" -fpch-instantiate-templates -x c++-header tests/precompiled.hpp \
    -o "$work/precompiled.pch"
printf '%s\n' "$work"/*.cpp | PRECOMPILED_HEADER=$work/precompiled.pch \
    xargs -P "$(nproc)" -I {} sh tests/runner/tidy_unit.sh "$tidy" "$work/added" {} "$@"
