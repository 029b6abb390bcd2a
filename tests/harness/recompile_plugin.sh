#!/bin/sh
# Gives a build's plugin the modules for a later Erlang/OTP release, unless they are up to date. `cmake --install` omits them.
# usage: sh tests/harness/recompile_plugin.sh BUILD_DIRECTORY ERLANG_ROOT
set -eu
build=$1 erlang=$2

built=$(sed -n 's/^HOT_BACKUP_PLUGIN_EBIN:INTERNAL=//p' "$build/CMakeCache.txt")
later=${built%-*}-$(cut -d . -f 1 "$erlang"/releases/*/OTP_VERSION)
# A build of unit tests has no plugin.
[ -e "$built/rabbit_hot_backup_app.beam" ] && [ "$later" != "$built" ] || exit 0

exec 9> "$build/recompile_plugin.lock"
flock 9
checksum=$(cat "$built"/*.beam | cksum)
[ "$(cat "$later/.recompiled" 2> /dev/null)" != "$checksum" ] || exit 0
mkdir -p "$later"
: > "$later/.recompiled"
"$erlang/bin/escript" "$(dirname "$0")/recompile.escript" "$built" "$later"
echo "$checksum" > "$later/.recompiled"
