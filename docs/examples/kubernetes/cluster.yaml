# A cluster that backs itself up every night, for RabbitMQ's cluster operator. An init container brings the plugin into the official
# image; its own image is that of the Dockerfile here.

# All nodes write into one directory. The claim is made by itself: what the operator makes is deleted with the cluster.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: hot-backups
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 50Gi
---
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata:
  name: hot
spec:
  image: rabbitmq:4.2-management
  replicas: 3
  persistence:
    storage: 10Gi
  rabbitmq:
    additionalPlugins: [rabbitmq_hot_backup]
    additionalConfig: |
      hot_backup.schedule = 30 2 * * *
      hot_backup.retention.keep_daily = 7
  override:
    statefulSet:
      spec:
        template:
          spec:
            initContainers:
              - name: hot-backup-plugin
                image: registry.example.com/rabbitmq-hot-backup:1.0.0
                command: [cp, -R, /opt/hot-backup/., /plugin/]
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
