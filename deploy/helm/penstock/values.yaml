# No image is published. Build one with make image, push it, and name it here.
image: penstock:dev
imagePullSecrets: []

# A Secret that you create. Without users a server listens only on loopback, so the chart can't do without it.
#   password      of the first super user; without quotes, backslashes or a line break
#   secrets.key   the key that seals the secrets of connectors
secretName: penstock
adminUser: admin

# A ServiceAccount that you create, as for IRSA or EKS Pod Identity. Both mount a token of their own.
serviceAccountName: ""
# Whether pods get the account's token for Kubernetes' API. Vault's Kubernetes authentication needs it.
automountServiceAccountToken: false

# Keys for the server and the workers. Give numbers in quotes. See docs/operation/configuration.md.
config: {}
# Further variables, volumes and mounts of all pods, as for tracing, certificates or plugins.
env: []
volumes: []
volumeMounts: []

# The broker with a worker. There is always one.
server:
  config: {}
  storage: 20Gi
  storageClassName: ""
  # A PersistentVolumeClaim for penstock backup.
  backupClaimName: ""
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 2Gi}
  nodeSelector: {}
  tolerations: []

# Further workers, which share the connectors with the server.
workers:
  replicas: 0
  config: {}
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 2Gi}
  nodeSelector: {}
  tolerations: []

# For the Prometheus operator. The Secret has the username and password of a user who may describe the cluster.
serviceMonitor:
  enabled: false
  secretName: penstock-metrics
