# A JSON patch for your own RabbitmqCluster: each pod without data restores its part of one backup before its server starts.
# The ConfigMap hot-backup-restore names that backup. See "Restore a cluster into new volumes" in kubernetes.md.
- {op: test, path: /spec/override/statefulSet/spec/template/spec/containers/0/name, value: rabbitmq}
- {op: test, path: /spec/override/statefulSet/spec/template/spec/initContainers/0/name, value: hot-backup-plugin}

# The new init container has the broker's mounts and variables, and so its backups, key and credentials.
- op: copy
  from: /spec/override/statefulSet/spec/template/spec/containers/0
  path: /spec/override/statefulSet/spec/template/spec/initContainers/1
- {op: add, path: /spec/override/statefulSet/spec/template/spec/initContainers/1/name, value: hot-backup-restore}
- {op: add, path: /spec/override/statefulSet/spec/template/spec/initContainers/1/lifecycle, value: null}
- {op: add, path: /spec/override/statefulSet/spec/template/spec/initContainers/1/livenessProbe, value: null}
- {op: add, path: /spec/override/statefulSet/spec/template/spec/initContainers/1/readinessProbe, value: null}
- {op: add, path: /spec/override/statefulSet/spec/template/spec/initContainers/1/startupProbe, value: null}
- op: copy
  from: /spec/override/statefulSet/spec/template/spec/initContainers/0/image
  path: /spec/override/statefulSet/spec/template/spec/initContainers/1/image
- op: copy
  from: /spec/override/statefulSet/spec/template/spec/initContainers/0/securityContext
  path: /spec/override/statefulSet/spec/template/spec/initContainers/1/securityContext
- op: add
  path: /spec/override/statefulSet/spec/template/spec/initContainers/1/resources
  value:
    limits: {cpu: "1", memory: 1Gi}

# The operator's volumes. The cookie is needed to check that running pods were restored from the same backup.
- op: add
  path: /spec/override/statefulSet/spec/template/spec/initContainers/1/volumeMounts/-
  value: {name: persistence, mountPath: /var/lib/rabbitmq/mnesia}
- op: add
  path: /spec/override/statefulSet/spec/template/spec/initContainers/1/volumeMounts/-
  value: {name: rabbitmq-confd, mountPath: /etc/rabbitmq/conf.d/90-userDefinedConfiguration.conf, subPath: userDefinedConfiguration.conf}
- op: add
  path: /spec/override/statefulSet/spec/template/spec/initContainers/1/volumeMounts/-
  value: {name: erlang-cookie-secret, mountPath: /cookie}

- op: add
  path: /spec/override/statefulSet/spec/template/spec/volumes/-
  value:
    name: hot-backup-restore
    projected:
      sources:
        - configMap: {name: hot-backup-restore, optional: true}
        - downwardAPI:
            items:
              - {path: pod, fieldRef: {fieldPath: metadata.name}}
              - {path: namespace, fieldRef: {fieldPath: metadata.namespace}}
- op: add
  path: /spec/override/statefulSet/spec/template/spec/initContainers/1/volumeMounts/-
  value: {name: hot-backup-restore, mountPath: /restore}

- op: add
  path: /spec/override/statefulSet/spec/template/spec/initContainers/1/command
  value:
    - sh
    - -ec
    - |
      pod=$(cat /restore/pod)
      node=rabbit@$pod.${pod%-server-*}-nodes.$(cat /restore/namespace)
      data=/var/lib/rabbitmq/mnesia/$node
      if [ -e "$data" ]; then
          echo "$node has data, so nothing is restored."
          exit 0
      fi
      # "latest" could mean another backup in each pod.
      if ! backup=$(grep -s '^[0-9].*Z$' /restore/backup); then
          rabbitmq-hot-backup list
          echo "Set \"backup\" in the ConfigMap hot-backup-restore to the ID of a backup of all nodes."
          exit 1
      fi
      summary=$(rabbitmq-hot-backup show "$backup")
      if echo "$summary" | grep '^missing  *rabbit@'; then
          echo "Backup $backup lacks a node. Choose a backup of all nodes."
          exit 1
      fi
      export RABBITMQ_ERLANG_COOKIE="$(cat /cookie/.erlang.cookie)"
      # The old pods were deleted with their volumes, so a pod that does not respond has not started yet.
      exec rabbitmq-hot-backup restore "$backup" --part "$node" --target-dir "$data" --no-require-down
