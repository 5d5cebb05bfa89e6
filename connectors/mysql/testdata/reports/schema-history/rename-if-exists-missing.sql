-- A rename without effect names a captured table as its target.
-- Manual: RENAME TABLE IF EXISTS

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
RENAME TABLE IF EXISTS gone TO t;
INSERT INTO t VALUES (1, 1);
CREATE INDEX i ON t (v);
-- @start

-- @expect c t id=1 v=1
