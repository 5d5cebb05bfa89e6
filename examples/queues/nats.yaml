# Reads the stream orders into a topic, and publishes that to the subject orders-copy, which another stream must capture.
#
#     penstock connector apply -f examples/queues/nats.yaml
name: orders-in
config:
  connector.class: nats-source
  nats.url: nats://127.0.0.1:4222
  nats.username: penstock
  nats.password: change-me
  nats.stream: orders
  kafka.topic: orders
  key.converter: StringConverter
  value.converter: ByteArrayConverter
  header.converter: StringConverter
---
name: orders-out
config:
  connector.class: nats-sink
  topics: orders
  nats.url: nats://127.0.0.1:4222
  nats.username: penstock
  nats.password: change-me
  nats.subject: orders-copy
  key.converter: StringConverter
  value.converter: ByteArrayConverter
  header.converter: StringConverter
