#!/bin/sh
# What documents.sh does on its machine, in the project's directory.
set -eu
# shellcheck source=tests/install/waiting.sh
. tests/install/waiting.sh
# What follows would take a real node away.
[ "$(hostname) ${container:-}" = "mq1 podman" ] || fail "this is not the machine of documents.sh"
project=$PWD
repository=/var/backups/rabbitmq
host=$(hostname -s)
failures=0

# Says why a command is not run here; nothing for all others.
why_not() {
    case $1 in
        "the tar,"* | "an empty frame"* | "then extents"* | "role ::="* | "engine "*) echo "no command" ;;
        "sh tests/"*) echo "it builds, and runs this test" ;;
        "sh plugin/release.sh"* | "sh plugin/archive.sh"*) echo "it ran before, for this Erlang; for all releases: install.release" ;;
        *" dnf "*) echo "needs an RPM database: install.systemd" ;;
        "docker "* | "kubectl "* | "skopeo "*) echo "needs an engine: install.dockerfile" ;;
        *message_log.* | *--as-of*) echo "needs RabbitMQ 3.13: replay.node" ;;
        *erased.txt*) echo "needs messages with that header: schedule.setup" ;;
        *" recover broker.recovery") echo "needs a lost broker: schedule.tutorial" ;;
        *amqps://*) echo "wants a broker with TLS: transfer.amqp" ;;
        *s3://* | aws_* | "rclone "*) echo "wants a store: storage.s3" ;;
        *azure://* | *gs://*) echo "wants a store: clouds.azurite, clouds.stand_ins" ;;
        "cmake --preset"*) echo "the build that is tested" ;;
        *"--allow-missing "* | *"--with "*) echo "wants a cluster: integration.cluster, sandbox.cluster" ;;
        *" /mnt/a"* | *rabbit@a-configuration*) echo "needs the copies of a cluster: gameday.recipes" ;;
        *"rabbit@c"* | *"--into rabbit@a "* | *" join_cluster "*) echo "wants a cluster: restore.beside_cluster" ;;
    esac
}

command_after() {  # FILE
    sed 1d "$(printf '%s\n' /tmp/commands/* | grep -A 1 -xF "$1" | tail -n 1)"
}

# Puts in what the documents leave to the reader.
fill_in() {
    oldest=$(find "$repository/manifests" -type f -printf '%f\n' 2> /dev/null | sort | head -n 1)
    case $1 in
        *" ID "*"/restored"* | *"--part"*) id=20261218T015330.435Z; export RABBITMQ_HOT_BACKUP_REPOSITORY=/released/golden ;;
        *) id=latest; unset RABBITMQ_HOT_BACKUP_REPOSITORY ;;
    esac
    sed -e "s/20261122T[0-9.]*Z\{0,1\}/${oldest%.manifest}/" -e "s/\<ID\>/$id/" -e 's/"2 hours ago"/"0 seconds ago"/' -e 's/\<DIR\>/\/var\/tmp\/salvaged/' \
        -e 's/rabbit@a\>/one@localhost/g' -e 's/mnesia\/rabbit@HOST/mnesia\/rabbit@elsewhere/' \
        -e "s/rabbit@\(HOST\|NEW\)/rabbit@$host/" -e 's/COOKIE-OF-NEW/\/var\/lib\/rabbitmq\/.erlang.cookie/' "$2"
}

# The queues that a command presumes lost. This RabbitMQ records no time of arrival, so a restore
# cannot tell whether a live message is the backup's.
presumed_lost() {
    case $1 in
        *--as* | *--missing* | *--overdue* | *--definitions-only*) ;;
        *"backup restore "*"--queue orders"* | *"backup restore "*--everything*) echo orders ;;
        curl*/restore*//orders*) echo orders ;;
        *"backup restore "*" --all"*) rabbitmqctl -s list_queues name ;;
    esac
}

# Those of the documents whose names begin so.
run_commands() {
    for file in /tmp/commands/*; do
        where=$(sed -n '1s/^# //p' "$file") command=$(sed 1d "$file")
        # install.container and install.kubernetes run those of docker.md and kubernetes.md.
        case $where in docs/docker.md:* | docs/kubernetes.md:*) continue ;; "$1"*) ;; *) continue ;; esac
        reason=$(why_not "$command")
        # A restart around a command that is not run proves nothing.
        [ "$command" != "systemctl stop rabbitmq-server" ] || reason=$(why_not "$(command_after "$file")")
        if [ -n "$reason" ]; then
            [ "$reason" = "no command" ] || echo "-- $where: $command: not run: $reason"
            continue
        fi
        lost=$(presumed_lost "$command")
        for queue in $lost; do rabbitmqctl -q delete_queue "$queue" > /dev/null; done
        began=$(date +%s%N)
        fill_in "$command" "$file" > /tmp/command
        # curl asks for the password of "admin".
        code=0
        echo admin | sh /tmp/command > /tmp/output 2>&1 || code=$?
        if [ "$code" -eq 0 ]; then
            echo "ok $where: $command ($((($(date +%s%N) - began) / 1000000)) ms)"
        else
            cat /tmp/command /tmp/output
            echo "FAILED: $where: exit code $code: $command"
            failures=$((failures + 1))
        fi
        # A rollback to setup's backup restores its settings, but that destination is gone.
        case ${previous:-} in
            *" restore 20261122T"*--target-dir*) rabbitmqctl clear_hot_backup copy_to > /dev/null ;;
        esac
        previous=$command
        case $command in *curl*) await "a job does not end" is_idle ;; esac
        case $lost:$command in
            orders:*--dry-run* | orders:*/restore/plan*)
                rabbitmq-hot-backup restore latest --queue orders > /dev/null ;;
        esac
    done
}
is_idle() { curl -u admin:admin http://localhost:15672/api/hot-backup/status | grep '"running":\[\]'; }

# The other machine is this one.
printf '#!/bin/sh\nshift\nexec sh -c "$*"\n' | install /dev/stdin /usr/local/bin/ssh
mkdir /tmp/commands
awk -v directory=/tmp/commands -f tests/install/commands.awk README.md docs/*.md docs/reference/*.md

# A node that is used.
printf 'silent\nshow-error\nfail\n' > "$HOME/.curlrc"
curl -u guest:guest -X PUT http://localhost:15672/api/users/admin -d '{"password": "admin", "tags": "administrator"}'
curl -u guest:guest -X PUT http://localhost:15672/api/permissions/%2f/admin -d '{"configure": ".*", "write": ".*", "read": ".*"}'
rabbitmqctl import_definitions > /dev/null << END
{"vhosts": [{"name": "shop"}],
 "queues": [{"name": "orders", "vhost": "/", "durable": true, "auto_delete": false, "arguments": {}},
            {"name": "delay", "vhost": "shop", "durable": true, "auto_delete": false,
             "arguments": {"x-message-ttl": 60000, "x-dead-letter-exchange": "amq.fanout"}}]}
END
curl -u admin:admin http://localhost:15672/api/exchanges/%2f/amq.default/publish -d '{"routing_key": "orders", "payload": "one",
    "payload_encoding": "string", "properties": {"delivery_mode": 2}}' > /dev/null

install -d -o rabbitmq /mnt/offsite
run_commands README.md
is_scheduled() { curl -u admin:admin http://localhost:15672/api/hot-backup/status | jq -e .schedule.next_backup; }
await "the README's schedule is not in effect" is_scheduled
# A scheduled backup would hold the lock that the next commands need.
rabbitmqctl clear_hot_backup schedule > /dev/null
is_round_over() { rabbitmqctl eval 'false = rabbit_hot_backup_schedule:is_busy().'; }
await "the last scheduled backup does not end" is_round_over
rabbitmqctl clear_hot_backup copy_to > /dev/null
rm -r /mnt/offsite/copies
# The manual deletes setup's backup, and its health check then needs another verified one.
rabbitmqctl hot_backup > /dev/null

# The settings that the documents show, except those of a bucket and its key; the places that they name.
grep -h '^hot_backup[.].* = ' docs/*.md docs/reference/*.md |
    grep -v -e 's3[:.]' -e '^hot_backup[.]encryption[.]key_file' >> /etc/rabbitmq/conf.d/hot-backup.conf
export HOT_BACKUP_OUTCOME="done" HOT_BACKUP_ID=latest HOT_BACKUP_REPOSITORY=$repository
mkdir -p /mnt/offsite /srv/backups /released
ln -s "$repository" /mnt/backups
ln -s /usr/lib/rabbitmq/lib/rabbitmq_server-* /opt/rabbitmq_server-NEW
(cd /released && cmake -E tar xf "$project/tests/cli/released/1edb369.tar.xz")
run_commands docs/

jq -r '.queues[].name' definitions.json | grep -qx orders || fail "definitions.json lacks the queue"
[ -s backup.tar ] || fail "there is no backup.tar"
[ -n "$(ls /mnt/offsite /srv/backups/*)" ] || fail "no backup was copied elsewhere"
[ "$failures" -eq 0 ] || fail "$failures commands of the documents"
echo "all that the documents have typed went well"
