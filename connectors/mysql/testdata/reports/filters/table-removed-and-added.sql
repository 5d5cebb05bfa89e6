-- A table is excluded for a while, during which a column gets another name.
-- Derived from: https://github.com/apache/flink-cdc/issues/685

CREATE TABLE t (id INT PRIMARY KEY, x INT);
-- @start

-- @config table.exclude.list=shop.t
-- @restart
ALTER TABLE t CHANGE x v INT;
-- @config table.exclude.list=
-- @restart
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
