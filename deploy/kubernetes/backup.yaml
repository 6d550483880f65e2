# A backup on a volume. It needs the same secret as sync.yaml.
apiVersion: v1
kind: ConfigMap
metadata:
  name: lockstep-backup
data:
  backup.yaml: |
    from: 'redis://source.example:6379?passwordFile=/run/secrets/lockstep/source-password'
    # Not the root of the volume, which may have lost+found.
    dir: /var/lib/lockstep/backup
    keep: 7d
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: lockstep-backup
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 100Gi # the snapshots and all writes of the time to keep
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: lockstep-backup
spec:
  # Only one process at a time may use the volume.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: lockstep-backup
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockstep-backup
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        # Otherwise each start goes through all files, and opens them to the group.
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: backup
          image: registry.example/lockstep:0.2.0 # build it from lockstep-ops/Dockerfile
          args: [backup, --log, --config, /etc/lockstep/backup.yaml]
          resources:
            requests: {cpu: 100m, memory: 512Mi}
            limits: {memory: 1Gi} # Java takes a quarter for its heap
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: config, mountPath: /etc/lockstep, readOnly: true}
            - {name: secrets, mountPath: /run/secrets/lockstep, readOnly: true}
            - {name: state, mountPath: /var/lib/lockstep}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap:
            name: lockstep-backup
        - name: secrets
          secret:
            secretName: lockstep
            defaultMode: 0440
        - name: state
          persistentVolumeClaim:
            claimName: lockstep-backup
        - name: tmp
          emptyDir: {}
