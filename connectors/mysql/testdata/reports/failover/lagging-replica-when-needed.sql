-- With when_needed, the address leads to a replica that is two seconds behind. No log is lost.
-- Derived from: https://github.com/apache/flink-cdc/pull/4468

-- @own-server
-- @replica
-- @config snapshot.mode=when_needed
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
-- @detach-replica
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @failover
DO SLEEP(2);
START REPLICA;
DO SLEEP(2);
INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
