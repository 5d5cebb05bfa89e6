-- The replica was written to before it caught up and became the primary.
-- Manual: gtid_strict_mode

-- @only mariadb
-- @no-replica the GTIDs of MariaDB do not show whether the transaction was read
-- @own-server
-- @replica
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start

-- @detach-replica
-- @on-replica INSERT INTO shop.t VALUES (1, 1)
-- @on-replica START REPLICA
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
-- @stop
-- @detach-replica
-- @failover
-- @start

-- @warning errant gtid_strict_mode
