#!/bin/sh
# Runs a command with another disk at $HOT_BACKUP_OFFSITE_DISK. Start it with `unshare --mount`.
set -eu
# A screenshot shows this path.
disk=/media
if [ ! -d $disk ] || [ -n "$(ls -A $disk)" ]; then
    disk=$(mktemp -d)
    trap 'umount --lazy "$disk"; rmdir "$disk"' EXIT
fi
sh "$(dirname "$0")/../harness/mount_disk.sh" "$disk"
HOT_BACKUP_OFFSITE_DISK=$disk "$@"
