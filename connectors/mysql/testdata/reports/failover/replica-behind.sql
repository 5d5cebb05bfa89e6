-- The new primary lacks transactions that the connector has sent, and has written its own.
-- Derived from: https://github.com/datazip-inc/olake/issues/1235

-- @own-server
-- @replica
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @detach-replica
INSERT INTO t VALUES (99, 99);
-- @expect c t id=99 v=99

-- @stop
-- @failover
-- @repeat 50 INSERT INTO t VALUES ($i, $i)
-- @start
-- @refused snapshot.mode
