# Keeps the tables of the MySQL database shop as Delta Lake tables, such as /tmp/lake/shop/orders. examples/demo/shop.sql makes that
# database and its user.
#
#     penstock sync -f examples/delta/shop.yaml --data-dir ./state
name: shop
source:
  url: mysql://penstock:penstock@127.0.0.1:3306/shop
targets:
  lake:
    url: delta:///tmp/lake
