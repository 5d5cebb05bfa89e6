# A pipeline that needs no other system: orders are made up, written into a topic, and read from it again.
# docs/connectors/datagen-source.md says how to run it.
name: orders
config:
  connector.class: datagen
  kafka.topic: orders
  quickstart: orders
  records.per.second: 10
---
name: drain
config:
  connector.class: blackhole
  topics: orders
  log.every: 10
