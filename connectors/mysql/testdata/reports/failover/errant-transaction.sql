-- Someone wrote to the replica before it became the primary. That row is in the source from then on.
-- Derived from: https://github.com/signal18/replication-manager/issues/1212

-- @only mysql
-- @own-server
-- @replica
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @stop
-- @detach-replica
-- @on-replica INSERT INTO shop.t VALUES (1, 1)
-- @failover
-- @start
-- @expect c t id=1 v=1
