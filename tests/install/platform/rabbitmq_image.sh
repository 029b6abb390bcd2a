#!/bin/sh
# Within isolate.sh: prints the directory of a cached image store, with a stand-in for
# rabbitmq:4.2-management. That has the official image's layout, owners, environment and entrypoint
# behaviour, but Debian 12 and conda-forge's RabbitMQ.
# shellcheck source=tests/install/platform/functions.sh
. "$PROJECT/tests/install/platform/functions.sh"
root=$STATE/rabbitmq-image
key=$(cat "$0" "$PROJECT/tests/default_rabbitmq" "$CACHE/roots/slim.complete" | cksum)
store=$CACHE/roots/images-${key% *}

install_rabbitmq() {
    copy_erlang "$default_broker" "$root/opt/lib"
    ln -s lib/erlang "$root/opt/erlang"
    copy_rabbitmq "$root/opt/rabbitmq"

    echo 'rabbitmq:x:999:999::/var/lib/rabbitmq:/bin/sh' >> "$root/etc/passwd"
    echo 'rabbitmq:x:999:' >> "$root/etc/group"
    : > "$root/etc/machine-id"
    cd "$root" || exit
    install -d -m 1777 var/lib/rabbitmq var/log/rabbitmq etc/rabbitmq etc/rabbitmq/conf.d
    printf '%s\n' 'log.console = true' 'loopback_users.guest = false' \
        > etc/rabbitmq/conf.d/10-defaults.conf
    echo '[rabbitmq_management,rabbitmq_prometheus].' > etc/rabbitmq/enabled_plugins
    chown -R 999:999 var/lib/rabbitmq var/log/rabbitmq etc/rabbitmq opt/rabbitmq
    ln -s /var/lib/rabbitmq/.erlang.cookie root/
    install /dev/stdin usr/local/bin/docker-entrypoint.sh << 'END'
#!/bin/sh
case $(id -u):$1 in
    0:rabbitmq-server) chown -hR --from=0 999 /var/lib/rabbitmq ;;
esac
case $(id -u):$1 in
    0:rabbitmq*) set -- gosu rabbitmq "$@" ;;
esac
exec "$@"
END
}

exec 9> "$store.lock"
flock 9
if [ ! -e "$store/.complete" ]; then
    overlay "$CACHE/roots/slim" "$root"
    install_rabbitmq
    import_image "$root" docker.io/library/rabbitmq:4.2-management \
        --change 'ENV PATH=/opt/rabbitmq/sbin:/opt/erlang/bin:/usr/local/bin:/usr/sbin:/usr/bin' \
        --change 'ENV HOME=/var/lib/rabbitmq' \
        --change 'ENV RABBITMQ_DATA_DIR=/var/lib/rabbitmq' \
        --change 'ENV RABBITMQ_HOME=/opt/rabbitmq' \
        --change 'ENV RUNNING_UNDER_SYSTEMD=true' \
        --change 'ENV LANG=C.UTF-8' \
        --change 'ENV LC_ALL=C.UTF-8' \
        --change 'VOLUME /var/lib/rabbitmq' \
        --change 'ENTRYPOINT ["docker-entrypoint.sh"]' \
        --change 'CMD ["rabbitmq-server"]'
    rm -rf "$store"
    cp -a "$STATE/storage" "$store"
    touch "$store/.complete"
    quietly podman rmi --all
fi
echo "$store"
