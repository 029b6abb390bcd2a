#!/bin/sh
# Builds the Debian package, installs it on a system that has RabbitMQ and nothing of ours, backs up and restores, removes it
# again while the node runs, and purges it. Needs root.
# usage: package.sh BUILD_DIRECTORY VERSION
set -eu
build=$1 version=$2 here=$(dirname "$0")
fail() { echo "FAILED: $*" >&2; exit 1; }
[ "$(id -u)" -eq 0 ] || exec sudo sh "$0" "$@"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
(cd "$work" && cpack --config "$build/CPackConfig.cmake" -B "$work/made" > "$work/cpack.log" 2>&1) ||
    { cat "$work/cpack.log" >&2; fail "cpack"; }
release=$(erl -noshell -eval 'io:put_chars(erlang:system_info(otp_release)), halt().')
package=$(ls "$work/made/rabbitmq-hot-backup_$version~otp${release}_"*.deb)

# What Debian thinks of it, where it can be asked.
if command -v lintian > /dev/null; then
    lintian --allow-root --fail-on error,warning "$package" || fail "lintian"
fi

# The gate.
dpkg-deb -f "$package" Depends | grep -q "erlang-base (>= 1:$release)" || fail "the package does not depend on Erlang $release"
dpkg-deb -e "$package" "$work/control"
mkdir "$work/other"
for other in $((release - 1)) $((release + 3)); do
    printf '#!/bin/sh\nprintf %s\n' "$other" > "$work/other/erl"
    chmod 755 "$work/other/erl"
    if PATH="$work/other:$PATH" sh "$work/control/preinst" install 2> "$work/refusal"; then
        fail "Erlang $other is not refused"
    fi
    grep -q "but $other is installed" "$work/refusal" || fail "the refusal does not say why: $(cat "$work/refusal")"
done
sh "$work/control/preinst" install || fail "the Erlang that it was built with is refused"

# `timeout` exits with 124 if the node does not answer.
mkdir "$work/slow"
printf '#!/bin/sh\nexit 124\n' > "$work/slow/timeout"
chmod 755 "$work/slow/timeout"
echo '[rabbitmq_hot_backup].' > "$work/enabled_plugins"
if PATH="$work/slow:$PATH" RABBITMQ_ENABLED_PLUGINS_FILE="$work/enabled_plugins" \
    sh "$work/control/preinst" upgrade 2> "$work/refusal"; then
    fail "a node that does not answer is upgraded without a backup"
fi
grep -q "does not answer" "$work/refusal" || fail "the refusal does not say why: $(cat "$work/refusal")"

mkdir "$work/given"
cp "$package" "$work/given/package.deb"
cp "$here/package_in_root.sh" "$work/given/in_root.sh"
cp "$here/debian_node.sh" "$work/given/"
sh "$here/own_system.sh" "$work"
