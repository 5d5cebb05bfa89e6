-- The promoted replica has applied more than was read, and its own log is empty.
-- Manual: gtid_slave_pos

-- @only mariadb
-- @own-server
-- @replica
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
-- @stop
INSERT INTO t VALUES (1, 1);
-- @detach-replica
-- @on-replica RESET MASTER
-- @on-replica SET GLOBAL gtid_domain_id = 2
-- @failover
-- @start
-- @refused snapshot.mode
