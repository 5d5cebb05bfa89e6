# Sends the changes of shop.orders as Avro, and keeps what a stream processor makes of them in the table sales of SQLite.
# examples/demo/shop.sql makes the database and its user.
#
#     penstock connector apply -f examples/streams/connectors.yaml
name: orders
config:
  connector.class: mysql
  database.hostname: 127.0.0.1
  database.port: 3306
  database.user: penstock
  database.password: penstock
  table.include.list: shop.orders
  topic.prefix: shop
  topic.creation.default.partitions: 2
  topic.creation.default.replication.factor: -1
  key.converter: AvroConverter
  value.converter: AvroConverter
---
name: sales
config:
  connector.class: jdbc-sink
  topics: sales
  consumer.override.isolation.level: read_committed
  key.converter: AvroConverter
  value.converter: AvroConverter
  connection.url: jdbc:sqlite:/tmp/sales.db
  insert.mode: upsert
  pk.mode: record_key
  delete.enabled: true
  auto.create: true
