#!/bin/sh
# Runs the suites that need a broker on the RabbitMQ releases that tests/run.sh does not use: some from conda-forge, and each that Debian
# carries (releases.sh). Then restores from one into another (across.sh). Unless releases are named, it also tests the upgrade from
# the last release (upgrade.sh), its results (compare.sh) and ARM64 (arm64.sh):
#
#   sh tests/matrix/run.sh [-j JOBS] [-R REGEX] [RELEASE...]       RELEASE: a version from conda-forge, or a codename of Debian
#
# The program and the tests are those of build/release. A release from conda-forge loads the plugin of that build. For one from Debian
# its own Erlang compiles the plugin, and root is needed to make its system (root.sh) and enter it (in_root.sh).
set -eu

conda_forge_releases='3.12.13 3.13.7 4.1.3'
filter=.
jobs=$(($(nproc) * 5 / 2))
while getopts j:R: option; do
    case $option in
        j) jobs=$OPTARG ;;
        R) filter=$OPTARG ;;
        *) exit 2 ;;
    esac
done
shift $((OPTIND - 1))

project=$(cd "$(dirname "$0")/../.." && pwd -P)
matrix=$project/tests/matrix
build=$project/build/release
export LC_ALL=C.UTF-8
# This machine's package, or that of a root.
export HOT_BACKUP_TEST_RABBITMQ=debian
failed=
summaries=
has_matched=no

carried=
if [ $# -eq 0 ]; then
    carried=$(sh "$matrix/releases.sh")
    # tests/run.sh has tested the one that is installed here.
    # shellcheck disable=SC2046,SC2086
    set -- $conda_forge_releases $(echo "$carried" | while read -r release version; do
        [ -d "/usr/lib/rabbitmq/lib/rabbitmq_server-$version" ] || echo "$release"
    done)
fi

# The program as it is installed: plugin.sh looks for it there.
cmake --install "$build" --strip --prefix "$project/build/matrix/program" > /dev/null

# run NAME COMMAND...: goes on when it fails, and says so at the end.
run() {
    name=$1
    shift
    echo "== $name"
    status=0
    "$@" || status=$?
    case $status in
        0) ;;
        77) summaries="$summaries
Skipped: $name" ;;
        *) failed="$failed
    $name" ;;
    esac
}

# is_selected NAME: whether the filter matches a step that is no suite of ctest.
is_selected() {
    echo "$1" | grep -Eq "$filter" || return
    has_matched=yes
}

# run_suites NAME BUILD_DIRECTORY COMMAND...: as run, for a command that runs ctest there. Its summary is printed at the end.
run_suites() {
    name=$1 directory=$2
    shift 2
    rm -f "$directory/Testing/Temporary/LastTest.log"
    run "$name" "$@"
    # A filter may select no suite of this step.
    [ "$filter" = . ] || grep -qs '^[0-9/]* Test: ' "$directory/Testing/Temporary/LastTest.log" || return 0
    has_matched=yes
    summaries="$summaries
== $name
$(sh "$project/tests/summary.sh" "$directory/Testing/Temporary/LastTest.log" || true)"
}

test_conda_forge_release() {
    if [ -n "$(sh "$project/tests/packages.sh" missing rabbitmq "$1")" ] && ! command -v micromamba > /dev/null; then
        summaries="$summaries
Left out: RabbitMQ $1, which tests/packages.sh installs with micromamba."
        return
    fi
    sh "$project/tests/packages.sh" rabbitmq "$1"
    run_suites "$1: with brokers and in a browser" "$build" \
        env HOT_BACKUP_TEST_RABBITMQ="$1" \
            ctest --test-dir "$build" --output-on-failure -j "$jobs" -L 'integration|ui|broker' -LE debian -E 'screenshots|compiler|[.]4[.]3$' -R "$filter"
}

test_debian_release() {
    release=$1
    root=$(sh "$matrix/root.sh" "$release" "$(echo "$carried" | sed -n "s/^$release //p")")
    plugin=$(sh "$matrix/plugin.sh" "$release" "$root")
    version=$(ls "$root/usr/lib/rabbitmq/lib")

    run_suites "$version: the plugin by itself" "$plugin" \
        sh "$matrix/in_root.sh" "$root" "$project" sh -c '
            cd "$1" && ctest --output-on-failure -j "$2" -E dialyzer -R "$3"' sh "$plugin" "$jobs" "$filter"
    if is_selected install.package; then
        run "$version: the package" \
            sh "$matrix/in_root.sh" "$root" "$project" sh tests/install/package.sh "$plugin" \
                "$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$plugin/CMakeCache.txt")"
    fi
    # It installs a build, so it needs the one for this Erlang.
    if is_selected restore.other_host; then
        run "$version: a restore on another host" \
            sh "$matrix/in_root.sh" "$root" "$project" sh tests/restore/other_host.sh "$plugin"
    fi

    inside="sh $matrix/in_root.sh $root $project --over $plugin/plugins $build/plugins"
    # The stream client comes from npm, which a root does not have.
    run "$version: npm packages" ctest --test-dir "$build" --output-on-failure -R '^ui[.]packages$'
    # The words of $inside have no blanks of their own.
    # shellcheck disable=SC2086
    run_suites "$version: with brokers" "$build" \
        $inside sh -c 'cd "$1" && ctest --output-on-failure -j "$2" -L integration -FS ui_packages -E "^install|^(schedule[.]alerts|restore[.]other_host)$|[.](debian|4[.]3)$" -R "$3"' \
            sh "$build" "$jobs" "$filter"
    # The browser is this machine's, the broker the root's. RabbitMQ's own pages work under the strict policy from 4.3 on; on 3.10.8 the
    # test helps them.
    case $version in
        *-3.* | *-4.[0-2].*) without='screenshots|compiler|strict' ;;
        *) without='screenshots|compiler' ;;
    esac
    run_suites "$version: in a browser" "$build" \
        env HOT_BACKUP_TEST_LAUNCHER="$inside" \
            ctest --test-dir "$build" --output-on-failure -j "$jobs" -L ui -E "$without" -R "$filter"
}

for release in "$@"; do
    case $release in
        [0-9]*) test_conda_forge_release "$release" ;;
        *) test_debian_release "$release" ;;
    esac
done

# Prints 3.8.9.
version_of() {
    [ "$1" = bookworm ] && files=/ || files=$(sh "$matrix/root.sh" "$1")
    server=$(ls "$files/usr/lib/rabbitmq/lib")
    echo "${server##*-}"
}

for pair in bookworm:forky bullseye:trixie trixie:forky; do
    from=${pair%:*} into=${pair#*:}
    case "$* bookworm" in *"$from"*) ;; *) continue ;; esac
    case "$*" in *"$into"*) ;; *) continue ;; esac
    name=across.$(version_of "$from")-$(version_of "$into")
    if is_selected "$name"; then
        run "$name" sh "$matrix/across.sh" "$from" "$into"
    fi
done

if [ -n "$carried" ] && is_selected upgrade; then
    run "upgrade from the last release" env -u HOT_BACKUP_TEST_RABBITMQ sh "$matrix/upgrade.sh"
fi

if [ -n "$carried" ] && is_selected compare; then
    run "comparison with the last release" env -u HOT_BACKUP_TEST_RABBITMQ sh "$matrix/compare.sh"
fi

if [ -n "$carried" ] && is_selected arm64; then
    run arm64 sh "$matrix/arm64.sh"
fi

echo "$summaries"
if [ -n "$failed" ]; then
    echo "These failed:$failed"
    exit 1
fi
if [ "$has_matched" = no ]; then
    echo "run.sh: no suite matches $filter" >&2
    exit 1
fi
