# A release runs one pipeline if pipeline.file is set, workers alone if kafka.bootstrapServers is set, and otherwise a server.
# docs/operation/kubernetes.md explains the three forms.

# No image is published. Build one with make image, push it, and name it here.
image: penstock:dev
imagePullSecrets: []

# A Secret that you create for a server or for workers, since they listen only on loopback without users. A pipeline needs none.
#   password      of the first super user; without quotes, backslashes or a line break
#   secrets.key   the key that seals the secrets of connectors
secretName: penstock
adminUser: admin

# A server and workers take logins from other pods only over TLS, on the ports 8443 and 9093. A pipeline takes none.
tls:
  # With false they serve plain text on 8083 and 9092. That is for a service mesh that encrypts, or for TLS settings under config.
  enabled: true
  # A Secret that you create, or that cert-manager fills if its Certificate has the output format CombinedPEM.
  #   tls-combined.pem   the key and the certificate, which has the name RELEASE.NAMESPACE.svc
  #   ca.crt             its authority. Workers trust each other if that has signed their certificates
  secretName: penstock-tls

# A ServiceAccount that you create, as for IRSA or EKS Pod Identity. Both mount a token of their own.
serviceAccountName: ""
# Whether pods get the account's token for Kubernetes' API. Vault's Kubernetes authentication needs it.
automountServiceAccountToken: false

# Settings for all pods. Give numbers in quotes. See docs/operation/configuration.md.
config: {}
# Further variables, volumes and mounts of all pods, as for tracing, certificates or plugins.
env: []
envFrom: [] # such as [{secretRef: {name: shop}}]. For ${env:NAME}, a server or a worker also needs config.providers
volumes: []
volumeMounts: []

# A volume for Iceberg's index of keys, such as 200Gi. Without one, the index shares the server's volume, or lies in an emptyDir.
# A server or a pipeline keeps its volume across restarts. Each worker gets a new one with its pod.
keyIndex:
  storage: ""
  storageClassName: ""

# One pipeline, which penstock sync runs without a server.
pipeline:
  # The pipeline file, as text or as a map. Give passwords as ${env:NAME}, since the file is stored in a ConfigMap.
  file: null
  # Where it keeps its state, such as s3://state/shop.
  state: ""
  # With a schedule such as "0 * * * *", a CronJob runs the pipeline until it has caught up. Otherwise a Deployment runs it.
  schedule: ""
  # A Job is stopped after this time, and the next one goes on. It must be longer than the load of any table without a key.
  deadlineSeconds: 21600
  # Further flags of penstock sync, such as --adopt.
  args: []
  resources:
    requests: {cpu: "1", memory: 2Gi}
    limits: {memory: 2Gi}
  nodeSelector: {}
  tolerations: []

# An existing Kafka cluster, on which the workers run without a server. Put its security.protocol under config.
kafka:
  bootstrapServers: ""
  # A Secret with a username and a password for SASL, without quotes or backslashes. Empty: the workers do not log in with those.
  secretName: ""

# The broker with a worker.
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

# Workers, which share the connectors with the server, or run on Kafka.
workers:
  replicas: 0
  config: {}
  resources:
    requests: {cpu: 500m, memory: 1Gi}
    limits: {memory: 2Gi}
  nodeSelector: {}
  tolerations: []

# For the Prometheus operator. The Secret has the username and password of a user who may describe the cluster.
# The metrics of a pipeline need no login, and a CronJob has none.
serviceMonitor:
  enabled: false
  secretName: penstock-metrics
