# Like cluster.yaml, with encrypted backups. The Secret holds the output of `rabbitmq-hot-backup key generate`. The PVC hot-backups is
# defined in backups.yaml.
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
                volumeMounts:
                  - name: hot-backup-plugin
                    mountPath: /opt/rabbitmq/plugins/rabbitmq_hot_backup
                  - name: hot-backups
                    mountPath: /var/backups/rabbitmq
                  - name: hot-backup-key
                    mountPath: /etc/hot-backup
                    readOnly: true
            volumes:
              - name: hot-backup-key
                secret:
                  secretName: hot-backup-key
              - name: hot-backup-plugin
                emptyDir: {}
              - name: hot-backups
                persistentVolumeClaim:
                  claimName: hot-backups
