#!/bin/sh
# A linter reports success only for what it has checked: in a tree without .git, and with clang-tidy's cache.
set -eu
project=$(cd "$(dirname "$0")/../.." && pwd -P)
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
export XDG_CACHE_HOME="$work/cache"
mkdir -p "$work/tests/runner"
cp "$project/tests/lint.sh" "$work/tests/"
cp "$project/tests/runner/added_since.sh" "$project/tests/runner/files.sh" "$project/tests/runner/tidy_unit.sh" "$work/tests/runner/"
cp "$project/.clang-tidy" "$work/"
cd "$work"

# expect STATUS COMMAND...
expect() {
    expected=$1 status=0
    shift
    "$@" > output 2>&1 || status=$?
    [ "$status" -eq "$expected" ] || { cat output; echo "FAILED: $* exits with status $status, expected $expected"; exit 1; }
}

expect 0 sh tests/lint.sh --only shellcheck
expect 77 sh tests/lint.sh --only clang-format
expect 2 sh tests/lint.sh --only nothing
printf '#!/bin/sh\nrm $1\n' > unquoted.sh
expect 1 sh tests/lint.sh

echo 'inline double half(int n) { return n / 2; }  // NOLINT' > half.hpp
expect 77 sh tests/lint.sh --only clang-tidy
grep -q 'needs the full Git history' output

# A wrapper counts the runs.
tidy=$(command -v clang-tidy-22)
wrapper=$work/${tidy##*/}
printf '#!/bin/sh\n[ "$1" = --version ] || echo >> runs\nexec %s "$@"\n' "$tidy" | install /dev/stdin "$wrapper"
echo '#include "half.hpp"' > unit.cpp
echo half.hpp > added
tidy_unit() { sh tests/runner/tidy_unit.sh "$wrapper" added "$work/unit.cpp" -std=c++23; }
expect 0 tidy_unit
expect 0 tidy_unit
expect 0 test "$(wc -l < runs)" -eq 1
sed -i 's|// NOLINT||' half.hpp
expect 1 tidy_unit
expect 1 tidy_unit

# The limit of 100 columns applies to new Erlang files, but not to old or renamed ones.
columns() { sh tests/lint.sh --only erlang-columns "$@"; }
commit() { git add . && git -c user.name=test -c user.email=test@localhost -c commit.gpgsign=false commit -qm "$1"; }
printf '%0101d\n' 1 > old.erl
expect 77 columns
grep -q 'needs the full Git history' output
git init -q
commit old
# The tag stands in for the commit of that name.
git update-ref refs/tags/0c1cd168 HEAD
git mv old.erl renamed.erl
commit renamed
expect 77 columns
printf '%099dé\n' 2 > new.erl
expect 0 columns
for file in long.erl long.hrl tests/long.escript; do
    printf '\n%0101d\n' 3 > "$file"
    expect 1 columns "$file"
    grep -Fqx "$file:2: longer than 100 columns" output
done
commit long
expect 1 columns
