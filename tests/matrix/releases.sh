#!/bin/sh
# Prints a line "RELEASE VERSION" for each RabbitMQ that Debian carries today, the oldest release first: from the two before stable
# to testing, with their backports. mirror.sh selects the mirror.
set -eu

mirror=$(sh "$(dirname "$0")/mirror.sh")
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT

# Fails when the mirror does not have the file. Ends the script when the mirror does not answer.
download() {
    status=$(curl --silent --show-error --location --output "$work/file" --write-out '%{http_code}' "$mirror/dists/$1") || exit
    case $status in
        200) ;;
        404) return 1 ;;
        *) echo "releases.sh: the mirror answers $status for $1" >&2; exit 1 ;;
    esac
}

known=
for suite in oldoldstable oldstable stable testing; do
    download "$suite/InRelease" || continue
    codename=$(sed -n 's/^Codename: //p' "$work/file")
    for release in "$codename" "$codename-backports"; do
        download "$release/main/binary-$(dpkg --print-architecture)/Packages.xz" || continue
        version=$(xz -dc "$work/file" | sed -n '/^Package: rabbitmq-server$/,/^$/s/^Version: \([0-9]*:\)\{0,1\}\([0-9.]*\).*/\2/p' | sort -V | tail -n 1)
        [ -n "$version" ] || continue
        case "$known " in *" $version "*) continue ;; esac
        known="$known $version"
        echo "$release $version"
    done
done
[ -n "$known" ] || { echo "releases.sh: $mirror has no RabbitMQ" >&2; exit 1; }
