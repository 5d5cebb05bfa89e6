-- A dump with history is loaded.
-- Derived from: https://github.com/MariaDB/server/pull/932

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT) WITH SYSTEM VERSIONING;
INSERT INTO t VALUES (0, 0);
SET @forever = (SELECT row_end FROM t);
DELETE FROM t;
-- @start
SET system_versioning_insert_history = 1;
INSERT INTO t (id, v, row_start, row_end) VALUES (1, 1, '2020-01-01', '2021-01-01'), (1, 2, '2021-01-01', @forever);
-- @expect c t id=1 v=2...
