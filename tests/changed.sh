#!/bin/sh
# Prints a regular expression for the tests that a change can touch, by folder.
#
#   sh tests/changed.sh           of all that is not yet in the branch's upstream (else in main), committed or not
#   sh tests/changed.sh --files   the changed files that exist, instead
#   sh tests/changed.sh PATH...   of these files
#
# It names the nearest suites, for some minutes. Only the whole run proves a change.
set -eu
cd "$(dirname "$0")/.."

changed_files() {
    base=$(git merge-base HEAD '@{upstream}' 2> /dev/null || git merge-base HEAD main 2> /dev/null || git rev-parse HEAD)
    { git diff --name-only --no-renames "$base"; git ls-files --others --exclude-standard; } | sort -u
}

# suite_of FILE: the suite that has the cases of NAME_test.cpp, where it has that name too; else all of the folder.
suite_of() {
    folder=${1#tests/} name=${1##*/}
    folder=${folder%%/*} name=${name%_test.cpp}
    if grep -Eq "_test\((${folder}[.])?$name( |\)|\$)" "tests/$folder/CMakeLists.txt" 2> /dev/null; then
        echo "${folder}[.]$name\$"
    else
        echo "$folder"
    fi
}

tests_of() {
    case $1 in sidecar/*.[ch]pp | erlang_port/*.[ch]pp | docs/internals/architecture.md) echo 'tools[.]layers' ;; esac
    case $1 in *.md) echo 'tools[.]manual' ;; esac
    case $1 in sidecar/*message_log* | plugin/src/message_log/*) echo replay ;; esac
    case $1 in
        LICENSE | .gitignore | .clang-* | .github/* | tests/lint.sh | tests/tidy.sh | docs/images/*) ;;
        tests/bench/* | tests/matrix/*) ;; # run by hand
        erlang_port/*) echo erlang_port backup 'integration[.](backup|session)' ;;
        sidecar/base/*) echo base repository cli ;;
        sidecar/storage/s3/* | sidecar/storage/http/*) echo s3 clouds conformance ;;
        sidecar/storage/azure/* | sidecar/storage/google/*) echo clouds conformance ;;
        sidecar/storage/object/*) echo storage ;;
        sidecar/storage/node_file.* | sidecar/rabbitmq/file_rules.* | sidecar/rabbitmq/raft_log.*) echo rabbitmq capture exactness ;;
        sidecar/storage/*) echo repository 'storage[.]objects' 'restore[.]restore' ;;
        sidecar/rabbitmq/queue/* | sidecar/rabbitmq/message/* | sidecar/contents/*) echo rabbitmq 'cli[.]released_messages' 'transfer[.](parts|lines|differential)' ;;
        sidecar/rabbitmq/*) echo rabbitmq 'restore[.]restore' ;;
        sidecar/definitions/*) echo definitions 'cli[.]show' ;;
        sidecar/repository/*) echo repository 'storage[.]objects' safety backup cli ;;
        sidecar/capture/* | sidecar/backup/image.* | sidecar/backup/part.*) echo capture backup exactness ;;
        sidecar/broker/* | sidecar/backup/*) echo backup 'integration[.](backup|consistency)' ;;
        sidecar/restore/*) echo restore ;;
        sidecar/sandbox/* | sidecar/drill/*) echo 'sandbox[.](parts|drill)' ;;
        sidecar/transfer/*) echo 'transfer[.](parts|messages)' ;;
        sidecar/standby/* | sidecar/cli/standby/* | plugin/src/standby/*) echo standby ;;
        sidecar/debian/rpm.cmake | plugin/release.sh | plugin/packaging/*) echo 'install[.]release' ;;
        sidecar/debian/*) echo 'install[.](layout|package)' ;;
        sidecar/*) echo cli 'integration[.]backup' ;;
        plugin/src/schedule/* | plugin/src/monitoring/*) echo plugin 'schedule[.](runs|copies|settings|metrics)' ;;
        plugin/offline/*) echo plugin 'sandbox[.](renaming|drill|from_directory)' ;;
        plugin/src/stop/* | plugin/src/metadata/* | plugin/native/*) echo plugin exactness 'integration[.](backup|cluster)$' ;;
        plugin/src/delivery/*) echo plugin 'transfer[.]messages' ;;
        plugin/src/*) echo plugin 'integration[.](backup|cluster)$' ;;
        plugin/management/*) echo plugin 'management[.](api|openapi)' ;;
        plugin/cli/*) echo 'plugin[.](xref|dialyzer|layers)' 'management[.]commands' ;;
        plugin/page/*) echo 'ui[.](packages|compiler|page|messages)' ;;
        plugin/archive.sh | plugin/Dockerfile* | docs/examples/docker/*) echo 'install[.](container|release)' ;;
        plugin/*) echo plugin 'install[.]layout' ;;
        tests/ui/*.test.js) name=${1##*/}; printf 'ui[.](packages|%s)$\n' "${name%.test.js}" ;;
        tests/ui/*) echo 'ui[.](packages|compiler|page|trouble)' ;;
        tests/protocol/*) echo 'plugin[.]protocol' 'erlang_port[.]messages' ;;
        tests/quickstart.sh | tests/tools/shop.sh) echo 'install[.]quickstart' ;;
        tests/changed.sh | tests/tools/changed.sh) echo 'tools[.]changed' ;;
        tests/harness/*) echo harness 'integration[.]backup' ;;
        tests/*/*_test.cpp) suite_of "$1" ;;
        tests/*/*) folder=${1#tests/}; echo "${folder%%/*}" ;;
        docs/openapi.json) echo 'management[.]openapi' ;;
        docs/examples/kubernetes/prometheus-rule.yaml) echo 'schedule[.]alerts' ;;
        docs/examples/kubernetes/*) echo 'install[.]kubernetes' ;;
        docs/examples/*) echo 'install[.](layout|package)' ;;
        docs/grafana/* | docs/prometheus-alerts.yml) echo 'schedule[.](metrics|alerts)' ;;
        docs/monitoring.md) echo 'schedule[.](metrics|alerts)' 'install[.]documents' ;;
        docs/settings.md) echo 'plugin[.]settings_reference' 'install[.]documents' ;;
        docs/restore.md) echo 'restore[.]beside_cluster' 'gameday[.]recipes' 'install[.]documents' ;;
        docs/man/*) echo 'cli[.]help' 'install[.](layout|package)' ;;
        *.md) echo 'install[.]documents' ;;
        *) echo harness 'plugin[.]xref' 'integration[.]backup' ;;
    esac
}

if [ "${1:-}" = --files ]; then
    changed_files | while read -r file; do [ ! -e "$file" ] || echo "$file"; done
    exit
fi
if [ $# -eq 0 ]; then changed_files; else printf '%s\n' "$@"; fi |
    while read -r file; do tests_of "$file"; done | tr ' ' '\n' | sort -u | paste -sd '|' | sed 's/..*/^(&)/'
