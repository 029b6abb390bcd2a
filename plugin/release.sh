#!/bin/sh
# Builds a release into build/dist: the archive, the .deb and .rpm packages, the OCI image, and their checksums.
set -eu

usage() {
    cat << 'END'
usage: sh plugin/release.sh [--arm64] [ERLANG...]

  --arm64  build for ARM64, with a cross compiler if this machine is x86-64
  ERLANG   Erlang releases that compile the plugin, besides this machine's. Default: 23 25 27, which covers OTP 23 to 29.
           A number is installed from conda-forge and needs micromamba. A Debian release, such as bullseye or trixie, needs
           root and debootstrap. DIRECTORY/ebin-NUMBER names modules that plugin/modules.sh has compiled.

Missing Debian packages are installed first; only that step needs root or sudo.
END
}

project=$(cd "$(dirname "$0")/.." && pwd -P)
packages() { sh "$project/tests/packages.sh" "$@"; }
architecture=$(uname -m) build=$project/build/release cross=
if [ "${1:-}" = --arm64 ]; then
    shift
    [ "$architecture" = aarch64 ] || architecture=aarch64 build=$project/build/arm64 cross=--arm64
fi
for erlang in "$@"; do
    case $erlang in
        -h | --help) usage; exit ;;
        -*) echo "release.sh: unknown or misplaced option: $erlang" >&2; usage >&2; exit 2 ;;
    esac
done
[ $# -gt 0 ] || set -- 23 25 27
case $architecture in
    x86_64) debian_architecture=amd64 ;;
    aarch64) debian_architecture=arm64 ;;
    *) echo "release.sh: unsupported architecture $architecture; expected x86_64 or aarch64" >&2; exit 1 ;;
esac

# Everything that can be missing is looked for before the long build.
packages release
PATH=$(packages path)
packages busybox > /dev/null
local_erlang=$(erl -noshell -eval 'io:put_chars(erlang:system_info(otp_release)), halt().')
for erlang in "$@"; do
    case $erlang in
        "$local_erlang" | *[!0-9]*) ;;
        *) packages erlang "$erlang" > /dev/null || {
               echo "release.sh: Erlang/OTP $erlang could not be installed from conda-forge." >&2
               echo "To build for this machine's Erlang only, run: sh plugin/release.sh $local_erlang. See --help for other sources." >&2
               exit 1
           } ;;
    esac
done

sh "$project/plugin/archive.sh" ${cross:+"$cross"} "$@"
version=$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$build/CMakeCache.txt")
archive=$build/rabbitmq_hot_backup-$version-linux-$architecture.tar.gz

umask 022
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM
mkdir "$work/dist" "$work/unpacked"
cp "$archive" "$work/dist/"

# The packages have the layout of `cmake --install`, with the archive's modules.
cmake --install "$build" --strip --prefix "$work/installed" > /dev/null
plugin=$work/installed/lib/rabbitmq/plugins/rabbitmq_hot_backup-$version
tar -C "$work/unpacked" -xf "$archive"
cp -R "$work"/unpacked/*/ebin-* "$plugin/"
package() {  # GENERATOR
    cmake -S "$project" -B "$work/$1" -G Ninja -DCPACK_GENERATOR="$1" -DHOT_BACKUP_PLUGIN="$plugin" \
        -DHOT_BACKUP_PROGRAMS="$work/installed/lib/rabbitmq-hot-backup" \
        -DHOT_BACKUP_NATIVE_PROGRAM="$project/build/release/sidecar/rabbitmq-hot-backup" \
        -DCPACK_DEBIAN_PACKAGE_ARCHITECTURE="$debian_architecture" -DCPACK_RPM_PACKAGE_ARCHITECTURE="$architecture" &&
        cmake --build "$work/$1" --target package
}
for generator in DEB RPM; do
    package "$generator" > "$work/log" 2>&1 || {
        cat "$work/log" >&2
        echo "release.sh: building the $generator package failed" >&2
        exit 1
    }
done
mv "$work"/DEB/*.deb "$work"/RPM/*.rpm "$work/dist/"

sh "$project/plugin/packaging/image_root.sh" "$archive" "$work/image"
sh "$project/plugin/packaging/oci.sh" "$work/image" "$version" "$debian_architecture" \
    "$work/dist/rabbitmq-hot-backup-$version-linux-$debian_architecture.oci.tar"

# Files of this version for the other architecture stay. Those of other versions would match the same patterns in commands.
dist=$project/build/dist
mkdir -p "$dist"
find "$dist" -maxdepth 1 -type f -name 'rabbitmq[-_]hot[-_]backup[-_]*' ! -name "*backup[-_]${version}[-_]*" -delete
mv "$work"/dist/* "$dist/"
cd "$dist"
sha256sum rabbitmq[-_]hot[-_]backup[-_]* > SHA256SUMS
echo "The release is in $dist:"
for file in *; do echo "  $file"; done
