#!/bin/sh
# Upgrades a running cluster from a released version to the build in build/release. The argument is its commit, by default
# the last release's; also ee350c0 (1.1.0) or be909c6 (1.0.0). HOT_BACKUP_TEST_RABBITMQ selects the RabbitMQ.
set -eu

matrix=$(cd "$(dirname "$0")" && pwd -P)
build=${matrix%/tests/matrix}/build/release
installed=$(mktemp -d)
trap 'rm -rf "$installed"' EXIT

released=$(sh "$matrix/released.sh" "$@")
cmake --install "$released" --strip --prefix "$installed/old" > /dev/null
cmake --install "$build" --strip --prefix "$installed/new" > /dev/null
LC_ALL=C.UTF-8 HOT_BACKUP_TEST_FROM=$installed/old HOT_BACKUP_TEST_INTO=$installed/new "$build/tests/schedule/schedule.upgrade" --durations yes
