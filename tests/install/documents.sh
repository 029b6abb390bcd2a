#!/bin/sh
# Runs the commands of README.md and docs/*.md as they are typed there, one after the other, on a system of their own that has RabbitMQ as
# Debian installs it. Needs root.
#
# A new command is run without further ado. What cannot run there is said in documents_in_root.sh, with the reason.
# usage: documents.sh PROJECT
set -eu
[ "$(id -u)" -eq 0 ] || exec sudo sh "$0" "$@"
project=$1 here=$(dirname "$0")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir "$work/given"
cp "$here/documents_in_root.sh" "$work/given/in_root.sh"
cp "$here/debian_node.sh" "$here/commands.awk" "$here/stand_in.sh" "$work/given/"
busybox=$(sh "$project/tests/packages.sh" busybox)
sh "$here/own_system.sh" "$work" --with "$project" --with "$busybox" "$project" "${busybox%/*/*}"
