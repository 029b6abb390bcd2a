# The repository that all nodes share. Deleting this PVC deletes the backups, so keep it out of the cluster's file.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: hot-backups
spec:
  accessModes: [ReadWriteMany]
  resources:
    requests:
      storage: 50Gi
