-- MariaDB is set to tell the version of a MySQL.
-- Derived from: https://github.com/MariaDB/server/pull/243

-- @only mariadb
-- @own-server --version=5.7.44
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
