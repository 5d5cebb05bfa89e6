# Reads the stream clicks into a topic, and stores each of its entries as JSON text, in a key such as clicks:1700000000000-0.
#
#     penstock connector apply -f examples/redis/stream.yaml
#     redis-cli XADD clicks '*' page /home
name: clicks
config:
  connector.class: redis-stream-source
  redis.uri: redis://127.0.0.1:6379
  redis.stream.name: clicks
---
name: clicks-as-json
config:
  connector.class: redis-sink
  topics: clicks
  redis.uri: redis://127.0.0.1:6379
  redis.type: STRING
