# Values for Bitnami's RabbitMQ chart: see "Use a Helm chart" in kubernetes.md. Replace
# registry.example.com with the registry that has your image.
resources:
  requests: {cpu: "1", memory: 4Gi}
  limits: {cpu: "2", memory: 4Gi}
# This replaces the chart's default, rabbitmq_auth_backend_ldap. Separate names with spaces.
extraPlugins: rabbitmq_hot_backup
extraConfiguration: |
  hot_backup.encryption.key_file = /etc/hot-backup/key
extraEnvVarsSecret: hot-backup-s3
initContainers:
  - name: hot-backup-plugin
    image: registry.example.com/rabbitmq-hot-backup:3.0.0
    command: [cp, -Rf, /opt/hot-backup/., /plugin/]
    resources:
      limits: {cpu: 500m, memory: 128Mi}
    securityContext:
      allowPrivilegeEscalation: false
      runAsNonRoot: true
      capabilities:
        drop: [ALL]
      seccompProfile:
        type: RuntimeDefault
    volumeMounts:
      - name: hot-backup-plugin
        mountPath: /plugin
extraVolumeMounts:
  - name: hot-backup-plugin
    mountPath: /opt/bitnami/rabbitmq/plugins/rabbitmq_hot_backup
  # The default repository. Without this mount, it is on the read-only root file system.
  - name: hot-backups
    mountPath: /var/backups/rabbitmq
  - name: hot-backup-key
    mountPath: /etc/hot-backup
    readOnly: true
extraVolumes:
  - name: hot-backup-plugin
    emptyDir: {}
  - name: hot-backups
    persistentVolumeClaim:
      claimName: hot-backups
  - name: hot-backup-key
    secret:
      secretName: hot-backup-key
