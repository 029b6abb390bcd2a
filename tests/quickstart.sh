#!/bin/sh
# Shows what RabbitMQ Hot Backup is for, on a broker of its own that ends with this script: nothing stays but the build and the packages.
set -eu

keep=no
case "$#:${1:-}" in
    0:) ;;
    1:--keep) keep=yes ;;
    *)
        echo "usage: sh tests/quickstart.sh [--keep]" >&2
        echo "  --keep  keep the broker running until Enter or Ctrl-C, to see the management UI" >&2
        exit 2 ;;
esac

export LC_ALL=C.UTF-8
cd "$(dirname "$0")/.."
work=$(mktemp -d "${TMPDIR:-/tmp}/hot-backup-quickstart.XXXXXX")
log=$PWD/build/quickstart.log
mkdir -p build
: > "$log"
# shellcheck source=tests/tools/shop.sh
. tests/tools/shop.sh
trap 'end_broker; rm -rf "$work"' EXIT
trap 'exit 130' INT
trap 'exit 143' HUP TERM

bold='' plain=''
if [ -t 1 ]; then bold=$(printf '\033[1m') plain=$(printf '\033[0m'); fi
say() {
    printf '\n%s%s%s\n' "$bold" "$*" "$plain"
}

# Runs a command and shows it, as an operator types it.
typed() {
    printf '$ %s\n' "$*"
    "$@"
}

# logged WHAT COMMAND...: what a command says is in the log, and here only when it fails.
logged() {
    printf '%s' "$1 ..."
    began=$(date +%s)
    shift
    if ! "$@" >> "$log" 2>&1 < /dev/null; then
        printf ' failed:\n'
        tail -n 40 "$log"
        echo "The full log is in $log"
        exit 1
    fi
    echo " $(($(date +%s) - began)) s"
}

# expect_confirmed ANSWERS: of the broker, to what was published.
expect_confirmed() {
    if grep -v '^{"routed":true}$' "$1"; then
        echo "The broker did not confirm all messages."
        exit 1
    fi
}

# place_orders FIRST LAST: returns when the broker has counted them, which it does every five seconds. The drill compares with that.
# The publisher stays connected until then: RabbitMQ can drop unconfirmed messages for a busy quorum queue when their channel closes.
place_orders() {
    {
        seq -f 'order %.0f' "$1" "$2" | tee -a "$work/expected"
        until api GET queues/%2F/order '' | grep -q "\"messages\":$2,"; do sleep 0.1; done
    } | typed amqp-publish --server 127.0.0.1 --port "$amqp_port" --routing-key order --persistent --line-buffered
}

build() {
    cmake --preset release
    cmake --build --preset release -j "$(nproc)"
}

say "Packages, program and plugin: the first build takes several minutes"
echo "The output of apt and the compiler is in $log"
logged "Installing missing packages" sh tests/packages.sh quickstart
logged "Compiling" build

say "A temporary broker under load"
orders=1000
logged "Starting the broker" start_broker "$PWD/build/release/sidecar/rabbitmq-hot-backup" "$PWD/build/release/plugins"
PATH=$PWD/build/release/sidecar:$PATH
api PUT queues/%2F/order '{"durable": true, "arguments": {"x-queue-type": "quorum"}}'
# Nobody wants parcels back: they are in no backup. From RabbitMQ 4.3 on all queues are durable.
api PUT queues/%2F/parcel '{"durable": false}' 2> /dev/null || api PUT queues/%2F/parcel '{"durable": true}'
place_orders 1 $orders
open_shop
echo "The queue order holds $orders messages, published without confirms. Other clients keep using the queue parcel."
typed rabbitmqctl --quiet list_queues name messages

say "Back up the running broker"
typed rabbitmq-hot-backup create

say "Test a full restore: a drill boots the backup in a sandbox and compares its contents"
typed rabbitmq-hot-backup verify latest --boot

late=200
say "After the backup, $late more orders arrive. Then somebody purges the wrong queue"
place_orders $((orders + 1)) $((orders + late))
typed rabbitmqctl --quiet purge_queue order

say "Undo the purge"
typed rabbitmq-hot-backup undo order
messages order > "$work/found"
if ! cmp "$work/expected" "$work/found"; then
    echo "The restored messages differ from the original ones."
    exit 1
fi
echo "In the queue: $(head -n 3 "$work/found" | paste -sd ,), ... $(tail -n 1 "$work/found"). All $((orders + late)), in order, without duplicates."

close_shop
expect_confirmed "$work/parcels"
say "Meanwhile clients published $(wc -l < "$work/parcels") messages, and the broker confirmed all of them"

cat << END

To install it on your own node
  (cd build/release && cpack) && sudo apt install ./build/release/rabbitmq-hot-backup_*.deb
  sudo rabbitmq-plugins enable rabbitmq_hot_backup
  sudo rabbitmq-hot-backup create
The manual starts at README.md.
END

if [ "$keep" = yes ]; then
    say "The page: http://127.0.0.1:$page_port/#/hot-backup    user: guest    password: guest"
    echo "From another machine: ssh -L $page_port:127.0.0.1:$page_port $(uname -n), then open the same URL there."
    echo "Enter or Ctrl-C stops and removes the broker."
    # Without a terminal: until a signal comes.
    read -r _ || wait "$broker"
else
    echo "To see the management UI: sh tests/quickstart.sh --keep"
fi
