#!/bin/sh
# Sourced within own_system.sh, whose /tmp has it: how its scripts fail and wait.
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

# shellcheck disable=SC2120 # few callers have options
await_node() {  # [OPTION OF RABBITMQCTL...]
    # Asking rabbitmqctl again and again would cost more than the boot.
    await "the node does not listen" is_listening
    await "the node does not start" rabbitmqctl "$@" await_startup --timeout 10
}
is_listening() { ss -Hltn 'sport = 5672' | grep -q .; }
