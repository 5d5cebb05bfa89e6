# Keeps the tables of the MySQL database shop as Hudi tables, such as /tmp/lake/shop/orders. examples/demo/shop.sql makes that
# database and its user.
#
#     penstock sync -f examples/hudi/shop.yaml --data-dir ./state
name: shop
source:
  url: mysql://penstock:penstock@127.0.0.1:3306/shop
targets:
  lake:
    url: hudi:///tmp/lake
