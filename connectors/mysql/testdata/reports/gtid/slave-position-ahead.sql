-- A promoted replica has a gtid_slave_pos that was never in its log.
-- Report: https://github.com/PeerDB-io/peerdb/pull/4523

-- @only mariadb
-- @own-server
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
SET GLOBAL gtid_slave_pos = '0-77-5000';
-- @start
-- @expect r t id=1 v=1
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
-- @restart
INSERT INTO t VALUES (3, 3);
-- @expect c t id=3 v=3
