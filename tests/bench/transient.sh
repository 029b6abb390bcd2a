#!/bin/bash
# Compares the cost of continuous backups of transient and of persistent messages under one load:
# docs/benchmarks.md, "Transient messages".
#
# usage: bash tests/bench/transient.sh PLUGINS [LOAD...]
#   PLUGINS  the directory into which the archive of plugin/archive.sh was unpacked
#   LOAD     backlog, shuffled or idle; by default all
# It needs RabbitMQ 3.13 or later in PATH, and Pika. PORT is the AMQP port, and PORT + 10000 to
# PORT + 24000 must be free. ROUNDS is the number of measured rounds of ten seconds.
set -eu
plugins=$(readlink -f "$1")
shift
here=$(dirname "$(readlink -f "$0")")
port=${PORT:-6301}
work=$(mktemp -d)
server=$(readlink -f "$(command -v rabbitmq-server)")
PATH=$(echo "$plugins"/rabbitmq_hot_backup-*/priv):$PATH
export HOME=$work ERL_EPMD_PORT=$((port + 24000)) ERL_EPMD_ADDRESS=127.0.0.1 \
    RABBITMQ_NODENAME=bench@localhost RABBITMQ_DIST_PORT=$((port + 20000)) \
    RABBITMQ_MNESIA_BASE=$work/mnesia RABBITMQ_LOG_BASE=$work/log RABBITMQ_PID_FILE=$work/pid \
    RABBITMQ_CONFIG_FILE=$work/rabbitmq.conf RABBITMQ_ENABLED_PLUGINS_FILE=$work/enabled_plugins \
    RABBITMQ_PLUGINS_DIR=${server%/*/*}/plugins:$plugins \
    RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="+sbwt none +sbwtdcpu none +sbwtdio none \
        -kernel inet_dist_use_interface {127,0,0,1}"
printf '%s\n' "listeners.tcp.default = 127.0.0.1:$port" "management.tcp.ip = 127.0.0.1" \
    "management.tcp.port = $((port + 10000))" "hot_backup.repository = $work/repository" \
    > "$work/rabbitmq.conf"
echo '[rabbitmq_management,rabbitmq_hot_backup].' > "$work/enabled_plugins"
mkdir "$work/repository"

clean_up() {
    [ ! -s "$work/pid" ] || kill -9 "$(cat "$work/pid")"
    kill "$epmd"
    wait
    rm -rf "$work"
}
epmd -port "$ERL_EPMD_PORT" &
epmd=$!
trap clean_up EXIT
rabbitmq-server < /dev/null > "$work/out" 2>&1 &
rabbitmqctl -q wait "$work/pid" --timeout 300
rabbitmq-hot-backup setup --copy-to "$work/copies" < /dev/null > "$work/out" 2>&1 ||
    { cat "$work/out"; exit 1; }
/usr/bin/python3 "$here/transient.py" "$port" "$work" "${ROUNDS:-6}" "$@"
