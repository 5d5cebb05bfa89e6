-- A versioned table is changed by an upsert and by joins.
-- Derived from: https://github.com/MariaDB/server/pull/791

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT) WITH SYSTEM VERSIONING;
-- @start
INSERT INTO t VALUES (1, 0);
INSERT INTO t VALUES (1, 0) ON DUPLICATE KEY UPDATE v = 1;
UPDATE t, (SELECT 1) x SET v = 2;
DELETE t FROM t, (SELECT 1) x;
-- @expect c t id=1 v=0...
-- @expect 2 times u t id=1 v=$i...
-- @expect d t id=1 v=2...
