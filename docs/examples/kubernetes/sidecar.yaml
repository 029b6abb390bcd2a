# A single-node broker with a sidecar container that creates, verifies and prunes backups continuously, within its own resource limits.
# The plugin still runs in the broker, where it pauses the node and exports the metrics. The PVC hot-backups is defined in backups.yaml.
apiVersion: rabbitmq.com/v1beta1
kind: RabbitmqCluster
metadata:
  name: hot
spec:
  image: rabbitmq:4.2-management
  replicas: 1
  persistence:
    storage: 10Gi
  rabbitmq:
    additionalPlugins: [rabbitmq_hot_backup]
    # The node has no schedule of its own, which would turn this on.
    additionalConfig: |
      hot_backup.undo_log = true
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
              # Restores the latest backup if the data volume is lost. To start empty on purpose, remove it for one start.
              - name: hot-backup-if-lost
                image: registry.example.com/rabbitmq-hot-backup:3.0.0
                env:
                  - name: POD
                    valueFrom:
                      fieldRef:
                        fieldPath: metadata.name
                  - name: NAMESPACE
                    valueFrom:
                      fieldRef:
                        fieldPath: metadata.namespace
                command:
                  - sh
                  - -c
                  - |
                    node=rabbit@$POD.hot-nodes.$NAMESPACE
                    exec rabbitmq-hot-backup restore latest --target-dir "/var/lib/rabbitmq/mnesia/$node" --if-lost
                resources:
                  limits: {cpu: "1", memory: 1Gi}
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
                  # The metrics, the health check and the management page read the repository.
                  - name: hot-backups
                    mountPath: /var/backups/rabbitmq
              - name: hot-backup
                image: registry.example.com/rabbitmq-hot-backup:3.0.0
                env:
                  - name: POD
                    valueFrom:
                      fieldRef:
                        fieldPath: metadata.name
                  - name: NAMESPACE
                    valueFrom:
                      fieldRef:
                        fieldPath: metadata.namespace
                  - name: RABBITMQ_HOT_BACKUP_REPOSITORY
                    value: /var/backups/rabbitmq
                command:
                  - sh
                  - -c
                  - |
                    node=rabbit@$POD.hot-nodes.$NAMESPACE
                    # As process 1, the shell ignores SIGTERM unless it has a trap, which can interrupt only `wait`.
                    trap 'exit 0' TERM
                    while true; do
                        # The broker starts at the same time as this container.
                        until rabbitmq-hot-backup create --node "$node" \
                            --cookie-file /var/lib/rabbitmq/.erlang.cookie; do sleep 30; done
                        # Old backups are deleted only after the new one was verified.
                        rabbitmq-hot-backup verify latest --new &&
                            rabbitmq-hot-backup prune --source "$node" --keep-within 15min \
                                --keep-minutely 120 --keep-hourly 48 --keep-daily 7
                        sleep 10
                    done &
                    wait
                resources:
                  limits:
                    cpu: 500m
                    memory: 512Mi
                securityContext:
                  allowPrivilegeEscalation: false
                  runAsNonRoot: true
                  capabilities:
                    drop: [ALL]
                volumeMounts:
                  # The node's cookie, and its data directory at the same path.
                  - name: rabbitmq-erlang-cookie
                    mountPath: /var/lib/rabbitmq
                  - name: persistence
                    mountPath: /var/lib/rabbitmq/mnesia
                  - name: hot-backups
                    mountPath: /var/backups/rabbitmq
            volumes:
              - name: hot-backup-plugin
                emptyDir: {}
              - name: hot-backups
                persistentVolumeClaim:
                  claimName: hot-backups
