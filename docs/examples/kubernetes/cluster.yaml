# A cluster that backs itself up every ten seconds, for RabbitMQ's cluster operator. An init container copies the plugin into the
# official image. Replace registry.example.com with the registry that has your image: see kubernetes.md.
# The PVC hot-backups is defined in backups.yaml.
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata:
  name: hot
spec:
  image: rabbitmq:4.2-management
  replicas: 3
  persistence:
    storage: 10Gi
  # This limit includes drills, which need 192 MiB for each node of the backup.
  resources:
    requests: {cpu: "1", memory: 4Gi}
    limits: {cpu: "2", memory: 4Gi}
  rabbitmq:
    additionalPlugins: [rabbitmq_hot_backup]
    additionalConfig: |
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
            volumes:
              - name: hot-backup-plugin
                emptyDir: {}
              - name: hot-backups
                persistentVolumeClaim:
                  claimName: hot-backups
