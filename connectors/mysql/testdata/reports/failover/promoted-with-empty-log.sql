-- The promoted replica has applied all that was read, but its own log is empty.
-- Derived from: https://github.com/PeerDB-io/peerdb/pull/4523

-- @only mariadb
-- @own-server
-- @replica
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @detach-replica
-- @on-replica RESET MASTER
-- @on-replica SET GLOBAL gtid_domain_id = 2
-- @failover
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
-- @restart
INSERT INTO t VALUES (3, 3);
-- @expect c t id=3 v=3
