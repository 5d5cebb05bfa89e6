# Reads the queue orders into a topic, and publishes that to the queue orders-copy. Both queues must exist.
#
#     penstock connector apply -f examples/queues/rabbitmq.yaml
name: orders-in
config:
  connector.class: rabbitmq-source
  rabbitmq.host: 127.0.0.1
  rabbitmq.port: 5672
  rabbitmq.username: penstock
  rabbitmq.password: change-me
  rabbitmq.queue: orders
  kafka.topic: orders
  key.converter: StringConverter
  value.converter: ByteArrayConverter
  header.converter: StringConverter
---
name: orders-out
config:
  connector.class: rabbitmq-sink
  topics: orders
  rabbitmq.host: 127.0.0.1
  rabbitmq.port: 5672
  rabbitmq.username: penstock
  rabbitmq.password: change-me
  rabbitmq.routing.key: orders-copy
  rabbitmq.forward.kafka.headers: true
  key.converter: StringConverter
  value.converter: ByteArrayConverter
  header.converter: StringConverter
