# Like s3.yaml, as values for the RabbitMQ chart of CloudPirates, which runs the official image. Replace registry.example.com with
# the registry that has your image: see kubernetes.md.
image:
  tag: 4.2-management
resources:
  requests: {cpu: "1", memory: 4Gi}
  limits: {cpu: "2", memory: 4Gi}
additionalPlugins: [rabbitmq_hot_backup]
config:
  extraConfiguration: |
    hot_backup.repository = s3://backups/hot
    hot_backup.encryption.key_file = /etc/hot-backup/key
    hot_backup.schedule = @every 10s
    hot_backup.retention.keep_within = 15min
    hot_backup.retention.keep_minutely = 120
    hot_backup.retention.keep_hourly = 25
    hot_backup.retention.keep_daily = 7
extraEnvVars:
  - name: AWS_ACCESS_KEY_ID
    valueFrom: {secretKeyRef: {name: hot-backup-s3, key: AWS_ACCESS_KEY_ID}}
  - name: AWS_SECRET_ACCESS_KEY
    valueFrom: {secretKeyRef: {name: hot-backup-s3, key: AWS_SECRET_ACCESS_KEY}}
  - name: AWS_REGION
    valueFrom: {secretKeyRef: {name: hot-backup-s3, key: AWS_REGION}}
  - name: AWS_ENDPOINT_URL_S3
    valueFrom: {secretKeyRef: {name: hot-backup-s3, key: AWS_ENDPOINT_URL_S3, optional: true}}
customScripts:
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
      volumeMounts:
        - name: hot-backup-plugin
          mountPath: /plugin
extraVolumeMounts:
  - name: hot-backup-plugin
    mountPath: /opt/rabbitmq/plugins/rabbitmq_hot_backup
  - name: hot-backup-key
    mountPath: /etc/hot-backup
    readOnly: true
extraVolumes:
  - name: hot-backup-key
    secret:
      secretName: hot-backup-key
  - name: hot-backup-plugin
    emptyDir: {}
