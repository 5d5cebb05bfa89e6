-- A temporary table that hides a captured one is renamed.
-- Manual: RENAME TABLE

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
CREATE TEMPORARY TABLE t (x INT);
RENAME TABLE t TO x;
INSERT INTO t VALUES (1, 1);
CREATE INDEX i ON t (v);
-- @start

-- @expect c t id=1 v=1
