-- An unread file was deleted by hand, and the index still lists it.
-- Derived from: https://github.com/alibaba/canal/issues/4539

-- @own-server
-- @config snapshot.mode=when_needed
-- @allow-repeats there is a second snapshot
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @stop
FLUSH BINARY LOGS;
INSERT INTO t VALUES (2, 2);
-- @damage-log deleted
-- @start
-- @expect r t id=1 v=1
-- @expect r t id=2 v=2
