#!/bin/sh
# Sourced by the tests that run within isolate.sh.
set -eu
: "${STATE:?run this within tests/install/platform/isolate.sh}"
# shellcheck source=tests/install/waiting.sh
. "$PROJECT/tests/install/waiting.sh"
# shellcheck source=tests/install/platform/manual.sh
. "$PROJECT/tests/install/platform/manual.sh"

version=$(sed -n 's/^project(rabbitmq_hot_backup VERSION \([0-9.]*\).*/\1/p' "$PROJECT/CMakeLists.txt")
default_broker=$CACHE/rabbitmq-$(cat "$PROJECT/tests/default_rabbitmq")

is_soak() { [ -n "${HOT_BACKUP_SOAK:-}" ]; }
skip_case() { printf '[case skipped] %s\t%s\n' "$1" "$2"; }  # NAME REASON
run_case() {  # FUNCTION
    echo "== $1"
    "$1"
    echo "[case passed] $1"
}

# has_turn NUMBER: as in tests/harness/rotation.hpp. The script's $turns is the period.
has_turn() { is_soak || [ $((${HOT_BACKUP_TEST_TURN:-0} % ${turns:?})) -eq "$1" ]; }
run_case_in_turn() {  # NUMBER FUNCTION
    if has_turn "$1"; then run_case "$2"; fi
}

# A zone in which it is about 12:05 now, so that no hourly or nightly schedule is due in a test.
zone_at_noon() {
    minutes=$(($(date +%s) / 60 % 1440 - 725))
    sign=${minutes%%[0-9]*} minutes=${minutes#-}
    echo "TEST$sign$((minutes / 60)):$((minutes % 60))"
}

# With cgroup v2, that needs a caller whose cgroup delegates the controllers.
can_limit_resources() {
    [ -d /sys/fs/cgroup/memory ] || grep -qs '\<cpu\>.*\<memory\>' /sys/fs/cgroup/cgroup.controllers
}

# quietly COMMAND...: it must succeed. Its output is in $STATE/output.
quietly() {
    "$@" > "$STATE/output" 2>&1 || fail_with_output "$*"
}
# must_fail REGEX COMMAND...: it must fail with that reason.
must_fail() {
    expected_reason=$1
    shift
    ! "$@" > "$STATE/output" 2>&1 || fail_with_output "succeeded: $*"
    output_has "$expected_reason"
}
output_has() {  # REGEX
    grep -Eq -- "$1" "$STATE/output" || fail_with_output "the output lacks: $1"
}
fail_with_output() {
    cat "$STATE/output" >&2
    fail "$1"
}

overlay() { sh "$PROJECT/tests/install/platform/overlay.sh" "$@"; }

# After this, the manual's commands can write into the checkout without changing the real one.
enter_project() {
    overlay "$PROJECT" "$PROJECT"
    cd "$PROJECT"
}

# copy_erlang CONDA_ENVIRONMENT DIRECTORY: to DIRECTORY/erlang, which finds its libraries beside it.
copy_erlang() {
    mkdir -p "$2"
    cp -a "$1/lib/erlang" "$1"/lib/*.so* "$2/"
}
copy_rabbitmq() {  # NEW_DIRECTORY
    cp -a "$default_broker/lib/rabbitmq" "$1"
    # These two have conda's paths.
    rm "$1/sbin/rabbitmq-script-wrapper"
    sed -i 's/^SYS_PREFIX=.*/SYS_PREFIX=/' "$1/sbin/rabbitmq-defaults"
}

import_image() {  # ROOT NAME [OPTION...]
    tar -C "$1" -cf "$STATE/import.tar" .
    shift
    quietly podman import "$STATE/import.tar" "$@"
    rm "$STATE/import.tar"
}

# pack_plugin_image FILE: as plugin/release.sh does. HOT_BACKUP_TEST_PLUGINS names a directory with
# an unpacked archive, to use instead of the build.
pack_plugin_image() (
    archive=rabbitmq_hot_backup-$version-linux-$(uname -m).tar.gz
    if [ -n "${HOT_BACKUP_TEST_PLUGINS:-}" ]; then
        archive=$STATE/$archive
        tar -C "$HOT_BACKUP_TEST_PLUGINS" -I 'gzip -1' -cf "$archive" "rabbitmq_hot_backup-$version"
    else
        archive=$PROJECT/build/release/$archive
        quietly sh "$PROJECT/plugin/archive.sh"
    fi
    root=$(mktemp -d "$STATE/image.XXXXXX")/root
    sh "$PROJECT/plugin/packaging/image_root.sh" "$archive" "$root"
    sh "$PROJECT/plugin/packaging/oci.sh" "$root" "$version" "$(dpkg --print-architecture)" "$1"
)
load_plugin_image() {
    pack_plugin_image "$STATE/plugin.oci.tar"
    quietly podman load --input "$STATE/plugin.oci.tar"
}

# in_container NAME EXPRESSIONS: in_node for a container's node.
in_container() (
    pid=$(podman inspect --format '{{.State.Pid}}' "$1") || exit
    nsenter --target "$pid" --net env node_root="/proc/$pid/root" \
        sh -c '. "$PROJECT/tests/install/waiting.sh"; in_node "$1"' sh "$2"
)
await_container() {  # NAME
    if ! (await "the node in $1 does not start" has_container_booted "$1"); then
        podman logs --tail 60 "$1" >&2
        exit 1
    fi
}
has_container_booted() {
    in_container "$1" 'ok = rabbit:await_startup(), undefined = whereis(rabbit_boot)' && return
    # Each attempt starts Podman, which would take processor time from the boot.
    sleep 1
    return 1
}
