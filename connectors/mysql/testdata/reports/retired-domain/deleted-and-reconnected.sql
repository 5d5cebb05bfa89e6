-- An old GTID domain is deleted, and the connection breaks later.
-- Derived from: https://github.com/MariaDB/server/pull/460

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
SET gtid_domain_id = 5;
INSERT INTO t VALUES (1, 1);
-- @purge-log
-- @start
-- @expect r t id=1 v=1
FLUSH BINARY LOGS DELETE_DOMAIN_ID = (5);
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
-- @kill-connections
INSERT INTO t VALUES (3, 3);
-- @expect c t id=3 v=3
