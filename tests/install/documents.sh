#!/bin/sh
# Within platform/isolate.sh: runs the commands of README.md and docs/*.md as they are typed there, one after the other, on a machine
# with systemd that has RabbitMQ as Debian installs it.
#
# A new command is run without further ado. What cannot run there is said in documents_in_root.sh, with the reason.
# shellcheck source=tests/install/platform/functions.sh
. "$PROJECT/tests/install/platform/functions.sh"
# shellcheck source=tests/install/platform/machine.sh
. "$PROJECT/tests/install/platform/machine.sh"
# shellcheck source=tests/install/quick_boot.sh
. "$PROJECT/tests/install/quick_boot.sh"

enter_project
rm -rf build/release/*.deb build/dist
# The Erlang of Debian 12, which the machine runs.
quietly sh plugin/release.sh 25

create_machine
remove_unused_plugins "$machine"/usr/lib/rabbitmq/lib/rabbitmq_server-*/plugins
boot_module=rabbit_hot_backup_quick_boot
mkdir "$machine/opt/boot"
tar -xOf build/dist/*.tar.gz --wildcards "*/ebin-25/$boot_module.beam" > "$machine/opt/boot/$boot_module.beam"
set_service_variable "RABBITMQ_BOOT_MODULE=$boot_module"
set_service_variable 'RABBITMQ_SERVER_START_ARGS=-pz /opt/boot'
# epmd.socket provides epmd, so a command needs no second VM to start one: with +V that ends at once.
echo 'CTL_ERL_ARGS="-env ERL_ZFLAGS +V"' >> "$machine/etc/rabbitmq/rabbitmq-env.conf"
boot_machine
on_machine 'sh tests/install/documents_in_root.sh'
