#!/bin/sh
# Every relative link in the README and the manual leads to a file and a heading, and the manual's index has every page.
set -eu
cd "$(dirname "$0")/../.."

# prose FILE: the lines outside fenced blocks.
prose() {
    awk '/^ *```/ { inside = !inside; next } !inside' "$1"
}

# anchors FILE: as GitHub derives them from headings.
anchors() {
    prose "$1" | sed -n 's/^#\{1,6\} //p' | tr '[:upper:]' '[:lower:]' | sed 's/[^a-z0-9 _-]//g; s/ /-/g'
}

problems=$(
    for page in README.md $(find docs -name '*.md' | sort); do
        case $page in
            README.md | docs/README.md) ;;
            *) grep -qF "](${page#docs/})" docs/README.md || echo "docs/README.md does not link to $page" ;;
        esac
        prose "$page" | grep -o ']([^): ]*)' | sed 's/^](//; s/)$//' | while read -r link; do
            case $link in
                '#'*) target=$page ;;
                *) target=$(dirname "$page")/${link%%#*} ;;
            esac
            if [ ! -e "$target" ]; then
                echo "$page: $link: no such file"
            elif [ "${link#*#}" != "$link" ] && ! anchors "$target" | grep -qxF -- "${link#*#}"; then
                echo "$page: $link: no such heading"
            fi
        done
    done
)
[ -z "$problems" ] || { echo "$problems"; exit 1; }
