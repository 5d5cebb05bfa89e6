-- The primary is lost when the connector has read half of a transaction. The replica has all of it.
-- Derived from: https://github.com/shyiko/mysql-binlog-connector-java/pull/250

-- @own-server
-- @replica
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stall-after 10000
BEGIN;
-- @repeat 300 INSERT INTO t VALUES ($i, $i)
COMMIT;
-- @detach-replica
-- @failover
-- @expect 300 times c t id=$i v=$i
