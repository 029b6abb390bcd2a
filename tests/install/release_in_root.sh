#!/bin/sh
# What release.sh does within its own system.
# shellcheck disable=SC1091
. /tmp/debian_node.sh
project=$1 cache=$2/rabbitmq-hot-backup compiler_cache=$3
export XDG_CACHE_HOME="$2"
quietly() { "$@" > /tmp/output 2>&1 || { cat /tmp/output >&2; fail "$*"; }; }

# The repository has the working tree, so uncommitted changes are tested too. Ignored files are not in it.
git init --quiet --bare --initial-branch=main /tmp/origin.git
in_origin() { git -C "$project" --git-dir=/tmp/origin.git --work-tree=. -c user.name=test -c user.email=test@localhost "$@"; }
in_origin add --all
in_origin commit --quiet --message "The working tree"
mount -t tmpfs -o ro tmpfs "$project"

# The builder may read the caches, and lock them.
for directory in "$cache" "$compiler_cache"; do
    while [ "$directory" != / ]; do chmod o+rx "$directory"; directory=$(dirname "$directory"); done
done
chown nobody "$cache" "$cache"/*.lock
install -d -o nobody /tmp/builder
chown -R nobody /tmp/origin.git
as_builder() {
    setpriv --reuid=nobody --regid=nogroup --clear-groups --no-new-privs env HOME=/tmp/builder \
        CCACHE_DIR="$compiler_cache" CCACHE_TEMPDIR=/tmp/builder/ccache CCACHE_READONLY=1 CCACHE_NOSTATS=1 "$@"
}
clone=/tmp/builder/clone
quietly as_builder git clone file:///tmp/origin.git $clone

local_erlang=$(erl -noshell -eval 'io:put_chars(erlang:system_info(otp_release)), halt().')
set --
for release in 23 25 27; do
    if [ "$release" != "$local_erlang" ] && [ -n "$(sh $clone/tests/packages.sh missing erlang "$release")" ]; then
        printf '[case skipped] modules for Erlang/OTP %s\tinstalling it needs micromamba\n' "$release"
        set -- "$local_erlang"
    fi
done
quietly as_builder ERL_COMPILER_OPTIONS=warnings_as_errors sh $clone/plugin/release.sh "$@"
tail -n 9 /tmp/output
[ -z "$(as_builder git -C $clone status --porcelain)" ] || fail "the build leaves files that git does not ignore"
mv $clone/build/dist /tmp/dist
broker=$cache/rabbitmq-$(cat $clone/tests/default_rabbitmq)
rm -r /tmp/builder

(cd /tmp/dist && sha256sum --check --strict SHA256SUMS) || fail "SHA256SUMS"
[ "$(wc -l < /tmp/dist/SHA256SUMS)" -eq 4 ] || fail "SHA256SUMS does not name four files"

# has_contents PLUGIN MANUAL SHARE
has_contents() {
    for release in ${releases:?}; do
        [ -s "$1/ebin-$release/rabbit_hot_backup_app.beam" ] || fail "$1 has no modules for Erlang/OTP $release"
    done
    for file in "$2/README.md" "$2/copyright" "$2/docs/internals/format.md" "$2/docs/examples/kubernetes/cluster.yaml" \
        "$2/docs/prometheus-alerts.yml" "$2/docs/grafana/rabbitmq-hot-backup.json" "$3/man/man1/rabbitmq-hot-backup.1.gz" \
        "$3/bash-completion/completions/rabbitmq-hot-backup" "$3/fish/vendor_completions.d/rabbitmq-hot-backup.fish" \
        "$3"/zsh/*/_rabbitmq-hot-backup; do
        [ -s "$file" ] || fail "$file is missing"
    done
    grep -o '](docs/[^)#]*' "$2/README.md" | cut -c 3- | while read -r page; do
        [ -e "$2/$page" ] || fail "README.md links to $page, which is missing"
    done
}
releases=${1:-23 25 27}
back_up_and_restore() {
    quietly rabbitmq-plugins enable rabbitmq_hot_backup
    fill_queue rabbitmq-hot-backup
    # The node remembers the repository that is_removed has deleted.
    rabbitmqctl hot_backup --new-repository || fail "rabbitmqctl hot_backup"
    purge_and_restore rabbitmq-hot-backup
}
use_package() {
    has_contents /usr/lib/rabbitmq/plugins/rabbitmq_hot_backup-* /usr/share/doc/rabbitmq-hot-backup /usr/share
    [ -f /etc/rabbitmq/conf.d/hot-backup.conf ] || fail "no settings in conf.d"
    back_up_and_restore
}
is_removed() {
    ! grep rabbitmq_hot_backup /etc/rabbitmq/enabled_plugins || fail "the plugin is still enabled"
    [ ! -e /etc/rabbitmq/conf.d/hot-backup.conf ] || fail "the settings would keep the node from starting"
    left=$(find /usr/bin /usr/lib/rabbitmq* /usr/lib/erlang/lib /usr/share/doc -name '*hot[-_]backup*')
    [ -z "$left" ] || fail "left behind: $left"
    [ -n "$(ls /var/backups/rabbitmq)" ] || fail "the removal deletes backups"
    rm -r /var/backups/rabbitmq
}
# Some Debian images tell dpkg to leave documentation out.
rm -f /etc/dpkg/dpkg.cfg.d/*
start_node

echo "== .deb"
quietly dpkg -i /tmp/dist/*.deb
use_package
quietly dpkg -P rabbitmq-hot-backup
is_removed

# Debian's rpm has an empty database, so it cannot know that RabbitMQ is installed.
echo "== .rpm"
rpm -qp --requires /tmp/dist/*.rpm | grep -qx rabbitmq-server || fail "the .rpm does not require RabbitMQ"
quietly rpm --upgrade --force-debian --nodeps /tmp/dist/*.rpm
# As docs/reference/packages.md says for RabbitMQ before 3.10.12.
echo ERL_LIBS=/usr/lib/rabbitmq/plugins >> /etc/rabbitmq/rabbitmq-env.conf
use_package
quietly rpm --reinstall --force-debian --nodeps /tmp/dist/*.rpm
grep -q rabbitmq_hot_backup /etc/rabbitmq/enabled_plugins || fail "an upgrade disables the plugin"
quietly rpm --erase --force-debian --nodeps rabbitmq-hot-backup
is_removed
stop_node

# On the default RabbitMQ, if it is installed: its Erlang loads other modules than Debian's.
echo "== archive"
plugins=/usr/lib/rabbitmq/plugins
if [ -d "$broker/lib/rabbitmq" ]; then
    plugins=$broker/lib/rabbitmq/plugins
    rm -r /var/lib/rabbitmq/mnesia /etc/rabbitmq/enabled_plugins
    chown rabbitmq /etc/rabbitmq
    export PATH="$broker/lib/rabbitmq/sbin:$broker/bin:$PATH" HOME=/var/lib/rabbitmq RABBITMQ_MNESIA_BASE=/var/lib/rabbitmq/mnesia \
        RABBITMQ_LOG_BASE=/var/log/rabbitmq RABBITMQ_ENABLED_PLUGINS_FILE=/etc/rabbitmq/enabled_plugins
fi
mkdir -p "$plugins"
tar -C "$plugins" -xf /tmp/dist/*.tar.gz
plugin=$(echo "$plugins"/rabbitmq_hot_backup-*)
has_contents "$plugin" "$plugin" "$plugin/share"
ln -s "$plugin/priv/rabbitmq-hot-backup" /usr/local/bin/
hash -r
install -d -o rabbitmq -m 0750 /var/backups/rabbitmq
start_node
back_up_and_restore
rabbitmqctl eval '{rabbit_misc:version(), code:which(rabbit_hot_backup_app)}.'
stop_node

# Two independent readers check the layout, the digests and the manifest for `docker load`.
echo "== image"
image=$(echo /tmp/dist/*.oci.tar)
version=$(rabbitmq-hot-backup --version)
quietly skopeo copy "docker-archive:$image:rabbitmq-hot-backup:$version" dir:/tmp/loaded
quietly skopeo copy "oci-archive:$image" oci:/tmp/layout:image
quietly umoci unpack --image /tmp/layout:image /tmp/bundle
root=/tmp/bundle/rootfs
[ "$(jq .process.user.uid /tmp/bundle/config.json)" = 999 ] || fail "the image does not run as RabbitMQ's user"
grep -q "BEGIN CERTIFICATE" $root/etc/ssl/certs/ca-certificates.crt || fail "the image has no CA certificates"
mkdir $root/proc $root/dev
mount -t proc proc $root/proc
mount --rbind /dev $root/dev
cp -R /var/backups/rabbitmq $root/backups
mkdir $root/plugin $root/data
chown -R 999 $root/backups $root/plugin $root/data
env -i "$(jq -r '.process.env[] | select(startswith("PATH="))' /tmp/bundle/config.json)" "$(command -v chroot)" --userspec=999:999 $root sh -ec '
    cp -R /opt/hot-backup/. /plugin/
    /plugin/priv/rabbitmq-hot-backup verify latest --repository /backups
    rabbitmq-hot-backup restore latest --repository /backups --target-dir /data/rabbit@own-system' || fail "the commands of the init containers"
grep -rq "order 3" $root/data || fail "the image did not restore the messages"
echo "built from a clone; backed up and restored with each file of the release"
