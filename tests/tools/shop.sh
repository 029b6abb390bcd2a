#!/bin/sh
# Sourced by quickstart.sh: a broker of its own, and the shop that it works for. `work` is the directory for all of it.
#
# The broker shares nothing with one that may run on the machine: own name, cookie, data, configuration, epmd, and ports on the loopback
# interface only.

: "${work:?}"
broker='' epmd='' shop='' consumer=''

# Prints as many free ports of the loopback interface.
free_ports() {
    erl -noinput -eval "
        Open = fun(_) -> {ok, Socket} = gen_tcp:listen(0, [{ip, {127, 0, 0, 1}}]), Socket end,
        Sockets = lists:map(Open, lists:seq(1, $1)),
        [io:format(\"~b \", [element(2, inet:port(Socket))]) || Socket <- Sockets],
        halt()."
}

# Sets `server` to the directory of the RabbitMQ that the tests would use (tests/harness/rabbitmq.hpp), and installs it if necessary.
select_rabbitmq() {
    release=${HOT_BACKUP_TEST_RABBITMQ:-}
    if [ -z "$release" ]; then
        if sh tests/packages.sh rabbitmq; then release=$(cat tests/default_rabbitmq); else release=debian; fi
    fi
    case $release in
        debian) server=$(find /usr/lib/rabbitmq/lib -maxdepth 1 -name 'rabbitmq_server-*' | sort -V | tail -n 1) ;;
        /*) server=$release ;;
        *)
            sh tests/packages.sh rabbitmq "$release" || return
            server=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup/rabbitmq-$release/lib/rabbitmq ;;
    esac
    # conda-forge installs Erlang next to RabbitMQ.
    PATH=${server%/*}/erlang/bin:$PATH
}

# start_broker PROGRAM PLUGINS: leads rabbitmqctl and the program to it by their environment, as on a machine that has one.
start_broker() {
    # shellcheck disable=SC2046
    set -- "$1" "$2" $(free_ports 4)
    amqp_port=$3 page_port=$4
    machine=$(mktemp -d "$work/machine.XXXXXX")
    mkdir "$machine/home" "$machine/log"
    cat > "$machine/rabbitmq.conf" << END
listeners.tcp.default = 127.0.0.1:$amqp_port
management.tcp.ip = 127.0.0.1
management.tcp.port = $page_port
END
    echo "[{rabbitmq_hot_backup, [{executable, \"$1\"}, {repository, \"$machine/backups\"}]}]." > "$machine/advanced.config"
    echo "[rabbitmq_management, rabbitmq_hot_backup]." > "$machine/enabled_plugins"

    PATH=$server/sbin:$PATH
    # What the caller has of these is of another broker.
    for variable in $(env | sed -n 's/^\(\(RABBITMQ\|ERL\)_[A-Z_]*\)=.*/\1/p'); do unset "$variable"; done
    export HOME="$machine/home" ERL_EPMD_PORT="$6" RABBITMQ_NODENAME="shop@localhost" RABBITMQ_DIST_PORT="$5" \
        RABBITMQ_MNESIA_BASE="$machine/data" RABBITMQ_LOG_BASE="$machine/log" RABBITMQ_CONF_ENV_FILE="$machine/none" \
        RABBITMQ_CONFIG_FILE="$machine/rabbitmq.conf" RABBITMQ_ADVANCED_CONFIG_FILE="$machine/advanced.config" \
        RABBITMQ_GENERATED_CONFIG_DIR="$machine/generated" RABBITMQ_ENABLED_PLUGINS_FILE="$machine/enabled_plugins" \
        RABBITMQ_PLUGINS_DIR="$2:$server/plugins" RABBITMQ_HOT_BACKUP_REPOSITORY="$machine/backups"
    # On a busy machine, a VM whose schedulers spin or are bound to a core starts slowly.
    export ERL_AFLAGS="+sbwt none +sbwtdcpu none +sbwtdio none" RABBITMQ_SCHEDULER_BIND_TYPE=u
    epmd -port "$ERL_EPMD_PORT" -address 127.0.0.1 &
    epmd=$!
    # The script becomes the VM instead of waiting for it.
    RABBITMQ_ALLOW_INPUT=true RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="-noinput -kernel inet_dist_use_interface {127,0,0,1}" \
        rabbitmq-server > "$machine/log/output" 2>&1 &
    broker=$!
    until rabbitmqctl await_startup --timeout 60 > "$machine/log/startup" 2>&1; do
        kill -0 "$broker" 2> /dev/null || { cat "$machine/log/output" "$machine/log/startup" >&2; return 1; }
    done
}

# api METHOD PATH BODY: asks the management API.
api() {
    curl --silent --show-error --fail --max-time 60 --user guest:guest --request "$1" "http://127.0.0.1:$page_port/api/$2" --data "$3"
}

# publish QUEUE FIRST LAST: persistent messages "QUEUE 1", "QUEUE 2", ..., one after the other. Prints for each {"routed":true}, once it is
# confirmed.
publish() {
    for number in $(seq "$2" "$3"); do
        [ "$number" -eq "$2" ] || echo next
        printf 'url = "http://127.0.0.1:%s/api/exchanges/%%2F/amq.default/publish"\nuser = "guest:guest"\nwrite-out = "\\n"\n' "$page_port"
        printf 'data = "{\\"properties\\": {\\"delivery_mode\\": 2}, \\"routing_key\\": \\"%s\\", ' "$1"
        printf '\\"payload\\": \\"%s %s\\", \\"payload_encoding\\": \\"string\\"}"\n' "$1" "$number"
    done | curl --silent --show-error --max-time 60 --config -
}

# Prints what is in a queue, in its order, and leaves it there.
messages() {
    api POST "queues/%2F/$1/get" '{"count": 100000, "ackmode": "ack_requeue_true", "encoding": "auto"}' |
        grep -o '"payload":"[^"]*"' | cut -d '"' -f 4 | sed 's/\\n$//'
}

# Has clients at work: parcels are sent, and delivered, until close_shop. What the broker answers is in $work/parcels.
open_shop() {
    while [ ! -e "$work/closed" ]; do
        publish parcel 1 20
        api POST queues/%2F/parcel/get '{"count": 20, "ackmode": "ack_requeue_false", "encoding": "auto"}' > "$work/delivered"
        sleep 0.1
    done > "$work/parcels" 2>&1 &
    shop=$!
}

close_shop() {
    [ -n "$shop" ] || return 0
    : > "$work/closed"
    wait "$shop" || true
    shop=
}

# start_consumer QUEUE: appends each message to $work/processed, one a second until finish_consumer. Returns after the first.
start_consumer() {
    # shellcheck disable=SC2016
    amqp-consume --server 127.0.0.1 --port "$amqp_port" --queue "$1" --prefetch-count 10 -- \
        sh -c 'read -r message; echo "$message" >> "$0/processed"; [ -e "$0/hurry" ] || sleep 1' "$work" &
    consumer=$!
    until [ -s "$work/processed" ]; do
        kill -0 "$consumer"
        sleep 0.1
    done
}

# finish_consumer QUEUE: returns when the consumer has emptied the queue.
finish_consumer() {
    : > "$work/hurry"
    until rabbitmqctl --silent list_queues name messages | grep -x "$1.0" > /dev/null; do kill -0 "$consumer"; done
}

# Kills the broker, and moves its data and its local backups out of reach.
lose_machine() {
    kill -KILL "$broker"
    end_broker
    mv "$machine" "$work/lost"
}

end_broker() {
    close_shop
    for process in $consumer $broker $epmd; do
        kill "$process" 2> /dev/null || true
        wait "$process" 2> /dev/null || true
    done
    consumer='' broker='' epmd=''
}
