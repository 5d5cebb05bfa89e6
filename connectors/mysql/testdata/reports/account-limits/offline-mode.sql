-- The server is in offline mode for a while.
-- Report: https://github.com/PeerDB-io/peerdb/pull/4663

-- @only mysql
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT SELECT, RELOAD, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
-- @config database.user=cdc
-- @config database.password=secret
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @global offline_mode=ON
INSERT INTO t VALUES (2, 2);
DO SLEEP(1);
-- @global offline_mode=OFF
-- @expect c t id=2 v=2
