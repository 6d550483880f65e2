# Two proxies at lockstep-proxy:6379. They need a secret "lockstep" with the keys token and source-password.
apiVersion: v1
kind: ConfigMap
metadata:
  name: lockstep-proxy
data:
  proxy.yaml: |
    deployment: 'redis-sentinel://source.example:26379?passwordFile=/run/secrets/lockstep/source-password#mymaster'
    bind: 0.0.0.0
    listen: '0.0.0.0:9642'
    token-file: /run/secrets/lockstep/token
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: lockstep-proxy
spec:
  replicas: 2
  selector:
    matchLabels:
      app.kubernetes.io/name: lockstep-proxy
  template:
    metadata:
      labels:
        app.kubernetes.io/name: lockstep-proxy
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 10001
        fsGroup: 10001
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: proxy
          image: registry.example/lockstep:0.2.0 # build it from lockstep-ops/Dockerfile
          args: [proxy, --config, /etc/lockstep/proxy.yaml]
          ports:
            - {name: redis, containerPort: 6379}
            - {name: http, containerPort: 9642}
          lifecycle:
            preStop: # the Service must drop the pod before it stops listening
              exec: {command: [sleep, '5']}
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
            requests: {cpu: 100m, memory: 192Mi}
            limits: {memory: 1Gi} # Java takes a quarter for its heap
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
          volumeMounts:
            - {name: config, mountPath: /etc/lockstep, readOnly: true}
            - {name: secrets, mountPath: /run/secrets/lockstep, readOnly: true}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - name: config
          configMap:
            name: lockstep-proxy
        - name: secrets
          secret:
            secretName: lockstep
            defaultMode: 0440
        - name: tmp
          emptyDir: {}
---
apiVersion: v1
kind: Service
metadata:
  name: lockstep-proxy
spec:
  selector:
    app.kubernetes.io/name: lockstep-proxy
  ports:
    - {name: redis, port: 6379, targetPort: redis}
    - {name: http, port: 9642, targetPort: http}
