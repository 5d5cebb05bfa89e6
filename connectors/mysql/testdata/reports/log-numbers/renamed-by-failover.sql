-- The new primary has another base name for its log.
-- Report: https://github.com/debezium/debezium/pull/7646

-- @own-server
-- @replica --log-bin=new
-- @repeat 3 FLUSH BINARY LOGS
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @detach-replica
-- @failover
ALTER TABLE t MODIFY v BIGINT;
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
-- @restart
INSERT INTO t VALUES (3, 3);
-- @expect c t id=3 v=3
