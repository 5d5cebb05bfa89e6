-- An update changes only a column that is excluded.
-- Derived from: https://github.com/apache/flink-cdc/issues/833

-- @config column.exclude.list=shop.t.x
-- @config skip.messages.without.change=true
CREATE TABLE t (id INT PRIMARY KEY, v INT, x INT);
-- @start

INSERT INTO t VALUES (1, 1, 1);
UPDATE t SET x = 2;
-- @expect c t id=1 v=1
