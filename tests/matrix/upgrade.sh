#!/bin/sh
# Upgrades a running cluster from a released version to the build in build/release. The argument is its commit, by default
# the last release's. HOT_BACKUP_TEST_RABBITMQ selects the RabbitMQ.
# Exit status 77: the test was skipped, because both have the same version.
set -eu

matrix=$(cd "$(dirname "$0")" && pwd -P)
build=${matrix%/tests/matrix}/build/release
installed=$(mktemp -d)
trap 'rm -rf "$installed"' EXIT

released=$(sh "$matrix/released.sh" "$@")
cmake --install "$released" --strip --prefix "$installed/old" > /dev/null
cmake --install "$build" --strip --prefix "$installed/new" > /dev/null
plugin_of() { ls "$installed/$1/lib/rabbitmq/plugins"; }
if [ "$(plugin_of old)" = "$(plugin_of new)" ]; then
    echo "upgrade.sh: both builds are $(plugin_of new). Raise the version, or name an earlier release." >&2
    exit 77
fi
LC_ALL=C.UTF-8 HOT_BACKUP_TEST_FROM=$installed/old HOT_BACKUP_TEST_INTO=$installed/new "$build/tests/schedule/schedule.upgrade" --durations yes
