# A copy whose spool outlives its pod. It needs a secret "lockstep" with the keys token, source-password and target-password.
apiVersion: v1
kind: ConfigMap
metadata:
  name: lockstep-sync
data:
  sync.yaml: |
    from: 'redis://source.example:6379?passwordFile=/run/secrets/lockstep/source-password'
    to: 'redis://target.example:6379?passwordFile=/run/secrets/lockstep/target-password'
    verify-every: 6h
    listen: '0.0.0.0:9641'
    token-file: /run/secrets/lockstep/token
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: lockstep-sync
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 10Gi # more than spool-size (8G) for each shard of the source
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: lockstep-sync
spec:
  # Only one process at a time may use the volume.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: lockstep-sync
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockstep-sync
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: sync
          image: registry.example/lockstep:0.2.0 # build it from lockstep-ops/Dockerfile
          args: [sync, --log, --config, /etc/lockstep/sync.yaml]
          ports:
            - {name: http, containerPort: 9641}
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /readyz, port: http}
            timeoutSeconds: 5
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
            name: lockstep-sync
        - name: secrets
          secret:
            secretName: lockstep
            defaultMode: 0440
        - name: state
          persistentVolumeClaim:
            claimName: lockstep-sync
        - name: tmp
          emptyDir: {}
---
apiVersion: v1
kind: Service
metadata:
  name: lockstep-sync
spec:
  # A copy that is behind is not ready, and just then watch and Prometheus must reach it.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: lockstep-sync
  ports:
    - {name: http, port: 9641, targetPort: http}
