-- The CREATE TABLE is purged, and a column was added after the first rows. The log lacks their names.
-- Report: https://github.com/apache/flink-cdc/issues/1962

-- @no-replica the table is altered before the first start
-- @config snapshot.mode=never
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @purge-log
INSERT INTO t VALUES (1, 1);
ALTER TABLE t ADD w INT;
INSERT INTO t VALUES (2, 2, 2);
-- @start
-- @refused schema binlog_row_metadata snapshot.mode
