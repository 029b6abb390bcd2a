# A node that backs itself up every night: docker compose up --build --detach
services:
  rabbitmq:
    build: .
    # The data directory is named after the host. Without a fixed name, each new container would start empty.
    hostname: rabbitmq
    restart: unless-stopped
    ports:
      - "5672:5672"
      - "127.0.0.1:15672:15672"
    volumes:
      - data:/var/lib/rabbitmq
      # Put this volume on a different disk than the data.
      - backups:/var/backups/rabbitmq
    configs:
      - source: hot-backup
        target: /etc/rabbitmq/conf.d/20-hot-backup.conf

volumes:
  data:
  backups:

configs:
  hot-backup:
    content: |
      hot_backup.schedule = 30 2 * * *
      hot_backup.drill.schedule = 0 4 * * sun
      hot_backup.retention.keep_daily = 7
      hot_backup.retention.keep_weekly = 5
