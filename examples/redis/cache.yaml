# Keeps the tables of the MySQL database shop in Redis, as hashes such as customers:1. examples/demo/shop.sql makes that
# database and its user.
#
#     penstock sync -f examples/redis/cache.yaml --data-dir ./state
name: cache
source:
  url: mysql://penstock:penstock@127.0.0.1:3306/shop
targets:
  cache:
    url: redis://127.0.0.1:6379
