#!/bin/sh
# Runs an EUnit suite. Tests send functions to their broker, so both must load the same modules:
# with RabbitMQ 4.3, those that are recompiled for its Erlang.
# usage: sh tests/plugin/eunit.sh ERL LOADER_EBIN PLUGIN_EBIN TEST_EBIN MODULE
set -eu
erl=$1 loader=$2 plugin=$3 tests=$4 module=$5

if [ "${HOT_BACKUP_TEST_RABBITMQ:-}" = 4.3 ] && grep -q start_broker "$(dirname "$0")/$module.erl"; then
    erlang=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup/rabbitmq-4.3/lib/erlang
    release=$(cut -d . -f 1 "$erlang"/releases/*/OTP_VERSION)
    mkdir -p "$tests-$release"
    flock "$tests-$release" "$erlang/bin/escript" "$(dirname "$0")/../harness/recompile.escript" \
        "$tests" "$tests-$release"
    erl=$erlang/bin/erl plugin=${plugin%-*}-$release tests=$tests-$release
fi
exec "$erl" -noinput -pa "$loader" "$plugin" "$tests" -run hot_backup_harness main "$module"
