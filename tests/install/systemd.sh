#!/bin/sh
# Within platform/isolate.sh: each way to install of docs/install.md, by its commands, on the default
# RabbitMQ under systemd; and the life cycle of that service with the Debian package.
# shellcheck source=tests/install/platform/functions.sh
. "$PROJECT/tests/install/platform/functions.sh"
# shellcheck source=tests/install/platform/machine.sh
. "$PROJECT/tests/install/platform/machine.sh"
container=mq1
# shellcheck source=tests/install/life_cycle.sh
. "$PROJECT/tests/install/life_cycle.sh"
page=docs/install.md
# dockerfile.sh runs these, because they compile.
compiling='^(docker build|sh tests/packages.sh build|cmake --preset)'

# run_commands HEADING LINES [SHELL]: LINES selects among the heading's commands, as in sed.
run_commands() {
    files=$(commands_of $page "$1" | sed -n "$2p")
    shift 2
    for file in $files; do
        grep -Eq "$compiling" "$file" || run_command "$file" "$@"
    done
}
service() { quietly on_machine "systemctl $1 rabbitmq-server"; }
property() { on_machine "systemctl show --value --property $1 rabbitmq-server"; }
expect_no_restart() { [ "$(property MainPID)" = "$broker_pid" ] || fail "the broker was restarted"; }
expect_removed() {
    in_container mq1 \
        'false = lists:keymember(rabbitmq_hot_backup, 1, application:which_applications())'
    must_fail 'not found' on_machine rabbitmq-hot-backup
    [ -n "$(ls "$STATE/backups/rabbitmq/manifests")" ] || fail "the removal deletes backups"
    expect_no_restart
}

build_release() {
    rm -rf build/dist
    run_commands 'Build the release' '1,$'
}

boot() {
    new_disk "$STATE/backups"
    new_disk "$STATE/offsite"
    create_machine
    use_default_rabbitmq
    boot_machine --volume "$STATE/backups:/var/backups" --volume "$STATE/offsite:/mnt/offsite"
    in_container mq1 "\"$(cat tests/default_rabbitmq)\" = rabbit_misc:version()"
    broker_pid=$(property MainPID)
    add_order
}

install_and_back_up() {  # PACKAGE
    quietly on_machine "apt install --yes $1; rabbitmq-plugins enable rabbitmq_hot_backup"
    quietly on_machine 'rabbitmqctl hot_backup'
}

keep_publishing() {
    quietly api queues/%2f/traffic --request PUT --data '{"durable": true}'
    until [ -e "$STATE/upgraded" ]; do
        api exchanges/%2f/amq.default/publish --data '{"routing_key": "traffic", "payload": "t",
            "payload_encoding": "string", "properties": {"delivery_mode": 2}}' | grep -q '"routed":true'
    done
}

# The package alone restarts the plugin. Until then, only the undo log has the last order.
upgrade_from_release() {
    previous=$(previous_release)
    cp "$previous"/*.deb "$machine/srv/previous.deb"
    install_and_back_up /srv/previous.deb
    quietly on_machine 'rabbitmqctl set_hot_backup undo_log true; rabbitmqctl hot_backup'
    old_plugin=$(plugin_checksum)
    add_order
    purge_orders
    keep_publishing &
    publisher=$!

    # A backup that fails leaves the previous version as it is.
    on_machine 'chmod 0 /var/backups/rabbitmq'
    must_fail 'nothing was installed' on_machine 'apt install --yes ./build/dist/*.deb'
    on_machine 'chmod 700 /var/backups/rabbitmq'
    [ "$(plugin_checksum)" = "$old_plugin" ] || fail "a failed upgrade restarts the plugin"

    quietly on_machine 'apt install --yes ./build/dist/*.deb'
    [ "$(plugin_checksum)" != "$old_plugin" ] || fail "the old plugin still runs"
    expect_no_restart
    touch "$STATE/upgraded"
    wait "$publisher" || fail "the upgrade disturbs a publisher"
    quietly hot_backup undo orders
    expect_orders
}

# Setup asks whether its retention may apply to the backups that exist.
on_machine_agreeing() { on_machine "$(echo "$1" | sed 's/ setup / setup --yes /')"; }

upgrade() {
    if is_soak; then
        upgrade_from_release
    else
        install_and_back_up './build/dist/*.deb'
        run_section docs/upgrade.md 'Upgrade the plugin' on_machine
    fi
    quietly on_machine 'chown rabbitmq /mnt/offsite'
    run_section README.md 'Protect a broker' on_machine_agreeing
    expect_working_node
    quietly on_machine 'apt remove --yes rabbitmq-hot-backup'
    expect_removed
}

archive() {
    run_section $page 'The archive' on_machine
    expect_working_node
    quietly on_machine 'rabbitmq-plugins disable rabbitmq_hot_backup
        rm -r /usr/lib/rabbitmq/plugins/rabbitmq_hot_backup-* /usr/local/bin/rabbitmq-hot-backup'
    expect_removed
}

from_source() {
    run_commands 'Install from source' '1,$' on_machine
    expect_working_node
    quietly on_machine 'rabbitmq-plugins disable rabbitmq_hot_backup
        find /usr/bin /usr/lib /usr/lib/erlang/lib -name "*hot[-_]backup*" -prune -exec rm -r {} +'
    expect_removed
}

# Debian's RPM database is empty. This package tells dnf what the machine has.
register_debian_packages() {
    cat > "$STATE/debian.spec" << 'END'
Name: debian
Version: 12
Release: 1
Summary: Packages that dpkg has installed
License: MPL-2.0
BuildArch: noarch
Provides: rabbitmq-server, tzdata, findutils, /bin/sh
%description
%files
END
    quietly rpmbuild -bb --define "_rpmdir $machine/srv" "$STATE/debian.spec"
    printf '[main]\nassumeyes=True\nclean_requirements_on_remove=False\n' > "$machine/etc/dnf/dnf.conf"
    quietly on_machine 'dnf install /srv/noarch/debian-*.rpm'
}

rpm_package() {
    register_debian_packages
    run_commands 'Install a package' 3,4 on_machine
    expect_working_node
    quietly on_machine 'dnf remove rabbitmq-hot-backup'
    expect_removed
}

debian_package() {
    run_commands 'Install a package' 1,2 on_machine
    expect_working_node
    expect_no_restart
    [ "$(property OOMPolicy)" = continue ] || fail "the drop-in has no effect"
    purge_orders
    quietly hot_backup undo orders
    expect_orders
    must_fail 'a running node uses' \
        hot_backup restore latest --target-dir /var/lib/rabbitmq/mnesia/rabbit@mq1 --force
}

start_after_clean_stop() {
    await "the service does not stop" is_stopped
    [ "$(property Result)" = success ] || fail "the service stops with: $(property Result)"
    ! on_machine 'pgrep --list-full --euid rabbitmq' || fail "processes outlive the service"
    service start
}
is_stopped() { property ActiveState | grep -Ex 'inactive|failed'; }
stop_and_start() {
    service stop
    start_after_clean_stop
}
stop_during_backup() { interrupt_backup stop_and_start; }

# The signal reaches every process of the service at once.
terminate_and_start() {
    service 'kill --signal TERM'
    await "SIGTERM does not end the service" on_machine '! pgrep --euid rabbitmq'
    service start
}
sigterm_during_backup() { interrupt_backup terminate_and_start; }

# Podman's stop signal makes systemd shut the machine down.
reboot_machine() {
    quietly podman restart --time 120 mq1
    await_machine
}
reboot_during_backup() { interrupt_backup reboot_machine; }

full_backup_volume() { survive_full_disk "$STATE/backups" service restart; }

lost_data_disk() {
    service stop
    on_machine 'find /var/lib/rabbitmq -mindepth 1 -delete'
    run_section docs/restore.md 'The node does not start' on_machine
    expect_working_node
}

enter_project
# Each case continues with the machine of the previous one.
run_case build_release
run_case boot
run_case upgrade
run_case archive
run_case from_source
run_case rpm_package
run_case debian_package
all_commands_ran $page Install "$compiling"
run_case stop_during_backup
run_case sigterm_during_backup
run_case reboot_during_backup
run_case full_backup_volume
run_case lost_data_disk
