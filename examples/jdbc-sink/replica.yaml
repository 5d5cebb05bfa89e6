# Keeps a copy of the MySQL database shop in PostgreSQL. examples/demo/shop.sql makes that database and its user.
#
#     penstock connector apply -f examples/jdbc-sink/replica.yaml
name: shop
config:
  connector.class: mysql
  database.hostname: 127.0.0.1
  database.port: 3306
  database.user: penstock
  database.password: penstock
  database.include.list: shop
  topic.prefix: shop
---
name: replica
config:
  connector.class: jdbc-sink
  topics.regex: shop\.shop\..*
  connection.url: jdbc:postgresql://127.0.0.1:5432/postgres
  connection.user: postgres
  connection.password: secret
  table.name.format: ${source.table}
  insert.mode: upsert
  pk.mode: record_key
  delete.enabled: true
  truncate.enabled: true
  auto.create: true
  auto.evolve: true
  delivery.guarantee: exactly_once
  errors.tolerance: all
  errors.deadletterqueue.topic.name: replica.failed
  errors.deadletterqueue.context.headers.enable: true
