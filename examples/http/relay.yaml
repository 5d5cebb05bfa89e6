# Polls the orders of one API, and posts new and changed ones to another, up to 100 in a request.
#
#     penstock connector apply -f examples/http/relay.yaml
name: orders
config:
  connector.class: http-source
  key.converter: StringConverter
  value.converter: JsonConverter
  value.converter.schemas.enable: false
  manifest: |
    streams:
      - name: orders
        url: http://127.0.0.1:8000/orders?sort=updated&since=${cursor}
        interval: 1s
        records: /data
        key: /id
        cursor: {field: /updated, initial: 0, order: ascending}
        paging: {type: token, next: /next, parameter: page}
---
name: relay
config:
  connector.class: http-sink
  key.converter: StringConverter
  value.converter: JsonConverter
  value.converter.schemas.enable: false
  topics: orders
  http.url: http://127.0.0.1:8000/events
  request.body.format: json
  batching.enabled: true
  batch.max.size: 100
  errors.tolerance: all
  errors.deadletterqueue.topic.name: relay.failed
