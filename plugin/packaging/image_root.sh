#!/bin/sh
# Lays out the root file system of the container image, for oci.sh and for the Dockerfile: the plugin in /opt/hot-backup, BusyBox for
# the commands of init containers and sidecars, and CA certificates for object storage.
# usage: image_root.sh ARCHIVE NEW_DIRECTORY
set -eu
archive=$1 root=$2 project=$(cd "$(dirname "$0")/../.." && pwd -P)
umask 022

native=$(sh "$project/tests/packages.sh" busybox)
case $archive in
    *-"$(uname -m)".tar.gz) target=$native ;;
    *) target=$project/build/arm64-root ;;
esac

mkdir "$root"
mkdir -p "$root/bin" "$root/etc/ssl/certs" "$root/opt/hot-backup" "$root/usr/local/bin" "$root/usr/share/doc/busybox" "$root/var"
mkdir -m 1777 "$root/tmp" "$root/var/tmp"

tar -C "$root/opt/hot-backup" --strip-components=1 -xf "$archive"
# Every pod copies this directory when it starts.
rm -rf "$root/opt/hot-backup/README.md" "$root/opt/hot-backup/docs" "$root/opt/hot-backup/share"
ln -s ../../../opt/hot-backup/priv/rabbitmq-hot-backup "$root/usr/local/bin/"

# Debian 13 moved it to /usr.
busybox_in() { if [ -e "$1/bin/busybox" ]; then echo "$1/bin/busybox"; else echo "$1/usr/bin/busybox"; fi; }
cp "$(busybox_in "$target")" "$root/bin/"
cp "$target/usr/share/doc/busybox-static/copyright" "$root/usr/share/doc/busybox/"
"$(busybox_in "$native")" --list | while read -r applet; do
    [ "$applet" = busybox ] || ln -s busybox "$root/bin/$applet"
done

# Mozilla's list, not this machine's bundle: that may trust private authorities.
awk 1 /usr/share/ca-certificates/mozilla/*.crt > "$root/etc/ssl/certs/ca-certificates.crt"

# The user of RabbitMQ's official image.
printf 'root:x:0:0::/:/bin/sh\nrabbitmq:x:999:999::/var/lib/rabbitmq:/bin/sh\n' > "$root/etc/passwd"
printf 'root:x:0:\nrabbitmq:x:999:\n' > "$root/etc/group"
