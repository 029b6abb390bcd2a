#!/bin/sh
# Packs one plugin directory for every RabbitMQ and every Linux of this architecture, to unpack into a directory of plugins:
#
#   sh plugin/archive.sh [--arm64] [RELEASE...]
#
# Into build/release; with --arm64 into build/arm64, by a cross compiler. The modules are those of the Erlang here; each RELEASE of Debian
# adds those of its own, for which tests/matrix makes a root (as root). Erlang/OTP 23 to 29 are covered by `bullseye trixie` beside a bookworm.
set -eu

project=$(cd "$(dirname "$0")/.." && pwd -P)
preset=release architecture=$(uname -m)
if [ "${1:-}" = --arm64 ]; then
    shift
    preset=arm64 architecture=aarch64
    sh "$project/tests/matrix/arm64_root.sh"
fi
build=$project/build/$preset
[ -e "$build/build.ninja" ] || cmake -S "$project" --preset "$preset"
cmake --build "$build"
version=$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$build/CMakeCache.txt")
plugin=rabbitmq_hot_backup-$version
archive=$build/$plugin-linux-$architecture.tar.gz

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM

installed=$work/installed
cmake --install "$build" --strip --prefix "$installed" > /dev/null
mv "$installed/lib/rabbitmq/plugins/$plugin" "$work/"
for release in "$@"; do
    root=$(sh "$project/tests/matrix/root.sh" "$release")
    cp -R "$(sh "$project/tests/matrix/plugin.sh" "$release" "$root")/plugins/$plugin"/ebin-* "$work/$plugin/"
done

# All that the plugin needs lies in it. The link is what a broker that is booted from a backup gets as its directory of plugins.
cp "$installed"/lib/rabbitmq-hot-backup/* "$work/$plugin/priv/"
mkdir "$work/$plugin/priv/plugins"
ln -s ../.. "$work/$plugin/priv/plugins/$plugin"
sed -i 's|{executable, "[^"]*"}|{executable, "rabbitmq-hot-backup"}|' "$work/$plugin/ebin/rabbitmq_hot_backup.app"
cp "$project/LICENSE" "$project/sidecar/debian/copyright" "$work/$plugin/"

# What only debuggers read is half of a module. RabbitMQ reads the attributes.
find "$work/$plugin" -name '*.beam' -exec erl -noshell -eval '
    {ok, _} = beam_lib:strip_files(init:get_plain_arguments(), ["Attr"]), halt().' -extra {} +

# Under its name only when it is whole.
tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX -c "$plugin" |
    gzip -9n > "$archive.$$"
mv "$archive.$$" "$archive"

echo "$archive: $(($(stat -c %s "$archive") / 1000)) kB"
# A module loads on the release that compiled it and, as its makers promise, on the two after it.
echo "It has modules for Erlang/OTP$(for set in "$work/$plugin"/ebin-*; do
    compiled=${set##*-}
    printf ' %s to %s,' "$compiled" $((compiled + 2))
done | sed 's/,$//')."
