# Reads the new rows of all tables of an SQLite database, and writes them into the log.
# docs/connectors/jdbc-source.md says how to run it.
name: shop
config:
  connector.class: jdbc-source
  connection.url: jdbc:sqlite:/tmp/shop.db
  mode: incrementing
  topic.prefix: shop.
  key.columns: primary
  poll.interval.ms: 1000
---
name: shop-log
config:
  connector.class: blackhole
  topics.regex: shop\..*
  log.every: 1
