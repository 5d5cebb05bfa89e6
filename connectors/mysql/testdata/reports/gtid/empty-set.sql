-- The snapshot is taken when the log is new and holds no transaction.
-- Derived from: https://github.com/apache/flink-cdc/pull/2808

CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @reset-log
-- @start
-- @expect r t id=1 v=1

INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
-- @replay
