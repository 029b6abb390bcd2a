#!/bin/sh
# Runs tests/quickstart.sh, on a system of its own. Needs root.
# usage: quickstart.sh PROJECT
set -eu
caches=${XDG_CACHE_HOME:-${HOME:-/root}/.cache}
mkdir -p "$caches/rabbitmq-hot-backup"
[ "$(id -u)" -eq 0 ] || exec sudo env XDG_CACHE_HOME="$caches" HOT_BACKUP_TEST_RABBITMQ="${HOT_BACKUP_TEST_RABBITMQ:-}" sh "$0" "$@"
project=$1 here=$(dirname "$0")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

mkdir "$work/given"
cp "$here/quickstart_in_root.sh" "$work/given/in_root.sh"
XDG_CACHE_HOME=$caches sh "$here/own_system.sh" "$work" --with "$project" --with "$caches/rabbitmq-hot-backup" "$project"
