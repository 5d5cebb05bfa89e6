-- A table is created, filled and dropped with its database while the connector is stopped.
-- Derived from: https://github.com/julien-duponchelle/python-mysql-replication/issues/32

-- @no-replica a dropped table has no events
-- @start

-- @stop
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
DROP DATABASE shop;
CREATE DATABASE shop;
CREATE TABLE IF NOT EXISTS shop.t (a TEXT);
INSERT INTO shop.t VALUES ('a');
-- @start
-- @expect c t id=1 v=1
-- @expect c t a='a'
