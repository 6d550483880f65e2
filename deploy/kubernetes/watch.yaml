# The page, metrics and alarms, with a history that outlives the pod. It needs the same secret as sync.yaml,
# and a secret "lockstep-alarm" with the key url.
apiVersion: v1
kind: ConfigMap
metadata:
  name: lockstep-watch
data:
  watch.yaml: |
    deployments:
      - 'source=redis://source.example:6379?passwordFile=/run/secrets/lockstep/source-password'
    copy:
      - 'standby=http://lockstep-sync:9641'
      # With sync-members.yaml, these instead:
      # - 'standby=http://lockstep-members-0.lockstep-members:9641'
      # - 'standby=http://lockstep-members-1.lockstep-members:9641'
      # - 'standby=http://lockstep-members-2.lockstep-members:9641'
    alarm:
      - 'slack=file:/run/secrets/lockstep-alarm/url'
    listen: '0.0.0.0:9640'
    token-file: /run/secrets/lockstep/token
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: lockstep-watch
spec:
  accessModes: [ReadWriteOnce]
  resources:
    requests:
      storage: 1Gi
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: lockstep-watch
spec:
  # Only one process at a time may use the volume.
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: lockstep-watch
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockstep-watch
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
        - name: watch
          image: registry.example/lockstep:0.2.0 # build it from lockstep-ops/Dockerfile
          args: [watch, --config, /etc/lockstep/watch.yaml]
          ports:
            - {name: http, containerPort: 9640}
          startupProbe:
            httpGet: {path: /healthz, port: http}
            periodSeconds: 2
            failureThreshold: 60
          livenessProbe:
            httpGet: {path: /healthz, port: http}
            timeoutSeconds: 5
          readinessProbe:
            httpGet: {path: /healthz, port: http}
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
            - {name: alarm, mountPath: /run/secrets/lockstep-alarm, readOnly: true}
            - {name: state, mountPath: /var/lib/lockstep}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap:
            name: lockstep-watch
        - name: secrets
          secret:
            secretName: lockstep
            defaultMode: 0440
        - name: alarm
          secret:
            secretName: lockstep-alarm
            defaultMode: 0440
        - name: state
          persistentVolumeClaim:
            claimName: lockstep-watch
        - name: tmp
          emptyDir: {}
---
apiVersion: v1
kind: Service
metadata:
  name: lockstep-watch
spec:
  selector:
    app.kubernetes.io/name: lockstep-watch
  ports:
    - {name: http, port: 9640, targetPort: http}
