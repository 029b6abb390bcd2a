# Recreates the cluster of cluster.yaml from its latest backup: each pod restores its own part before its server starts. Remove
# hot-backup-restore once all nodes run, or no new node can join the cluster.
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
  override:
    statefulSet:
      spec:
        template:
          spec:
            initContainers:
              - name: hot-backup-plugin
                image: registry.example.com/rabbitmq-hot-backup:1.2.0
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
              - name: hot-backup-restore
                image: registry.example.com/rabbitmq-hot-backup:1.2.0
                env:
                  - name: POD
                    valueFrom:
                      fieldRef:
                        fieldPath: metadata.name
                  - name: NAMESPACE
                    valueFrom:
                      fieldRef:
                        fieldPath: metadata.namespace
                  # To check that pods which are already running were restored from the same backup.
                  - name: RABBITMQ_ERLANG_COOKIE
                    valueFrom:
                      secretKeyRef: {name: hot-erlang-cookie, key: .erlang.cookie}
                  # All pods must restore the same backup. Set an ID if a backup may be created meanwhile,
                  # or if the cluster has run with other data since, which makes latest ambiguous.
                  - name: BACKUP
                    value: latest
                  - name: RABBITMQ_HOT_BACKUP_REPOSITORY
                    value: /var/backups/rabbitmq
                  # For encrypted backups, uncomment this and the two entries named hot-backup-key.
                  #- {name: RABBITMQ_HOT_BACKUP_KEY_FILE, value: /etc/hot-backup/key}
                command:
                  - sh
                  - -c
                  - |
                    node=rabbit@$POD.hot-nodes.$NAMESPACE
                    data=/var/lib/rabbitmq/mnesia/$node
                    [ -e "$data" ] || rabbitmq-hot-backup restore "$BACKUP" --part "$node" --target-dir "$data"
                resources:
                  limits: {cpu: "1", memory: 1Gi}
                securityContext:
                  allowPrivilegeEscalation: false
                  runAsNonRoot: true
                  capabilities:
                    drop: [ALL]
                volumeMounts:
                  # Also mount any separate volumes for quorum queues or streams, as in the rabbitmq container.
                  - name: persistence
                    mountPath: /var/lib/rabbitmq/mnesia
                  - name: hot-backups
                    mountPath: /var/backups/rabbitmq
                  #- {name: hot-backup-key, mountPath: /etc/hot-backup, readOnly: true}
            containers:
              - name: rabbitmq
                volumeMounts:
                  - name: hot-backup-plugin
                    mountPath: /opt/rabbitmq/plugins/rabbitmq_hot_backup
                  - name: hot-backups
                    mountPath: /var/backups/rabbitmq
            volumes:
              #- {name: hot-backup-key, secret: {secretName: hot-backup-key}}
              - name: hot-backup-plugin
                emptyDir: {}
              - name: hot-backups
                persistentVolumeClaim:
                  claimName: hot-backups
