#!/bin/sh
# No static program of a build has an unresolved pthread function, which would crash when called.
# usage: sh static_programs.sh BUILD_DIRECTORY THREADS_PROGRAM COMPILER
set -eu
build=$1 threads=$2 compiler=$3
"$threads"

# GNU ld removes an unresolved weak symbol from the program, so the libraries say which to look for.
weak=$(nm --quiet "$("$compiler" -print-file-name=libstdc++.a)" "$("$compiler" -print-file-name=libgcc_eh.a)" |
    awk '$1 == "w" && $2 ~ /^_*pthread_/ { print $2 }' | sort -u)

programs=$(find "$build" -name CMakeFiles -prune -o -name node_modules -prune -o -type f -perm -u+x -print |
    while read -r program; do
        headers=$(readelf --program-headers --dynamic "$program" 2> /dev/null) || continue
        case $headers in
            *INTERP* | *NEEDED*) ;;
            *'Position-Independent Executable'* | *'EXEC (Executable'*) echo "$program" ;;
        esac
    done)
for expected in "$threads" "$build/sidecar/rabbitmq-hot-backup"; do
    echo "$programs" | grep -Fxq "$expected" || { echo "FAILED: $expected is not static"; exit 1; }
done

echo "$programs" | {
    status=0
    while read -r program; do
        defined=$(nm --defined-only --format=just-symbols "$program" | grep pthread_)
        if printf %s "$weak" | grep -Fxv "$defined"; then
            echo "FAILED: $program lacks these functions. Add them to the list in CMakeLists.txt."
            status=1
        fi
    done
    exit "$status"
}
echo "Checked $(echo "$programs" | wc -l) static programs for $(echo "$weak" | wc -w) functions."
