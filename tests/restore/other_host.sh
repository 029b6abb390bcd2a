#!/bin/sh
# A node is restored on a machine with another host name, and to another directory: the commands that `restore` prints, run as
# they are, start exactly that node.
#
# On a system of its own. Needs root.
# usage: other_host.sh BUILD_DIRECTORY
set -eu
build=$1 here=$(dirname "$0")
[ "$(id -u)" -eq 0 ] || exec sudo sh "$0" "$@"

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
mkdir "$work/given"
cmake --install "$build" --prefix "$work/given/usr" > "$work/install.log"
cp "$here/other_host_in_root.sh" "$work/given/in_root.sh"
cp "$here/../install/debian_node.sh" "$work/given/"
sh "$here/../install/own_system.sh" "$work"
