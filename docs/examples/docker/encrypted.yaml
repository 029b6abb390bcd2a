# Encrypts the backups of compose.yaml. Copy it to compose.override.yaml, which every `docker compose` command reads.
services:
  rabbitmq:
    secrets:
      - hot-backup-key
    configs:
      - source: hot-backup-encryption
        target: /etc/rabbitmq/conf.d/21-hot-backup-encryption.conf

secrets:
  hot-backup-key:
    file: ./hot-backup.key

configs:
  hot-backup-encryption:
    content: |
      hot_backup.encryption.key_file = /run/secrets/hot-backup-key
