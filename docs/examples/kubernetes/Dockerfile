# The plugin and its program by themselves, for init containers and sidecars. Beside this file lies the archive that `sh plugin/archive.sh`
# packs.
FROM alpine:3
ADD rabbitmq_hot_backup-*.tar.gz /opt/
RUN mv /opt/rabbitmq_hot_backup-* /opt/hot-backup && ln -s /opt/hot-backup/priv/rabbitmq-hot-backup /usr/local/bin/
