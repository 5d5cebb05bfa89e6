---
# Source: penstock/templates/workers.yaml
# The server has none, since that would keep its node from being drained.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: penstock-workers
  labels:
    app.kubernetes.io/name: penstock
    app.kubernetes.io/instance: penstock
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: penstock
      app.kubernetes.io/instance: penstock
      app.kubernetes.io/component: worker

---
# Source: penstock/templates/config.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: penstock
  labels:
    app.kubernetes.io/name: penstock
    app.kubernetes.io/instance: penstock
data:
  server.properties: |
    bootstrap.password.file=/etc/penstock/admin/password
    bootstrap.user=admin
    broker.advertised.listeners=SASL_SSL://penstock.penstock.svc:9093,SASL_PLAINTEXT://127.0.0.1:9092
    broker.listeners=SASL_SSL://0.0.0.0:9093,SASL_PLAINTEXT://127.0.0.1:9092
    broker.ssl.keystore.location=/etc/penstock/certificate/tls-combined.pem
    listeners=https://0.0.0.0:8443,http://127.0.0.1:8083
    listeners.https.ssl.endpoint.identification.algorithm=
    listeners.https.ssl.keystore.location=/etc/penstock/certificate/tls-combined.pem
    listeners.https.ssl.truststore.location=/etc/penstock/certificate/ca.crt
    rest.allowed.hosts=penstock,penstock.penstock,penstock.penstock.svc,penstock.penstock.svc.cluster.local
    secrets.key.file=/etc/penstock/admin/secrets.key
  worker.properties: |
    bootstrap.servers=penstock.penstock.svc:9093
    listeners=https://0.0.0.0:8443,http://127.0.0.1:8083
    listeners.https.ssl.endpoint.identification.algorithm=
    listeners.https.ssl.keystore.location=/etc/penstock/certificate/tls-combined.pem
    listeners.https.ssl.truststore.location=/etc/penstock/certificate/ca.crt
    rest.allowed.hosts=penstock,penstock.penstock,penstock.penstock.svc,penstock.penstock.svc.cluster.local
    rest.authentication=basic
    sasl.mechanism=SCRAM-SHA-512
    secrets.key.file=/etc/penstock/admin/secrets.key
    security.protocol=SASL_SSL
    ssl.truststore.location=/etc/penstock/certificate/ca.crt

---
# Source: penstock/templates/server.yaml
apiVersion: v1
kind: Service
metadata:
  name: penstock
  labels:
    app.kubernetes.io/name: penstock
    app.kubernetes.io/instance: penstock
spec:
  # A server with a full disk is not ready. Clients must still reach it, to read and to delete topics.
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: penstock
    app.kubernetes.io/instance: penstock
    app.kubernetes.io/component: server
  ports:
    - {name: rest, port: 8443, targetPort: rest}
    - {name: kafka, port: 9093, targetPort: kafka}
---
# Source: penstock/templates/workers.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: penstock-workers
  labels:
    app.kubernetes.io/name: penstock
    app.kubernetes.io/instance: penstock
spec:
  replicas: 0
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: penstock
      app.kubernetes.io/instance: penstock
      app.kubernetes.io/component: worker
  template:
    metadata:
      labels:
        app.kubernetes.io/name: penstock
        app.kubernetes.io/instance: penstock
        app.kubernetes.io/component: worker
      annotations:
        checksum/config: "d827049039f82a8b65a9b0f52e637cf3bc5d1e0dec7d6198edf901a5e3dcae7d"
    spec:
      # Kubernetes would add variables such as PENSTOCK_PORT, which the server would take for settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: penstock
          image: "penstock:dev"
          args: [worker, --config, /etc/penstock/config/worker.properties]
          ports:
            - {name: rest, containerPort: 8443}
          # Nothing answers while the broker builds its index again, which reads the whole log.
          startupProbe:
            httpGet: {path: /health/live, port: rest, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 10800
          livenessProbe:
            httpGet: {path: /health/live, port: rest, scheme: HTTPS}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health/ready, port: rest, scheme: HTTPS}
            timeoutSeconds: 10
          env:
            - name: PENSTOCK_REST_ADVERTISED_HOST_NAME
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
            - name: ADMIN_PASSWORD
              valueFrom: {secretKeyRef: {name: "penstock", key: password}}
            - name: PENSTOCK_SASL_JAAS_CONFIG
              value: org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="$(ADMIN_PASSWORD)";
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 1Gi
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/penstock}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/penstock/config, readOnly: true}
            - {name: secret, mountPath: /etc/penstock/admin, readOnly: true}
            - {name: certificate, mountPath: /etc/penstock/certificate, readOnly: true}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: config, configMap: {name: penstock}}
        - {name: secret, secret: {secretName: "penstock", defaultMode: 288, items: [{key: secrets.key, path: secrets.key}]}} # 0440
        # cert-manager also stores the key as tls.key, which the connectors of tenants could read.
        - {name: certificate, secret: {secretName: "penstock-tls", defaultMode: 288, items: [{key: tls-combined.pem, path: tls-combined.pem}, {key: ca.crt, path: ca.crt}]}}
        - {name: data, emptyDir: {}}
---
# Source: penstock/templates/server.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: penstock
  labels:
    app.kubernetes.io/name: penstock
    app.kubernetes.io/instance: penstock
spec:
  replicas: 1 # a second one would be another broker with other data
  serviceName: penstock
  podManagementPolicy: Parallel # otherwise a pod that is not ready would never get a mended configuration
  selector:
    matchLabels:
      app.kubernetes.io/name: penstock
      app.kubernetes.io/instance: penstock
      app.kubernetes.io/component: server
  template:
    metadata:
      labels:
        app.kubernetes.io/name: penstock
        app.kubernetes.io/instance: penstock
        app.kubernetes.io/component: server
      annotations:
        checksum/config: "9a472da4e204724d59928b61e66425e3383598168fb6bebece071e7dceb6f366"
    spec:
      # Kubernetes would add variables such as PENSTOCK_PORT, which the server would take for settings.
      enableServiceLinks: false
      automountServiceAccountToken: false
      terminationGracePeriodSeconds: 90
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: penstock
          image: "penstock:dev"
          args: [server, --config, /etc/penstock/config/server.properties]
          ports:
            - {name: rest, containerPort: 8443}
            - {name: kafka, containerPort: 9093}
          # Nothing answers while the broker builds its index again, which reads the whole log.
          startupProbe:
            httpGet: {path: /health/live, port: rest, scheme: HTTPS}
            periodSeconds: 2
            failureThreshold: 10800
          livenessProbe:
            httpGet: {path: /health/live, port: rest, scheme: HTTPS}
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /health/ready, port: rest, scheme: HTTPS}
            timeoutSeconds: 10
          env:
            - name: PENSTOCK_REST_ADVERTISED_HOST_NAME
              valueFrom: {fieldRef: {fieldPath: status.podIP}}
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 1Gi
          securityContext:
            readOnlyRootFilesystem: true
            allowPrivilegeEscalation: false
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/penstock}
            - {name: tmp, mountPath: /tmp}
            - {name: config, mountPath: /etc/penstock/config, readOnly: true}
            - {name: secret, mountPath: /etc/penstock/admin, readOnly: true}
            - {name: certificate, mountPath: /etc/penstock/certificate, readOnly: true}
      volumes:
        - {name: tmp, emptyDir: {}}
        - {name: config, configMap: {name: penstock}}
        - {name: secret, secret: {secretName: "penstock", defaultMode: 288}} # 0440
        # cert-manager also stores the key as tls.key, which the connectors of tenants could read.
        - {name: certificate, secret: {secretName: "penstock-tls", defaultMode: 288, items: [{key: tls-combined.pem, path: tls-combined.pem}, {key: ca.crt, path: ca.crt}]}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: "20Gi"}}
