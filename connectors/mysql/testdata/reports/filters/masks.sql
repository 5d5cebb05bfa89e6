-- Columns are excluded, masked and truncated, in snapshot and stream alike.
-- Report: https://github.com/debezium/debezium/pull/38

-- @config column.exclude.list=shop.t.a
-- @config column.mask.with.3.chars=shop.t.b
-- @config column.truncate.to.2.chars=shop.t.c
CREATE TABLE t (id INT PRIMARY KEY, a TEXT, b VARCHAR(9), c VARCHAR(9));
-- @start

INSERT INTO t VALUES (1, 'hunter2', 'hunter2', 'hunter2');
-- @expect c t id=1 b='***' c='hu'
-- @secret hunter2
