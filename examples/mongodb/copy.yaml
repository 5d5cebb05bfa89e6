# Captures the collection shop.orders of a replica set, and keeps a copy of it in the database copy.
#
#     penstock connector apply -f examples/mongodb/copy.yaml
name: orders
config:
  connector.class: mongodb
  mongodb.connection.string: mongodb://127.0.0.1:27017
  collection.include.list: shop\.orders
  topic.prefix: shop
---
name: orders-copy
config:
  connector.class: mongodb-sink
  topics: shop.shop.orders
  connection.uri: mongodb://127.0.0.1:27017
  database: copy
  collection: orders
  change.data.capture.handler: com.mongodb.kafka.connect.sink.cdc.debezium.mongodb.MongoDbHandler
