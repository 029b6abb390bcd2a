#!/bin/sh
# Within platform/isolate.sh: docs/examples/docker on Podman with Compose, by the commands of
# docs/docker.md. Each turn runs a part of a container's life cycle, and the soak all of it.
# shellcheck source=tests/install/platform/functions.sh
. "$PROJECT/tests/install/platform/functions.sh"
container=docker-rabbitmq-1
# shellcheck source=tests/install/life_cycle.sh
. "$PROJECT/tests/install/life_cycle.sh"
page=docs/docker.md
data=/var/lib/rabbitmq/mnesia/rabbit@rabbitmq
image_file=$PROJECT/build/dist/rabbitmq-hot-backup-$version-linux-amd64.oci.tar

compose() { quietly docker compose "$@" < /dev/null; }
inside() { podman exec "$container" "$@"; }
volume_directory() { podman volume inspect --format '{{.Mountpoint}}' "docker_$1"; }
log_has() { podman logs "$container" 2>&1 | grep -E "$1"; }
lose_data_volume() {
    compose down
    quietly docker volume rm docker_data
}
# The tests run as root, on a system that may lack sudo.
sudo() { "$@"; }

first_start() {
    if grep -rho 'rabbitmq-hot-backup:[0-9][0-9.]*' docs/examples | grep -v ":$version\$"; then
        fail "an example names another image than version $version"
    fi
    mkdir -p build/dist
    pack_plugin_image "$image_file"
    # dockerfile.sh runs the other command.
    run_command "$(commands_of $page 'Build the image' | xargs grep -l '^docker load')"
    run_section $page 'Build the example'
    run_section $page 'Encrypt the backups'
    run_section $page 'Start and protect the node'
    output_has 'is encrypted'
    api hot-backup/status | grep -qF '@every 10s' || fail "compose.yaml sets no schedule"
    [ -n "$(ls /mnt/offsite/copies/manifests)" ] || fail "no backup was copied to the host's mount"
}

undo_purge() {
    add_order
    purge_orders
    run_section $page 'Undo a purge or a deletion'
    expect_orders
}

# The plugins belong to RabbitMQ's user, and `exec` runs as root.
check_as_container_root() {
    quietly hot_backup check
    output_has '^ok +settings '
    output_has '^ok +copies '
}

# A container's root cannot see the node's open files, and another container not even its process.
exec_restores_under_node() {
    inode=$(inside stat --format %i $data)
    set -- rabbitmq rabbitmq-hot-backup restore latest --target-dir $data --force
    must_fail 'a running node uses' docker compose exec "$@" < /dev/null
    must_fail 'a running node uses' docker compose run --rm "$@" < /dev/null
    [ "$(inside stat --format %i $data)" = "$inode" ] || fail "the data directory was replaced"
}

copy_in_container_layer() {
    for directory in /srv/copies /dev/shm/copies; do
        inside install -d -o rabbitmq $directory
        quietly api hot-backup/settings --request PUT --data "{\"copy_to\": \"$directory\"}"
        quietly hot_backup run-now
        must_fail '^WARNING +copies .*(same file system|writable layer)' hot_backup check --strict
    done
    quietly api hot-backup/settings --request PUT --data '{"copy_to": null}'
}

nothing_left_behind() {
    left=$(inside find /var/lib/rabbitmq /var/backups/rabbitmq /mnt/offsite/copies \
        ! -user rabbitmq -o -name 'rabbitmq-hot-backup-*')
    [ -z "$left" ] || fail "files of root, or of a drill: $left"
    await "there are zombies" inside sh -c '! pgrep --runstates Z'
}

lost_volume() {
    quietly hot_backup create
    lose_data_volume
    compose up --detach
    expect_working_node
}

restore_new_volume() {
    quietly hot_backup create
    lose_data_volume
    run_section $page 'Restore the node'
    expect_working_node
}

# No backup follows the purge, because the manual's command restores the latest one.
roll_back() {
    quietly hot_backup create
    pause_schedule
    purge_orders
    run_section $page 'Restore the node'
    expect_working_node
}

stop_and_start() {
    compose stop
    status=$(podman inspect --format '{{.State.ExitCode}}' "$container")
    [ "$status" -eq 0 ] || fail "after SIGTERM, the container exits with status $status"
    compose start
}
sigterm_during_backup() { interrupt_backup stop_and_start; }

# The engine starts the container again, by its restart policy.
kill_container() {
    kill -KILL "$(podman inspect --format '{{.State.Pid}}' "$container")"
}
reboot_during_backup() { interrupt_backup kill_container; }

# The last message is in no backup, so a needless restore would lose it.
recreation() {
    add_order
    compose up --force-recreate --detach
    expect_working_node
}

both_volumes_lost() {
    compose down --volumes
    compose up --detach
    await "the container does not refuse to start empty" log_has 'only the off-site copy has backups'
    run_section $page 'Restore from the off-site copies'
    expect_working_node
}

full_backup_volume() {
    volume=$(volume_directory backups)
    compose stop
    new_disk "$STATE/backups"
    cp -aT "$volume" "$STATE/backups"
    mount --bind "$STATE/backups" "$volume"
    survive_full_disk "$volume" compose start
    compose down
    umount "$volume"
}

# start_plain_example DIRECTORY: on new volumes, without a key or an off-site mount.
start_plain_example() {
    compose down --volumes
    rm -f .env compose.override.yaml
    orders=0
    compose --project-directory "$1" up --build --detach
    await_container "$container"
    add_order
    quietly hot_backup create
}

upgrade_commands() {
    run_section $page 'Upgrade the plugin'
    expect_working_node
}

# It starts with the example of that release.
upgrade_from_release() {
    previous=$(previous_release)
    mkdir "$STATE/released"
    tar -C "$STATE/released" --strip-components=1 -xf "$previous"/*.tar.gz
    quietly docker load --input "$previous"/*.oci.tar
    start_plain_example "$STATE/released/docs/examples/docker"
    old_plugin=$(plugin_checksum)

    quietly docker load --input "$image_file"
    upgrade_commands
    new_plugin=$(plugin_checksum)
    [ "$new_plugin" != "$old_plugin" ] || fail "the old plugin still runs"
}

manual_is_covered() { all_commands_ran $page Docker '^docker build'; }

# run_restricted [PODMAN_OPTION...]: the example's image and volumes, with the fewest rights.
# Drills must find the node's RabbitMQ although it is not in PATH.
run_restricted() {
    quietly podman run --detach --replace --name "$container" --hostname rabbitmq \
        --user 999:999 --cap-drop ALL --security-opt no-new-privileges \
        --read-only --read-only-tmpfs=false --volume docker_data:/var/lib/rabbitmq \
        --volume docker_backups:/var/backups/rabbitmq "$@" "$image" \
        env PATH=/opt/erlang/bin:/usr/bin /opt/rabbitmq/sbin/rabbitmq-server
    await_container "$container"
    expect_orders
}

read_only_root() {
    start_plain_example .
    image=$(podman inspect --format '{{.Image}}' "$container")
    compose down
    run_restricted
    must_fail 'Read-only' inside touch /tmp/file
    quietly inside rabbitmqctl hot_backup
    quietly inside rabbitmqctl verify_hot_backup --boot
    quietly hot_backup create
    quietly hot_backup verify latest --boot
    quietly inside rabbitmq-plugins list
    output_has 'E\*.*rabbitmq_hot_backup'
    [ -z "$(inside find /var/lib/rabbitmq -name 'rabbitmq-hot-backup-*')" ] ||
        fail "a drill leaves files behind"
}

# The node starts although the plugin's modules do not load, or there are none for its Erlang.
unusable_modules() {
    plugin=/opt/rabbitmq/plugins/rabbitmq_hot_backup
    reason='Backups are disabled: rabbitmq_hot_backup has no modules'
    podman cp "$container:$plugin" "$STATE/broken"
    for module in "$STATE"/broken/ebin-*/*; do echo garbage > "$module"; done
    echo 'hot_backup.schedule = @daily' > "$STATE/hot-backup.conf"
    set -- --volume "$STATE/broken:$plugin" --read-only=false \
        --volume "$STATE/hot-backup.conf:/etc/rabbitmq/conf.d/20-hot-backup.conf"
    run_restricted "$@"
    await "the node does not report that its modules do not load" log_has "$reason"

    rm -r "$STATE"/broken/ebin-*
    run_restricted "$@"
    await "the node does not report that it has no modules" log_has "$reason"
    ! log_has WARNING || fail "the node misses modules"
    quietly inside rabbitmqctl list_queues
    quietly inside rabbitmq-plugins disable rabbitmq_hot_backup
    quietly inside rabbitmq-plugins enable rabbitmq_hot_backup
}

enter_project
rm -f docs/examples/docker/.env docs/examples/docker/compose.override.yaml docs/examples/docker/*.key
mount -t tmpfs tmpfs /mnt
new_disk /mnt/offsite

# Each case continues with the node of the previous one.
turns=4
run_case first_start
run_case undo_purge
run_case check_as_container_root
run_case exec_restores_under_node
run_case_in_turn 2 copy_in_container_layer
run_case_in_turn 0 lost_volume
run_case nothing_left_behind
run_case_in_turn 0 sigterm_during_backup
run_case_in_turn 0 reboot_during_backup
run_case_in_turn 1 restore_new_volume
run_case_in_turn 1 roll_back
run_case_in_turn 1 both_volumes_lost
run_case_in_turn 1 upgrade_commands
run_case_in_turn 1 manual_is_covered
run_case_in_turn 2 recreation
run_case_in_turn 2 full_backup_volume
if is_soak; then run_case upgrade_from_release; fi
run_case_in_turn 3 read_only_root
run_case_in_turn 3 unusable_modules
