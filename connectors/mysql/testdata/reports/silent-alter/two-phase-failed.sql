-- An ALTER that is logged in two phases fails.
-- Manual: binlog_alter_two_phase

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
-- @stop
INSERT INTO t VALUES (2, 1);
SET binlog_alter_two_phase = 1;
-- @fails 1062 ALTER TABLE t CHANGE v w INT UNIQUE
INSERT INTO t VALUES (3, 3);
ALTER TABLE t ADD x INT;
-- @start
-- @expect c t id=2 v=1
-- @expect c t id=3 v=3
