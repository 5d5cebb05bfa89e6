-- A versioned row is inserted, updated and deleted at one instant.
-- Derived from: https://github.com/MariaDB/server/pull/932

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT) WITH SYSTEM VERSIONING;
-- @start
SET timestamp = 1700000000;
INSERT INTO t VALUES (1, 1);
UPDATE t SET v = 2;
DELETE FROM t;
-- @expect c t id=1 v=1...
-- @expect u t id=1 v=2...
-- @expect d t id=1 v=2...
