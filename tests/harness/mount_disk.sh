#!/bin/sh
# Mounts a new ext4 disk on an empty directory. Run it as root in a private mount namespace, with which the disk disappears.
set -eu
PATH=$PATH:/usr/sbin:/sbin
image=$(mktemp /var/tmp/hot-backup-disk.XXXXXX)
trap 'rm "$image"' EXIT
truncate --size 16G "$image"
# The soak keeps seven copies of a repository with hundreds of cluster backups on it.
mkfs.ext4 -q -O ^has_journal -T largefile -N 131072 "$image"
mount -o loop,noinit_itable "$image" "$1"
rmdir "$1/lost+found"
