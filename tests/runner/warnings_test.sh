#!/bin/sh
# With the presets, only the compilers of CI make warnings errors.
set -eu
project=$(cd "$(dirname "$0")/../.." && pwd -P)
script=$(mktemp)
trap 'rm -f "$script"' EXIT
cat > "$script" << END
cmake_minimum_required(VERSION 4.4)
include("$project/sidecar/warnings.cmake")
werror_option(option \${COMPILER} \${VERSION})
message("\${option}")
END

# expect OPTION SETTING COMPILER VERSION
expect() {
    option=$(cmake -D "HOT_BACKUP_WERROR=$2" -D "COMPILER=$3" -D "VERSION=$4" -P "$script" 2>&1)
    [ "$option" = "$1" ] || { echo "FAILED: $3 $4 with $2 gets '$option', expected '$1'"; exit 1; }
}

on_this_system=
# shellcheck source=/dev/null
[ "$(. /etc/os-release && echo "$ID ${VERSION_ID:-}")" != 'debian 12' ] || on_this_system=-Werror
expect "$on_this_system" CI GNU 16.2.0
expect "$on_this_system" CI Erlang 25
expect '' CI GNU 17.1.0
expect '' CI Clang 16.0.6
expect '' CI Erlang 27
expect '' OFF GNU 16.2.0
expect -Werror ON GNU 17.1.0
