# Writes the changes of the table shop.orders to the topic db.shop.orders, which feeds the bus in shop.yaml.
#
#     penstock connector apply -f examples/bus/orders.yaml
name: orders
config:
  connector.class: mysql
  database.hostname: 127.0.0.1
  database.port: ${ENV:MYSQL_PORT}
  database.user: root
  table.include.list: shop.orders
  topic.prefix: db
