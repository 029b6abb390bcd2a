#!/bin/sh
# Sourced within own_system.sh, whose /tmp has it: how its scripts fail and wait.
fail() { echo "FAILED: $*" >&2; exit 1; }

await() {  # DESCRIPTION COMMAND...
    what=$1; shift
    deadline=$(($(date +%s) + 240))
    while [ "$(date +%s)" -lt "$deadline" ]; do
        if "$@" > /run/await 2>&1; then return; fi
        sleep 0.2
    done
    cat /run/await /run/*.log /var/log/rabbitmq/*.log >&2 || true
    fail "$what"
}
