# Unit tests of docs/prometheus-alerts.yml, for `promtool test rules`. Each one lists all alerts that fire.
rule_files:
  - ../../docs/prometheus-alerts.yml
evaluation_interval: 5m
tests:
  - name: a healthy node
    interval: 5m
    input_series:
      - {series: 'rabbitmq_identity_info{instance="a", rabbitmq_cluster="shop", rabbitmq_node="rabbit@a"}', values: 1+0x430}
      - {series: 'up{instance="a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_up{instance="a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_repository_readable{instance="a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_last_verified_timestamp_seconds{instance="a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_last_verified_age_seconds{instance="a"}', values: 90000+0x430}
      - {series: 'rabbitmq_hot_backup_copy_configured{instance="a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_last_copy_timestamp_seconds{instance="a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_last_copy_age_seconds{instance="a"}', values: 100000+0x430}
      - {series: 'rabbitmq_hot_backup_last_check_ok{instance="a", kind="verify"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_failures_total{instance="a", kind="backup", reason="cancelled"}', values: 0+1x430}
    promql_expr_test:
      - expr: group by (alertname, rabbitmq_node) (ALERTS{alertstate="firing"})
        eval_time: 35h
        exp_samples: []

  - name: old backups and copies, with two endpoints scraped
    interval: 5m
    input_series:
      - {series: 'rabbitmq_identity_info{instance="a", rabbitmq_cluster="shop", rabbitmq_node="rabbit@a"}', values: 1+0x430}
      - {series: 'rabbitmq_identity_info{instance="a", rabbitmq_cluster="shop", rabbitmq_node="rabbit@a", rabbitmq_endpoint="per-object"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_last_verified_age_seconds{instance="a"}', values: 0+300x430}
      - {series: 'rabbitmq_hot_backup_last_copy_age_seconds{instance="a"}', values: 0+300x430}
    promql_expr_test:
      - expr: group by (alertname, rabbitmq_node) (ALERTS{alertstate="firing"})
        eval_time: 35h
        exp_samples:
          - {labels: '{alertname="RabbitMQBackupTooOld", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQBackupCopyTooOld", rabbitmq_node="rabbit@a"}', value: 1}
    alert_rule_test:
      - alertname: RabbitMQBackupCopyTooOld
        eval_time: 35h
        exp_alerts:
          - exp_labels: {severity: critical, instance: a, rabbitmq_cluster: shop, rabbitmq_node: rabbit@a}
            exp_annotations:
              summary: rabbit@a has no recent off-site copy
              description: The newest one is 1d 11h 0m 0s old. Run `rabbitmqctl hot_backup_status`, and check the destination in hot_backup.copy_to.

  - name: continuous backups have stopped on a, b is in a drill, and c has hourly ones
    interval: 1m
    input_series:
      - {series: 'rabbitmq_hot_backup_up{instance="a"}', values: 1+0x60}
      - {series: 'rabbitmq_hot_backup_next_run_timestamp_seconds{instance="a", kind="backup"}', values: 10+60x60}
      - {series: 'rabbitmq_hot_backup_last_verified_age_seconds{instance="a"}', values: 0+60x60}
      - {series: 'rabbitmq_hot_backup_last_copy_age_seconds{instance="a"}', values: 0+60x60}
      - {series: 'rabbitmq_hot_backup_up{instance="b"}', values: 1+0x60}
      - {series: 'rabbitmq_hot_backup_next_run_timestamp_seconds{instance="b", kind="backup"}', values: 10+60x60}
      - {series: 'rabbitmq_hot_backup_last_verified_age_seconds{instance="b"}', values: 0+60x60}
      - {series: 'rabbitmq_hot_backup_last_copy_age_seconds{instance="b"}', values: 10+0x60}
      - {series: 'rabbitmq_hot_backup_running{instance="b", kind="drill"}', values: 1+0x60}
      - {series: 'rabbitmq_hot_backup_up{instance="c"}', values: 1+0x60}
      - {series: 'rabbitmq_hot_backup_next_run_timestamp_seconds{instance="c", kind="backup"}', values: 3600+0x60}
      - {series: 'rabbitmq_hot_backup_last_verified_age_seconds{instance="c"}', values: 0+60x60}
      - {series: 'rabbitmq_hot_backup_last_copy_age_seconds{instance="c"}', values: 0+60x60}
    promql_expr_test:
      - expr: group by (alertname, rabbitmq_node) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="RabbitMQBackupTooOld", rabbitmq_node="a"}', value: 1}
          - {labels: '{alertname="RabbitMQBackupCopyTooOld", rabbitmq_node="a"}', value: 1}

  - name: no backup and no copy
    interval: 5m
    input_series:
      - {series: 'rabbitmq_identity_info{instance="a", rabbitmq_cluster="shop", rabbitmq_node="rabbit@a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_repository_readable{instance="a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_copy_configured{instance="a"}', values: 1+0x430}
    promql_expr_test:
      - expr: group by (alertname, rabbitmq_node) (ALERTS{alertstate="firing"})
        eval_time: 35h
        exp_samples:
          - {labels: '{alertname="RabbitMQNeverBackedUp", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQBackupNeverCopied", rabbitmq_node="rabbit@a"}', value: 1}

  - name: a standby needs neither
    interval: 5m
    input_series:
      - {series: 'rabbitmq_identity_info{instance="a", rabbitmq_cluster="shop", rabbitmq_node="rabbit@a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_repository_readable{instance="a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_copy_configured{instance="a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_last_copy_age_seconds{instance="a"}', values: 200000+0x430}
      - {series: 'rabbitmq_hot_backup_last_verified_age_seconds{instance="a"}', values: 200000+0x430}
      - {series: 'rabbitmq_hot_backup_standby_state{instance="a", state="following"}', values: 1+0x430}
    promql_expr_test:
      - expr: group by (alertname, rabbitmq_node) (ALERTS{alertstate="firing"})
        eval_time: 35h
        exp_samples: []

  - name: without rabbitmq_identity_info the address is the name
    interval: 5m
    input_series:
      - {series: 'rabbitmq_hot_backup_up{instance="a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_identity_changed{instance="a"}', values: 1+0x430}
    promql_expr_test:
      - expr: group by (alertname, rabbitmq_node) (ALERTS{alertstate="firing"})
        eval_time: 1h
        exp_samples:
          - {labels: '{alertname="RabbitMQBackupIdentityChanged", rabbitmq_node="a"}', value: 1}

  - name: a restored node makes degraded backups
    interval: 5m
    input_series:
      - {series: 'rabbitmq_hot_backup_up{instance="a"}', values: 1+0x30}
      - {series: 'rabbitmq_hot_backup_timeline_changed{instance="a"}', values: 1+0x30}
      - {series: 'rabbitmq_hot_backup_last_degraded{instance="a"}', values: 1+0x30}
    promql_expr_test:
      - expr: group by (alertname, rabbitmq_node) (ALERTS{alertstate="firing"})
        eval_time: 90m
        exp_samples:
          - {labels: '{alertname="RabbitMQBackupTimelineChanged", rabbitmq_node="a"}', value: 1}
          - {labels: '{alertname="RabbitMQBackupDegraded", rabbitmq_node="a"}', value: 1}

  - name: a pod comes back at another address without the plugin
    interval: 5m
    input_series:
      - {series: 'rabbitmq_identity_info{instance="a", rabbitmq_cluster="shop", rabbitmq_node="rabbit@a"}', values: 1+0x5 stale}
      - {series: 'up{instance="a"}', values: 1+0x5 stale}
      - {series: 'rabbitmq_hot_backup_up{instance="a"}', values: 1+0x5 stale}
      - {series: 'rabbitmq_identity_info{instance="b", rabbitmq_cluster="shop", rabbitmq_node="rabbit@a"}', values: _x7 1+0x30}
      - {series: 'up{instance="b"}', values: _x7 1+0x30}
    promql_expr_test:
      - expr: group by (alertname, rabbitmq_node) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="RabbitMQBackupPluginGone", rabbitmq_node="rabbit@a"}', value: 1}

  - name: failures
    interval: 5m
    input_series:
      - {series: 'rabbitmq_identity_info{instance="a", rabbitmq_cluster="shop", rabbitmq_node="rabbit@a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_up{instance="a"}', values: 0+0x430}
      - {series: 'rabbitmq_hot_backup_last_check_ok{instance="a", kind="copy"}', values: 0+0x430}
      - {series: 'rabbitmq_hot_backup_failures_total{instance="a", kind="backup", reason="failed"}', values: 0+1x430}
      - {series: 'rabbitmq_hot_backup_next_run_timestamp_seconds{instance="a", kind="backup"}', values: 60+0x430}
      - {series: 'rabbitmq_hot_backup_last_pause_seconds{instance="a"}', values: 0.3+0x430}
      - {series: 'rabbitmq_hot_backup_repository_free_bytes{instance="a"}', values: 10+0x430}
      - {series: 'rabbitmq_hot_backup_last_size_bytes{instance="a"}', values: 6+0x430}
      - {series: 'rabbitmq_hot_backup_backups_unreadable{instance="a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_running{instance="a", kind="backup"}', values: 1+0x430}
    promql_expr_test:
      - expr: group by (alertname, rabbitmq_node) (ALERTS{alertstate="firing"})
        eval_time: 7h
        exp_samples:
          - {labels: '{alertname="RabbitMQBackupPluginFails", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQBackupDamaged", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQBackupFails", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQBackupMissed", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQBackupPauseTooLong", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQBackupSpaceLow", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQBackupRepositoryUnreadable", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQBackupTakesTooLong", rabbitmq_node="rabbit@a"}', value: 1}

  - name: a backup that is running at the first scrape
    interval: 1m
    input_series:
      - {series: 'rabbitmq_identity_info{instance="a", rabbitmq_cluster="shop", rabbitmq_node="rabbit@a"}', values: 1+0x3}
      - {series: 'rabbitmq_hot_backup_running{instance="a", kind="backup"}', values: 1+0x3}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 2m
        exp_samples: []

  - name: a message log that is healthy, and then overflows
    interval: 5m
    input_series:
      - {series: 'rabbitmq_identity_info{instance="a", rabbitmq_cluster="shop", rabbitmq_node="rabbit@a"}', values: 1+0x25}
      - {series: 'rabbitmq_hot_backup_message_log_spool_limit_bytes{instance="a"}', values: 100+0x25}
      - {series: 'rabbitmq_hot_backup_message_log_spool_bytes{instance="a"}', values: 60+0x12 100+0x12}
      - {series: 'rabbitmq_hot_backup_message_log_dropping{instance="a"}', values: 0+0x12 1+0x12}
      - {series: 'rabbitmq_hot_backup_undo_log_dropping{instance="a"}', values: 0+0x12 1+0x12}
      - {series: 'rabbitmq_hot_backup_message_log_gaps{instance="a"}', values: 0+0x12 2+0x12}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 1h
        exp_samples: []
      - expr: group by (alertname, rabbitmq_node) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="RabbitMQMessageLogDropping", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQMessageLogSpoolFilling", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQUndoLogDropping", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQMessageLogGap", rabbitmq_node="rabbit@a"}', value: 1}

  - name: a standby that has stopped
    interval: 5m
    input_series:
      - {series: 'rabbitmq_identity_info{instance="a", rabbitmq_cluster="shop", rabbitmq_node="rabbit@a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_standby_state{instance="a", state="stopped"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_standby_lag_seconds{instance="a"}', values: 5000+0x430}
      - {series: 'rabbitmq_hot_backup_standby_delay_seconds{instance="a"}', values: 3600+0x430}
      - {series: 'rabbitmq_hot_backup_standby_problems{instance="a"}', values: 2+0x430}
    promql_expr_test:
      - expr: group by (alertname, rabbitmq_node) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="RabbitMQStandbyLags", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQStandbyStopped", rabbitmq_node="rabbit@a"}', value: 1}
          - {labels: '{alertname="RabbitMQStandbyDiffers", rabbitmq_node="rabbit@a"}', value: 1}

  - name: a standby that never started
    interval: 5m
    input_series:
      - {series: 'rabbitmq_identity_info{instance="a", rabbitmq_cluster="shop", rabbitmq_node="rabbit@a"}', values: 1+0x430}
      - {series: 'rabbitmq_hot_backup_standby_delay_seconds{instance="a"}', values: 0+0x430}
    promql_expr_test:
      - expr: group by (alertname, rabbitmq_node) (ALERTS{alertstate="firing"})
        eval_time: 2h
        exp_samples:
          - {labels: '{alertname="RabbitMQStandbyNotStarted", rabbitmq_node="rabbit@a"}', value: 1}
