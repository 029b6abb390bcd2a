#!/bin/sh
# What package.sh does within its own system.
# shellcheck disable=SC1091
. /tmp/debian_node.sh

dpkg -i /tmp/package.deb > /tmp/dpkg.log 2>&1 || { cat /tmp/dpkg.log >&2; fail "dpkg -i"; }
grep -q "rabbitmq-plugins enable" /tmp/dpkg.log || fail "the installation does not say how to go on"
[ "$(stat -c '%U:%G %a' /var/backups/rabbitmq)" = "rabbitmq:rabbitmq 750" ] || fail "the repository's directory"
[ -f /etc/rabbitmq/conf.d/hot-backup.conf ] || fail "no settings in conf.d"
rabbitmq-hot-backup --version > /dev/null || fail "the program does not run"

# It installs nothing that is on: a node starts as before. Then the plugin, with a setting.
start_node
rabbitmq-plugins enable rabbitmq_hot_backup > /dev/null
fill_queue rabbitmq-hot-backup
rabbitmqctl hot_backup > /tmp/backup.log 2>&1 || { cat /tmp/backup.log >&2; fail "rabbitmqctl hot_backup"; }
as_rabbitmq rabbitmq-hot-backup verify latest --repository /var/backups/rabbitmq > /dev/null || fail "the backup is damaged"
purge_and_restore rabbitmq-hot-backup
stop_node
echo "hot_backup.max_pause = 200ms" >> /etc/rabbitmq/conf.d/hot-backup.conf
start_node
in_node '200 = rabbit_hot_backup_settings:max_pause()' || fail "the setting is not read"

# Installed over itself, as an upgrade does: what the operator wrote stays.
dpkg -i /tmp/package.deb > /tmp/dpkg.log 2>&1 || { cat /tmp/dpkg.log >&2; fail "dpkg -i, again"; }
grep -q "max_pause = 200ms" /etc/rabbitmq/conf.d/hot-backup.conf || fail "an upgrade loses settings"

# A running plugin of another version is restarted, and the node keeps running.
rabbitmq-plugins disable rabbitmq_hot_backup > /dev/null
sed -i 's/{vsn, "[^"]*"}/{vsn, "0.9.0"}/' /usr/lib/rabbitmq/plugins/rabbitmq_hot_backup-*/ebin/rabbitmq_hot_backup.app
rabbitmq-plugins enable rabbitmq_hot_backup > /dev/null
if rabbitmq-hot-backup create > /tmp/backup.log 2>&1; then fail "the program speaks to another version"; fi
grep -q "runs version 0.9.0 of the plugin" /tmp/backup.log || fail "the refusal does not say why: $(cat /tmp/backup.log)"
# But not if preinst has missed the node, and a spool would be lost.
spool=$(echo /var/lib/rabbitmq/mnesia/*/msg_stores)/hot_backup_spool
mkdir "$spool"
if sh /var/lib/dpkg/info/rabbitmq-hot-backup.postinst configure 0.9.0 > /tmp/dpkg.log 2>&1; then
    fail "the plugin is restarted without a backup of its spool"
fi
grep -q "until you restart RabbitMQ" /tmp/dpkg.log || fail "postinst does not say how to go on"
rmdir "$spool"
dpkg -i /tmp/package.deb > /tmp/dpkg.log 2>&1 || { cat /tmp/dpkg.log >&2; fail "dpkg -i, over another version"; }
if grep -q "backing up" /tmp/dpkg.log; then fail "a node without a spool is backed up first"; fi
rabbitmq-hot-backup create > /dev/null || fail "no backup after the upgrade"
in_node '200 = rabbit_hot_backup_settings:max_pause()' || fail "the restart loses a setting"
kill -0 "${node:?}" || fail "the node has stopped"

# Other plugins go on and off beside it, and no tool misses it.
rabbitmq-plugins enable rabbitmq_shovel > /tmp/plugins.log 2>&1 || { cat /tmp/plugins.log >&2; fail "no other plugin is enabled"; }
rabbitmq-plugins disable rabbitmq_shovel >> /tmp/plugins.log 2>&1 || { cat /tmp/plugins.log >&2; fail "no other plugin is disabled"; }
if grep -q missing /tmp/plugins.log; then fail "rabbitmq-plugins misses it: $(cat /tmp/plugins.log)"; fi

# As often as one likes, and nothing is wrong then.
for _ in 1 2 3; do
    rabbitmq-plugins disable rabbitmq_hot_backup > /dev/null
    rabbitmq-plugins enable rabbitmq_hot_backup > /dev/null
done
if grep -h '\[error\]\|must be purged' /var/log/rabbitmq/*.log; then fail "the broker logs an error of the plugin"; fi

# Another RabbitMQ comes, and goes. What Debian's rabbitmq-plugins needs to find the plugin comes and goes with it.
triggered() { dpkg-trigger --by-package=rabbitmq-server /usr/lib/rabbitmq/lib && dpkg --triggers-only -a; }
links() { find "$1" -maxdepth 2 -type l -name 'rabbitmq_hot_backup-*' | wc -l; }
wanted=$(links /usr/lib/rabbitmq/lib/rabbitmq_server-*)
other=/usr/lib/rabbitmq/lib/rabbitmq_server-99.0
mkdir -p $other/plugins/rabbit-99.0
triggered
[ "$(links $other)" = "$wanted" ] || fail "a new RabbitMQ's tools do not find the plugin"
rmdir $other/plugins/rabbit-99.0
triggered
[ ! -e $other ] || fail "something stays where a RabbitMQ was"

# Removed under a running node, which goes on, and starts again.
dpkg -r rabbitmq-hot-backup > /tmp/dpkg.log 2>&1 || { cat /tmp/dpkg.log >&2; fail "dpkg -r"; }
in_node 'false = lists:keymember(rabbitmq_hot_backup, 1, application:which_applications())' ||
    fail "the plugin runs on without its files"
stop_node
start_node
stop_node
[ -z "$(find /usr -name '*hot[-_]backup*' -not -path '/usr/src/*')" ] || fail "left behind: $(find /usr -name '*hot[-_]backup*')"

# And back, with the settings that were there.
dpkg -i /tmp/package.deb > /tmp/dpkg.log 2>&1 || { cat /tmp/dpkg.log >&2; fail "dpkg -i, after a removal"; }
grep -q "max_pause = 200ms" /etc/rabbitmq/conf.d/hot-backup.conf || fail "the settings do not come back"

dpkg -P rabbitmq-hot-backup > /tmp/dpkg.log 2>&1 || { cat /tmp/dpkg.log >&2; fail "dpkg -P"; }
[ -z "$(find /etc/rabbitmq -name '*hot*')" ] || fail "a purge leaves settings"
[ -n "$(ls /var/backups/rabbitmq)" ] || fail "a purge takes backups away"
start_node
stop_node
echo "installed, used, upgraded, removed and purged"
