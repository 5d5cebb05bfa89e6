# Keeps the tables of the MySQL database shop as collections of MongoDB. examples/demo/shop.sql makes that database and its user.
#
#     penstock sync -f examples/mongodb/replica.yaml --data-dir ./state
name: replica
source:
  url: mysql://penstock:penstock@127.0.0.1:3306/shop
targets:
  documents:
    url: mongodb://127.0.0.1:27017/copy
