-- A new snapshot follows a reset. The schema history of the old log has higher positions, and must not be used again.
-- Derived from: https://github.com/spiceai/docs/pull/1979

-- @config snapshot.mode=when_needed
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @repeat 20 ALTER TABLE t COMMENT '$i'
ALTER TABLE t RENAME COLUMN v TO old;
-- @stop
ALTER TABLE t RENAME COLUMN old TO v;
INSERT INTO t VALUES (99, 99);
-- @reset-log
-- @start
-- @expect r t id=99 v=99

-- @repeat 50 INSERT INTO t VALUES ($i, $i)
-- @expect 50 times c t id=$i v=$i

-- @restart
INSERT INTO t VALUES (100, 100);
-- @expect c t id=100 v=100
