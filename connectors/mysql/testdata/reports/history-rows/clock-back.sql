-- The clock goes back between changes of a versioned row.
-- Derived from: https://github.com/MariaDB/server/pull/932

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT) WITH SYSTEM VERSIONING;
-- @start
INSERT INTO t VALUES (1, 1);
SET timestamp = 1700000000;
UPDATE t SET v = 2;
SET timestamp = 1600000000;
DELETE FROM t;
-- @expect c t id=1 v=1...
-- @expect u t id=1 v=2...
-- @expect d t id=1 v=2...
