# Reads the queue orders of a JMS broker into a topic, and sends that to the queue orders-copy.
#
#     penstock connector apply -f examples/queues/amqp.yaml
name: orders-in
config:
  connector.class: amqp-source
  amqp.url: amqp://127.0.0.1:5672
  amqp.username: penstock
  amqp.password: change-me
  jms.destination.name: orders
  kafka.topic: orders
  key.converter: StringConverter
  value.converter: ByteArrayConverter
  header.converter: StringConverter
---
name: orders-out
config:
  connector.class: amqp-sink
  topics: orders
  amqp.url: amqp://127.0.0.1:5672
  amqp.username: penstock
  amqp.password: change-me
  jms.destination.name: orders-copy
  jms.forward.kafka.headers: true
  key.converter: StringConverter
  value.converter: ByteArrayConverter
  header.converter: StringConverter
