#!/bin/sh
# `cmake --install` lays out what docs/reference/packages.md says, and the parts find each other.
# usage: layout.sh BUILD_DIRECTORY VERSION
set -eu
build=$1 version=$2
root=$(mktemp -d)
trap 'rm -rf "$root"' EXIT

cmake --install "$build" --prefix "$root/usr" > "$root/log"

fail() { echo "FAILED: $*" >&2; exit 1; }
is_file() { [ -f "$root/usr/$1" ] || fail "$1 is not installed"; }

is_file lib/rabbitmq-hot-backup/rabbitmq-hot-backup
is_file lib/rabbitmq-hot-backup/librabbitmq_hot_backup_nap.so
is_file lib/rabbitmq-hot-backup/librabbitmq_hot_backup_sandbox.so
is_file "lib/rabbitmq/plugins/rabbitmq_hot_backup-$version/ebin/rabbitmq_hot_backup.app"
release=$(erl -noshell -eval 'io:put_chars(erlang:system_info(otp_release)), halt().')
is_file "lib/rabbitmq/plugins/rabbitmq_hot_backup-$version/ebin-$release/rabbit_hot_backup_session.beam"
is_file "lib/rabbitmq/plugins/rabbitmq_hot_backup-$version/ebin-$release/rabbit_hot_backup_mgmt.beam"
is_file "lib/rabbitmq/plugins/rabbitmq_hot_backup-$version/ebin-$release/Elixir.RabbitMQ.CLI.Ctl.Commands.HotBackupCommand.beam"
is_file "lib/rabbitmq/plugins/rabbitmq_hot_backup-$version/priv/www/js/hot-backup.js"
is_file "lib/rabbitmq/plugins/rabbitmq_hot_backup-$version/priv/www/css/hot-backup.css"
is_file "lib/erlang/lib/rabbitmq_hot_backup-$version/ebin/rabbitmq_hot_backup.app"
is_file share/man/man1/rabbitmq-hot-backup.1.gz
is_file share/doc/rabbitmq-hot-backup/docs/examples/advanced.config
is_file share/doc/rabbitmq-hot-backup/docs/examples/hot-backup.conf
is_file share/doc/rabbitmq-hot-backup/docs/restore.md
is_file share/doc/rabbitmq-hot-backup/docs/prometheus-alerts.yml
is_file share/doc/rabbitmq-hot-backup/docs/grafana/rabbitmq-hot-backup.json
is_file share/doc/rabbitmq-hot-backup/README.md
is_file share/doc/rabbitmq-hot-backup/docs/internals/format.md
is_file share/doc/rabbitmq-hot-backup/copyright
is_file share/doc/rabbitmq-hot-backup/changelog.gz
is_file "lib/rabbitmq/plugins/rabbitmq_hot_backup-$version/priv/schema/rabbitmq_hot_backup.schema"
for completion in bash:bash-completion/completions/rabbitmq-hot-backup zsh:zsh/vendor-completions/_rabbitmq-hot-backup \
    fish:fish/vendor_completions.d/rabbitmq-hot-backup.fish; do
    "$root/usr/bin/rabbitmq-hot-backup" completion "${completion%:*}" | cmp - "$root/usr/share/${completion#*:}" || fail "$completion"
done

[ "$("$root/usr/bin/rabbitmq-hot-backup" --version)" = "$version" ] || fail "the link does not run"

# The plugin and its default for the program's path agree with the layout, and the example is a valid configuration
# that says nothing but the defaults.
erl -noshell -pa "$root/usr/lib/rabbitmq/plugins/rabbitmq_hot_backup-$version/ebin" -eval '
    [Example] = init:get_plain_arguments(),
    ok = application:load(rabbitmq_hot_backup),
    ok = rabbit_hot_backup_loader:open(),
    {ok, "/usr/lib/rabbitmq-hot-backup/rabbitmq-hot-backup"} =
        application:get_env(rabbitmq_hot_backup, executable),
    {ok, [[{rabbitmq_hot_backup, Settings}]]} = file:consult(Example),
    [{ok, Value} = application:get_env(rabbitmq_hot_backup, Key) || {Key, Value} <- Settings],
    {ok, Modules} = application:get_key(rabbitmq_hot_backup, modules),
    [{module, Module} = code:load_file(Module) || Module <- Modules],
    halt(0).' -extra "$root/usr/share/doc/rabbitmq-hot-backup/docs/examples/advanced.config" ||
    fail "the installed plugin"

# Every name that the manual shows is one that the program knows.
for command in create list show verify definitions delete; do
    zcat "$root/usr/share/man/man1/rabbitmq-hot-backup.1.gz" | grep -q "^\.B $command" || fail "no $command in the manual"
    "$root/usr/bin/rabbitmq-hot-backup" "$command" --help > "$root/help" || fail "$command --help"
done
# The notices of everything that is within the program: of the libraries that it is linked with, and of the headers that it is compiled with.
# Those of the kernel have only numbers.
without_version() { sed 's/-*[0-9][0-9.]*-dev/-dev/g'; }
{
    sed -n '/^build sidecar\/rabbitmq-hot-backup:/,/^$/s/^ *LINK_LIBRARIES = //p' "$build/build.ninja" | tr ' ' '\n'
    ninja -C "$build" -t deps | sed -n '/^\(sidecar\|erlang_port\)\//,/^$/s/^ *//p'
} | grep '^/usr/' | sort -u | xargs dpkg -S | cut -d : -f 1 | grep -v linux-libc-dev | without_version | sort -u > "$root/packages"
sed -n 's/^Files: //p' "$root/usr/share/doc/rabbitmq-hot-backup/copyright" | without_version | tr ' ' '\n' > "$root/notices"
grep -q librabbitmq-dev "$root/packages" || fail "it is not known what the program consists of: $(cat "$root/packages")"
if grep -vxFf "$root/notices" "$root/packages"; then fail "copyright lacks the notices of these"; fi
echo "installed as documented"
