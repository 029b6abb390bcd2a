#!/bin/sh
# Compiles the plugin's modules with the erlc in PATH (or ERLC). It needs nothing but Erlang, so a release can run it once for each
# Erlang/OTP release.
# usage: modules.sh OUTPUT_DIRECTORY BEHAVIOUR_DIRECTORY [ERLC_OPTION...]
set -eu
plugin=$(dirname "$0") ebin=$1 behaviours=$2 erlc=${ERLC:-erlc}
shift 2
mkdir -p "$ebin" "$behaviours"

# RabbitMQ's behaviours are only for the compiler. They are not shipped.
"$erlc" +debug_info -o "$behaviours" "$plugin"/behaviours/*.erl

# One call, because erlc takes longer to start than to compile. Our own behaviours come before the modules that implement them.
for wanted in behaviour module; do
    for source in "$plugin"/src/*.erl "$plugin"/src/*/*.erl "$plugin"/management/*.erl "$plugin"/cli/*.erl "$plugin"/offline/*.erl; do
        if grep -q '^-callback ' "$source"; then kind=behaviour; else kind=module; fi
        [ "$kind" != "$wanted" ] || set -- "$@" "$source"
    done
done
exec "$erlc" +debug_info +deterministic +warn_missing_spec +warn_unused_import \
    -pa "$behaviours" -pa "$ebin" -o "$ebin" "$@"
