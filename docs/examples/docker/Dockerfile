# The official image with hot backups, for any RabbitMQ from 3.8 on. First build or load the image rabbitmq-hot-backup: see docker.md.
FROM rabbitmq:4.2-management
COPY --from=rabbitmq-hot-backup:3.0.0 /opt/hot-backup /opt/rabbitmq/plugins/rabbitmq_hot_backup
RUN ln -s /opt/rabbitmq/plugins/rabbitmq_hot_backup/priv/rabbitmq-hot-backup /usr/local/bin/
RUN rabbitmq-plugins enable --offline rabbitmq_hot_backup
# A new volume inherits the owner of its directory.
RUN install -d -o rabbitmq -g rabbitmq /var/backups/rabbitmq /mnt/offsite
