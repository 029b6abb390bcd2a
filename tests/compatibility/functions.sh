#!/bin/sh
# Sourced before each step of comparison.txt.

hb() { rabbitmq-hot-backup "$@" --json; }
ctl() { rabbitmqctl --formatter json "$@"; }

api() {  # METHOD PATH [BODY [TRAILER]]
    curl --silent --show-error --fail-with-body --noproxy '*' --user guest:guest \
        --header 'content-type: application/json' --request "$1" ${3:+--data "$3"} \
        --write-out "${4:-}" "http://127.0.0.1:${HTTP_PORT:?}/api/$2"
}

# Calls a route of the plugin, and also prints the HTTP status.
route() {  # METHOD PATH [BODY]
    api "$1" "hot-backup/$2" "${3:-}" '{"message_type": "http", "status": %{http_code}}'
}

purge() { api DELETE "queues/${2:-%2f}/$1/contents"; }  # QUEUE [VHOST]

last_event() {  # QUEUE
    rabbitmq-hot-backup undo | awk -v queue="//$1" '$NF == queue {print $1; exit}'
}

# The command must skip what was delivered earlier.
resume() {
    hb "$@" > resumed &&
        jq --exit-status --slurp 'last | .earlier == 10 and .doubtful == 0' resumed
}

policy() {  # NAME PATTERN DEFINITION
    api PUT "policies/%2f/$1" "{\"pattern\": \"$2\", \"definition\": $3}"
}
