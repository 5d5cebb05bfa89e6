-- The connector reads a replica that logs what it replicates.
-- Report: https://github.com/julien-duponchelle/python-mysql-replication/issues/172

-- @own-server
-- @replica
-- @config snapshot.mode=never
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
ALTER TABLE t ADD w INT FIRST;
UPDATE t SET w = 3;
-- @detach-replica
-- @failover
-- @start
-- @expect c t id=1 v=1
-- @expect u t w=3 id=1 v=1
