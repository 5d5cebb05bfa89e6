# Keeps the tables of the MySQL database shop in ClickHouse. examples/demo/shop.sql makes that database and its user.
#
#     penstock sync -f examples/clickhouse/warehouse.yaml --data-dir ./state
#     clickhouse-client --query 'SELECT status, count() FROM shop.orders FINAL GROUP BY status'
name: warehouse
source:
  url: mysql://penstock:penstock@127.0.0.1:3306/shop
targets:
  warehouse:
    url: clickhouse+http://default@127.0.0.1:8123/shop
