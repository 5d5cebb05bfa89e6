-- A transaction has a lower number than the one before.
-- Manual: gtid_seq_no

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

INSERT INTO t VALUES (1, 1);
SET gtid_seq_no = 1;
INSERT INTO t VALUES (2, 2);
-- @restart
INSERT INTO t VALUES (3, 3);
-- @expect c t id=1 v=1
-- @expect c t id=2 v=2
-- @expect c t id=3 v=3
-- @replay
