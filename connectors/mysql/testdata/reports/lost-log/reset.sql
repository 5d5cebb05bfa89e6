-- The log is reset, so the stored position lies beyond its end.
-- Report: https://github.com/airbytehq/airbyte/issues/85783

CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @repeat 3 FLUSH BINARY LOGS
-- @start

-- @repeat 50 INSERT INTO t VALUES ($i, $i)
-- @expect 50 times c t id=$i v=$i

-- @stop
-- @reset-log
INSERT INTO t VALUES (99, 99);
-- @start
-- @refused snapshot.mode
