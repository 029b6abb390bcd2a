#!/bin/sh
# Runs tests/compatibility/comparison.txt with the previous release and with this build, and compares the exit statuses, the JSON and
# the broker's state after each step:
#
#   sh tests/matrix/compare.sh [NODES [PREVIOUS_BUILD_DIRECTORY [BUILD_DIRECTORY]]]
#
# The defaults are one node, a build from released.sh, and build/release. The transcripts stay in the build directory.
set -eu

project=$(cd "$(dirname "$0")/../.." && pwd -P)
nodes=${1:-1}
previous=${2:-$(sh "$project/tests/matrix/released.sh")}
build=$(realpath "${3:-$project/build/release}")
directory=$build/tests/compatibility

record() {  # BUILD_DIRECTORY TRANSCRIPT
    LC_ALL=C.UTF-8 HOT_BACKUP_TEST_NODES=$nodes HOT_BACKUP_TEST_FROM=$(realpath "$1") HOT_BACKUP_TEST_INTO=$build \
        HOT_BACKUP_TEST_TRANSCRIPT=$2 "$directory/compatibility.transcript"
}

record "$previous" "$directory/previous-$nodes.jsonl"
record "$build" "$directory/current-$nodes.jsonl"
python3 "$project/tests/compatibility/compare.py" "$directory/previous-$nodes.jsonl" "$directory/current-$nodes.jsonl"
