#!/bin/sh
# Builds the archive: a self-contained plugin directory with the program, the manual and the shell completions.
#
#   sh plugin/archive.sh [--arm64] [ERLANG...]
#
# It is written to build/release, or cross-compiled into build/arm64. It always has modules for this machine's Erlang. Each ERLANG adds
# those of another release:
#
#   27             an Erlang/OTP release, installed from conda-forge into the user's cache
#   trixie         the Erlang of a Debian release, in a root that tests/matrix/root.sh creates (needs root and debootstrap)
#   DIR/ebin-27    modules that modules.sh has compiled already
set -eu

project=$(cd "$(dirname "$0")/.." && pwd -P)
PATH=$(sh "$project/tests/packages.sh" path)
build_preset() {
    build=$project/build/$1
    [ -e "$build/build.ninja" ] || cmake -S "$project" --preset "$1"
    cmake --build "$build" -j "${CMAKE_BUILD_PARALLEL_LEVEL:-$(nproc)}"
}
# A cross build needs it, too: this machine's program generates the completions.
build_preset release
architecture=$(uname -m)
if [ "${1:-}" = --arm64 ]; then
    shift
    if [ "$architecture" != aarch64 ]; then
        architecture=aarch64
        sh "$project/tests/matrix/arm64_root.sh"
        build_preset arm64
    fi
fi
version=$(sed -n 's/^CMAKE_PROJECT_VERSION:STATIC=//p' "$build/CMakeCache.txt")
name=rabbitmq_hot_backup-$version
archive=$build/$name-linux-$architecture.tar.gz

work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 130' HUP INT TERM

installed=$work/installed plugin=$work/$name
cmake --install "$build" --strip --prefix "$installed" > /dev/null
mv "$installed/lib/rabbitmq/plugins/$name" "$plugin"
for erlang in "$@"; do
    case $erlang in
        */*) cp -R "${erlang%/}" "$plugin/" ;;
        [0-9]*)
            [ ! -d "$plugin/ebin-$erlang" ] || continue
            directory=$(sh "$project/tests/packages.sh" erlang "$erlang")
            echo "Compiling the plugin with Erlang/OTP $erlang"
            PATH=$directory/bin:$PATH sh "$project/plugin/modules.sh" "$plugin/ebin-$erlang" "$work/behaviours-$erlang" ;;
        *)
            root=$(sh "$project/tests/matrix/root.sh" "$erlang")
            cp -R "$(sh "$project/tests/matrix/plugin.sh" "$erlang" "$root")/plugins/$name"/ebin-* "$plugin/" ;;
    esac
done

# The archive must have no symbolic link: BusyBox's `cp -R` fails on one when an init container runs again.
cp "$installed"/lib/rabbitmq-hot-backup/* "$plugin/priv/"
sed -i 's|{executable, "[^"]*"}|{executable, "rabbitmq-hot-backup"}|' "$plugin/ebin/rabbitmq_hot_backup.app"

# share/ is laid out for /usr/local, where zsh does not look into Debian's vendor-completions.
documents=$installed/share/doc/rabbitmq-hot-backup
mv "$documents/README.md" "$documents/docs" "$documents/copyright" "$plugin/"
cp "$project/LICENSE" "$plugin/"
mkdir -p "$plugin/share/zsh"
mv "$installed/share/man" "$installed/share/bash-completion" "$installed/share/fish" "$plugin/share/"
mv "$installed/share/zsh/vendor-completions" "$plugin/share/zsh/site-functions"

# Debug information is half of a module. RabbitMQ reads the attributes.
find "$plugin" -name '*.beam' -exec erl -noshell -eval '
    {ok, _} = beam_lib:strip_files(init:get_plain_arguments(), ["Attr"]), halt().' -extra {} +

# It gets its name only when it is complete.
tar -C "$work" --sort=name --owner=0 --group=0 --numeric-owner --mode=u=rwX,go=rX -cf "$work/archive.tar" "$name"
gzip -9n < "$work/archive.tar" > "$archive.$$"
mv "$archive.$$" "$archive"

echo "$archive: $(($(stat -c %s "$archive") / 1000)) kB"
# Erlang guarantees that a module loads on the release that compiled it and on the next two.
echo "It has modules for Erlang/OTP$(for set in "$plugin"/ebin-*; do
    compiled=${set##*-}
    printf ' %s to %s,' "$compiled" $((compiled + 2))
done | sed 's/,$//')."
