#!/bin/sh
# The archive for ARM64, tried under qemu-user: this machine's RabbitMQ runs on Debian's Erlang for ARM64, and is backed up and drilled.
# The program of build/release reads what was written there, and the other way round. Needs root and Linux 6.7 or later, where a
# namespace has its own list of emulators.
set -eu
export LC_ALL=C.UTF-8
project=$(cd "$(dirname "$0")/../.." && pwd -P)
qemu=$project/build/qemu/usr/bin/qemu-aarch64

if [ $# -eq 0 ]; then
    sh "$project/plugin/archive.sh" --arm64
    mirror=$(sh "$project/tests/matrix/mirror.sh")
    # Erlang's JIT crashes under the qemu of Debian 12.
    [ -x "$qemu" ] || mmdebstrap --variant=extract --include=qemu-user trixie "$project/build/qemu" "$mirror" < /dev/null
    work=$(mktemp -d)
    trap 'rm -rf "$work"' EXIT
    unshare --map-root-user --mount --net --pid --fork --kill-child --mount-proc sh "$0" "$work"
    exit
fi

# What follows mounts over Erlang and /etc/rabbitmq: only in the namespaces made above.
[ "$$" -eq 1 ] || { echo "usage: sh tests/matrix/arm64.sh" >&2; exit 2; }
work=$1 root=$project/build/arm64-root
cd "$work"
fail() { cat node.log >&2; echo "FAILED: $*" >&2; exit 1; }
ip link set lo up

# Programs for ARM64 start here as if they were this machine's.
printf '#!/bin/sh\nexec "%s" -cpu cortex-a72 -L "%s" "$@"\n' "$qemu" "$work/libraries" > emulator
chmod +x emulator
mkdir -p formats plugins libraries/usr/lib
ln -s "$root/lib" libraries/
ln -s "$root/usr/lib/aarch64-linux-gnu" libraries/usr/lib/
mount -t binfmt_misc none formats
printf '%s' ':arm64:M:18:\xb7\x00::'"$work/emulator:" > formats/register
for directory in "$root"/usr/lib/erlang/erts-*/bin "$root"/usr/lib/erlang/lib/*/priv; do
    mount --bind "$directory" "${directory#"$root"}"
done

tar -C plugins -xf "$project"/build/arm64/rabbitmq_hot_backup-*-linux-aarch64.tar.gz
server=$(echo /usr/lib/rabbitmq/lib/rabbitmq_server-*)
arm=$(echo "$work"/plugins/*/priv/rabbitmq-hot-backup)
native=$project/build/release/sidecar/rabbitmq-hot-backup
mount -t tmpfs tmpfs /etc/rabbitmq
echo '[rabbitmq_hot_backup].' > /etc/rabbitmq/enabled_plugins
printf 'hot_backup.repository = %s\nhot_backup.max_pause = 2s\n' "$work/backups" > /etc/rabbitmq/rabbitmq.conf
export HOME="$work" TMPDIR="$work" RABBITMQ_NODENAME=rabbit@localhost RABBITMQ_MNESIA_BASE="$work/data" RABBITMQ_LOG_BASE="$work" \
    RABBITMQ_PLUGINS_DIR="$server/plugins:$work/plugins" ERL_LIBS="$work/plugins"
"$server/sbin/rabbitmq-server" > node.log 2>&1 &
node=$!
deadline=$(($(date +%s) + 900))
until grep -q "completed with" node.log; do
    if ! kill -0 "$node" || [ "$(date +%s)" -gt "$deadline" ]; then fail "the node does not start"; fi
    sleep 1
done

"$server/sbin/rabbitmqctl" eval '
    "aarch64" ++ _ = erlang:system_info(system_architecture),
    {new, _} = rabbit_amqqueue:declare({resource, <<"/">>, queue, <<"orders">>}, true, false, [], none, <<"guest">>).' > /dev/null
echo '{"body": "grüße", "properties": {"delivery_mode": 2}}' > message
"$arm" import --queue //orders < message
"$server/sbin/rabbitmqctl" hot_backup
grep -q librabbitmq_hot_backup_nap /proc/[0-9]*/maps || fail "the node has not loaded its library"
"$arm" create
"$native" create
"$native" verify --all
"$arm" verify latest --boot > drill || fail "the drill: $(cat drill)"
cat drill

"$arm" key create --repository encrypted --key-file key
"$arm" copy --to encrypted --to-key-file key
"$native" restore latest --repository encrypted --key-file key --target-dir "$work/restored"
grep -rq grüße restored || fail "the message is not in the backup"
cmake -E tar xf "$project/tests/cli/released/1edb369.tar.xz"
"$arm" verify --all --repository golden
echo "backed up, verified and booted on ARM64"
