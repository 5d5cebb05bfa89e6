-- A column is excluded, and binlog_row_metadata changes.
-- Report: https://github.com/MaterializeInc/materialize/pull/36333

-- @config column.exclude.list=shop.t.x
CREATE TABLE t (id INT PRIMARY KEY, x INT, v INT);
-- @start
-- @global binlog_row_metadata=FULL
INSERT INTO t VALUES (1, 9, 1);
-- @global binlog_row_metadata=MINIMAL
INSERT INTO t VALUES (2, 9, 2);
-- @expect 2 times c t id=$i v=$i
-- @replay
