# A copy of a cluster that three members share, in place of sync.yaml. It needs the same secret, and Kubernetes 1.28 or later.
# After `lockstep cut-over` each pod ends with 0, and is restarted. It then refuses the target and ends with 1, until you delete the set.
apiVersion: v1
kind: ConfigMap
metadata:
  name: lockstep-members
data:
  sync.yaml: |
    from: 'redis-cluster://source.example:7000?passwordFile=/run/secrets/lockstep/source-password'
    to: 'redis-cluster://target.example:7000?passwordFile=/run/secrets/lockstep/target-password'
    verify-every: 6h
    listen: '0.0.0.0:9641'
    token-file: /run/secrets/lockstep/token
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: lockstep-members
spec:
  # The same number stands in args. Never change it, or an option, while members run: scale to 0 first.
  replicas: 3
  # A member is ready only after its full copy, for which the next one should not wait.
  podManagementPolicy: Parallel
  serviceName: lockstep-members
  selector:
    matchLabels:
      app.kubernetes.io/name: lockstep-members
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockstep-members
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
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              app.kubernetes.io/name: lockstep-members
      containers:
        - name: sync
          image: registry.example/lockstep:0.2.0 # build it from lockstep-ops/Dockerfile
          args: [sync, --log, --config, /etc/lockstep/sync.yaml, --member, '$(MEMBER)/3']
          env:
            - name: MEMBER
              valueFrom:
                fieldRef:
                  fieldPath: metadata.labels['apps.kubernetes.io/pod-index']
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
            requests: {cpu: "1", memory: 1Gi}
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
            name: lockstep-members
        - name: secrets
          secret:
            secretName: lockstep
            defaultMode: 0440
        - name: tmp
          emptyDir: {}
  volumeClaimTemplates:
    - metadata:
        name: state
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests:
            storage: 40Gi # more than spool-size (8G) for each shard that a member follows; a moved slot adds one
---
apiVersion: v1
kind: Service
metadata:
  name: lockstep-members
spec:
  # Each pod gets a name of its own, such as lockstep-members-0.lockstep-members.
  clusterIP: None
  # A member that is behind is not ready, and just then watch and Prometheus must reach it.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: lockstep-members
  ports:
    - {name: http, port: 9641, targetPort: http}
