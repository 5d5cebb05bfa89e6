-- Rows are inserted during the snapshot of a server without GTIDs.
-- Report: https://github.com/apache/flink-cdc/pull/2808

-- @only mysql
-- @gtids-off
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @meanwhile INSERT INTO t VALUES ($i, $i)
-- @start
-- @expect anything
