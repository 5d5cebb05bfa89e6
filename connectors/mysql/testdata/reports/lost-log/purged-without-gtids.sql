-- The file of the stored position is purged on a server without GTIDs.
-- Derived from: https://github.com/apache/flink-cdc/issues/271

-- @only mysql
-- @gtids-off
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
INSERT INTO t VALUES (1, 1);
-- @purge-log
-- @start
-- @refused snapshot.mode
