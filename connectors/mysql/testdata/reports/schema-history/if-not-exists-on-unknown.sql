-- CREATE TABLE IF NOT EXISTS has no effect on a table that the history lacks.
-- Derived from: https://github.com/pingcap/dm/issues/1697

-- @config schema.history.internal.store.only.captured.tables.ddl=true
-- @config table.include.list=shop.a
CREATE TABLE a (id INT PRIMARY KEY);
CREATE TABLE t (id INT PRIMARY KEY, price INT, qty INT);
-- @start

CREATE TABLE IF NOT EXISTS t (id INT PRIMARY KEY, qty INT, price INT);
-- @config table.include.list=shop.a,shop.t
-- @restart
INSERT INTO t (id, price, qty) VALUES (1, 100, 2);
-- @expect c t id=1 price=100 qty=2
