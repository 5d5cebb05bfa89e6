-- A deleted GTID domain counts past its old number while the connector is stopped.
-- Manual: DELETE_DOMAIN_ID

-- @only mariadb
CREATE TABLE t (id INT PRIMARY KEY);
SET gtid_domain_id = 5;
INSERT INTO t VALUES (1);
-- @purge-log
-- @start
-- @expect r t id=1
FLUSH BINARY LOGS DELETE_DOMAIN_ID = (5);
-- @stop
SET gtid_domain_id = 5;
-- @repeat 3 INSERT INTO t VALUES (1$i)
-- @start
-- @expect 3 times c t id=1$i
