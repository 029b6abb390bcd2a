#!/bin/sh
# Takes the place of what a system of its own does not have: called as sudo, ssh or systemctl.
case $(basename "$0") in
    sudo) exec "$@" ;;
    ssh) # The other machine is this one.
        shift
        exec sh -c "$*" ;;
esac

# shellcheck source=tests/install/waiting.sh
. /tmp/waiting.sh

# As RabbitMQ's unit does it.
case $* in
    "start rabbitmq-server" | "start --no-block rabbitmq-server")
        # One that runs stays.
        pgrep -u rabbitmq beam > /dev/null && has_booted 2> /dev/null && exit 0
        cd /var/lib/rabbitmq || exit
        : > /tmp/node.log
        setsid setpriv --reuid=rabbitmq --regid=rabbitmq --init-groups env -i PATH="$PATH" LC_ALL=C.UTF-8 HOME=/var/lib/rabbitmq \
            RABBITMQ_SCHEDULER_BIND_TYPE=u ERL_AFLAGS="${ERL_AFLAGS:-}" \
            RABBITMQ_BOOT_MODULE="${RABBITMQ_BOOT_MODULE:-}" RABBITMQ_SERVER_START_ARGS="${RABBITMQ_SERVER_START_ARGS:-}" \
            /usr/lib/rabbitmq/bin/rabbitmq-server > /tmp/node.log 2>&1 < /dev/null &
        await_node
        exit ;;
    "stop rabbitmq-server")
        # Stopping a stopped unit succeeds.
        pid_file=/var/lib/rabbitmq/mnesia/rabbit@$(hostname -s).pid
        [ -s "$pid_file" ] && [ -d "/proc/$(cat "$pid_file")" ] || exit 0
        pid=$(cat "$pid_file")
        request_stop
        await "the node does not stop" test ! -d "/proc/$pid"
        exit ;;
esac
echo "stand_in.sh: $0 $*: not known here" >&2
exit 1
