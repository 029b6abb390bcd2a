#!/bin/sh
# The examples for containers, played without a container engine: the image is made as their Dockerfile says, from this
# machine's RabbitMQ in the directories of the official image, and runs with a read-only root as a user without capabilities. Needs root.
# usage: container.sh PROJECT docker|kubernetes
set -eu
[ "$(id -u)" -eq 0 ] || exec sudo sh "$0" "$@"
project=$1 examples=$1/docs/examples/$2 here=$(dirname "$0")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

sh "$project/plugin/archive.sh"
mkdir "$work/given"
version=$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$project/build/release/CMakeCache.txt")
sh "$project/plugin/packaging/image_root.sh" "$project/build/release/rabbitmq_hot_backup-$version-linux-$(uname -m).tar.gz" "$work/given/image"
if grep -rho 'rabbitmq-hot-backup:[0-9][0-9.]*' "$examples" | grep -vxF "rabbitmq-hot-backup:$version"; then
    echo "FAILED: an example names another image than version $version" >&2
    exit 1
fi
cp "$project/docs/examples/docker/Dockerfile" "$here/official_image.sh" "$here/pod.sh" "$work/given/"
for example in "$examples"/*.yaml; do
    yq --slurp . "$example" > "$work/given/$(basename "$example" .yaml).json"
done
[ "$2" != kubernetes ] || sed 's/#- /- /' "$examples/restore.yaml" | yq --slurp . > "$work/given/restore_encrypted.json"
[ "$2" != kubernetes ] || yq --slurp . "$project/tests/compatibility/restore-1.0.0.yaml" > "$work/given/restore-1.0.0.json"
weed=${HOT_BACKUP_TEST_WEED:-${XDG_CACHE_HOME:-${HOME:-/root}/.cache}/rabbitmq-hot-backup/seaweedfs/bin/weed}
[ ! -x "$weed" ] || ln -s "$weed" "$work/given/weed"
cp "$here/$2_in_root.sh" "$work/given/in_root.sh"
sh "$here/own_system.sh" "$work"
