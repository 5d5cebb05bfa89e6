-- While the task runs, its address comes to lead to a replica that does not log what it replicates.
-- Derived from: https://github.com/panchenkoai/rivet/pull/50

-- @own-server
-- @replica --log-slave-updates=0
CREATE TABLE t (id INT PRIMARY KEY, v INT);
-- @start
INSERT INTO t VALUES (1, 1);
-- @expect c t id=1 v=1
-- @read-replica
INSERT INTO t VALUES (2, 2);
-- @refused log_replica_updates
