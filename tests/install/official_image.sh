#!/bin/sh
# For the scripts that container.sh runs: makes their system look like RabbitMQ's official image.
set -eu
export LC_ALL=C.UTF-8
cd /
# What follows would take a real node away.
[ "$(cat /proc/sys/kernel/hostname)" = own-system ] || { echo "FAILED: this is no system of its own" >&2; exit 1; }
# shellcheck source=tests/install/waiting.sh
. /tmp/waiting.sh

# The official image: a tarball's layout below /opt, and a user with a number of its own. Nothing of Debian's packages.
mkdir -p /opt
mv /usr/lib/rabbitmq/lib/rabbitmq_server-* /opt/rabbitmq
rm -rf /usr/lib/rabbitmq /usr/lib/rabbitmq-hot-backup /usr/bin/rabbitmq-hot-backup /usr/lib/erlang/lib/rabbitmq_hot_backup-* /usr/sbin/rabbitmq* \
    /etc/rabbitmq/* /var/lib/rabbitmq /var/log/rabbitmq /var/backups/rabbitmq /usr/local/bin/rabbitmq-hot-backup
find /opt/rabbitmq/plugins -name 'rabbitmq_hot_backup-*' -delete
sed -i 's/^\(rabbitmq:[^:]*\):[0-9]*:[0-9]*/\1:999:999/' /etc/passwd
sed -i 's/^\(rabbitmq:[^:]*\):[0-9]*/\1:999/' /etc/group
export PATH=/opt/rabbitmq/sbin:/usr/local/bin:/usr/bin:/bin:/usr/sbin:/sbin HOME=/var/lib/rabbitmq
install -d -o 999 -g 999 /etc/rabbitmq /etc/rabbitmq/conf.d /var/lib/rabbitmq /var/log/rabbitmq

# docker build. /tmp/image is the root of the image rabbitmq-hot-backup.
build_image() {
    cd /tmp
    while read -r instruction arguments; do
        case $instruction in
            COPY) paths=${arguments#--from=rabbitmq-hot-backup:* }; cp -R "/tmp/image${paths% *}" "${paths#* }" ;;
            RUN) sh -ec "$arguments" < /dev/null > /tmp/build.log 2>&1 || { cat /tmp/build.log >&2; fail "RUN $arguments"; } ;;
            FROM) case $arguments in *-management) rabbitmq-plugins enable --offline rabbitmq_management < /dev/null > /dev/null ;; esac ;;
            '#' | '') ;;
            *) fail "this test does not know $instruction" ;;
        esac
    done < Dockerfile
    cd /
}
