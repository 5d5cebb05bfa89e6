# Reads all MQTT topics from orders down into a topic, and publishes that to orders-copy.
#
#     penstock connector apply -f examples/queues/mqtt.yaml
name: orders
config:
  connector.class: mqtt-source
  mqtt.server.uri: tcp://127.0.0.1:1883
  mqtt.topics: orders/#
  kafka.topic: orders
  key.converter: StringConverter
  value.converter: ByteArrayConverter
  header.converter: StringConverter
---
name: orders-out
config:
  connector.class: mqtt-sink
  topics: orders
  mqtt.server.uri: tcp://127.0.0.1:1883
  mqtt.topic: orders-copy
  key.converter: StringConverter
  value.converter: ByteArrayConverter
  header.converter: StringConverter
