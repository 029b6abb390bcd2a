#!/bin/sh
# Clones the project by a local git URL, builds the release there as an unprivileged user, and then backs up and restores with each of
# its files: the .deb, the .rpm, the archive and the image. Needs root.
# usage: release.sh PROJECT
set -eu
project=$1 here=$(dirname "$0")
if [ $# -eq 1 ]; then
    # The caches are those of the user who runs the tests.
    busybox=$(sh "$project/tests/packages.sh" busybox)
    set -- "$project" "${busybox%/*/*}" "$(ccache --get-config cache_dir)"
    mkdir -p "$3"
    [ "$(id -u)" -eq 0 ] || exec sudo sh "$0" "$@"
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir "$work/given"
cp "$here/release_in_root.sh" "$work/given/in_root.sh"
cp "$here/debian_node.sh" "$work/given/"
sh "$here/own_system.sh" "$work" --with "$project" --with "$2/rabbitmq-hot-backup" --with "$3" "$@"
