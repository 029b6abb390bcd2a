#!/bin/sh
# Within isolate.sh: mounts a writable view of a directory, which itself stays unchanged.
# usage: overlay.sh DIRECTORY MOUNT_POINT
set -eu
layer=$(mktemp -d "$STATE/layer.XXXXXX")
mkdir -m 755 "$layer/upper" "$layer/work"
mount --mkdir -t overlay -o "lowerdir=$1,upperdir=$layer/upper,workdir=$layer/work" overlay "$2"
