#!/bin/sh
# Compiles a file with precompiled.hpp, which saves 1 to 5 s each time: precompiled.sh COMPILER ARGUMENT...
#
# ccache calls this for what it does not have (CCACHE_PREFIX), in the build directory. So a warm build precompiles nothing, and ccache
# never sees the precompiled header. That has the path of its checkout within it: with CMake's own, no other checkout would hit.
set -eu

# ccache keeps each object's list of headers, and this one is in it: its path has to hold in other checkouts.
source=$(realpath --relative-to=. "${0%.sh}.hpp")
compiler=$1
# A precompiled header is valid only with the options that it was made with.
options=
for argument in "$@"; do
    case $argument in
        -O* | -g* | -f* | -std=* | --gcc-install-dir=* | -DNDEBUG | -Wpedantic) options="$options $argument" ;;
    esac
done
header=precompiled/$(echo "$compiler$options" | cksum | tr ' ' -)
case $compiler in
    *clang*) options="$options -fpch-instantiate-templates" ;;
esac

mkdir -p precompiled
(
    flock 9
    # No compiler notices that a library's headers were upgraded.
    if [ ! -e "$header.gch" ] || [ -n "$(find "$source" /var/lib/dpkg/status -newer "$header.gch" 2> /dev/null)" ]; then
        # The options are meant to be split into words.
        # shellcheck disable=SC2086
        "$compiler" $options -w -x c++-header "$source" -o "$header.part"
        mv "$header.part" "$header.gch"
    fi
) 9> "$header.lock"
# The compiler adds .gch.
exec "$@" -Winvalid-pch -include "$header"
