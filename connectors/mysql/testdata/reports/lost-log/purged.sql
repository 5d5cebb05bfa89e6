-- The log is purged while the connector is stopped, with a change that it has not read.
-- Report: https://github.com/apache/flink-cdc/issues/1947

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
INSERT INTO t VALUES (1, 1);
-- @purge-log
-- @start
-- @refused snapshot.mode
