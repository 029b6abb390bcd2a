# Prometheus alerting rules for RabbitMQ Hot Backup. The metrics are described in reference/status.md.
groups:
  - name: rabbitmq-hot-backup
    rules:
      # The node and cluster name of each scrape target. Every alert joins it, because `instance` may be a pod's address. If RabbitMQ's
      # rabbitmq_identity_info is not collected, the address serves as the name, so that no alert is lost.
      - record: instance:rabbitmq_node:info
        expr: |
          topk by (instance) (1, group by (instance, rabbitmq_cluster, rabbitmq_node) (rabbitmq_identity_info))
          or on (instance)
          label_replace(group by (instance) (max_over_time(rabbitmq_hot_backup_up[1d])), "rabbitmq_node", "$1", "instance", "(.*)")

      # Nodes with continuous backups: for half an hour, the next one was always due within two minutes.
      - record: instance:rabbitmq_hot_backup:continuous
        expr: |
          max_over_time((rabbitmq_hot_backup_next_run_timestamp_seconds{kind="backup"} - time())[30m:1m]) < 120

      # The long threshold is a day between backups plus two hours. A drill delays verifications. A standby creates no backups.
      - alert: RabbitMQBackupTooOld
        expr: |
          (
            (
              rabbitmq_hot_backup_last_verified_age_seconds > 26 * 3600
              or rabbitmq_hot_backup_last_verified_age_seconds > 30 * 60
                and on (instance) instance:rabbitmq_hot_backup:continuous
                unless on (instance) rabbitmq_hot_backup_running{kind="drill"} == 1
            )
            unless on (instance) rabbitmq_hot_backup_standby_state{state!="promoted"} == 1
          )
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.rabbitmq_node }} has no recent verified backup"
          description: "The newest one is {{ $value | humanizeDuration }} old. Run `rabbitmqctl hot_backup_status` to see the last failure."

      # Without a backup there is no age metric, so `for` is the threshold.
      - alert: RabbitMQNeverBackedUp
        expr: |
          (
            rabbitmq_hot_backup_repository_readable
            unless on (instance) rabbitmq_hot_backup_last_verified_timestamp_seconds
            unless on (instance) rabbitmq_hot_backup_standby_state{state!="promoted"} == 1
          )
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 26h
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.rabbitmq_node }} has no verified backup"
          description: "The plugin is enabled, but no backup of this node has passed verification."

      # The age counts from the start of the backup, so the threshold includes the time to back up and to copy.
      - alert: RabbitMQBackupCopyTooOld
        expr: |
          (
            (
              rabbitmq_hot_backup_last_copy_age_seconds > 30 * 3600
              or rabbitmq_hot_backup_last_copy_age_seconds > 30 * 60
                and on (instance) instance:rabbitmq_hot_backup:continuous
            )
            unless on (instance) rabbitmq_hot_backup_standby_state{state!="promoted"} == 1
          )
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.rabbitmq_node }} has no recent off-site copy"
          description: "The newest one is {{ $value | humanizeDuration }} old. Run `rabbitmqctl hot_backup_status`, and check the destination in hot_backup.copy_to."

      # Without a copy there is no age metric, so `for` is the threshold.
      - alert: RabbitMQBackupNeverCopied
        expr: |
          (
            rabbitmq_hot_backup_copy_configured == 1
            unless on (instance) rabbitmq_hot_backup_last_copy_timestamp_seconds
            unless on (instance) rabbitmq_hot_backup_standby_state{state!="promoted"} == 1
          )
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 30h
        labels:
          severity: critical
        annotations:
          summary: "{{ $labels.rabbitmq_node }} has no off-site copy"
          description: "hot_backup.copy_to is set, but no backup was copied there. Run `rabbitmq-hot-backup run-now`."

      - alert: RabbitMQBackupPluginFails
        expr: |
          (
            rabbitmq_hot_backup_up == 0
            or increase(rabbitmq_hot_backup_restarts_total[1h]) > 3
          )
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The backup plugin on {{ $labels.rabbitmq_node }} keeps failing"
          description: "Its processes restart automatically within a minute. See the broker's log for the cause, such as a lack of file descriptors, processes or disk space."

      # The node responds and had the plugin within the last day, possibly at another address.
      - alert: RabbitMQBackupPluginGone
        expr: |
          (
            up == 1
            and on (instance) (
              instance:rabbitmq_node:info
              and on (rabbitmq_cluster, rabbitmq_node)
              max_over_time((instance:rabbitmq_node:info and on (instance) rabbitmq_hot_backup_up)[1d:1m])
            )
            unless on (instance) rabbitmq_hot_backup_up
          )
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "The backup plugin on {{ $labels.rabbitmq_node }} is no longer running"
          description: "It was disabled or has stopped; see the broker's log. Run `rabbitmq-plugins disable rabbitmq_hot_backup`, then `rabbitmq-plugins enable rabbitmq_hot_backup`."

      - alert: RabbitMQBackupDamaged
        expr: |
          (rabbitmq_hot_backup_last_check_ok == 0)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        labels:
          severity: critical
        annotations:
          summary: "The last check ({{ $labels.kind }}) of a backup of {{ $labels.rabbitmq_node }} found corruption or differences"
          description: "Create a new backup now, run `rabbitmq-hot-backup verify --all`, and check the storage."

      - alert: RabbitMQBackupIdentityChanged
        expr: |
          (rabbitmq_hot_backup_identity_changed == 1)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        labels:
          severity: critical
        annotations:
          summary: "The data of {{ $labels.rabbitmq_node }} was replaced since an earlier backup; the node may have lost its volume"
          description: "If the node has lost its data, run `rabbitmq-hot-backup recover`. If the change is intended, run `rabbitmqctl hot_backup_status --acknowledge-identity`."

      - alert: RabbitMQBackupTimelineChanged
        expr: |
          (rabbitmq_hot_backup_timeline_changed == 1)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        labels:
          severity: warning
        annotations:
          summary: "The data of {{ $labels.rabbitmq_node }} was restored or cloned, and retention does not apply to the other timeline"
          description: "Run `rabbitmqctl hot_backup_status`, then confirm the succession or acknowledge it."

      - alert: RabbitMQBackupDegraded
        expr: |
          (rabbitmq_hot_backup_last_degraded == 1)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 1h
        labels:
          severity: warning
        annotations:
          summary: "The newest backup of {{ $labels.rabbitmq_node }} lacks nodes or messages"
          description: "`rabbitmq-hot-backup show` lists what it lacks."

      - alert: RabbitMQBackupFails
        expr: |
          (sum by (instance, kind, reason) (increase(rabbitmq_hot_backup_failures_total{reason!="cancelled"}[1h])) > 0)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        labels:
          severity: warning
        annotations:
          summary: "A {{ $labels.kind }} job on {{ $labels.rabbitmq_node }} failed ({{ $labels.reason }})"
          description: "Run `rabbitmqctl hot_backup_status` or see the broker's log for the cause and the fix."

      - alert: RabbitMQBackupMissed
        expr: |
          (time() - rabbitmq_hot_backup_next_run_timestamp_seconds > 600)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        labels:
          severity: warning
        annotations:
          summary: "A scheduled {{ $labels.kind }} on {{ $labels.rabbitmq_node }} did not start"
          description: "It was due {{ $value | humanizeDuration }} ago."

      - alert: RabbitMQBackupPauseTooLong
        expr: |
          (rabbitmq_hot_backup_last_pause_seconds > 0.25)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        labels:
          severity: warning
        annotations:
          summary: "The last backup paused {{ $labels.rabbitmq_node }} for {{ $value | humanizeDuration }}"
          description: "Back up at a quieter time, use a faster disk, or lower hot_backup.max_pause."

      - alert: RabbitMQBackupSpaceLow
        expr: |
          (
            rabbitmq_hot_backup_repository_free_bytes < 2 * rabbitmq_hot_backup_last_size_bytes
            or rabbitmq_hot_backup_repository_free_bytes < 0.1 * rabbitmq_hot_backup_repository_capacity_bytes
          )
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 30m
        labels:
          severity: warning
        annotations:
          summary: "The repository of {{ $labels.rabbitmq_node }} is running out of disk space"
          description: "{{ $value | humanize1024 }}B are free. Keep fewer backups, or use a larger disk."

      - alert: RabbitMQBackupRepositoryUnreadable
        expr: |
          (
            rabbitmq_hot_backup_repository_readable == 0
            or rabbitmq_hot_backup_backups_unreadable > 0
          )
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 10m
        labels:
          severity: critical
        annotations:
          summary: "The repository of {{ $labels.rabbitmq_node }}, or a backup in it, cannot be read"
          description: "Run `rabbitmq-hot-backup list` as the user that RabbitMQ runs as."

      - alert: RabbitMQBackupTakesTooLong
        expr: |
          (
            min_over_time(rabbitmq_hot_backup_running{kind="backup"}[6h]) == 1
            and rabbitmq_hot_backup_running{kind="backup"} offset 6h
            unless increase(rabbitmq_hot_backup_completed_total{kind="backup"}[6h]) > 0
          )
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        labels:
          severity: warning
        annotations:
          summary: "A backup of {{ $labels.rabbitmq_node }} has been running for six hours"
          description: "See its progress under Admin > Backups. Raise hot_backup.rate_limit, or check the storage."

      - alert: RabbitMQMessageLogDropping
        expr: |
          (rabbitmq_hot_backup_message_log_dropping == 1)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        labels:
          severity: critical
        annotations:
          summary: "The message log of {{ $labels.rabbitmq_node }} is not recording all messages"
          description: "Queues are not affected. Run `rabbitmq-hot-backup check` for the cause and the fix."

      # The plugin requests a backup at half the limit.
      - alert: RabbitMQMessageLogSpoolFilling
        expr: |
          (rabbitmq_hot_backup_message_log_spool_bytes / rabbitmq_hot_backup_message_log_spool_limit_bytes > 0.75)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The message log of {{ $labels.rabbitmq_node }} has filled {{ $value | humanizePercentage }} of its spool"
          description: "Check that backups succeed. Back up more often, or raise hot_backup.message_log.max_spool."

      # It fires until the gap is older than hot_backup.message_log.keep.
      - alert: RabbitMQMessageLogGap
        expr: |
          (rabbitmq_hot_backup_message_log_gaps > 0)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        labels:
          severity: warning
        annotations:
          summary: "The message log of {{ $labels.rabbitmq_node }} has gaps"
          description: "A replay may lack messages. Run `rabbitmq-hot-backup check` for the period and the cause."

      - alert: RabbitMQUndoLogDropping
        expr: |
          (rabbitmq_hot_backup_undo_log_dropping == 1)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 5m
        labels:
          severity: warning
        annotations:
          summary: "The undo log of {{ $labels.rabbitmq_node }} is not recording all messages"
          description: "An undo may be incomplete. Run `rabbitmq-hot-backup check` for the cause and the fix."

      # The lag includes the primary's backup interval. This threshold suits a backup every few minutes or more often.
      - alert: RabbitMQStandbyLags
        expr: |
          (rabbitmq_hot_backup_standby_lag_seconds - rabbitmq_hot_backup_standby_delay_seconds > 600)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 5m
        labels:
          severity: critical
        annotations:
          summary: "The standby {{ $labels.rabbitmq_node }} is {{ $value | humanizeDuration }} behind its configured delay"
          description: "Check that the primary creates backups, and that the standby's follower is running and can read the repository."

      - alert: RabbitMQStandbyStopped
        expr: |
          (rabbitmq_hot_backup_standby_state{state="stopped"} == 1)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        labels:
          severity: critical
        annotations:
          summary: "The standby {{ $labels.rabbitmq_node }} has stopped following"
          description: "Run `rabbitmqctl hot_backup_status` for the reason. Promote the standby, or run `rabbitmq-hot-backup standby resume`."

      # There is no lag metric before the first backup is applied.
      - alert: RabbitMQStandbyNotStarted
        expr: |
          (
            rabbitmq_hot_backup_standby_delay_seconds
            unless on (instance) rabbitmq_hot_backup_standby_lag_seconds
          )
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 1h
        labels:
          severity: critical
        annotations:
          summary: "The standby {{ $labels.rabbitmq_node }} has not applied any backup, and creates none of its own"
          description: "Run `rabbitmqctl hot_backup_status` for the reason. If the broker should not be a standby, remove hot_backup.standby.repository."

      - alert: RabbitMQStandbyDiffers
        expr: |
          (rabbitmq_hot_backup_standby_problems > 0)
          * on (instance) group_left (rabbitmq_cluster, rabbitmq_node) instance:rabbitmq_node:info
        for: 15m
        labels:
          severity: warning
        annotations:
          summary: "The standby {{ $labels.rabbitmq_node }} differs from the last backup it applied"
          description: "Run `rabbitmqctl hot_backup_status` to list the differences."
