-- A deleted GTID domain is used again, and counts from 1.
-- Derived from: https://github.com/MariaDB/server/pull/460

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY, v INT);
SET gtid_domain_id = 5;
-- @repeat 3 INSERT INTO t VALUES ($i, 1)
-- @purge-log
-- @start
-- @expect 3 times r t id=$i v=1
FLUSH BINARY LOGS DELETE_DOMAIN_ID = (5);
SET gtid_domain_id = 5;
INSERT INTO t VALUES (4, 4);
-- @expect c t id=4 v=4
-- @restart
