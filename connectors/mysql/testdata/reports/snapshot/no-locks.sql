-- The user can't lock anything, and the configuration asks for no locks.
-- Derived from: https://github.com/apache/flink-cdc/issues/267

-- @config snapshot.locking.mode=none
-- @config database.user=cdc
-- @config database.password=secret
CREATE USER cdc IDENTIFIED BY 'secret';
GRANT SELECT, REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO cdc;
CREATE TABLE t (id INT PRIMARY KEY, v INT);
INSERT INTO t VALUES (1, 1);
-- @start
-- @expect r t id=1 v=1

INSERT INTO t VALUES (2, 2);
-- @expect c t id=2 v=2
