# The cluster of cluster.yaml, made anew from its last backup: each pod restores its own part before its server starts. Take
# hot-backup-restore out when all nodes run, or no new node can join the cluster.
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
              - name: hot-backup-restore
                image: registry.example.com/rabbitmq-hot-backup:1.0.0
                env:
                  - name: POD
                    valueFrom:
                      fieldRef:
                        fieldPath: metadata.name
                  - name: NAMESPACE
                    valueFrom:
                      fieldRef:
                        fieldPath: metadata.namespace
                  # An ID, when a backup may be made meanwhile: all pods have to restore the same one.
                  # Also when the cluster has run with other data since, which makes latest ambiguous.
                  - name: BACKUP
                    value: latest
                  - name: RABBITMQ_HOT_BACKUP_REPOSITORY
                    value: /var/backups/rabbitmq
                command:
                  - sh
                  - -c
                  - |
                    node=rabbit@$POD.hot-nodes.$NAMESPACE
                    data=/var/lib/rabbitmq/mnesia/$node
                    [ -e "$data" ] || rabbitmq-hot-backup restore "$BACKUP" --part "$node" --target-dir "$data"
                securityContext:
                  allowPrivilegeEscalation: false
                  runAsNonRoot: true
                  capabilities:
                    drop: [ALL]
                volumeMounts:
                  - name: persistence
                    mountPath: /var/lib/rabbitmq/mnesia
                  - name: hot-backups
                    mountPath: /var/backups/rabbitmq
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
