# Values that make the chart use all parts of its templates.
imagePullSecrets: [{name: registry}]
serviceAccountName: lake-writer
automountServiceAccountToken: true
config: {max.memory.per.user: 1073741824, audit.allows: true}
env: [{name: OTEL_EXPORTER_OTLP_ENDPOINT, value: "http://collector:4318"}]
volumes: [{name: tls, secret: {secretName: tls}}]
volumeMounts: [{name: tls, mountPath: /etc/penstock/tls}]
server:
  storageClassName: fast
  backupClaimName: backups
  nodeSelector: {disk: ssd}
  tolerations: [{key: data, operator: Exists}]
workers: {replicas: 2}
serviceMonitor: {enabled: true}
