-- Each ALTER is logged twice, even one that fails.
-- Manual: MariaDB, binlog_alter_two_phase

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, w INT, v INT);
-- @start

SET binlog_alter_two_phase = ON;
ALTER TABLE t CHANGE w v INT, CHANGE v w INT;
INSERT INTO t VALUES (1, 2, 3);
-- @expect c t id=1 v=2 w=3

INSERT INTO t VALUES (2, 2, 3);
-- @fails 1062 ALTER TABLE t CHANGE w x INT, ADD UNIQUE (v)
INSERT INTO t VALUES (3, 2, 3);
-- @expect c t id=2 v=2 w=3
-- @expect c t id=3 v=2 w=3
-- @replay
