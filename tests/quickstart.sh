#!/bin/sh
# Shows what RabbitMQ Hot Backup is for, on a broker of its own that ends with this script: nothing stays but the build and the packages.
# HOT_BACKUP_TEST_RABBITMQ selects the broker, as for the tests.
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

# abridged PATTERN COMMAND...: as typed, but shows only the matching lines unless the command fails.
abridged() {
    pattern=$1
    shift
    printf '$ %s\n' "$*"
    "$@" > "$work/printed" 2>&1 || { cat "$work/printed"; exit 1; }
    tee -a "$log" < "$work/printed" | grep -E "$pattern"
}

# logged WHAT COMMAND...: what a command says is in the log, and here only when it fails. Its descriptor 3 is for progress.
logged() {
    printf '%s' "$1 ..."
    began=$(date +%s)
    shift
    if ! "$@" 3>&1 >> "$log" 2>&1 < /dev/null; then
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

# await_copy QUEUE COUNT: returns when the newest off-site copy has so many messages in the queue.
await_copy() {
    deadline=$(($(date +%s) + 120))
    until [ "$(rabbitmq-hot-backup messages latest --queue "$1" --repository "$work/copies" |
        grep -c "$1 [0-9]")" -eq "$2" ]; do
        [ "$(date +%s)" -lt "$deadline" ] || return
        sleep 1
    done
}

# Passes Ninja's output through, and reports each tenth of its steps, with a dot for each step that took a while.
show_progress() {
    shown=0 shown_at=$(date +%s)
    while IFS= read -r line; do
        printf '%s\n' "$line"
        case $line in "step "*) ;; *) continue ;; esac
        steps=${line#step } steps=${steps%% *}
        tenths=$((10 * ${steps%/*} / ${steps#*/})) now=$(date +%s)
        # CMake's own check for changes is a separate build of one or two steps.
        [ "${steps#*/}" -gt 2 ] || continue
        if [ "$tenths" -gt "$shown" ]; then
            printf ' %d%%' $((tenths * 10)) >&3
            shown=$tenths shown_at=$now
        elif [ $((now - shown_at)) -ge 5 ]; then
            printf . >&3
            shown_at=$now
        fi
    done
}

build() {
    cmake --preset release || return
    # A pipeline has only the status of its last command.
    { NINJA_STATUS='step %f/%t ' cmake --build --preset release -j "$(nproc)" && : > "$work/built"; } | show_progress
    [ -e "$work/built" ]
}

say "Packages, program and plugin: the first build takes several minutes"
echo "The full output of the build and of the long commands is in $log"
logged "Installing missing packages" sh tests/packages.sh quickstart
PATH=$(sh tests/packages.sh path)
logged "Compiling" build
logged "Getting RabbitMQ" select_rabbitmq
if [ "${HOT_BACKUP_TEST_RABBITMQ:-}" = 4.3 ]; then
    logged "Compiling for its Erlang" sh tests/harness/recompile_plugin.sh build/release "${server%/*}/erlang"
fi

say "A temporary broker under load"
orders=1000
program=$PWD/build/release/sidecar/rabbitmq-hot-backup plugins=$PWD/build/release/plugins
logged "Starting the broker" start_broker "$program" "$plugins"
PATH=$PWD/build/release/sidecar:$PATH
version=$(rabbitmqctl version)
# Without the undo log, only a quorum queue's own Raft log makes an undo exact.
case $version in
    3.[89].* | 3.1[0-2].*) has_undo_log=no queue_type=quorum ;;
    *) has_undo_log=yes queue_type=classic ;;
esac
api PUT queues/%2F/order '{"durable": true, "arguments": {"x-queue-type": "'$queue_type'"}}'
api PUT queues/%2F/parcel '{"durable": true}'
place_orders 1 $orders
open_shop
echo "RabbitMQ $version: the $queue_type queue order holds $orders messages, published without confirms. Other clients keep using the queue parcel."
typed rabbitmqctl --quiet list_queues name messages

if [ "$has_undo_log" = yes ]; then
    say "Protect the running broker: a schedule, the undo log, a first backup, its copy, and a test restore in a sandbox"
    echo "This demonstration has only one disk, so it accepts the warning that the copy is not off-site."
    api PUT hot-backup/settings '{"accepted_warnings": "copy_on_same_disk"}' > /dev/null
    abridged '^(verdict|The last backup covers|Losing)' \
        rabbitmq-hot-backup setup --copy-to "$work/copies"
else
    say "Back up the running broker"
    typed rabbitmq-hot-backup create

    say "Test a full restore: a drill boots the backup in a sandbox and compares its contents"
    typed rabbitmq-hot-backup verify latest --boot
fi

late=200
say "After the backup, $late more orders arrive. Then somebody purges the wrong queue"
place_orders $((orders + 1)) $((orders + late))
if [ "$has_undo_log" = yes ]; then
    start_consumer order
    echo "A slow consumer is processing the orders, and keeps running."
fi
typed rabbitmqctl --quiet purge_queue order

say "Undo the purge"
typed rabbitmq-hot-backup undo order
if [ "$has_undo_log" = yes ]; then
    finish_consumer order
    cp "$work/processed" "$work/found"
    place="The consumer has processed"
else
    messages order > "$work/found"
    place="In the queue"
fi
if ! cmp "$work/expected" "$work/found"; then
    echo "The restored messages differ from the original ones."
    exit 1
fi
echo "$place: $(head -n 3 "$work/found" | paste -sd ,), ... $(tail -n 1 "$work/found"). All $((orders + late)), in order, without duplicates."

close_shop
expect_confirmed "$work/parcels"
say "Meanwhile clients published $(wc -l < "$work/parcels") messages, and the broker confirmed all of them"

if [ "$has_undo_log" = yes ]; then
    say "100 invoices arrive, and the schedule copies them. Then the machine is lost"
    api PUT queues/%2F/invoice '{"durable": true}'
    publish invoice 1 100 > "$work/invoices"
    expect_confirmed "$work/invoices"
    logged "Waiting for the copy" await_copy invoice 100
    lose_machine
    logged "Starting a new, empty broker" start_broker "$program" "$plugins"
    abridged '^(backup |verdict|  left out)' rabbitmq-hot-backup recover --yes "$work/copies"
    messages invoice > "$work/found"
    if ! seq -f 'invoice %.0f' 1 100 | cmp - "$work/found"; then
        echo "The recovered messages differ from the original ones."
        exit 1
    fi
    echo "The new broker has all 100 invoices, in order."
fi

cat << END

To install it on your own node
  (cd build/release && cpack) && sudo apt install ./build/release/rabbitmq-hot-backup_*.deb
  sudo rabbitmq-plugins enable rabbitmq_hot_backup
  sudo rabbitmq-hot-backup setup --copy-to /mnt/offsite/copies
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
