-- Unread transactions are purged, and the configuration allows a new snapshot.
-- Report: https://github.com/debezium/debezium/pull/874

-- @config snapshot.mode=when_needed
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
INSERT INTO t VALUES (1, 1);
-- @purge-log
-- @start
-- @expect r t id=1 v=1

INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
