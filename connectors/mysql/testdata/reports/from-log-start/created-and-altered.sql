-- The whole life of a table is in the log before the first start.
-- Report: https://github.com/apache/flink-cdc/issues/298

-- @no-replica the table is altered before the first start
-- @config snapshot.mode=never
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
ALTER TABLE t ADD w INT FIRST;
INSERT INTO t VALUES (2, 2, 2);
-- @start
-- @expect c t id=1 v=1
-- @expect c t w=2 id=2 v=2
