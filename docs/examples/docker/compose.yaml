# A node that backs itself up every ten seconds: docker compose up --build --detach
services:
  rabbitmq:
    build: .
    # The data directory is named after the host. Without a fixed name, each new container would start empty.
    hostname: rabbitmq
    # Restores the latest backup if the data volume is lost. Remove `command` to start empty instead.
    command:
      - sh
      - -ec
      - |
        rabbitmq-hot-backup restore latest --target-dir "/var/lib/rabbitmq/mnesia/rabbit@$$(hostname -s)" --if-lost
        exec docker-entrypoint.sh rabbitmq-server
    # As process 1, the shell of `command` would ignore SIGTERM.
    init: true
    # By default, a node that is still saving its queues is killed after ten seconds.
    stop_grace_period: 2m
    restart: unless-stopped
    ports:
      - "5672:5672"
      - "127.0.0.1:15672:15672"
    volumes:
      - data:/var/lib/rabbitmq
      # Put this volume on a different disk than the data.
      - backups:/var/backups/rabbitmq
      # Set OFFSITE_DIR to a mount of another machine's storage. The default volume is not off-site.
      - ${OFFSITE_DIR:-offsite}:/mnt/offsite
    configs:
      - source: hot-backup
        target: /etc/rabbitmq/conf.d/20-hot-backup.conf

volumes:
  data:
  backups:
  offsite:

configs:
  hot-backup:
    content: |
      hot_backup.schedule = @every 10s
      hot_backup.drill.schedule = 0 4 * * sun
      hot_backup.retention.keep_within = 15min
      hot_backup.retention.keep_minutely = 120
      hot_backup.retention.keep_hourly = 25
      hot_backup.retention.keep_daily = 7
      hot_backup.retention.keep_weekly = 5
      hot_backup.copy_to = /mnt/offsite/copies
      hot_backup.copy_to.retention.keep_within = 15min
      hot_backup.copy_to.retention.keep_minutely = 120
      hot_backup.copy_to.retention.keep_hourly = 25
      hot_backup.copy_to.retention.keep_daily = 30
