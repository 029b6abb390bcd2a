# Like encrypted.yaml, with the backups in S3. The Secret hot-backup-s3 holds AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and AWS_REGION,
# and for S3-compatible object storage also AWS_ENDPOINT_URL_S3.
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata:
  name: hot
spec:
  image: rabbitmq:4.2-management
  replicas: 3
  persistence:
    storage: 10Gi
  resources:
    requests: {cpu: "1", memory: 4Gi}
    limits: {cpu: "2", memory: 4Gi}
  rabbitmq:
    additionalPlugins: [rabbitmq_hot_backup]
    additionalConfig: |
      hot_backup.repository = s3://backups/hot
      hot_backup.encryption.key_file = /etc/hot-backup/key
      hot_backup.schedule = @every 10s
      hot_backup.retention.keep_within = 15min
      hot_backup.retention.keep_minutely = 120
      hot_backup.retention.keep_hourly = 25
      hot_backup.retention.keep_daily = 7
  override:
    statefulSet:
      spec:
        template:
          spec:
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
            containers:
              - name: rabbitmq
                envFrom:
                  - secretRef:
                      name: hot-backup-s3
                volumeMounts:
                  - name: hot-backup-plugin
                    mountPath: /opt/rabbitmq/plugins/rabbitmq_hot_backup
                  - name: hot-backup-key
                    mountPath: /etc/hot-backup
                    readOnly: true
            volumes:
              - name: hot-backup-key
                secret:
                  secretName: hot-backup-key
              - name: hot-backup-plugin
                emptyDir: {}
