# Copies all topics of the cluster east into this server's broker, as east.TOPIC, and keeps its consumer groups ready here.
#
#     penstock connector apply -f examples/replicator/standby.yaml
name: east-to-west
config:
  connector.class: replicator
  source.cluster.alias: east
  source.cluster.bootstrap.servers: 127.0.0.1:19092
  target.cluster.alias: west
  target.cluster.bootstrap.servers: 127.0.0.1:9092
  refresh.topics.interval.seconds: 5
  emit.checkpoints.interval.seconds: 1
  sync.group.offsets.enabled: true
  sync.group.offsets.interval.seconds: 1
