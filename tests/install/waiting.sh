#!/bin/sh
# Sourced within own_system.sh, whose /tmp has it, and platform/isolate.sh: how their scripts fail, wait, and ask their node.
fail() { echo "FAILED: $*" >&2; exit 1; }

await() {  # DESCRIPTION COMMAND...
    what=$1; shift
    deadline=$(($(date +%s) + 120))
    while [ "$(date +%s)" -lt "$deadline" ]; do
        if "$@" > /run/await 2>&1; then return; fi
        sleep 0.2
    done
    tail -n 40 /run/await /run/*.log /tmp/node.log /var/log/rabbitmq/*.log >&2 || true
    fail "$what"
}

# in_node EXPRESSIONS: fails if they raise an exception in this system's node. Unlike rabbitmqctl, erl_call starts no VM.
in_node() {
    answer=$(printf '%s, ok.\n' "$1" |
        erl_call -address localhost:25672 -c "$(cat "${node_root:-}/var/lib/rabbitmq/.erlang.cookie")" -h "test$(date +%N)" -timeout 120 -e) || true
    case $answer in
        "{ok,"*) ;;
        *) echo "$1: $answer" >&2; return 1 ;;
    esac
}
# The VM ends if RabbitMQ is stopped before its boot process has finished.
has_booted() { in_node 'ok = rabbit:await_startup(), undefined = whereis(rabbit_boot)'; }
# What `rabbitmqctl stop` calls.
request_stop() { in_node 'spawn(rabbit, stop_and_halt, [])' || fail "the node cannot be stopped"; }
has_orders() {  # COUNT
    in_node '{ok, Queue} = rabbit_amqqueue:lookup({resource, <<"/">>, queue, <<"orders">>}),
        [{messages, '"$1"'}] = rabbit_amqqueue:info(Queue, [messages])'
}

# shellcheck disable=SC2120 # few callers have options
await_node() {  # [OPTION OF RABBITMQCTL...]
    await "the node does not listen" is_listening
    if [ $# -eq 0 ]; then
        await "the node does not start" has_booted
    else
        await "the node does not start" rabbitmqctl "$@" await_startup --timeout 10
    fi
}
is_listening() { ss -Hltn 'sport = 5672' | grep -q .; }
