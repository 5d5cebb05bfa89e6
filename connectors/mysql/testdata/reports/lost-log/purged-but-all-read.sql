-- The file of the stored position is gone, but the GTIDs show that all of it was read.
-- Derived from: https://github.com/apache/flink-cdc/issues/845

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

-- @stop
-- @purge-log
INSERT INTO t VALUES (2, 2);
-- @start
-- @expect c t id=2 v=2
