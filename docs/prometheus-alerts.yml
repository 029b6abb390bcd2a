# Alerts for RabbitMQ Hot Backup: what somebody wants to be told of. The thresholds fit a backup each night; change them with
# the schedule. docs/monitoring.md, "Metrics", has the metrics.
groups:
  - name: rabbitmq-hot-backup
    rules:
      # A standby makes no backups.
      - alert: RabbitMQBackupTooOld
        expr: rabbitmq_hot_backup_last_verified_age_seconds > 26 * 3600 unless on (instance) rabbitmq_hot_backup_standby_state{state!="promoted"} == 1
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no verified backup of the last 26 hours"
          description: "The newest one is {{ $value | humanizeDuration }} old. See the broker's log and the last failure on the page Admin > Backups."

      # What there never was has no age.
      - alert: RabbitMQNeverBackedUp
        expr: rabbitmq_hot_backup_repository_readable unless on (instance) rabbitmq_hot_backup_last_verified_timestamp_seconds unless on (instance) rabbitmq_hot_backup_standby_state{state!="promoted"} == 1
        for: 26h
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has no verified backup at all"
          description: "The plugin is enabled, and there is no backup of this node that was found intact."

      - alert: RabbitMQBackupPluginFails
        expr: rabbitmq_hot_backup_up == 0 or increase(rabbitmq_hot_backup_restarts_total[1h]) > 3
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} makes no backups: the plugin's processes fail again and again"
          description: "They are started again by themselves, at the latest a minute after they have ended. The broker's log says what they lack: file descriptors, processes, a disk."

      # The broker answers, and had the plugin within the last day.
      - alert: RabbitMQBackupPluginGone
        expr: (max_over_time(rabbitmq_hot_backup_up[1d]) and on (instance) up == 1) unless on (instance) rabbitmq_hot_backup_up
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} makes no backups any more: the plugin is gone"
          description: "It was disabled, or has ended. Run `rabbitmq-plugins disable rabbitmq_hot_backup` and `rabbitmq-plugins enable rabbitmq_hot_backup` on the node; its log says what has happened."

      - alert: RabbitMQBackupDamaged
        expr: rabbitmq_hot_backup_last_check_ok == 0
        labels:
          severity: critical
        annotations:
          summary: "The last check ({{ $labels.kind }}) of a backup of {{ $labels.instance }} found damage or differences"
          description: "Make a new backup now, run `rabbitmq-hot-backup verify --all`, and look for the reason on the disk."

      - alert: RabbitMQBackupIdentityChanged
        expr: rabbitmq_hot_backup_identity_changed == 1
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.instance }} has other data than its earlier backups: it may have lost its volume"
          description: "Restore the backup that `rabbitmqctl hot_backup_status` names. If the change is intended, add `--acknowledge-identity`."

      - alert: RabbitMQBackupFails
        expr: sum by (instance, kind, reason) (increase(rabbitmq_hot_backup_failures_total{reason!="cancelled"}[1h])) > 0
        labels:
          severity: warning
        annotations:
          summary: "{{ $labels.kind }} of {{ $labels.instance }} failed ({{ $labels.reason }})"
          description: "The broker's log and the page Admin > Backups say why, and what to do."

      - alert: RabbitMQBackupMissed
        expr: time() - rabbitmq_hot_backup_next_run_timestamp_seconds > 600
        labels:
          severity: warning
        annotations:
          summary: "A scheduled {{ $labels.kind }} of {{ $labels.instance }} did not begin"
          description: "It was due {{ $value | humanizeDuration }} ago."

      - alert: RabbitMQBackupPauseTooLong
        expr: rabbitmq_hot_backup_last_pause_seconds > 0.25
        labels:
          severity: warning
        annotations:
          summary: "The last backup held {{ $labels.instance }} still for {{ $value | humanizeDuration }}"
          description: "Back up at a quieter time, take a faster disk, or lower hot_backup.max_pause."

      - alert: RabbitMQBackupSpaceLow
        expr: rabbitmq_hot_backup_repository_free_bytes < 2 * rabbitmq_hot_backup_last_size_bytes or rabbitmq_hot_backup_repository_free_bytes < 0.1 * rabbitmq_hot_backup_repository_capacity_bytes
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The repository of {{ $labels.instance }} is running out of space"
          description: "{{ $value | humanize1024 }}B are free. Keep fewer backups, or take a larger disk."

      - alert: RabbitMQBackupRepositoryUnreadable
        expr: rabbitmq_hot_backup_repository_readable == 0 or rabbitmq_hot_backup_backups_unreadable > 0
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "The repository of {{ $labels.instance }}, or a backup in it, cannot be read"
          description: "Run `rabbitmq-hot-backup list` as the user that RabbitMQ runs as."

      - alert: RabbitMQBackupTakesTooLong
        expr: min_over_time(rabbitmq_hot_backup_running{kind="backup"}[6h]) == 1 unless increase(rabbitmq_hot_backup_completed_total{kind="backup"}[6h]) > 0
        labels:
          severity: warning
        annotations:
          summary: "A backup of {{ $labels.instance }} has been running for six hours"
          description: "See its progress on the page Admin > Backups; raise hot_backup.rate_limit, or look at the repository's disk."

      # The lag rises to the primary's backup interval, too: this threshold fits a backup every few minutes or more often.
      - alert: RabbitMQStandbyLags
        expr: rabbitmq_hot_backup_standby_lag_seconds - rabbitmq_hot_backup_standby_delay_seconds > 600
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The standby {{ $labels.instance }} is {{ $value | humanizeDuration }} further behind than its delay"
          description: "Check that the primary makes backups, and that the standby's follower runs and can read the repository."

      - alert: RabbitMQStandbyStopped
        expr: rabbitmq_hot_backup_standby_state{state="stopped"} == 1
        labels:
          severity: critical
        annotations:
          summary: "The standby {{ $labels.instance }} has stopped following"
          description: "`rabbitmqctl hot_backup_status` says why. Promote it, or run `rabbitmq-hot-backup standby resume`."

      # Before the first backup there is no lag.
      - alert: RabbitMQStandbyNotStarted
        expr: rabbitmq_hot_backup_standby_delay_seconds unless on (instance) rabbitmq_hot_backup_standby_lag_seconds
        for: 1h
        labels:
          severity: critical
        annotations:
          summary: "The standby {{ $labels.instance }} has not applied any backup, and makes none of its own"
          description: "`rabbitmqctl hot_backup_status` says why. If the broker is not meant to be a standby, remove hot_backup.standby.repository."

      - alert: RabbitMQStandbyDiffers
        expr: rabbitmq_hot_backup_standby_problems > 0
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The standby {{ $labels.instance }} differs from the backup that it has applied"
          description: "`rabbitmqctl hot_backup_status` lists the problems."
