-- A session marks its changes as skippable.
-- Manual: skip_replication

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

SET skip_replication = 1;
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
