-- A replica with other files and positions becomes the primary while the connector runs. The id of the old connection
-- must not be killed there.
-- Report: https://github.com/datazip-inc/olake/issues/1235

-- @own-server
-- @replica
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @repeat 3 FLUSH BINARY LOGS
-- @start

INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1

-- @detach-replica
-- @failover
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2

-- @restart
INSERT INTO t VALUES (3, 3);
-- @expect c t id=3 v=3
