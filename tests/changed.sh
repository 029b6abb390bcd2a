#!/bin/sh
# Prints a regular expression for the tests that a change can touch, by folder: of what is not committed, and of all commits that the
# branch it will go to does not have (its upstream; else main). With --files, the changed files that exist instead.
set -eu
cd "$(dirname "$0")/.."

base=$(git merge-base HEAD '@{upstream}' 2> /dev/null || git merge-base HEAD main 2> /dev/null || git rev-parse HEAD)
files=$({ git diff --name-only "$base"; git ls-files --others --exclude-standard; } | sort -u)
if [ "${1:-}" = --files ]; then
    echo "$files" | while read -r file; do [ ! -e "$file" ] || echo "$file"; done
    exit
fi
echo "$files" | while read -r file; do
    case $file in
        erlang_port/*) echo 'erlang_port|engine|integration\.(backup|session)' ;;
        sidecar/repository/*) echo 'repository|engine|cli' ;;
        sidecar/object_store/*) echo object_store ;;
        sidecar/storage/*) echo storage ;;
        sidecar/capture/*) echo 'capture|engine|integration\.backup' ;;
        sidecar/definitions/*) echo 'definitions|cli\.show' ;;
        sidecar/engine/*) echo 'engine|integration\.(backup|consistency)' ;;
        sidecar/restore/*) echo restore ;;
        sidecar/sandbox/*) echo 'sandbox\.(parts|drill)' ;;
        sidecar/transfer/*) echo 'transfer\.(parts|messages)' ;;
        sidecar/cli/*) echo 'cli|integration\.backup' ;;
        sidecar/debian/*) echo install ;;
        plugin/src/schedule/* | plugin/src/monitoring/*) echo 'plugin|schedule' ;;
        plugin/src/rename/*) echo 'plugin|sandbox\.renaming' ;;
        plugin/src/* | plugin/native/*) echo 'plugin|integration\.(backup|cluster)$' ;;
        plugin/management/*) echo 'plugin|management\.(api|openapi)' ;;
        plugin/cli/*) echo 'plugin\.xref|management\.commands' ;;
        plugin/page/*) echo 'ui\.(packages|compiler|page|messages)' ;;
        plugin/*) echo 'plugin|install\.layout' ;;
        tests/ui/*) echo 'ui\.(packages|compiler|page|trouble)' ;;
        tests/harness/* | tests/CMakeLists.txt) echo 'harness|integration\.backup' ;;
        tests/integration/cluster*) echo 'integration\.cluster' ;;
        tests/integration/*) echo 'integration\.(backup|conflict|consistency|session)' ;;
        tests/quickstart.sh | tests/tools/shop.sh) echo 'install\.quickstart' ;;
        tests/*/*) file=${file#tests/}; echo "${file%%/*}" ;;
        docs/openapi.json) echo 'management\.openapi' ;;
        docs/examples/docker/*) echo 'install\.container' ;;
        docs/examples/kubernetes/*) echo 'install\.kubernetes' ;;
        docs/examples/* | docs/monitoring/*) echo 'schedule\.(settings|metrics)' ;;
        CMake*) echo 'harness|plugin|integration\.backup' ;;
    esac
done | sort -u | paste -sd '|' | sed 's/..*/^(&)/'
