# Sends the rows of the files in a folder to the topic orders, and moves each file when they are durable.
#
#     mkdir -p /tmp/penstock/inbox
#     penstock connector apply -f examples/files/inbox.yaml
#     cp examples/files/exports/orders.csv /tmp/penstock/inbox
name: inbox
config:
  connector.class: files
  topic: orders
  input.path: /tmp/penstock/inbox
  cleanup.policy: MOVE
  finished.path: /tmp/penstock/finished
