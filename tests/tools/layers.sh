#!/bin/sh
# Each C++ file includes only headers of its own folder and of the layers below it. The layers are
# the rows of the table in docs/internals/architecture.md, from the bottom up.
# No two headers define a type with the same name: the linker would silently merge their templates.
set -eu
cd "$(dirname "$0")/../.."

layers=$(sed -nE 's#^\| `((sidecar|erlang_port)[a-z0-9_/]*)/` \|.*#\1#p' docs/internals/architecture.md | paste -sd ' ')
find sidecar erlang_port -name '*.[ch]' -o -name '*.[ch]pp' | sort | xargs awk -v layers="$layers" '
function folder_of(path) { sub("/[^/]*$", "", path); return path }
function fail(text) { print FILENAME ":" FNR ": " text; failed = 1 }
BEGIN { for (n = split(layers, names); n > 0; --n) level[names[n]] = n }
FNR == 1 {
    own = folder_of(FILENAME)
    if (!(own in level)) fail(own "/ is not a layer in docs/internals/architecture.md")
}
/^#include "/ {
    split($0, quoted, "\"")
    other = folder_of(quoted[2])
    if (!(other in level)) fail(quoted[2] " is in no layer")
    else if (own in level && level[other] > level[own]) fail(quoted[2] " is in a higher layer")
}
/^namespace [a-z]/ { space = $2 }
FILENAME ~ /hpp$/ && /^(struct|class) .*[{]/ {
    if ((space, $2) in header) fail($2 " is also defined in " header[space, $2])
    header[space, $2] = FILENAME
}
END { exit failed }'
