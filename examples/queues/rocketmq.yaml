# Copies the RocketMQ topic orders to orders-copy through a Kafka topic, with keys, tags and properties. Both must exist.
#
#     penstock connector apply -f examples/queues/rocketmq.yaml
name: orders-in
config:
  connector.class: rocketmq-source
  rocketmq.endpoint: 127.0.0.1:8081
  tls.mode: disable
  rocketmq.topics: orders
  rocketmq.consumer.group: penstock
  key.converter: StringConverter
  value.converter: ByteArrayConverter
  header.converter: StringConverter
---
name: orders-out
config:
  connector.class: rocketmq-sink
  topics: orders
  rocketmq.endpoint: 127.0.0.1:8081
  tls.mode: disable
  rocketmq.topic: orders-copy
  key.converter: StringConverter
  value.converter: ByteArrayConverter
  header.converter: StringConverter
